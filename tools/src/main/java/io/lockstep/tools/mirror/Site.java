package io.lockstep.tools.mirror;

import io.lockstep.core.AgentThread;
import io.lockstep.core.SystemClock;
import io.lockstep.fs.calls.Threads;
import io.lockstep.fs.client.MasterSession;
import io.lockstep.wire.identity.Role;
import io.lockstep.wire.message.Push;
import io.lockstep.wire.netty.ClientOptions;
import io.lockstep.wire.netty.Credentials;
import io.lockstep.wire.netty.Identity;
import io.lockstep.wire.netty.NettyPeers;
import java.util.List;
import java.util.Random;

/**
 * The connections of one mirrored volume to one of its two clusters, for one session. Any thread
 * may call it.
 */
final class Site implements AutoCloseable {
  private static final int INBOX_MAX = 65_536;

  private final NettyPeers transport;

  /** The transport asks for it only once the session has sent something. */
  private volatile MasterSession session;

  Site(List<String> masters, Credentials credentials, AgentThread.FailureHandler onBug) {
    transport =
        new NettyPeers(
            new ClientOptions(
                Identity.of(Role.CLIENT),
                credentials,
                () -> session.session(),
                (_, push) -> onPush(push),
                onBug));
    session =
        new MasterSession(
            masters,
            transport,
            transport.newAgent(SystemClock.INSTANCE, INBOX_MAX),
            Threads.REAL,
            new Random());
  }

  private void onPush(Push push) {
    session.onPush(push);
  }

  /** It is not open yet. */
  MasterSession session() {
    return session;
  }

  void renew(Credentials credentials) {
    transport.renew(credentials);
  }

  @Override
  public void close() {
    transport.close();
  }
}
