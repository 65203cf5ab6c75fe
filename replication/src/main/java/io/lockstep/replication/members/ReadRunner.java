package io.lockstep.replication.members;

import io.lockstep.core.Agent;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Member;
import io.lockstep.core.RetryPause;
import io.lockstep.replication.session.MountSession;
import io.lockstep.wire.Payload;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.ObjectContext;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import java.util.HashSet;
import java.util.Set;
import java.util.concurrent.TimeUnit;

/**
 * Asks an RW member about the bytes of an object (I4). If it fails, it asks another. If it is slow,
 * it asks one more at the same time. Confined to the replication agent.
 */
public final class ReadRunner {
  /** Makes the request. The context names set, inode and epoch. */
  public interface Question {
    Request request(ObjectContext context);
  }

  /** Called on the agent; owns the payload. */
  public interface Listener {
    void onDone(ErrorCode code, Reply reply, Payload payload);
  }

  private static final long HEDGE_NS = TimeUnit.MILLISECONDS.toNanos(300);
  private static final long PAUSE_NS = TimeUnit.MILLISECONDS.toNanos(50);
  private static final long PAUSE_MAX_NS = TimeUnit.MILLISECONDS.toNanos(500);
  private static final int ROUNDS_MAX = 3;

  private final MountSession session;
  private final Members members;
  private final ConfigCache configs;
  private final FileId file;
  private final Question question;
  private final long epochMin;
  private final long deadlineNs;
  private final Listener listener;
  private final Set<Integer> tried = new HashSet<>();
  private Agent.Timer hedge;
  private int outstanding;
  private int rounds;
  private final RetryPause pauses = new RetryPause(PAUSE_NS, PAUSE_MAX_NS);
  private boolean refused;
  private boolean done;
  private ErrorCode lastFailure = ErrorCode.IO_ERROR;

  /**
   * @param epochMin the epoch of the lease: an older configuration does not say which members may
   *     be asked
   */
  public ReadRunner(
      MountSession session,
      Members members,
      FileId file,
      Question question,
      long epochMin,
      Listener listener) {
    this.session = session;
    this.members = members;
    this.configs = members.configs();
    this.file = file;
    this.question = question;
    this.epochMin = epochMin;
    this.deadlineNs =
        session.nowNs() + Math.min(session.operationLeftNs(), session.times().operationNs());
    this.listener = listener;
  }

  public void start() {
    if (done) {
      return;
    }
    SetView view = configs.view(file.set());
    if (view.config().epoch() < epochMin || !view.config().open()) {
      refused = true;
      nextRound();
      return;
    }
    if (!tryAsk(view) && outstanding == 0) {
      nextRound();
    }
  }

  /** Ends with STALE_LEASE, without waiting for the members. */
  public void interrupt() {
    if (!done) {
      end(ErrorCode.STALE_LEASE, Reply.getDefaultInstance(), Payload.EMPTY);
    }
  }

  /** False if no member is left. */
  private boolean tryAsk(SetView view) {
    ObjectContext context =
        ObjectContext.newBuilder()
            .setSet(file.set())
            .setInode(file.inode())
            .setEpoch(view.config().epoch())
            .build();
    Request request = question.request(context);
    Member member = members.choose(view, tried, request.getReadObject());
    if (member == null) {
      return false;
    }
    tried.add(member.id());
    outstanding++;
    members.read(
        view, member.id(), request, (reply, payload) -> session.run(() -> onReply(reply, payload)));
    armHedge(view, member.id(), session.nowNs());
    return true;
  }

  private void armHedge(SetView view, int member, long sentNs) {
    hedge = session.schedule(HEDGE_NS, () -> maybeHedge(view, member, sentNs));
  }

  private void maybeHedge(SetView view, int member, long sentNs) {
    if (done || outstanding != 1) {
      return;
    }
    if (members.isQueued(view, member, sentNs)) {
      armHedge(view, member, sentNs);
    } else {
      tryAsk(configs.view(file.set()));
    }
  }

  private void onReply(Reply reply, Payload payload) {
    outstanding--;
    if (reply.hasConfig() && reply.getConfig().getSet() == file.set()) {
      configs.learn(reply.getConfig());
    }
    ErrorCode code = Replies.code(reply);
    if (done) {
      payload.release();
      return;
    }
    if (code.isOk()) {
      end(code, reply, payload);
      return;
    }
    payload.release();
    switch (code) {
      case OBJECT_DELETED, BAD_REQUEST, INVALID_ARGUMENT -> end(code, reply, Payload.EMPTY);
      case NOT_READABLE, STALE_EPOCH, SET_CLOSED, BUSY, NO_REPLICA, CLOSING, TIMED_OUT -> {
        refused = true;
        start();
      }
      default -> {
        refused |= code == ErrorCode.DISCONNECTED && session.isHard();
        lastFailure = code;
        start();
      }
    }
  }

  /**
   * All members were asked. Tries again: after refusals and timeouts until the deadline, after
   * failures a few times.
   */
  private void nextRound() {
    rounds++;
    boolean hopeless = !refused && rounds >= ROUNDS_MAX;
    if (hopeless || deadlineNs - session.nowNs() <= PAUSE_NS) {
      ErrorCode code = refused ? ErrorCode.TIMED_OUT : lastFailure;
      end(code, Reply.getDefaultInstance(), Payload.EMPTY);
      return;
    }
    refused = false;
    tried.clear();
    long leftNs = deadlineNs - session.nowNs();
    long nextNs = Math.min(pauses.nextNs(), leftNs);
    configs.fetch(file.set(), () -> session.schedule(nextNs, this::start));
  }

  private void end(ErrorCode code, Reply reply, Payload payload) {
    done = true;
    if (hedge != null) {
      hedge.cancel();
    }
    listener.onDone(code, reply, payload);
  }
}
