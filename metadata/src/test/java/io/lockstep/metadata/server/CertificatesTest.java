package io.lockstep.metadata.server;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.lockstep.core.Await;
import io.lockstep.core.Build;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.wire.PeerIdentity;
import io.lockstep.wire.Replies;
import io.lockstep.wire.RequestHandler;
import io.lockstep.wire.identity.Authority;
import io.lockstep.wire.identity.CertifiedKey;
import io.lockstep.wire.identity.Grant;
import io.lockstep.wire.identity.Holder;
import io.lockstep.wire.identity.KeyRequest;
import io.lockstep.wire.identity.Role;
import io.lockstep.wire.identity.TokenSecrets;
import io.lockstep.wire.message.AcquireLease;
import io.lockstep.wire.message.CertificateReply;
import io.lockstep.wire.message.ConfigureVolume;
import io.lockstep.wire.message.CreateToken;
import io.lockstep.wire.message.DescribeClient;
import io.lockstep.wire.message.DescribeClientReply;
import io.lockstep.wire.message.Enrol;
import io.lockstep.wire.message.GetAttributes;
import io.lockstep.wire.message.GetSigningKey;
import io.lockstep.wire.message.GetVolume;
import io.lockstep.wire.message.GrantMessage;
import io.lockstep.wire.message.IdentityRow;
import io.lockstep.wire.message.JoinToken;
import io.lockstep.wire.message.KnownMount;
import io.lockstep.wire.message.ListIdentities;
import io.lockstep.wire.message.OpenSession;
import io.lockstep.wire.message.OperatorMessage;
import io.lockstep.wire.message.RenewCertificate;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.RevokeIdentity;
import io.lockstep.wire.message.RoleMessage;
import io.lockstep.wire.message.SessionReply;
import io.lockstep.wire.message.SetLock;
import io.lockstep.wire.message.SigningKey;
import io.lockstep.wire.message.VolumeOptions;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A real master with an authority: who joins, who is shut out, and what a client may touch. */
class CertificatesTest {
  @TempDir Path directory;
  private final Authority authority = Authority.create(Instant.now().minus(Duration.ofDays(400)));
  private MasterFixture master;

  @BeforeEach
  void start() throws Exception {
    master = new MasterFixture(directory, 1);
    CompletableFuture<Reply> set = new CompletableFuture<>();
    Holder first = new Holder("m1", List.of(Grant.of(Role.CLIENT), Grant.of(Role.MASTER)));
    master.server.setAuthority(authority.record(), first, set::complete);
    assertThat(Replies.isOk(Await.result(set))).isTrue();
  }

  @AfterEach
  void stop() throws Exception {
    master.close();
  }

  private static GrantMessage client(String volume, boolean readOnly) {
    return GrantMessage.newBuilder()
        .setRole(RoleMessage.CLIENT)
        .setVolume(volume)
        .setReadOnly(readOnly)
        .build();
  }

  private JoinToken token(String name, GrantMessage grant) {
    CreateToken create =
        CreateToken.newBuilder().setName(name).addGrants(grant).setUses(1).setLifeS(3600).build();
    return master
        .ok(Request.newBuilder().setCreateToken(create).build())
        .getCreateToken()
        .getToken();
  }

  @Test
  void repeatedRequestDoesNotReplaceTheTokenOfItsFirstTry() {
    CreateToken.Builder create =
        CreateToken.newBuilder()
            .setName("a")
            .addGrants(client("", false))
            .setUses(1)
            .setLifeS(3600);
    Request request =
        Request.newBuilder()
            .setCreateToken(create)
            .setOperator(OperatorMessage.newBuilder().setRequestId(7))
            .build();
    JoinToken first = master.ok(request).getCreateToken().getToken();
    assertThat(master.ok(request).getCreateToken().getToken()).isEqualTo(first);
    assertThat(master.ok(enrol(first, "", KeyRequest.create())).hasCertificate()).isTrue();
  }

