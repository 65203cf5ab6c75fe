package io.lockstep.simulation.invariants;

import io.lockstep.core.Member;
import io.lockstep.simulation.cluster.StorageNode;
import io.lockstep.storage.rows.ObjectKey;
import io.lockstep.wire.Replies;
import io.lockstep.wire.identity.Role;
import io.lockstep.wire.message.PullObject;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import java.util.HashSet;
import java.util.Set;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Checks that a restarted member is no source for an object that its former run left unsettled
 * (P3). That ends when the member is in step again, or its set closes. Confined to the thread of
 * the simulation.
 */
final class SourceWatch implements DaemonWatch {
  private final StorageNode node;
  private final BiConsumer<String, String> violated;

  /** The objects whose marks this run has changed. */
  private final Set<ObjectKey> remarked = new HashSet<>();

  /** The sets in which this run may be a source, or once could. */
  private final Set<Long> trusted = new HashSet<>();

  SourceWatch(StorageNode node, BiConsumer<String, String> violated) {
    this.node = node;
    this.violated = violated;
  }

  @Override
  public void onRestart() {
    remarked.clear();
    trusted.clear();
  }

  @Override
  public void beforeChange(byte[] row) {
    MarkRows.objectOf(row).ifPresent(remarked::add);
    StoredRows.configuredSet(row).filter(this::isTrusted).ifPresent(trusted::add);
  }

  @Override
  public Consumer<Reply> onArrived(Request request, Role sender) {
    ObjectKey key = sender == Role.STORAGE ? askedFor(request) : null;
    return key == null ? ANY_ANSWER : reply -> check(new DiskCopy(node, key), reply);
  }

  private void check(DiskCopy copy, Reply reply) {
    if (Replies.isOk(reply)
        && !remarked.contains(copy.key())
        && !copy.marks().isSettled()
        && !isTrusted(copy.key().set())) {
      violated.accept(
          "inode " + copy.key().inode(),
          "P3 " + copy.host() + " is a source, though its restart may have lost writes");
    }
  }

  private boolean isTrusted(long set) {
    return trusted.contains(set)
        || StoredRows.config(node, set)
            .filter(config -> !config.open() || config.readers().stream().anyMatch(this::isThisRun))
            .isPresent();
  }

  private boolean isThisRun(Member member) {
    return node.daemon() != null
        && member.daemon().equals(node.id())
        && member.incarnation() == node.daemon().incarnation();
  }

  /** The sender of an unchecked pull verifies the block itself. */
  private static @Nullable ObjectKey askedFor(Request request) {
    PullObject pull = request.getPullObject();
    return switch (request.getBodyCase()) {
      case STAT_OBJECT ->
          new ObjectKey(request.getStatObject().getSet(), request.getStatObject().getInode());
      case HASH_OBJECT ->
          new ObjectKey(request.getHashObject().getSet(), request.getHashObject().getInode());
      case PULL_OBJECT ->
          pull.getUnchecked() ? null : new ObjectKey(pull.getSet(), pull.getInode());
      default -> null;
    };
  }
}
