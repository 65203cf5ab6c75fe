package io.lockstep.metadata.raft;

import io.lockstep.metadata.catalogue.Catalogue;
import io.lockstep.metadata.catalogue.Lineage;
import io.lockstep.metadata.kv.KvReader;
import io.lockstep.wire.Calls;
import io.lockstep.wire.Convert;
import io.lockstep.wire.PeerDirectory;
import io.lockstep.wire.message.CallBack;
import io.lockstep.wire.message.LogPosition;
import io.lockstep.wire.message.LogStamp;
import io.lockstep.wire.message.Request;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;

/**
 * Judges logs by what this master and the storage daemons remember (P30). Raft relies on disks that
 * never forget. With an old copy among the masters, it could elect a leader that lacks committed
 * entries, and have the others delete theirs.
 *
 * <p>A daemon hears only of committed entries, and each rightful leader has all of these. So no
 * verdict here hinders an election that Raft would have completed without an old copy.
 *
 * <p>Any thread may call it.
 */
public final class Witnesses {
  /** What a master does with a message of another one. */
  public enum Verdict {
    /** Raft decides. */
    ACCEPT,
    /** The sender's log is old: it gets no vote, and its entries are not taken. */
    REFUSE,
    /** Following the sender would discard entries that this master has executed. */
    FORKED,
    /** The sender's log comes from a restore that this master has missed. */
    REPLACED
  }

  /**
   * How long a starting master waits for daemons. Only one that hangs or is cut off takes that
   * long.
   */
  public static final long WAIT_NS = TimeUnit.SECONDS.toNanos(1);

  /** Late answers count, too. */
  private static final long ANSWER_NS = 5 * WAIT_NS;

  private final AtomicReference<LogPosition> newest =
      new AtomicReference<>(LogPosition.getDefaultInstance());

  /**
   * Asks all daemons that this state knows. The result completes when each has answered or failed.
   */
  public CompletableFuture<Void> ask(KvReader state, PeerDirectory peers) {
    Request request = Request.newBuilder().setCallBack(CallBack.getDefaultInstance()).build();
    return CompletableFuture.allOf(
        new Catalogue(state)
            .daemons().stream()
                .map(daemon -> peers.daemon(daemon.getAddress(), Convert.uuid(daemon.getDaemon())))
                .map(peer ->
                    Calls.async(peer, request, ANSWER_NS)
                        .thenAccept(reply -> onSeen(reply.getHeardStamp())))
                .toArray(CompletableFuture<?>[]::new));
  }

  /** A storage daemon remembers this entry. */
  public void onSeen(LogStamp seen) {
    newest.accumulateAndGet(
        Lineage.position(seen),
        (known, next) -> next.getApplied() > known.getApplied() ? next : known);
  }

  /** The last entry that a storage daemon is known to remember. */
  long seenIndex() {
    return newest.get().getApplied();
  }

  /** Whether this log lacks an entry that a storage daemon remembers. It must not lead then. */
  public boolean isOld(LogPosition log) {
    LogPosition seen = newest.get();
    return seen.getApplied() > Math.max(0, log.getLast()) || Lineage.haveForked(log, seen);
  }

  public Verdict judge(LogPosition own, LogPosition sender) {
    if (Math.min(own.getApplied(), sender.getApplied()) > 0
        && own.getLineage().getRestoredNs() != sender.getLineage().getRestoredNs()) {
      // A restore raises the index above all earlier ones.
      return sender.getApplied() > own.getApplied() ? Verdict.REPLACED : Verdict.REFUSE;
    }
    if (Lineage.haveForked(own, sender)) {
      return Verdict.FORKED;
    }
    return isOld(sender) ? Verdict.REFUSE : Verdict.ACCEPT;
  }
}
