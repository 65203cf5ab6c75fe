package io.lockstep.tools.cli.mirror;

import com.google.protobuf.ByteString;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.tools.UserError;
import io.lockstep.tools.cluster.AdminConnection;
import io.lockstep.tools.cluster.ClusterAddress;
import io.lockstep.tools.cluster.ClusterDirectory;
import io.lockstep.tools.config.SecretFile;
import io.lockstep.tools.mirror.Source;
import io.lockstep.wire.identity.KeyRequest;
import io.lockstep.wire.message.Enrol;
import io.lockstep.wire.message.JoinToken;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.netty.Credentials;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.TimeUnit;

/**
 * Gets the certificate of a mirror from its source. A token works for one key only, so that key
 * stays on disk until the mirror's log has it, and a command that has failed can be repeated.
 * Immutable.
 */
record MirrorEnrolment(JoinToken token) {
  private static final long ASK_NS = TimeUnit.SECONDS.toNanos(15);

  /** Fails for a token of another kind, which it leaves unused. */
  static MirrorEnrolment of(JoinToken token) throws UserError {
    if (token.getMirrorOf().isEmpty()) {
      throw UserError.misuse(
          "this token is not for a mirror; on a server of the source: lockstep client add NAME --mirror VOLUME");
    }
    return new MirrorEnrolment(token);
  }

  /** Whether the token comes from this cluster. */
  boolean isOf(ClusterAddress cluster) throws UserError {
    return Arrays.equals(
        SecretFile.read(cluster.secretFile()).proofKey(), token.getAuthority().toByteArray());
  }

  /**
   * @param follows whether the volume is a mirror already, so that the token may be its own
   */
  Source enrol(List<String> masters, boolean follows) throws IOException, Outcome, UserError {
    boolean repeated = Files.exists(pending());
    KeyRequest key = repeated ? KeyRequest.of(Files.readAllBytes(pending())) : KeyRequest.create();
    if (!repeated) {
      Files.createDirectories(ClusterDirectory.state());
      SecretFile.write(pending(), key.secret());
    }
    Enrol.Builder enrol =
        Enrol.newBuilder()
            .setToken(token.getId())
            .setSecret(token.getSecret())
            .setName(token.getName())
            .setRequest(ByteString.copyFrom(key.encoded()));
    Credentials.Guest guest = new Credentials.Guest(token.getAuthority().toByteArray(), 0);
    try (AdminConnection connection = AdminConnection.ofGuest(masters, guest)) {
      Request request = Request.newBuilder().setEnrol(enrol).build();
      return new Source(
          masters, token.getMirrorOf(), key.with(connection.ask(request, ASK_NS).getCertificate()));
    } catch (Outcome e) {
      if (e.code() != ErrorCode.UNAUTHENTICATED) {
        throw refusal(e);
      }
      if (!repeated) {
        end();
      }
      // The source's own advice, behind the colon, is for machines that join.
      throw UserError.failed(
          "nothing was changed, because the source refuses: %s; %sfor a new token, on a server of the source: lockstep client add NAME --mirror %s",
          e.getMessage().replaceFirst(": .*", ""),
          follows ? "this volume is a mirror already, and may need no token; " : "",
          token.getMirrorOf());
    }
  }

  static UserError refusal(Outcome e) {
    return UserError.failed(
        "nothing was changed, because the source %s: %s",
        e.code().advice() == ErrorCode.Advice.RETRY ? "does not answer" : "refuses",
        e.getMessage());
  }

  void end() throws IOException {
    Files.deleteIfExists(pending());
  }

  private Path pending() {
    return ClusterDirectory.state().resolve("mirror-%016x.pending".formatted(token.getId()));
  }
}
