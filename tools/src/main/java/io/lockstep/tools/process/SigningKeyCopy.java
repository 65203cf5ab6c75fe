package io.lockstep.tools.process;

import io.lockstep.core.Agent;
import io.lockstep.core.IoReason;
import io.lockstep.core.Outcome;
import io.lockstep.tools.UserError;
import io.lockstep.tools.cluster.ClusterDirectory;
import io.lockstep.tools.config.SigningKeyFile;
import io.lockstep.wire.Peer;
import io.lockstep.wire.Replies;
import io.lockstep.wire.identity.Authority;
import io.lockstep.wire.identity.Role;
import io.lockstep.wire.message.GetSigningKey;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.SigningKey;
import io.lockstep.wire.netty.Credentials;
import java.io.IOException;
import java.nio.file.Path;
import java.security.cert.X509Certificate;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps the {@link SigningKeyFile} of a server. Each daemon looks at the file when it starts, and
 * then hourly. If it is missing or damaged, the daemon asks the leader until it has the key: a
 * leader before version 0.7 refuses. Confined to its agent.
 */
final class SigningKeyCopy {
  private static final Logger LOG = LoggerFactory.getLogger(SigningKeyCopy.class);
  private static final long LOOK_NS = TimeUnit.HOURS.toNanos(1);
  private static final long ASK_NS = TimeUnit.SECONDS.toNanos(15);
  private static final Request ASK =
      Request.newBuilder().setGetSigningKey(GetSigningKey.getDefaultInstance()).build();

  private final Agent agent;
  private final Peer master;
  private final SigningKeyFile file;
  private final X509Certificate trusted;
  private String complaint = "";

  private SigningKeyCopy(Agent agent, Peer master, SigningKeyFile file, X509Certificate trusted) {
    this.agent = agent;
    this.master = master;
    this.file = file;
    this.trusted = trusted;
  }

  /**
   * Does nothing unless {@code secretFile} is the certificate in a server's directory.
   *
   * @param master passes requests to the leading master
   */
  static void start(Agent agent, Peer master, Path secretFile, Credentials own) {
    if (own instanceof Credentials.Certificate certificate
        && own.holder().may(Role.MASTER)
        && new ClusterDirectory(secretFile.toAbsolutePath().getParent()).isMachine()) {
      SigningKeyFile file = SigningKeyFile.beside(secretFile);
      agent.schedule(
          0, new SigningKeyCopy(agent, master, file, certificate.key().authority())::look);
    }
  }

  private void look() {
    if (hasKey()) {
      agent.schedule(LOOK_NS, this::look);
      return;
    }
    master.call(
        ASK,
        ASK_NS,
        (reply, payload) -> {
          payload.release();
          agent.schedule(0, () -> onReply(reply));
        });
  }

  private boolean hasKey() {
    try {
      return isTrusted(file.read());
    } catch (UserError | Outcome _) {
      return false;
    }
  }

  private boolean isTrusted(SigningKey key) throws Outcome {
    return Authority.of(key.getAuthority()).certificate().equals(trusted);
  }

  private void onReply(Reply reply) {
    agent.schedule(ASK_NS, this::look);
    try {
      SigningKey key = Replies.orThrow(reply).getSigningKey();
      if (isTrusted(key)) {
        file.write(key);
      } else {
        complain("the leader has the key of another authority");
      }
    } catch (Outcome e) {
      complain(e.getMessage());
    } catch (IOException e) {
      complain(IoReason.withFile(e));
    }
  }

  private void complain(String why) {
    if (!why.equals(complaint)) {
      complaint = why;
      LOG.info("this machine has no copy of the signing key yet: {}", why);
    }
  }
}
