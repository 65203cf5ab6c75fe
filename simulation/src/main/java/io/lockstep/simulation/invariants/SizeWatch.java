package io.lockstep.simulation.invariants;

import io.lockstep.core.MemberMode;
import io.lockstep.core.SetConfig;
import io.lockstep.core.Token;
import io.lockstep.metadata.namespace.Namespace;
import io.lockstep.simulation.cluster.Cluster;
import io.lockstep.storage.marks.ObjectMarks;
import io.lockstep.wire.Convert;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.ClearDirty;
import io.lockstep.wire.message.ObjectContext;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.SetAttributes;
import io.lockstep.wire.posix.Layouts;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Checks I15 at once, before a later change or report can mend a size. Confined to the thread of
 * the simulation.
 */
final class SizeWatch {
  private final Cluster cluster;
  private final BiConsumer<String, String> violated;
  private final Namespace namespace = new Namespace();
  private final Set<Token> writers = new HashSet<>();
  private final SegmentWatch segments;

  SizeWatch(Cluster cluster, BiConsumer<String, String> violated) {
    this.cluster = cluster;
    this.violated = violated;
    this.segments = new SegmentWatch(cluster, violated);
  }

  void onChange(ObjectContext context) {
    writers.add(Convert.token(context.getToken()));
  }

  /** Returns the check that a change does not count if a newer token was logged before it came. */
  Consumer<Reply> onArrived(SetAttributes change) {
    Attributes before = attributes(change.getInode());
    boolean isLate =
        before != null
            && Convert.token(change.getToken()).isOlderThan(Convert.token(before.getSizeToken()));
    return reply -> {
      Attributes after = isLate && Replies.isOk(reply) ? attributes(change.getInode()) : null;
      if (after != null && after.getSizeToken().equals(change.getToken())) {
        report(
            change.getInode(), "the log took a late change of " + Convert.token(change.getToken()));
      }
    };
  }

  /** A file without marks has the length of its objects. */
  void check(long inode) {
    Attributes file = attributes(inode);
    SetConfig set = file == null ? null : cluster.masters().config(file.getSet());
    if (set == null || !set.open() || file.getNlink() == 0) {
      return;
    }
    if (file.getSegment()) {
      segments.check(file);
    }
    List<ObjectMarks> copies =
        cluster.members(set).stream()
            .filter(node -> set.memberOn(node.id()).mode() == MemberMode.RW)
            .filter(node -> !node.isRolledBack())
            .map(node -> MarkRows.current(node, set.set(), inode))
            .toList();
    List<Long> lengths = copies.stream().map(ObjectMarks::size).distinct().toList();
    if (copies.size() == set.readers().size()
        && copies.stream().allMatch(ObjectMarks::isSettled)
        && !lengths.equals(List.of(Layouts.objectSize(file)))) {
      report(
          inode,
          "no dirty mark, but the size is "
              + Layouts.objectSize(file)
              + " and the lengths are "
              + lengths);
    }
  }

  /** Settling cannot know whether a report of the writer is still under way. */
  void onSettled(ClearDirty.Item cleared) {
    Attributes file = attributes(cleared.getInode());
    Token writer = Convert.token(cleared.getToken());
    if (file != null
        && writers.contains(writer)
        && !writer.isOlderThan(Convert.token(file.getSizeToken()))) {
      report(
          cleared.getInode(),
          "settling is over, but a late size of " + writer + " would still count");
    }
  }

  /**
   * A member finds another length than a change assumes only if all members have restarted, and the
   * object is not settled yet. Programs get EIO for that, which would excuse a wrong size.
   */
  void onRefused(String host, ObjectContext context, String message) {
    SetConfig config = cluster.masters().config(context.getSet());
    boolean isDirty =
        cluster.members(config).stream()
            .map(node -> MarkRows.durable(node, context.getSet(), context.getInode()))
            .anyMatch(marks -> marks.dirty() != null);
    if (config.reopenedEpoch() == 0 || !isDirty) {
      report(context.getInode(), "on " + host + ", " + message);
    }
  }

  private @Nullable Attributes attributes(long inode) {
    return cluster.masters().read(state -> namespace.attributes(state, inode));
  }

  private void report(long inode, String what) {
    violated.accept("inode " + inode, "I15 " + what);
  }
}