  @Test
  void onlyAServerGetsTheSigningKey() {
    Request ask = Request.newBuilder().setGetSigningKey(GetSigningKey.getDefaultInstance()).build();
    Function<Holder, Reply> asks =
        holder -> Await.join(MasterRig.send(master.server, ask, peer(holder, Role.STORAGE)));
    Holder server = new Holder("oak", Grant.ALL);

    SigningKey key = asks.apply(server).getSigningKey();
    assertThat(key.getAuthority()).isEqualTo(authority.record());
    assertThat(key.getCluster()).isEqualTo(master.server.cluster());
    for (Role role : List.of(Role.STORAGE, Role.CLIENT, Role.PROVISIONER)) {
      assertThat(Replies.code(asks.apply(new Holder("other", List.of(Grant.of(role))))))
          .isEqualTo(ErrorCode.NOT_PERMITTED);
    }
    RevokeIdentity.Builder revoke = RevokeIdentity.newBuilder().setName("oak").setUnknownOk(true);
    master.ok(Request.newBuilder().setRevokeIdentity(revoke).build());
    assertThat(Replies.code(asks.apply(server))).isEqualTo(ErrorCode.UNAUTHENTICATED);
  }

  private static Request enrol(JoinToken token, String name, KeyRequest key) {
    return Request.newBuilder()
        .setEnrol(
            Enrol.newBuilder()
                .setToken(token.getId())
                .setSecret(token.getSecret())
                .setName(name)
                .setRequest(ByteString.copyFrom(key.encoded())))
        .build();
  }

  /** The holder of the certificate in an answer, as a server sees it. */
  private Holder holder(CertificateReply reply) throws Outcome {
    return Holder.verified(
        CertifiedKey.certificate(reply.getCertificate().toByteArray()),
        CertifiedKey.certificate(reply.getAuthority().toByteArray()),
        Instant.now());
  }

  private Holder join(String name, GrantMessage grant) throws Outcome {
    return holder(master.ok(enrol(token(name, grant), "", KeyRequest.create())).getCertificate());
  }

  private static PeerIdentity peer(Holder holder, Role role) {
    return new PeerIdentity(role, holder, "test", 0, 0, null, 0, push -> true);
  }

  private Reply as(Holder holder, Request request) {
    return Await.join(
        MasterRig.send(master.server.confining(master.server), request, peer(holder, Role.CLIENT)));
  }

  private Reply mount(Holder holder, String volume, boolean readOnly) {
    OpenSession open =
        OpenSession.newBuilder()
            .setVersion(Build.current("test").text())
            .setVolume(volume)
            .setReadOnly(readOnly)
            .build();
    return as(holder, Request.newBuilder().setOpenSession(open).build());
  }

  private List<IdentityRow> list() {
    return master
        .ok(Request.newBuilder().setListIdentities(ListIdentities.getDefaultInstance()).build())
        .getListIdentities()
        .getIdentitiesList();
  }

  @Test
  void tokenNamesTheAuthorityAndBringsACertificateOnce() throws Exception {
    JoinToken token = token("", GrantMessage.newBuilder().setRole(RoleMessage.STORAGE).build());
    assertThat(token.getAuthority().toByteArray())
        .isEqualTo(Authority.fingerprint(authority.certificate()));
    KeyRequest key = KeyRequest.create();
    CertificateReply joined = master.ok(enrol(token, "m2", key)).getCertificate();
    assertThat(holder(joined)).isEqualTo(new Holder("m2", List.of(Grant.of(Role.STORAGE))));
    assertThat(joined.getCluster()).isEqualTo(master.server.cluster());
    // The answer was lost: the machine asks again.
    CertificateReply again = master.ok(enrol(token, "m2", key)).getCertificate();
    assertThat(holder(again).name()).isEqualTo("m2");
    Reply second = master.call(enrol(token, "m3", KeyRequest.create()));
    assertThat(Replies.code(second)).isEqualTo(ErrorCode.UNAUTHENTICATED);
  }

