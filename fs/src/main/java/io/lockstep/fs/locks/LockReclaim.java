package io.lockstep.fs.locks;

import io.lockstep.core.Agent;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Times;
import io.lockstep.fs.locks.LockSpec.Whose;
import io.lockstep.wire.Peer;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.ReclaimLocks;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.SetLock;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;

/**
 * Reports the locks of this mount to a new lockd, which knows none (P5). The report is repeated
 * until lockd has taken or refused every lock. A report to a newer lockd replaces one that is under
 * way, whose answers then count for nothing.
 *
 * <p>Confined to the agent of its {@link FileLocks}.
 */
final class LockReclaim {
  private static final long RETRY_NS = TimeUnit.MILLISECONDS.toNanos(200);
  private static final int LOCKS_MAX = 512;

  private final Peer lockd;
  private final Agent agent;
  private final Times times;
  private final Consumer<List<Whose>> onRefused;
  private final Consumer<LockdPosition> onDone;

  /** The newest term of lockd that this mount has heard of. */
  private long term;

  /** Rises with each report: answers to an older one are stale. */
  private long number;

  private boolean underWay;

  /** What each message of the report has besides its locks. */
  private ReclaimLocks heading = ReclaimLocks.getDefaultInstance();

  /**
   * @param onRefused receives the owners of locks that the new lockd refused
   * @param onDone called when the new lockd knows the others
   */
  LockReclaim(
      Peer lockd,
      Agent agent,
      Times times,
      Consumer<List<Whose>> onRefused,
      Consumer<LockdPosition> onDone) {
    this.lockd = lockd;
    this.agent = agent;
    this.times = times;
    this.onRefused = onRefused;
    this.onDone = onDone;
  }

  long term() {
    return term;
  }

  boolean isUnderWay() {
    return underWay;
  }

  /** Begins the report to the lockd of the term in the heading. */
  void begin(ReclaimLocks newHeading, List<SetLock> held) {
    heading = newHeading;
    term = heading.getLockdTerm();
    number++;
    underWay = true;
    send(held, 0);
  }

  /** A new session has nothing to report, and has heard of no lockd. */
  void reset() {
    term = 0;
    number++;
    underWay = false;
  }

  private void send(List<SetLock> all, int from) {
    int to = Math.min(all.size(), from + LOCKS_MAX);
    ReclaimLocks message =
        heading.toBuilder().addAllLocks(all.subList(from, to)).setLast(to == all.size()).build();
    long asked = number;
    lockd.call(
        Request.newBuilder().setReclaimLocks(message).build(),
        times.memberCallNs(),
        (reply, payload) -> {
          payload.release();
          agent.deliver(() -> {
            if (asked == number) {
              onAnswer(all, from, to, reply);
            }
          });
        });
  }

  private void onAnswer(List<SetLock> all, int from, int to, Reply reply) {
    ErrorCode code = Replies.code(reply);
    if (isWorthRepeating(code)) {
      long asked = number;
      agent.schedule(
          RETRY_NS,
          () -> {
            if (asked == number) {
              send(all, from);
            }
          });
      return;
    }
    onRefused.accept(refused(all.subList(from, to), code, reply));
    if (to < all.size()) {
      send(all, to);
      return;
    }
    underWay = false;
    onDone.accept(LockdPosition.of(term, reply.getReclaimLocks().getPosition()));
  }

  /**
   * CONFLICT: the lockd that the message is for has not begun, or the next one has. The end of a
   * session comes as an event of its own.
   */
  static boolean isWorthRepeating(ErrorCode code) {
    return LockRequests.isTemporary(code)
        || code == ErrorCode.CONFLICT
        || code == ErrorCode.SESSION_ENDED;
  }

  /**
   * The owners of locks that lockd refused. An owner that has lost one range loses all its locks on
   * that file.
   */
  private static List<Whose> refused(List<SetLock> told, ErrorCode code, Reply reply) {
    List<Whose> keys = new ArrayList<>();
    for (int i = 0; i < told.size(); i++) {
      if (!code.isOk() || reply.getReclaimLocks().getRefusedList().contains(i)) {
        SetLock lock = told.get(i);
        keys.add(new Whose(lock.getInode(), lock.getFlock(), lock.getOwner()));
      }
    }
    return keys;
  }
}
