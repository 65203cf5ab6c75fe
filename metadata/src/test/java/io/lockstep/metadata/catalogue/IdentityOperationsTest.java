package io.lockstep.metadata.catalogue;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.lockstep.core.ErrorCode;
import io.lockstep.metadata.kv.KvStore;
import io.lockstep.metadata.kv.MemoryKvStore;
import io.lockstep.metadata.namespace.Namespace;
import io.lockstep.metadata.sets.PlacementRules;
import io.lockstep.wire.Convert;
import io.lockstep.wire.Replies;
import io.lockstep.wire.identity.Holder;
import io.lockstep.wire.message.AddVolume;
import io.lockstep.wire.message.AuthorityRecord;
import io.lockstep.wire.message.EnrolIdentity;
import io.lockstep.wire.message.GrantMessage;
import io.lockstep.wire.message.IdentityRecord;
import io.lockstep.wire.message.LogEntry;
import io.lockstep.wire.message.LogOperation;
import io.lockstep.wire.message.MemberMessage;
import io.lockstep.wire.message.OpenSession;
import io.lockstep.wire.message.PublishVolume;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.RevokeIdentity;
import io.lockstep.wire.message.RoleMessage;
import io.lockstep.wire.message.TokenRecord;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.UUID;
import org.junit.jupiter.api.Test;

class IdentityOperationsTest {
  private static final long DAY_NS = 86_400_000_000_000L;
  private static final GrantMessage MACHINE =
      GrantMessage.newBuilder().setRole(RoleMessage.STORAGE).build();
  private static final GrantMessage CLIENT =
      GrantMessage.newBuilder().setRole(RoleMessage.CLIENT).build();

  /** A cluster with an authority, at a time that the test sets. */
  private static final class Cluster {
    final MemoryKvStore store = new MemoryKvStore();
    final MasterState state;
    long nowNs = 1_000_000_000L;
    long index;

    Cluster(IdentityRules rules) {
      state = new MasterState(new Namespace(), rules, PlacementRules.PRODUCTION);
      ok(LogOperation.newBuilder().setSetAuthority(authority("a")));
    }

    Reply apply(LogOperation.Builder operation) {
      LogEntry entry =
          LogEntry.newBuilder().setVersion(1).addOperations(operation.setWallTimeNs(nowNs)).build();
      try (KvStore.Batch batch = store.begin()) {
        Reply reply = state.apply(batch, entry, ++index).get(0);
        batch.commit();
        return reply;
      }
    }

    Reply ok(LogOperation.Builder operation) {
      Reply reply = apply(operation);
      assertThat(Replies.code(reply)).as(reply.getMessage()).isEqualTo(ErrorCode.OK);
      return reply;
    }

    Reply addToken(long id, int uses, String name, GrantMessage grant) {
      return apply(
          LogOperation.newBuilder()
              .setAddToken(
                  TokenRecord.newBuilder()
                      .setId(id)
                      .setSecretHash(bytes("secret" + id))
                      .setExpiresNs(nowNs + DAY_NS)
                      .setUsesLeft(uses)
                      .setName(name)
                      .addGrants(grant)));
    }

    Reply enrol(long token, String name, String key) {
      return enrol(token, "secret" + token, name, key);
    }

    Reply enrol(long token, String secret, String name, String key) {
      return apply(
          LogOperation.newBuilder()
              .setEnrolIdentity(
                  EnrolIdentity.newBuilder()
                      .setToken(token)
                      .setSecretHash(bytes(secret))
                      .setName(name)
                      .setKeyHash(bytes(key))));
    }

    Reply revoke(String name) {
      return apply(
          LogOperation.newBuilder().setRevokeIdentity(RevokeIdentity.newBuilder().setName(name)));
    }

    Reply openSession(String client) {
      return openSession(client, false, CLIENT);
    }

    Reply openSession(String client, boolean readOnly, GrantMessage grant) {
      return apply(
          LogOperation.newBuilder()
              .setOpenSession(
                  OpenSession.newBuilder()
                      .setVolume("v")
                      .setReadOnly(readOnly)
                      .setClient(client)
                      .addGrants(grant)));
    }

