package io.lockstep.tools.machine;

import com.google.protobuf.ByteString;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.tools.UserError;
import io.lockstep.tools.cluster.AdminConnection;
import io.lockstep.tools.cluster.ClusterDirectory;
import io.lockstep.tools.cluster.ClusterIdFile;
import io.lockstep.tools.config.SecretFile;
import io.lockstep.tools.process.MasterProcess;
import io.lockstep.wire.identity.Authority;
import io.lockstep.wire.identity.CertifiedKey;
import io.lockstep.wire.identity.Grant;
import io.lockstep.wire.identity.Holder;
import io.lockstep.wire.identity.KeyRequest;
import io.lockstep.wire.identity.Validity;
import io.lockstep.wire.message.CertificateReply;
import io.lockstep.wire.message.Enrol;
import io.lockstep.wire.message.JoinToken;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.netty.Credentials;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.concurrent.TimeUnit;

/**
 * Gets the certificate of this machine. What is needed to go on after a crash is on disk before it
 * is used, so that a repeated command continues. Immutable.
 */
final class Enrolment {
  private static final long ASK_NS = TimeUnit.SECONDS.toNanos(30);

  private Enrolment() {}

  /** Makes the authority of a new cluster, and the certificate of its first machine. */
  static void first(String machine, ClusterDirectory directory) throws IOException, Outcome {
    first(Authority.create(Instant.now()), new Holder(machine, Grant.ALL), directory);
  }

  /** Signs the certificate of the machine whose master is the first to run. */
  static void first(Authority authority, Holder machine, ClusterDirectory directory)
      throws IOException, Outcome {
    KeyRequest key = KeyRequest.create();
    CertifiedKey certified =
        key.with(
            authority.sign(key.encoded(), machine, Validity.startingAt(Instant.now(), Grant.ALL)),
            authority.certificate());
    // The first master takes the authority from there into the log, and deletes the file.
    Path file = MasterProcess.authorityFile(directory.data(ClusterDirectory.MASTER));
    SecretFile.write(file, authority.record().toByteArray());
    SecretFile.write(directory.secretFile(), certified);
  }

  /** The key of a request that may not have been answered. */
  private static Path pending(ClusterDirectory directory) {
    return directory.secretFile().resolveSibling("secret.pending");
  }

  /** Forgets a request, because this machine has its certificate, or has left the cluster. */
  static void end(ClusterDirectory directory) throws IOException {
    Files.deleteIfExists(pending(directory));
  }

  /** Asks the masters of the token for a certificate. */
  static void join(JoinToken token, String machine, ClusterDirectory directory)
      throws IOException, UserError, Outcome {
    Path pending = pending(directory);
    KeyRequest key;
    if (Files.exists(pending)) {
      // The answer to this request may have been lost. The masters know it by its key.
      key = KeyRequest.of(Files.readAllBytes(pending));
    } else {
      key = KeyRequest.create();
      SecretFile.write(pending, key.secret());
    }
    Enrol enrol =
        Enrol.newBuilder()
            .setToken(token.getId())
            .setSecret(token.getSecret())
            .setName(token.getName().isEmpty() ? machine : token.getName())
            .setRequest(ByteString.copyFrom(key.encoded()))
            .build();
    Credentials.Guest guest = new Credentials.Guest(token.getAuthority().toByteArray(), 0);
    try (AdminConnection connection = AdminConnection.ofGuest(token.getMastersList(), guest)) {
      CertificateReply reply =
          connection.ask(Request.newBuilder().setEnrol(enrol).build(), ASK_NS).getCertificate();
      CertifiedKey certified = key.with(reply);
      if (!token.getName().isEmpty()) {
        new ClusterIdFile(directory).write(reply.getCluster());
      }
      SecretFile.write(directory.secretFile(), certified);
      end(directory);
    } catch (Outcome e) {
      if (e.code() != ErrorCode.TIMED_OUT) {
        throw e;
      }
      throw UserError.failed(
          "%s; check that a master runs and can be reached at %s, then repeat this command",
          e.getMessage(), String.join(", ", token.getMastersList()));
    }
  }
}
