package io.lockstep.fs.client;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.lockstep.core.Clock;
import io.lockstep.wire.PeerDirectory;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.posix.ChangeTimes;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Tells a mount the leader's time of day, without a message of its own (P27).
 *
 * <p>Each answer has the leader's time. The leader's clock showed at most that when the request was
 * sent, and at least that when the answer arrived. The monotonic clock carries the best of these
 * bounds forward. This clock shows the lower bound, so a change that the leader dates later gets a
 * later time. If the machine's own time lies between the bounds, it shows that instead: mounts and
 * masters on one machine then agree exactly.
 *
 * <p>The time rises with each call, unless the leader's has gone back by more than a second.
 * Guarded by its own lock.
 */
final class ClusterClock implements Clock {
  /** The clocks of two machines are expected to drift apart by at most one part in so many. */
  private static final long DRIFT_PARTS = 10_000;

  /** After slow answers, the upper bound says too little to vouch for the machine's own time. */
  private static final long OWN_AHEAD_NS_MAX = TimeUnit.MILLISECONDS.toNanos(50);

  /** A time of the leader, and the monotonic time at which it bounds the leader's clock. */
  private record Bound(long timeNs, long atNs) {
    long carriedTo(long nowNs) {
      return timeNs + (nowNs - atNs);
    }

    long earliest(long nowNs) {
      return carriedTo(nowNs) - (nowNs - atNs) / DRIFT_PARTS;
    }

    long latest(long nowNs) {
      return carriedTo(nowNs) + (nowNs - atNs) / DRIFT_PARTS;
    }
  }

  /**
   * @param sinceNs when the first answer arrived that agrees with these bounds
   */
  private record Bounds(Bound lower, Bound upper, long sinceNs) {
    Bounds with(Bounds answer, long nowNs) {
      Bound low = answer.lower.earliest(nowNs) > lower.earliest(nowNs) ? answer.lower : lower;
      Bound high = answer.upper.latest(nowNs) < upper.latest(nowNs) ? answer.upper : upper;
      if (low.earliest(nowNs) <= high.latest(nowNs)) {
        return new Bounds(low, high, sinceNs);
      }
      // The leader's clock was set, or another master leads. A late answer may be from before that.
      return answer.upper.atNs - sinceNs >= 0 ? answer : this;
    }
  }

  private final Clock own;
  private final Object lock = new Object();

  /** Null while the leader tells no time. The machine's own time counts then. */
  @GuardedBy("lock")
  private @Nullable Bounds bounds;

  @GuardedBy("lock")
  private long shownNs;

  ClusterClock(Clock own) {
    this.own = own;
  }

  /** The same masters. This clock learns from each answer before the caller gets it. */
  PeerDirectory listeningTo(PeerDirectory masters) {
    return address ->
        (request, payload, timeoutNs, onReply) -> {
          long sentNs = nowNs();
          masters
              .peer(address)
              .call(
                  request.getSequence() == 0 ? request : ordered(request),
                  payload,
                  timeoutNs,
                  (reply, body) -> {
                    onAnswer(sentNs, reply);
                    onReply.onReply(reply, body);
                  });
        };
  }

  /** This clock may be a little ahead. The leader then gives the change the next nanosecond. */
  private Request ordered(Request change) {
    long afterNs;
    synchronized (lock) {
      afterNs = bounds == null ? 0 : shownNs++;
    }
    return change.toBuilder().setAfterTimeNs(afterNs).build();
  }

  void onAnswer(long sentNs, Reply reply) {
    long timeNs = reply.getWallTimeNs();
    long nowNs = nowNs();
    synchronized (lock) {
      if (timeNs != 0) {
        Bounds answer = new Bounds(new Bound(timeNs, nowNs), new Bound(timeNs, sentNs), nowNs);
        bounds = bounds == null ? answer : bounds.with(answer, nowNs);
      }
    }
  }

  @Override
  public long nowNs() {
    return own.nowNs();
  }

  @Override
  public long wallTimeNs() {
    return read(true);
  }

  /** Whether the master will replace this ctime, even by an earlier one. Changes nothing. */
  boolean isCtimeReplaced(long ctimeNs) {
    return ChangeTimes.isInFuture(ctimeNs, read(false));
  }

  private long read(boolean shows) {
    // In this order, a pause between the two does not make the machine's time seem ahead.
    long ownNs = own.wallTimeNs();
    long nowNs = nowNs();
    synchronized (lock) {
      long lowerNs = bounds == null ? ownNs : bounds.lower.earliest(nowNs);
      long upperNs = bounds == null ? ownNs : bounds.upper.carriedTo(nowNs);
      boolean agrees = ownNs >= lowerNs && ownNs <= Math.min(upperNs, lowerNs + OWN_AHEAD_NS_MAX);
      long timeNs = agrees ? ownNs : lowerNs;
      if (!ChangeTimes.isInFuture(shownNs, upperNs)) {
        timeNs = Math.max(timeNs, shownNs + 1);
      }
      if (shows) {
        shownNs = timeNs;
      }
      return timeNs;
    }
  }
}