    /** Returns the id of the new volume, as grants name it. */
    String addVolume() {
      MemberMessage member =
          MemberMessage.newBuilder()
              .setId(1)
              .setMode(1)
              .setIncarnation(1)
              .setDaemon(Convert.message(new UUID(0, 1)))
              .build();
      AddVolume add =
          AddVolume.newBuilder()
              .setName("v")
              .setReplicas(1)
              .setMinReplicas(1)
              .addMembers(member)
              .build();
      long volume =
          ok(LogOperation.newBuilder().setAddVolume(add)).getVolume().getVolume().getVolume();
      ok(LogOperation.newBuilder().setPublishVolume(PublishVolume.newBuilder().setVolume(volume)));
      return Long.toUnsignedString(volume);
    }

    Set<String> revoked() {
      try (KvStore.Snapshot snapshot = store.snapshot()) {
        return Set.copyOf(new Identities(snapshot).revoked());
      }
    }

    IdentityRecord identity(String name) {
      try (KvStore.Snapshot snapshot = store.snapshot()) {
        return new Identities(snapshot).identity(name);
      }
    }
  }

  private final Cluster cluster = new Cluster(IdentityRules.PRODUCTION);

  private static AuthorityRecord authority(String key) {
    return AuthorityRecord.newBuilder().setCertificate(bytes("c")).setKey(bytes(key)).build();
  }

  private static ByteString bytes(String text) {
    return ByteString.copyFromUtf8(text);
  }

  private static void assertRefused(Reply reply, String why, String next) {
    assertThat(Replies.isOk(reply)).isFalse();
    assertThat(reply.getMessage()).contains(why).contains(next);
  }

  @Test
  void clusterKeepsItsAuthority() {
    cluster.ok(LogOperation.newBuilder().setSetAuthority(authority("a")));
    Reply other = cluster.apply(LogOperation.newBuilder().setSetAuthority(authority("b")));
    assertThat(Replies.code(other)).isEqualTo(ErrorCode.CONFLICT);
  }

  @Test
  void clusterWithoutAuthorityMakesNoTokens() {
    MasterState bare = new MasterState(new Namespace());
    LogEntry entry =
        LogEntry.newBuilder()
            .addOperations(
                LogOperation.newBuilder()
                    .setAddToken(TokenRecord.newBuilder().setUsesLeft(1).addGrants(MACHINE)))
            .build();
    try (KvStore.Batch batch = new MemoryKvStore().begin()) {
      assertRefused(bare.apply(batch, entry, 1).get(0), "no certificates", "cluster init");
    }
  }

  @Test
  void nameThatEnrolsHasTheGrantsOfItsToken() {
    cluster.addToken(1, 1, "", MACHINE);
    assertThat(Replies.isOk(cluster.enrol(1, "m2", "key"))).isTrue();
    assertThat(cluster.identity("m2").getGrantsList()).containsExactly(MACHINE);
  }

  @Test
  void tokenIsUsedOnceButItsUserMayRepeatTheRequest() {
    assertThat(secondUse(IdentityRules.PRODUCTION).getMessage())
        .isEqualTo(
            "the join token has been used:"
                + " make a new one with 'lockstep cluster token' on a machine of the cluster");
  }

  private static Reply secondUse(IdentityRules rules) {
    Cluster cluster = new Cluster(rules);
    cluster.addToken(1, 1, "", MACHINE);
    assertThat(Replies.isOk(cluster.enrol(1, "m2", "key"))).isTrue();
    assertThat(Replies.isOk(cluster.enrol(1, "m2", "key"))).isTrue();
    return cluster.enrol(1, "m3", "other key");
  }

  @Test
  void tokenForTwoIsGoodForTwo() {
    cluster.addToken(1, 2, "", MACHINE);
    assertThat(Replies.isOk(cluster.enrol(1, "m2", "k2"))).isTrue();
    assertThat(Replies.isOk(cluster.enrol(1, "m3", "k3"))).isTrue();
    assertRefused(cluster.enrol(1, "m4", "k4"), "has been used", "lockstep cluster token");
  }

  @Test
  void expiredTokenIsRefused() {
    cluster.addToken(1, 1, "laptop", CLIENT);
    cluster.nowNs += DAY_NS;
    assertRefused(cluster.enrol(1, "laptop", "key"), "has expired", "lockstep client add laptop");
  }

