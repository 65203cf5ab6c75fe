package io.lockstep.fs.vfs;

import io.lockstep.core.AgentThread;
import io.lockstep.core.SystemClock;
import io.lockstep.core.Times;
import io.lockstep.fs.locks.FileLocks;
import io.lockstep.fs.locks.LockDelegationRules;
import io.lockstep.lockd.server.FakeMaster;
import io.lockstep.lockd.server.LockdServer;
import io.lockstep.wire.LocalResponder;
import io.lockstep.wire.Payload;
import io.lockstep.wire.Peer;
import io.lockstep.wire.PeerIdentity;
import java.util.List;
import java.util.concurrent.TimeUnit;

/**
 * Its agent's. A lockd in memory with a master that agrees to everything, and the locks of one
 * mount at it.
 */
final class MemoryLockd implements AutoCloseable {
  private static final long SESSION = 3;

  /** The session of a test need not be renewed. */
  private static final Times LONG =
      new Times(
          TimeUnit.SECONDS.toNanos(4),
          TimeUnit.SECONDS.toNanos(1),
          TimeUnit.DAYS.toNanos(1),
          TimeUnit.SECONDS.toNanos(1),
          TimeUnit.SECONDS.toNanos(30));

  private final AgentThread agent =
      new AgentThread(
              "memory-lockd",
              SystemClock.INSTANCE,
              10_000,
              (name, failure) -> failure.printStackTrace())
          .start();
  private final LockdServer lockd = new LockdServer(agent, LONG);
  private final FileLocks locks =
      new FileLocks(client(), agent, LONG, LockDelegationRules.PRODUCTION);

  MemoryLockd() {
    lockd.begin(1, List.of(), new FakeMaster());
    locks.onRenewed(SystemClock.INSTANCE.nowNs(), 1, List.of());
  }

  FileLocks locks() {
    return locks;
  }

  /** A connection that carries the session, and pushes. */
  private Peer client() {
    PeerIdentity identity =
        PeerIdentity.client(
            "here",
            SESSION,
            1,
            push -> {
              locks.onPush(push);
              return true;
            });
    return (request, payload, timeoutNs, onReply) -> {
      payload.release();
      lockd.onRequest(
          request.toBuilder().setSession(SESSION).build(),
          Payload.EMPTY,
          new LocalResponder(identity, onReply));
    };
  }

  @Override
  public void close() {
    agent.close();
  }
}