  @Test
  void tokenOfAMirrorNamesItsVolumeAndBringsOnlyThatRight() throws Exception {
    long volume = master.createVolume("photos", 1).getVolume();
    GrantMessage grant = client("photos", true).toBuilder().setMirror(true).build();
    JoinToken token = token("site-b", grant);
    assertThat(token.getMirrorOf()).isEqualTo("photos");
    assertThat(token.getCluster()).isEqualTo(master.server.cluster());
    Holder mirror = holder(master.ok(enrol(token, "", KeyRequest.create())).getCertificate());
    assertThat(mirror.grants())
        .containsExactly(new Grant(Role.CLIENT, Long.toString(volume), true, true));
    assertThat(Replies.code(mount(mirror, "photos", true))).isEqualTo(ErrorCode.ACCESS_DENIED);
    assertThat(master.call(enrol(token, "", KeyRequest.create())).getMessage())
        .contains("has been used", "lockstep client add site-b --mirror");

    Request.Builder wider = Request.newBuilder();
    wider
        .getCreateTokenBuilder()
        .setName("c")
        .setUses(1)
        .setLifeS(9)
        .addGrants(grant)
        .addGrants(client("", false));
    assertThat(Replies.code(master.call(wider.build()))).isEqualTo(ErrorCode.INVALID_ARGUMENT);
  }

  @Test
  void certificateIsRenewedWithTheSameNameAndGrants() throws Exception {
    Holder laptop = join("laptop", client("", true));
    Request renew =
        Request.newBuilder()
            .setRenewCertificate(
                RenewCertificate.newBuilder()
                    .setRequest(ByteString.copyFrom(KeyRequest.create().encoded())))
            .build();
    assertThat(holder(as(laptop, renew).getCertificate())).isEqualTo(laptop);
    // This one joined after the backup from which the state was restored.
    Holder unknown = new Holder("m2", List.of(Grant.of(Role.CLIENT), Grant.of(Role.STORAGE)));
    assertThat(holder(as(unknown, renew).getCertificate())).isEqualTo(unknown);
    assertThat(list()).extracting(IdentityRow::getName).containsExactly("laptop", "m1", "m2");
  }

  private CertificateReply renew(Holder holder) {
    RenewCertificate.Builder renew =
        RenewCertificate.newBuilder()
            .setRequest(ByteString.copyFrom(KeyRequest.create().encoded()));
    return as(holder, Request.newBuilder().setRenewCertificate(renew).build()).getCertificate();
  }

  @Test
  void listHasTheEndOfTheNewestCertificate() throws Exception {
    Holder laptop = join("laptop", client("", true));
    long firstNs = list().get(0).getExpiresNs();
    assertThat(Instant.ofEpochSecond(0, firstNs))
        .isBetween(
            Instant.now().plus(Duration.ofDays(89)), Instant.now().plus(Duration.ofDays(90)));
    Instant end;
    do { // Certificates count in seconds.
      end =
          CertifiedKey.certificate(renew(laptop).getCertificate().toByteArray())
              .getNotAfter()
              .toInstant();
    } while (end.equals(Instant.ofEpochSecond(0, firstNs)));
    assertThat(Instant.ofEpochSecond(0, list().get(0).getExpiresNs())).isEqualTo(end);
  }

  @Test
  void renewalDoesNotTakeTheWiderGrantsOfARestoredRecord() throws Exception {
    join("laptop", client("", false));
    Holder narrowed = new Holder("laptop", List.of(new Grant(Role.CLIENT, "", true)), 1);
    assertThat(holder(renew(narrowed))).isEqualTo(narrowed);
  }

  @Test
  void clientIsToldOnlyOfItsOwnMounts() throws Exception {
    master.createVolume("a", 1);
    Holder laptop = join("laptop", client("a", false));
    mount(laptop, "a", false);
    mount(join("other", client("a", false)), "a", false);
    Request ask =
        Request.newBuilder().setDescribeClient(DescribeClient.getDefaultInstance()).build();
    DescribeClientReply told = as(laptop, ask).getDescribeClient();
    assertThat(told.getMountsList()).extracting(KnownMount::getClient).containsExactly("laptop");
    assertThat(told.getDaemonsList()).hasSize(1);
  }