  @Test
  void unknownTokenAndWrongSecretGetTheSameAnswer() {
    cluster.addToken(1, 1, "", MACHINE);
    Reply unknown = cluster.enrol(2, "m2", "key");
    assertRefused(unknown, "does not know the join token", "lockstep cluster token");
    assertThat(cluster.enrol(1, "secret2", "m2", "key")).isEqualTo(unknown);
    assertThat(cluster.enrol(1, "", "m2", "key")).isEqualTo(unknown);
  }

  @Test
  void livingNameIsTakenUnlessTheTokenNamesIt() {
    cluster.addToken(1, 3, "", CLIENT);
    cluster.enrol(1, "laptop", "key");
    assertRefused(cluster.enrol(1, "laptop", "new key"), "joined as 'laptop'", "--machine");
    cluster.addToken(2, 1, "laptop", CLIENT);
    assertRefused(cluster.enrol(2, "phone", "new key"), "for the name 'laptop'", "leave out");
    assertThat(Replies.isOk(cluster.enrol(2, "laptop", "new key"))).isTrue();
    assertThat(cluster.identity("laptop").getKeyHash()).isEqualTo(bytes("new key"));
  }

  @Test
  void clientThatEnrolsAgainHasItsOldCertificateRefused() {
    cluster.addToken(1, 1, "laptop", CLIENT);
    cluster.enrol(1, "laptop", "key");
    cluster.enrol(1, "laptop", "key");
    assertThat(cluster.revoked()).isEmpty();
    cluster.addToken(2, 1, "laptop", CLIENT);
    cluster.enrol(2, "laptop", "new key");
    Holder stolen = new Holder("laptop", List.of(), 0);
    Holder present = new Holder("laptop", List.of(), cluster.identity("laptop").getGeneration());
    assertThat(stolen.isIn(cluster.revoked())).isTrue();
    assertThat(present.isIn(cluster.revoked())).isFalse();
    cluster.revoke("laptop");
    assertThat(present.isIn(cluster.revoked())).isTrue();
  }

  @Test
  void clientCannotTakeTheNameOfAMachine() {
    cluster.addToken(1, 1, "", MACHINE);
    cluster.enrol(1, "m2", "key");
    assertRefused(cluster.addToken(2, 1, "m2", CLIENT), "something else", "another name");
  }

  @Test
  void clientMountsOnlyWhatItsCertificateIsFor() {
    GrantMessage own = CLIENT.toBuilder().setVolume(cluster.addVolume()).build();
    assertThat(Replies.isOk(cluster.openSession("laptop", false, own))).isTrue();
    GrantMessage reader = own.toBuilder().setReadOnly(true).build();
    assertThat(Replies.isOk(cluster.openSession("laptop", true, reader))).isTrue();
    assertRefused(cluster.openSession("laptop", false, reader), "may only read", "-o ro");
    GrantMessage other = CLIENT.toBuilder().setVolume("77").build();
    assertRefused(cluster.openSession("laptop", true, other), "may not mount", "client add");
  }

  @Test
  void newTokenForANameReplacesTheOldOne() {
    cluster.addToken(1, 1, "laptop", CLIENT);
    cluster.addToken(2, 1, "laptop", CLIENT);
    assertRefused(cluster.enrol(1, "laptop", "key"), "does not know", "client add");
    assertThat(Replies.isOk(cluster.enrol(2, "laptop", "key"))).isTrue();
  }

  @Test
  void revokedNameHasNoSessionAndGetsNone() {
    cluster.addVolume();
    cluster.addToken(1, 1, "laptop", CLIENT);
    cluster.enrol(1, "laptop", "key");
    long session = cluster.openSession("laptop").getSession().getSession();
    long other = cluster.openSession("phone").getSession().getSession();
    Reply revoked = cluster.revoke("laptop");
    assertThat(revoked.getRevokeIdentity().getSessionsList()).containsExactly(session);
    try (KvStore.Snapshot snapshot = cluster.store.snapshot()) {
      assertThat(new Catalogue(snapshot).session(session)).isNull();
      assertThat(new Catalogue(snapshot).session(other)).isNotNull();
    }
    assertRefused(cluster.openSession("laptop"), "'laptop' was revoked", "new token");
    assertRefused(cluster.enrol(1, "laptop", "key"), "'laptop' was revoked", "new token");
    assertRefused(cluster.addToken(2, 1, "laptop", CLIENT), "was revoked", "another name");
    // A repeat is no failure.
    assertThat(Replies.isOk(cluster.revoke("laptop"))).isTrue();
  }

