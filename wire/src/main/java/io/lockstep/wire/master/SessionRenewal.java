package io.lockstep.wire.master;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.RetryPause;
import io.lockstep.core.Times;
import io.lockstep.wire.Payload;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.RenewSession;
import io.lockstep.wire.message.RenewSessionReply;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import java.util.ArrayDeque;
import java.util.Collection;
import java.util.Deque;
import java.util.Iterator;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps one session alive: sends a renewal in each period, and repeats a failed one after a short
 * pause.
 *
 * <p>A renewal counts from the moment at which it was sent (P13), so a late answer does not make
 * the session live longer than it should.
 *
 * <p>Confined to the client's agent.
 */
final class SessionRenewal {
  /** Receives the events of the session. Called on the agent. */
  interface Listener {
    void onRenewed(long sentNs, RenewSessionReply reply);

    void onEnded(String reason);
  }

  private static final Logger LOG = LoggerFactory.getLogger(SessionRenewal.class);

  /** The most open inodes that one message reports. */
  private static final int INODES_MAX = 50_000;

  private final MasterRoute way;
  private final Times times;
  private final long session;
  private final Supplier<? extends Collection<Long>> openInodes;

  /** Adds what people are shown of the session. */
  private final Consumer<RenewSession.Builder> describe;

  private final Listener listener;
  private final RetryPause backoff;

  /** The list of open inodes that the leader asked for, in parts. The first part is sent next. */
  private final Deque<RenewSession> toTell = new ArrayDeque<>();

  private boolean stopped;
  private boolean retrying;
  private boolean renewedOnce;
  private long renewedNs;
  private boolean reclaimable;

  /** Since when each master that was reached has refused this client; null = none has. */
  private @Nullable Long shutOutNs;

  SessionRenewal(
      MasterRoute way,
      Times times,
      long session,
      Supplier<? extends Collection<Long>> openInodes,
      Consumer<RenewSession.Builder> describe,
      Listener listener) {
    this.way = way;
    this.times = times;
    this.session = session;
    this.openInodes = openInodes;
    this.describe = describe;
    this.listener = listener;
    this.backoff = way.newBackoff();
  }

  void start() {
    if (!stopped) {
      send();
      way.agent().schedule(times.renewalNs(), this::start);
    }
  }

  void stop() {
    stopped = true;
  }

  void send() {
    RenewSession body = toTell.isEmpty() ? RenewSession.getDefaultInstance() : toTell.peek();
    RenewSession.Builder renewal = body.toBuilder();
    describe.accept(renewal);
    Request request = Request.newBuilder().setSession(session).setRenewSession(renewal).build();
    String address = way.leader().current();
    long sentNs = way.nowNs();
    // The connection may be dead: the next master must be asked well within the life.
    long timeoutNs = Math.min(2 * times.renewalNs(), times.leaseLifeNs() / 3);
    way.send(
        address,
        request,
        Payload.EMPTY,
        timeoutNs,
        (reply, payload) -> {
          payload.release();
          enter(() -> onReply(address, sentNs, body, reply));
        },
        (reply, payload) -> {
          payload.release();
          enter(() -> onLate(sentNs, reply));
        });
  }

  /** Only extends the session: the open inodes may be on their way to another leader by now. */
  private void onLate(long sentNs, Reply reply) {
    if (!stopped && Replies.isOk(reply)) {
      maybeExtend(sentNs, reply.getRenewSession());
    }
  }

  private void onReply(String address, long sentNs, RenewSession told, Reply reply) {
    if (stopped) {
      return;
    }
    ErrorCode code = Replies.code(reply);
    boolean shutOut = staysShutOut(code);
    if (code.isOk()) {
      way.leader().onRenewed(address, way.nowNs());
      onRenewed(sentNs, told, reply.getRenewSession());
    } else if (code == ErrorCode.SESSION_ENDED || shutOut) {
      stopped = true;
      listener.onEnded(reply.getMessage());
    } else {
      // The next answer may come from a new leader, which has received none of the parts.
      toTell.clear();
      boolean known = way.onFailure(address, code, reply);
      retrySoon(known, code, reply.getMessage());
    }
  }

  /** A revoked client never hears that its session has ended, and would keep its work for ever. */
  private boolean staysShutOut(ErrorCode code) {
    if (code == ErrorCode.UNAUTHENTICATED) {
      shutOutNs = shutOutNs == null ? way.nowNs() : shutOutNs;
      return reclaimable && way.nowNs() - shutOutNs >= times.leaseLifeNs();
    }
    if (code != ErrorCode.TIMED_OUT && code != ErrorCode.DISCONNECTED) {
      shutOutNs = null;
    }
    return false;
  }

  private void onRenewed(long sentNs, RenewSession told, RenewSessionReply reply) {
    backoff.onDone();
    // Tries overlap: this part may have been answered and removed before.
    if (told.equals(toTell.peek())) {
      toTell.poll();
    }
    maybeExtend(sentNs, reply);
    boolean toldAll = told.getOpenInodesComplete();
    if (reply.getWantsOpenInodes() && toTell.isEmpty() && !toldAll) {
      splitOpenInodes();
    }
    if (!toTell.isEmpty() && !stopped) {
      send();
    }
  }

  private void maybeExtend(long sentNs, RenewSessionReply reply) {
    if (!renewedOnce || sentNs - renewedNs > 0) {
      renewedOnce = true;
      reclaimable = reply.getReclaimRight() != 0;
      renewedNs = sentNs;
      listener.onRenewed(sentNs, reply);
    }
  }

  private void splitOpenInodes() {
    Iterator<Long> each = openInodes.get().iterator();
    do {
      RenewSession.Builder part = RenewSession.newBuilder();
      while (each.hasNext() && part.getOpenInodesCount() < INODES_MAX) {
        part.addOpenInodes(each.next());
      }
      toTell.add(part.setOpenInodesComplete(!each.hasNext()).build());
    } while (each.hasNext());
  }

  private void retrySoon(boolean known, ErrorCode code, String message) {
    LOG.debug("renewal of session {} failed: {} {}", session, code, message);
    if (retrying) {
      return;
    }
    retrying = true;
    long pauseNs = backoff.nextNs();
    way.agent()
        .schedule(
            known ? Math.min(pauseNs, times.renewalNs() / 20) : pauseNs,
            () -> {
              retrying = false;
              if (!stopped) {
                send();
              }
            });
  }

  private void enter(Runnable task) {
    way.agent().deliver(task);
  }
}
