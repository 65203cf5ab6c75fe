package io.lockstep.tools.mirror;

import com.google.protobuf.ByteString;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.tools.cluster.AdminConnection;
import io.lockstep.wire.identity.CertifiedKey;
import io.lockstep.wire.identity.Holder;
import io.lockstep.wire.identity.KeyRequest;
import io.lockstep.wire.message.AskSource;
import io.lockstep.wire.message.MirrorCredentials;
import io.lockstep.wire.message.MirrorSettings;
import io.lockstep.wire.message.OpenSession;
import io.lockstep.wire.message.RenewCertificate;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.SessionKind;
import io.lockstep.wire.message.SessionReply;
import io.lockstep.wire.message.SourceReply;
import io.lockstep.wire.netty.Credentials;
import java.security.GeneralSecurityException;
import java.security.KeyFactory;
import java.security.cert.CertificateEncodingException;
import java.security.spec.PKCS8EncodedKeySpec;
import java.time.Instant;
import java.util.List;
import java.util.concurrent.TimeUnit;

/**
 * The volume that a mirror follows, and the certificate by which the mirror may read it. Each
 * question uses a connection of its own. Immutable.
 *
 * @param masters host:port of the source's masters
 * @param volume its name at the source
 */
public record Source(List<String> masters, String volume, CertifiedKey key) {
  private static final long ASK_NS = TimeUnit.SECONDS.toNanos(15);

  /** What the source says about its volume. Immutable. */
  public record Answer(SessionReply session, SourceReply state) {}

  public Source {
    masters = List.copyOf(masters);
  }

  /**
   * @param mirror the name of the volume in this cluster
   */
  static Source of(String mirror, MirrorSettings settings, MirrorCredentials stored)
      throws Outcome {
    if (stored.getKey().isEmpty() && !stored.getCertificate().isEmpty()) {
      String client =
          Holder.of(CertifiedKey.certificate(stored.getCertificate().toByteArray())).name();
      throw new Outcome(
          ErrorCode.BAD_REQUEST,
          ("the mirror %s has all its copies, but no key for its source, because automatic metadata backups have no keys;"
                  + " on a server of the source: lockstep client add %s --mirror %s; then here, with the token that it prints: lockstep mirror follow %s TOKEN")
              .formatted(mirror, client, settings.getSourceName(), mirror));
    }
    try {
      PKCS8EncodedKeySpec encoded = new PKCS8EncodedKeySpec(stored.getKey().toByteArray());
      return new Source(
          settings.getSourceMastersList(),
          settings.getSourceName(),
          new CertifiedKey(
              KeyFactory.getInstance("EC").generatePrivate(encoded),
              CertifiedKey.certificate(stored.getCertificate().toByteArray()),
              CertifiedKey.certificate(stored.getAuthority().toByteArray())));
    } catch (GeneralSecurityException _) {
      throw new Outcome(
          ErrorCode.BAD_REQUEST, "the key for the source is damaged: follow it with a new token");
    }
  }

  /** Key and certificate, as the mirror's log keeps them. */
  public MirrorCredentials stored() {
    try {
      return MirrorCredentials.newBuilder()
          .setKey(ByteString.copyFrom(key.key().getEncoded()))
          .setCertificate(ByteString.copyFrom(key.certificate().getEncoded()))
          .setAuthority(ByteString.copyFrom(key.authority().getEncoded()))
          .build();
    } catch (CertificateEncodingException e) {
      throw new IllegalStateException("a certificate that was read cannot be written", e);
    }
  }

  Credentials credentials() {
    return new Credentials.Certificate(key, 0);
  }

  /** Changes nothing at the source. */
  public Answer ask(String host) throws Outcome {
    try (AdminConnection connection = AdminConnection.open(masters, credentials())) {
      OpenSession open =
          OpenSession.newBuilder()
              .setVolume(volume)
              .setKind(SessionKind.MIRROR_READER)
              .setReadOnly(true)
              .setHost(host)
              .setPid((int) ProcessHandle.current().pid())
              .build();
      SessionReply session = connection.master().openSession(open, ASK_NS);
      Request ask = Request.newBuilder().setAskSource(AskSource.getDefaultInstance()).build();
      SourceReply state = connection.ask(ask, ASK_NS).getSource();
      connection.master().closeSession();
      return new Answer(session, state);
    }
  }

  boolean needsRenewal(Instant now) {
    return !now.isBefore(key.validity().renewAt(key.holder().grants()));
  }

  /** The same with a new key and certificate. The former ones stay valid. */
  Source renewed() throws Outcome {
    KeyRequest fresh = KeyRequest.create();
    RenewCertificate.Builder renew =
        RenewCertificate.newBuilder().setRequest(ByteString.copyFrom(fresh.encoded()));
    try (AdminConnection connection = AdminConnection.open(masters, credentials())) {
      Request request = Request.newBuilder().setRenewCertificate(renew).build();
      return new Source(
          masters, volume, fresh.with(connection.ask(request, ASK_NS).getCertificate()));
    }
  }
}
