package io.lockstep.metadata.catalogue;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.lockstep.metadata.kv.Keys;
import io.lockstep.wire.message.AuthorityRecord;
import io.lockstep.wire.message.IdentityRecord;
import io.lockstep.wire.message.MirrorCredentials;
import io.lockstep.wire.message.TokenRecord;
import org.junit.jupiter.api.Test;

class SecretsTest {
  private static final ByteString PUBLIC = ByteString.copyFromUtf8("public");
  private static final ByteString SECRET = ByteString.copyFromUtf8("secret");

  @Test
  void theAuthorityKeepsOnlyItsCertificate() {
    AuthorityRecord open = AuthorityRecord.newBuilder().setCertificate(PUBLIC).build();
    byte[] stored = open.toBuilder().setKey(SECRET).build().toByteArray();
    assertThat(Secrets.without(Keys.of(Tables.AUTHORITY), stored)).isEqualTo(open.toByteArray());
  }

  @Test
  void aMirrorKeepsOnlyItsCertificates() {
    MirrorCredentials open =
        MirrorCredentials.newBuilder().setCertificate(PUBLIC).setAuthority(PUBLIC).build();
    byte[] stored = open.toBuilder().setKey(SECRET).build().toByteArray();
    assertThat(Secrets.without(Keys.of(Tables.MIRROR_CREDENTIALS, 7), stored))
        .isEqualTo(open.toByteArray());
  }

  @Test
  void tokensAreLeftOut() {
    byte[] stored = TokenRecord.newBuilder().setSecretHash(SECRET).build().toByteArray();
    assertThat(Secrets.without(Keys.of(Tables.JOIN_TOKEN, 7), stored)).isNull();
  }

  @Test
  void otherRowsStayAsTheyAre() {
    byte[] stored = IdentityRecord.newBuilder().setKeyHash(PUBLIC).build().toByteArray();
    assertThat(Secrets.without(Keys.of(Tables.IDENTITY, PUBLIC), stored)).isEqualTo(stored);
  }
}