  @Test
  void certificateOfALeaderWhoseClockIsAYearAheadIsAccepted() throws Exception {
    JoinToken token = token("laptop", client("", true));
    CertificateReply reply = master.ok(enrol(token, "", KeyRequest.create())).getCertificate();
    Holder holder =
        Holder.verified(
            CertifiedKey.certificate(reply.getCertificate().toByteArray()),
            authority.certificate(),
            Instant.now().minus(Duration.ofDays(365)));
    assertThat(holder.name()).isEqualTo("laptop");
  }

  @Test
  void revokedClientIsShutOut() throws Exception {
    master.createVolume("a", 1);
    Holder laptop = join("laptop", client("", false));
    long session = mount(laptop, "a", false).getSession().getSession();
    assertThat(list().get(0).getSessions()).isEqualTo(1);
    RevokeIdentity revoke = RevokeIdentity.newBuilder().setName("laptop").build();
    Reply revoked = master.ok(Request.newBuilder().setRevokeIdentity(revoke).build());
    assertThat(revoked.getRevokeIdentity().getSessionsList()).containsExactly(session);
    assertThat(master.lockd.ended).containsExactly(new FakeLockd.Ended(session, false));
    assertThat(Replies.code(master.renew(session))).isEqualTo(ErrorCode.SESSION_ENDED);
    assertThat(Replies.code(mount(laptop, "a", false))).isEqualTo(ErrorCode.UNAUTHENTICATED);
    assertThat(master.server.revoked()).containsExactly("laptop");
    assertThat(master.ok(master.daemons.get(0).heartbeat()).getDaemonHeartbeat().getRevokedList())
        .containsExactly("laptop");
  }

  @Test
  void clientOfOneVolumeTouchesNothingOfAnother() throws Exception {
    master.createVolume("a", 1);
    master.createVolume("b", 1);
    SessionReply other = master.openSession("b");
    long secret =
        master
            .ok(master.create(other.getSession(), other.getRoot(), "secret", false))
            .getCreateInode()
            .getAttributes()
            .getInode();
    Holder laptop = join("laptop", client("a", false));
    assertThat(Replies.code(mount(laptop, "b", true))).isEqualTo(ErrorCode.ACCESS_DENIED);
    assertRefused(laptop, Request.newBuilder().setGetVolume(GetVolume.newBuilder().setName("b")));
    Request look = Request.newBuilder().setGetVolume(GetVolume.newBuilder().setName("a")).build();
    assertThat(Replies.isOk(as(laptop, look))).isTrue();
    SessionReply own = mount(laptop, "a", false).getSession();

    Request.Builder asked = Request.newBuilder().setSession(own.getSession());
    GetAttributes get = GetAttributes.newBuilder().setInode(secret).build();
    assertRefused(laptop, asked.setGetAttributes(get));
    assertRefused(laptop, asked.setStaleOk(true));
    asked.clearStaleOk();
    assertRefused(laptop, asked.setSetLock(SetLock.newBuilder().setInode(secret)));
    assertRefused(laptop, asked.setSetLock(SetLock.newBuilder().setInode(secret + 1000)));
    assertRefused(laptop, asked.setAcquireLease(AcquireLease.newBuilder().setInode(secret)));
    AcquireLease foreignSet =
        AcquireLease.newBuilder().setInode(own.getRoot()).setSet(other.getSets(0).getSet()).build();
    assertRefused(laptop, asked.setAcquireLease(foreignSet));
    assertRefused(laptop, asked.setListIdentities(ListIdentities.getDefaultInstance()));
    // Nor by naming the session of the other client.
    assertRefused(laptop, asked.setSession(other.getSession()).setGetAttributes(get));

    Request create = master.create(own.getSession(), own.getRoot(), "f", false);
    assertThat(Replies.isOk(as(laptop, create))).isTrue();
  }

