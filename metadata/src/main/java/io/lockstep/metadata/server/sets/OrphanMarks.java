package io.lockstep.metadata.server.sets;

import io.lockstep.core.Member;
import io.lockstep.core.SetConfig;
import io.lockstep.core.coverage.RareBranch;
import io.lockstep.lockd.server.Lockd;
import io.lockstep.metadata.namespace.Namespace;
import io.lockstep.metadata.server.context.MasterContext;
import io.lockstep.wire.message.ObjectState;
import io.lockstep.wire.message.TokenMessage;
import java.util.ArrayDeque;
import java.util.HashSet;
import java.util.List;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.TimeUnit;

/**
 * Has lockd settle the files whose dirty marks nobody clears. A power cut can bring back a mark
 * that was cleared, and a mount can die between its last sync and the clearing. The copies are
 * equal then, but marked regions have no checksums.
 *
 * <p>A writer begins a new cycle every few seconds. So a mark has no owner if two rounds find it.
 *
 * <p>Confined to the master agent.
 */
public final class OrphanMarks {
  /** Between the end of a round over all replicas and the next. */
  public static final long PAUSE_NS = TimeUnit.MINUTES.toNanos(5);

  private static final int MARKS_MAX = 1 << 16;

  private record Mark(long set, long inode, TokenMessage token, long cycle) {}

  private record Replica(SetConfig set, Member member) {}

  private final MasterContext context;
  private final Namespace namespace;
  private final ReplicaSets sets;
  private final DirtyFiles dirtyFiles;
  private final Lockd lockd;
  private final Queue<Replica> unlisted = new ArrayDeque<>();
  private Set<Mark> lastRound = new HashSet<>();
  private Set<Mark> thisRound = new HashSet<>();

  public OrphanMarks(
      MasterContext context,
      Namespace namespace,
      ReplicaSets sets,
      DirtyFiles dirtyFiles,
      Lockd lockd) {
    this.context = context;
    this.namespace = namespace;
    this.sets = sets;
    this.dirtyFiles = dirtyFiles;
    this.lockd = lockd;
  }

  public void scheduleRound() {
    context.after(PAUSE_NS, this::startRound);
  }

  /** A revert owns the marks of these sets, however long it copies. */
  public void onReverting(List<Long> reverted) {
    lastRound.removeIf(mark -> reverted.contains(mark.set));
    thisRound.removeIf(mark -> reverted.contains(mark.set));
  }

  private void startRound() {
    lastRound = thisRound;
    thisRound = new HashSet<>();
    for (SetConfig set : sets.configs()) {
      if (set.open()) {
        set.readers().forEach(member -> unlisted.add(new Replica(set, member)));
      }
    }
    listNext();
  }

  private void listNext() {
    Replica replica = unlisted.poll();
    if (replica == null) {
      scheduleRound();
      return;
    }
    dirtyFiles.listMarks(
        replica.set,
        replica.member,
        /* term= */ 0,
        /* cursor= */ 0,
        state -> onListed(replica.set.set(), state),
        _ -> context.enter(this::listNext));
  }

  private void onListed(long set, ObjectState state) {
    Mark mark = new Mark(set, state.getInode(), state.getDirtyToken(), state.getDirtyCycle());
    if (lastRound.remove(mark) && !isBeingCopied(mark.inode)) {
      RareBranch.SETTLING_OF_ORPHAN_MARK.reach();
      lockd.holdBack(set, List.of(mark.inode), false, _ -> {});
    } else if (thisRound.size() < MARKS_MAX) {
      thisRound.add(mark);
    }
  }

  private boolean isBeingCopied(long inode) {
    return !Boolean.FALSE.equals(context.read(state -> namespace.isHalfCopy(state, inode)));
  }
}