  @Test
  void revokingAnInvitedNameEndsItsToken() {
    cluster.addToken(1, 1, "laptop", CLIENT);
    assertThat(Replies.isOk(cluster.revoke("laptop"))).isTrue();
    assertRefused(cluster.enrol(1, "laptop", "key"), "does not know", "client add");
    assertRefused(cluster.revoke("phone"), "is named 'phone'", "lockstep client list");
  }

  @Test
  void identityWithoutRecordIsNotedOnceAndCanBeRevoked() {
    IdentityRecord first = IdentityRecord.newBuilder().setName("m1").addGrants(MACHINE).build();
    cluster.ok(LogOperation.newBuilder().setNoteIdentity(first));
    cluster.revoke("m1");
    cluster.ok(LogOperation.newBuilder().setNoteIdentity(first));
    assertThat(cluster.identity("m1").getRevokedNs()).isNotZero();
  }

  @Test
  void nameWithoutRecordIsRevokedOnlyIfTold() {
    RevokeIdentity revoke = RevokeIdentity.newBuilder().setName("lost").setUnknownOk(true).build();
    assertRefused(cluster.revoke("lost"), "is named 'lost'", "lockstep client list");
    cluster.ok(LogOperation.newBuilder().setRevokeIdentity(revoke));
    assertThat(cluster.identity("lost").getRevokedNs()).isNotZero();
  }

  @Test
  void restoreRevokesNamesThatTheBackupKnowsOrNot() {
    cluster.addToken(1, 1, "", MACHINE);
    cluster.enrol(1, "m2", "key");
    try (KvStore.Batch batch = cluster.store.begin()) {
      Restoring.revoke(batch, "m2", cluster.nowNs);
      Restoring.revoke(batch, "newer", cluster.nowNs);
      assertThat(new Identities(batch).revoked()).containsExactly("m2", "newer");
    }
  }

  @Test
  void tokensOfABackupAreGone() {
    cluster.addToken(1, 1, "", MACHINE);
    try (KvStore.Batch batch = cluster.store.begin()) {
      new Restoring(cluster.nowNs, cluster.nowNs).apply(batch, new Namespace());
      batch.commit();
    }
    assertRefused(cluster.enrol(1, "m2", "key"), "does not know", "lockstep cluster token");
  }

  /** Format 1 byte for byte: other versions read these rows, also from backups. */
  @Test
  void rowsAreThese() {
    cluster.addToken(1, 1, "", MACHINE);
    cluster.enrol(1, "m2", "k");
    Map<String, String> rows = new TreeMap<>();
    HexFormat hex = HexFormat.of();
    try (KvStore.Snapshot snapshot = cluster.store.snapshot()) {
      snapshot.scan(
          new byte[0],
          null,
          (key, value) -> {
            rows.put(hex.formatHex(key), hex.formatHex(value));
            return true;
          });
    }
    assertThat(rows)
        .isEqualTo(
            Map.of(
                "8b", "0a016312" + "0161",
                "8c0000000000000001",
                    "090100000000000000" // id
                        + "120773656372657431" // hash
                        + "1900cae9cc944e0000" // expires
                        + "2a020803", // grants; no use is left
                "8d6d32",
                    "0a026d32" // name
                        + "12020803"
                        + "1a016b"
                        + "2100ca9a3b00000000" // enrolled
                        + "310100000000000000")); // token
  }

  // ---- What follows shows that the tests above would notice.

  @Test
  void mutantThatForgetsTheUseOfATokenIsNoticed() {
    IdentityRules mutant =
        new IdentityRules() {
          @Override
          protected int usesLeftAfter(int usesLeft) {
            return usesLeft;
          }
        };
    assertThat(Replies.isOk(secondUse(mutant))).isTrue();
  }

  @Test
  void mutantThatLetsRevokedNamesInIsNoticed() {
    IdentityRules mutant =
        new IdentityRules() {
          @Override
          protected boolean isRefused(long revokedNs) {
            return false;
          }
        };
    Cluster careless = new Cluster(mutant);
    careless.addVolume();
    careless.addToken(1, 1, "laptop", CLIENT);
    careless.enrol(1, "laptop", "key");
    careless.revoke("laptop");
    assertThat(Replies.isOk(careless.openSession("laptop"))).isTrue();
  }
}