  @Test
  void tokenOfNodesGetsOnlyCertificatesForMounts() throws Exception {
    master.createVolume("a", 1);
    master.createVolume("b", 1);
    master.ok(
        Request.newBuilder()
            .setConfigureVolume(
                ConfigureVolume.newBuilder()
                    .setName("a")
                    .setOptions(VolumeOptions.newBuilder().setOwner("kube")))
            .build());
    GrantMessage provisioner = Grant.of(Role.PROVISIONER).message();
    JoinToken ofNodes = TokenSecrets.forNodes(token("kube", provisioner));

    Holder mount = holder(enrolFor(ofNodes, "a", 0).getCertificate());
    SessionReply session = mount(mount, "a", false).getSession();
    long volume = session.getVolume();
    assertThat(mount.grants()).containsExactly(new Grant(Role.CLIENT, "" + volume, false));
    assertThat(holder(enrolFor(ofNodes, "", volume).getCertificate())).isEqualTo(mount);
    assertThat(Replies.code(enrolFor(ofNodes, "", 0))).isEqualTo(ErrorCode.ACCESS_DENIED);
    assertThat(Replies.code(enrolFor(ofNodes, "b", 0))).isEqualTo(ErrorCode.ACCESS_DENIED);
    assertThat(Replies.code(enrolFor(ofNodes, "b", volume))).isEqualTo(ErrorCode.NOT_FOUND);
    onlyItsMountGetsTheRecallsOf(session.getSession(), mount);

    token("kube", provisioner);
    for (JoinToken wrong :
        List.of(ofNodes, TokenSecrets.forNodes(token("laptop", client("", false))))) {
      assertThat(Replies.code(enrolFor(wrong, "a", 0))).isEqualTo(ErrorCode.UNAUTHENTICATED);
    }
  }

  private Reply enrolFor(JoinToken token, String volume, long id) {
    Request.Builder request = enrol(token, "", KeyRequest.create()).toBuilder();
    request.getEnrolBuilder().setVolumeName(volume).setVolume(id);
    return master.call(request.build());
  }

  private void onlyItsMountGetsTheRecallsOf(long session, Holder mount) {
    List<Long> named = new ArrayList<>();
    RequestHandler gate =
        master.server.confining((request, payload, responder) -> {
          named.add(request.getSession());
          responder.ok();
        });
    PeerIdentity neighbour =
        peer(new Holder(mount.name(), List.of(new Grant(Role.CLIENT, "999", false))), Role.CLIENT);
    Request.Builder asked =
        Request.newBuilder().setSession(session).setGetVolume(GetVolume.getDefaultInstance());
    Await.join(MasterRig.send(gate, asked.build(), peer(mount, Role.CLIENT)));
    Await.join(MasterRig.send(gate, asked.build(), neighbour));
    Await.join(
        MasterRig.send(
            gate, asked.setOpenSession(OpenSession.getDefaultInstance()).build(), neighbour));
    Await.join(
        MasterRig.send(
            gate,
            asked.setEnrol(Enrol.getDefaultInstance()).build(),
            peer(Holder.GUEST, Role.GUEST)));
    assertThat(named).containsExactly(session, 0L, 0L, 0L);
  }

  private void assertRefused(Holder holder, Request.Builder request) {
    Reply reply = as(holder, request.build());
    assertThat(Replies.code(reply)).as("%s", request).isEqualTo(ErrorCode.ACCESS_DENIED);
  }

  @Test
  void readerChangesNothing() throws Exception {
    master.createVolume("a", 1);
    Holder laptop = join("laptop", client("a", true));
    assertThat(Replies.code(mount(laptop, "a", false))).isEqualTo(ErrorCode.ACCESS_DENIED);
    SessionReply own = mount(laptop, "a", true).getSession();
    Request create = master.create(own.getSession(), own.getRoot(), "f", false);
    assertThat(Replies.code(as(laptop, create))).isEqualTo(ErrorCode.READ_ONLY);
  }
}
