package io.lockstep.tools.process;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.ManualAgent;
import io.lockstep.core.Outcome;
import io.lockstep.tools.config.SecretFile;
import io.lockstep.wire.Peer;
import io.lockstep.wire.Replies;
import io.lockstep.wire.identity.Authority;
import io.lockstep.wire.identity.CertifiedKey;
import io.lockstep.wire.identity.Grant;
import io.lockstep.wire.identity.KeyRequest;
import io.lockstep.wire.identity.Role;
import io.lockstep.wire.identity.Validity;
import io.lockstep.wire.message.CertificateReply;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.netty.Credentials;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class CertificateRenewalTest {
  private static final List<Grant> GRANTS = List.of(Grant.of(Role.STORAGE));
  private static final long HOUR_MS = TimeUnit.NANOSECONDS.toMillis(CertificateRenewal.PERIOD_NS);

  /** Each hour costs a look at the file, so the first certificate is due after 2.5 hours. */
  private static final Duration FIRST_AGE = Duration.ofDays(59).plusHours(13).plusMinutes(30);

  @TempDir private Path directory;
  private final ManualAgent agent = new ManualAgent();
  private final Authority authority = Authority.create(now().minus(Duration.ofDays(400)));
  private final List<Request> asked = new ArrayList<>();
  private final List<Credentials> used = new ArrayList<>();
  private boolean away;
  private Duration masterBehind = Duration.ZERO;
  private Path file;

  private Instant now() {
    return Instant.ofEpochSecond(0, agent.wallTimeNs());
  }

  private CertifiedKey certificate(Duration age) throws Outcome {
    Instant issued = now().minus(age);
    KeyRequest key = KeyRequest.create();
    return key.with(
        authority.sign(key.encoded(), "m1", GRANTS, Validity.startingAt(issued, GRANTS)),
        authority.certificate());
  }

  @BeforeEach
  void start() throws Exception {
    file = directory.resolve("secret");
    SecretFile.write(file, certificate(FIRST_AGE));
    Peer master =
        (request, payload, timeoutNs, onReply) -> onReply.onReply(answer(request), payload);
    CertificateRenewal.start(agent, master, file, SecretFile.read(file), used::add);
  }

  private Reply answer(Request request) {
    asked.add(request);
    if (away) {
      return Replies.failure(ErrorCode.TIMED_OUT, "no master answers");
    }
    try {
      byte[] key = request.getRenewCertificate().getRequest().toByteArray();
      return Reply.newBuilder()
          .setCertificate(
              CertificateReply.newBuilder()
                  .setCertificate(
                      ByteString.copyFrom(
                          authority
                              .sign(
                                  key,
                                  "m1",
                                  GRANTS,
                                  Validity.startingAt(now().minus(masterBehind), GRANTS)
                                      .backdatedTo(authority.certificate()))
                              .getEncoded()))
                  .setAuthority(ByteString.copyFrom(authority.certificate().getEncoded())))
          .build();
    } catch (Outcome | GeneralSecurityException e) {
      throw new AssertionError(e);
    }
  }

  @Test
  void certificateIsRenewedWhenAThirdOfItsLifeIsLeft() throws Exception {
    agent.advance(2 * HOUR_MS);
    assertThat(asked).isEmpty();
    agent.advance(3 * HOUR_MS);
    assertThat(asked).hasSize(1);
    assertThat(used).hasSize(1);
    Credentials.Certificate stored = (Credentials.Certificate) SecretFile.read(file);
    assertThat(stored.key()).isEqualTo(((Credentials.Certificate) used.get(0)).key());
    assertThat(Duration.between(now(), stored.key().validity().until()))
        .isGreaterThan(Duration.ofDays(88));
  }

  @Test
  void processAsksEachHourWhileNoMasterAnswers() {
    away = true;
    agent.advance(4 * HOUR_MS);
    int before = asked.size();
    agent.advance(3 * HOUR_MS);
    assertThat(asked).hasSize(before + 3);
    assertThat(used).isEmpty();
    away = false;
    agent.advance(3 * HOUR_MS);
    assertThat(asked).hasSize(before + 4);
    assertThat(used).hasSize(1);
  }

  @Test
  void certificateThatAnotherProcessRenewedIsUsed() throws Exception {
    agent.advance(HOUR_MS);
    SecretFile.write(file, certificate(Duration.ZERO));
    agent.advance(4 * HOUR_MS);
    assertThat(used).hasSize(1);
    assertThat(asked).isEmpty();
  }

  @Test
  void masterWhoseClockIsBehindDoesNotShortenTheCertificate() throws Exception {
    String before = Files.readString(file);
    masterBehind = Duration.ofDays(200);
    agent.advance(4 * HOUR_MS);
    assertThat(asked).isNotEmpty();
    assertThat(used).isEmpty();
    assertThat(file).hasContent(before);
  }
}
