package io.lockstep.fs.locks;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.ManualAgent;
import io.lockstep.core.Times;
import io.lockstep.lockd.server.FakeMaster;
import io.lockstep.lockd.server.LockdServer;
import io.lockstep.wire.FirstReply;
import io.lockstep.wire.LocalPeer;
import io.lockstep.wire.LocalResponder;
import io.lockstep.wire.Payload;
import io.lockstep.wire.Peer;
import io.lockstep.wire.PeerIdentity;
import io.lockstep.wire.message.ClearLeases;
import io.lockstep.wire.message.LockAction;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.Request.BodyCase;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.List;
import java.util.Queue;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.TimeUnit;

/**
 * Base of tests of file locks: mounts with the production classes, a lockd, and a network between
 * them that can lose, delay and double messages, on virtual time.
 */
abstract class LockCase {
  static final long FILE = 7;
  static final long END = Long.MAX_VALUE;

  final ManualAgent agent = new ManualAgent();
  private final FakeMaster master = new FakeMaster();
  private final LockdServer lockd = new LockdServer(agent, Times.DEFAULT);
  private long term = 10;

  /** Null = every message arrives, once and in order. */
  Random chaos;

  LockDelegationRules rules = LockDelegationRules.PRODUCTION;

  /** One mount: its session is renewed every second while it is not cut off. */
  final class Mount {
    final long session;
    final FileLocks locks;
    final List<Long> lost = new ArrayList<>();
    final Set<BodyCase> dropped = EnumSet.noneOf(BodyCase.class);
    boolean cutOff;
    boolean deaf;
    boolean unanswered;

    /** How long the next ones take; no delay behind the last. */
    final Queue<Long> requestDelaysMs = new ArrayDeque<>();

    final Queue<Long> answerDelaysMs = new ArrayDeque<>();
    final Queue<Long> pushDelaysMs = new ArrayDeque<>();

    Mount(long session) {
      this.session = session;
      this.locks = new FileLocks(new Way(this), agent, Times.DEFAULT, rules);
      locks.onLost(lost::addAll);
      renew();
    }

    private void renew() {
      if (!cutOff) {
        locks.onRenewed(agent.nowNs(), term, List.of());
      }
      agent.schedule(Times.DEFAULT.renewalNs(), this::renew);
    }

    /** The answers so far; empty while it waits. */
    Asked lock(long owner, LockAction action, boolean blocking, long start, long end) {
      Asked asked = new Asked();
      LockSpec spec = new LockSpec(FILE, false, owner, start, end, 1);
      asked.operation = locks.set(spec, action, blocking, 100 + owner, asked.codes::add);
      agent.advance(1);
      return asked;
    }

    Asked write(long owner) {
      return lock(owner, LockAction.LOCK_WRITE, true, 0, END);
    }

    Asked unlock(long owner) {
      return lock(owner, LockAction.UNLOCK, false, 0, END);
    }
  }

  static final class Asked {
    final List<ErrorCode> codes = new ArrayList<>();
    LockOperation operation;
  }

  /** The network between a mount and lockd. */
  private final class Way implements Peer {
    private final Mount mount;
    private final PeerIdentity identity;

    Way(Mount mount) {
      this.mount = mount;
      this.identity =
          PeerIdentity.client(
              "h:" + mount.session,
              mount.session,
              1,
              push -> {
                if (!mount.cutOff && !mount.deaf && !isLost()) {
                  agent.schedule(delayNs(mount.pushDelaysMs), () -> mount.locks.onPush(push));
                }
                return true;
              });
    }

    @Override
    public void call(Request request, Payload payload, long timeoutNs, ReplyHandler onReply) {
      ReplyHandler first = new FirstReply(agent, timeoutNs, onReply);
      int copies = chaos != null && chaos.nextInt(5) == 0 ? 2 : 1;
      for (int i = 0; i < copies; i++) {
        if (!mount.cutOff && !mount.dropped.contains(request.getBodyCase()) && !isLost()) {
          agent.schedule(delayNs(mount.requestDelaysMs), () -> deliver(request, first));
        }
      }
    }

    private void deliver(Request request, ReplyHandler onReply) {
      lockd.onRequest(
          request.toBuilder().setSession(mount.session).build(),
          Payload.EMPTY,
          new LocalResponder(
              identity,
              (reply, payload) -> {
                if (!mount.cutOff && !mount.unanswered && !isLost()) {
                  agent.schedule(
                      delayNs(mount.answerDelaysMs), () -> onReply.onReply(reply, payload));
                }
              }));
    }
  }

  private boolean isLost() {
    return chaos != null && chaos.nextInt(6) == 0;
  }

  private long delayNs(Queue<Long> planned) {
    if (!planned.isEmpty()) {
      return TimeUnit.MILLISECONDS.toNanos(planned.poll());
    }
    return chaos == null ? 0 : chaos.nextInt(300_000_000);
  }

  void start(Long... sessions) {
    lockd.begin(term, List.of(sessions), master);
    agent.settle();
  }

  /** A new lockd that has to be told of everything. */
  void restart(Long... sessions) {
    lockd.end();
    term++;
    start(sessions);
  }

  void clear(long session) {
    Request clear =
        Request.newBuilder().setClearLeases(ClearLeases.newBuilder().setSession(session)).build();
    new LocalPeer(lockd).call(clear, 1_000_000_000, (reply, payload) -> {});
    agent.settle();
  }

  void endSession(long session) {
    lockd.onSessionEnded(session, false);
    agent.settle();
  }

  /** Locks all by flock or by an open file description: through the descriptor 100 + owner. */
  static List<ErrorCode> tryLock(Mount mount, long owner) {
    return mount.lock(owner, LockAction.LOCK_WRITE, false, 0, END).codes;
  }

  void closeDescriptor(Mount mount, long owner) {
    List<ErrorCode> codes = new ArrayList<>();
    mount.locks.descriptorClosed(100 + owner, codes::add);
    agent.advance(1);
    assertThat(codes).containsExactly(ErrorCode.OK);
  }
}
