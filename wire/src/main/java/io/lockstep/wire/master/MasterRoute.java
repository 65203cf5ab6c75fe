package io.lockstep.wire.master;

import io.lockstep.core.Agent;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.RetryPause;
import io.lockstep.wire.Payload;
import io.lockstep.wire.Peer;
import io.lockstep.wire.PeerDirectory;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import java.time.Duration;
import java.util.Random;
import java.util.concurrent.atomic.AtomicBoolean;

/**
 * The parts that calls and renewals use to reach the master. Immutable.
 *
 * @param random must be safe for many threads
 */
record MasterRoute(PeerDirectory peers, Leader leader, Agent agent, Random random) {
  /** A try without an answer is repeated after this time: its connection may be dead. */
  static final long TRY_NS = Duration.ofSeconds(2).toNanos();

  /** The same for a lease request, which lockd may hold until other sessions release the lease. */
  static final long TRY_ACQUIRE_NS = Duration.ofSeconds(5).toNanos();

  /** How often a request that waits looks whether another master leads. */
  static final long LOOK_NS = Duration.ofMillis(250).toNanos();

  /** How long a try stays open after the next try has begun. */
  static final long OVERLAP_NS = TRY_ACQUIRE_NS;

  /** For so long after a timeout, the masters count as slow. */
  private static final long SLOW_NS = Duration.ofSeconds(30).toNanos();

  private static final long PAUSE_NS = Duration.ofMillis(20).toNanos();
  private static final long PAUSE_MAX_NS = Duration.ofMillis(500).toNanos();

  long nowNs() {
    return agent.clock().nowNs();
  }

  Peer peer(String address) {
    return peers.peer(address);
  }

  /**
   * Sends one try. {@code onReply} gets its answer, or TIMED_OUT after {@code patienceNs}. While
   * the masters are slow, the try then stays open, and {@code onLate} gets its end. Otherwise no
   * try would ever succeed with a master that is always late.
   */
  void send(
      String address,
      Request request,
      Payload payload,
      long patienceNs,
      Peer.ReplyHandler onReply,
      Peer.ReplyHandler onLate) {
    if (!leader.wasSilentSince(nowNs() - SLOW_NS)) {
      // The usual request needs no second timer.
      peer(address).call(request, payload, patienceNs, onReply);
      return;
    }
    AtomicBoolean answered = new AtomicBoolean();
    Agent.Timer timer =
        agent.schedule(
            patienceNs,
            () -> {
              if (!answered.getAndSet(true)) {
                onReply.onReply(
                    Replies.failure(ErrorCode.TIMED_OUT, "no answer from " + address + " in time"),
                    Payload.EMPTY);
              }
            });
    peer(address)
        .call(
            request,
            payload,
            patienceNs + OVERLAP_NS,
            (reply, body) -> {
              timer.cancel();
              (answered.getAndSet(true) ? onLate : onReply).onReply(reply, body);
            });
  }

  RetryPause newBackoff() {
    return new RetryPause(PAUSE_NS, PAUSE_MAX_NS, random::nextDouble);
  }

  /** Whether the same request may get another answer later, or from another master. */
  static boolean isWorthRepeating(ErrorCode code) {
    return switch (code) {
      case TIMED_OUT, DISCONNECTED, BUSY, NOT_LEADER, IN_GRACE, CLOSING -> true;
      // Only the time of this try is over: the lease, or an answer to a recall, may still come.
      case LEASE_TIMEOUT -> true;
      default -> false;
    };
  }

  /**
   * Learns from a failed try which master to ask next.
   *
   * @return whether the next try can follow without a pause
   */
  boolean onFailure(String tried, ErrorCode code, Reply reply) {
    if (code == ErrorCode.TIMED_OUT) {
      leader.onSilence(tried, nowNs() + TRY_NS);
      if (leader.hasRenewedSince(tried, nowNs() - TRY_NS)) {
        // It leads, and only holds this request. The next in the list may be the one that is away.
        return true;
      }
    }
    return switch (code) {
      // Only the leader answers with these.
      case BUSY, IN_GRACE, LEASE_TIMEOUT -> false;
      default -> leader.onFailure(tried, reply.getLeader(), nowNs());
    };
  }
}
