package io.lockstep.csi.cluster;

import com.google.protobuf.ByteString;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.IoReason;
import io.lockstep.core.Outcome;
import io.lockstep.core.Times;
import io.lockstep.csi.claim.VolumeHandle;
import io.lockstep.metadata.catalogue.VolumeOperations;
import io.lockstep.tools.UserError;
import io.lockstep.tools.cluster.AdminConnection;
import io.lockstep.tools.cluster.ClusterAddress;
import io.lockstep.tools.cluster.TokenText;
import io.lockstep.tools.config.SecretFile;
import io.lockstep.tools.config.TextFile;
import io.lockstep.wire.identity.CertifiedKey;
import io.lockstep.wire.identity.KeyRequest;
import io.lockstep.wire.message.CertificateReply;
import io.lockstep.wire.message.Enrol;
import io.lockstep.wire.message.JoinToken;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.netty.Credentials;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Exchanges a provisioner's token for certificates. The file is read at each call, so that a new
 * token needs no restart. Any thread may use it; at worst, two get a certificate each.
 */
public final class TokenLogin implements ClusterLogin {
  private static final Duration KEEP = Duration.ofDays(1);

  private record Issued(JoinToken token, CertifiedKey key, List<String> masters, Instant at) {}

  private final Path file;
  private volatile @Nullable Issued own;

  /** The latest certificate of any kind, for its list of masters. */
  private volatile @Nullable Issued latest;

  public TokenLogin(Path file) throws UserError {
    this.file = file;
    token();
  }

  JoinToken token() throws UserError {
    String problem;
    try {
      JoinToken token = TokenText.parse(TextFile.read(file));
      if (token.getProvisioner()) {
        return token;
      }
      problem = "this token is for a machine";
    } catch (IOException e) {
      problem = IoReason.of(e);
    } catch (UserError e) {
      problem = e.getMessage();
    }
    throw UserError.failed(
        "%s: %s; lockstep client add NAME --provisioner prints a token", file, problem);
  }

  @Override
  public VolumeClient connect() throws UserError, Outcome, IOException {
    JoinToken token = token();
    Issued issued = own;
    if (issued == null
        || !issued.token.equals(token)
        || issued.at.plus(KEEP).isBefore(Instant.now())) {
      issued = enrol(token, Enrol.newBuilder());
      own = issued;
    }
    return new VolumeClient(
        AdminConnection.open(
            withListed(issued.masters), new Credentials.Certificate(issued.key, 0)),
        token.getName());
  }

  @Override
  public ClusterAddress forMount(long volume, Path certificate)
      throws UserError, Outcome, IOException {
    Issued issued = enrol(token(), Enrol.newBuilder().setVolume(volume));
    SecretFile.write(certificate, issued.key);
    return new ClusterAddress(issued.masters, certificate);
  }

  /** A node's token cannot look at volumes, but the certificate of a mount has the id. */
  @Override
  public long idOf(VolumeHandle volume) throws UserError, Outcome, IOException {
    JoinToken token = token();
    if (!token.getMountsOnly()) {
      return ClusterLogin.super.idOf(volume);
    }
    if (VolumeOperations.badName(volume.name()) != null) {
      throw new Outcome(ErrorCode.NOT_FOUND, "there is no volume '" + volume + "'");
    }
    Issued issued =
        enrol(token, Enrol.newBuilder().setVolumeName(volume.name()).setVolume(volume.id()));
    return Long.parseUnsignedLong(issued.key.holder().grants().getFirst().volume());
  }

  private Issued enrol(JoinToken token, Enrol.Builder enrol)
      throws Outcome, UserError, IOException {
    Issued last = latest;
    List<String> masters =
        withListed(
            last != null
                    && last.token.getId() == token.getId()
                    && last.token.getMastersList().equals(token.getMastersList())
                ? last.masters
                : token.getMastersList());
    KeyRequest key = KeyRequest.create();
    enrol
        .setToken(token.getId())
        .setSecret(token.getSecret())
        .setRequest(ByteString.copyFrom(key.encoded()));
    try (AdminConnection guest =
        AdminConnection.ofGuest(
            masters, new Credentials.Guest(token.getAuthority().toByteArray(), 0))) {
      CertificateReply reply =
          guest
              .ask(Request.newBuilder().setEnrol(enrol).build(), Times.DEFAULT.operationNs())
              .getCertificate();
      CertifiedKey certified = key.with(reply);
      Issued issued = new Issued(token, certified, reply.getMastersList(), Instant.now());
      latest = issued;
      return issued;
    }
  }

  /** A token names only the masters of its day. A file beside it may name later ones. */
  private List<String> withListed(List<String> known) throws UserError, IOException {
    Path list = file.resolveSibling(file.getFileName() + ".masters");
    String text = Files.exists(list) ? TextFile.read(list).strip() : "";
    if (text.isEmpty()) {
      return known;
    }
    List<String> listed =
        ClusterAddress.addresses(list.toString(), text.replaceAll("[\\s,]+", ","));
    return Stream.concat(listed.stream(), known.stream()).distinct().toList();
  }
}
