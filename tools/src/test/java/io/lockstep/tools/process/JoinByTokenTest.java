package io.lockstep.tools.process;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.lockstep.core.AgentThread;
import io.lockstep.core.Await;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.core.SystemClock;
import io.lockstep.core.Times;
import io.lockstep.lockd.server.LockdServer;
import io.lockstep.metadata.server.LeaderGate;
import io.lockstep.metadata.server.MetadataServer;
import io.lockstep.metadata.server.MetadataServerOptions;
import io.lockstep.tools.cluster.TokenText;
import io.lockstep.wire.Replies;
import io.lockstep.wire.identity.Authority;
import io.lockstep.wire.identity.CertifiedKey;
import io.lockstep.wire.identity.Grant;
import io.lockstep.wire.identity.KeyRequest;
import io.lockstep.wire.identity.Role;
import io.lockstep.wire.identity.Validity;
import io.lockstep.wire.message.CertificateReply;
import io.lockstep.wire.message.CreateToken;
import io.lockstep.wire.message.Enrol;
import io.lockstep.wire.message.GetVolume;
import io.lockstep.wire.message.JoinToken;
import io.lockstep.wire.message.ListIdentities;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.RevokeIdentity;
import io.lockstep.wire.netty.ClientOptions;
import io.lockstep.wire.netty.Credentials;
import io.lockstep.wire.netty.Identity;
import io.lockstep.wire.netty.NettyPeers;
import io.lockstep.wire.netty.NettyServer;
import io.lockstep.wire.netty.ServerOptions;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A client joins a master over TLS, and is shut out again. */
class JoinByTokenTest {
  private static final long ASK_NS = TimeUnit.SECONDS.toNanos(20);
  private static final Request LOOK =
      Request.newBuilder().setGetVolume(GetVolume.newBuilder().setName("none")).build();

  @TempDir private Path directory;
  private String address;

  private static void fail(String where, Throwable failure) {
    throw new AssertionError(where, failure);
  }

  private static NettyPeers connect(Role role, Credentials credentials) {
    return new NettyPeers(
        ClientOptions.plain(Identity.of(role), credentials, JoinByTokenTest::fail));
  }

  private Reply ask(NettyPeers from, Request request) {
    CompletableFuture<Reply> answer = new CompletableFuture<>();
    from.peer(address)
        .call(
            request,
            ASK_NS,
            (reply, payload) -> {
              payload.release();
              answer.complete(reply);
            });
    return Await.join(answer);
  }

  private Reply ok(NettyPeers from, Request request) {
    Reply reply = ask(from, request);
    assertThat(Replies.code(reply)).as(reply.getMessage()).isEqualTo(ErrorCode.OK);
    return reply;
  }

  private static CertifiedKey first(Authority authority) throws Outcome {
    KeyRequest key = KeyRequest.create();
    return key.with(
        authority.sign(
            key.encoded(), "m1", Grant.ALL, Validity.startingAt(Instant.now(), Grant.ALL)),
        authority.certificate());
  }

  @Test
  @Tag("long")
  void clientJoinsWorksAndIsShutOut() throws Exception {
    Authority authority = Authority.create(Instant.now());
    CertifiedKey first = first(authority);
    Credentials own = new Credentials.Certificate(first, 0);
    try (AgentThread agent =
            new AgentThread("lockd", SystemClock.INSTANCE, 10_000, JoinByTokenTest::fail).start();
        NettyPeers admin = connect(Role.ADMIN, own);
        MetadataServer master =
            new MetadataServer(
                MetadataServerOptions.single(directory, 0, "test"),
                admin,
                new LockdServer(agent, Times.DEFAULT),
                SystemClock.INSTANCE,
                JoinByTokenTest::fail);
        NettyServer server =
            new NettyServer(
                new ServerOptions(
                    "127.0.0.1", 0, own, Identity.of(Role.MASTER), JoinByTokenTest::fail),
                new LeaderGate(master.confining(master), master::hasLease))) {
      address = "127.0.0.1:" + server.start();
      master.announce(address);
      master.start();
      assertThat(master.awaitLeading(ASK_NS)).isTrue();
      CompletableFuture<Reply> set = new CompletableFuture<>();
      master.setAuthority(authority.record(), first.holder(), set::complete);
      assertThat(Replies.isOk(Await.result(set))).isTrue();
      Revocations revocations = new Revocations(server);
      agent.schedule(0, () -> revocations.watch(agent, master::revoked));

      try (NettyPeers laptop = connect(Role.CLIENT, join(admin))) {
        assertThat(Replies.code(ask(laptop, LOOK))).isEqualTo(ErrorCode.NOT_FOUND);
        Request list =
            Request.newBuilder().setListIdentities(ListIdentities.getDefaultInstance()).build();
        assertThat(Replies.isOk(ask(laptop, list))).isFalse();
        assertThat(ok(admin, list).getListIdentities().getIdentities(0).getName())
            .isEqualTo("laptop");

        RevokeIdentity revoke = RevokeIdentity.newBuilder().setName("laptop").build();
        ok(admin, Request.newBuilder().setRevokeIdentity(revoke).build());
        long revokedNs = System.nanoTime();
        Await.until(
            "the laptop is shut out",
            () -> Replies.code(ask(laptop, LOOK)) == ErrorCode.UNAUTHENTICATED);
        System.out.printf("shut out after %d ms%n", (System.nanoTime() - revokedNs) / 1_000_000);
      }
    }
  }

  /** What {@code client add} prints, and what the other machine makes of it. */
  private Credentials join(NettyPeers admin) throws Exception {
    CreateToken create =
        CreateToken.newBuilder()
            .setName("laptop")
            .addGrants(Grant.of(Role.CLIENT).message())
            .setUses(1)
            .setLifeS(60)
            .build();
    String text =
        TokenText.of(
            ok(admin, Request.newBuilder().setCreateToken(create).build())
                .getCreateToken()
                .getToken());
    JoinToken token = TokenText.parse(text);
    assertThat(token.getMastersList()).isEqualTo(List.of(address));
    KeyRequest key = KeyRequest.create();
    Enrol enrol =
        Enrol.newBuilder()
            .setToken(token.getId())
            .setSecret(token.getSecret())
            .setRequest(ByteString.copyFrom(key.encoded()))
            .build();
    byte[] fingerprint = token.getAuthority().toByteArray();
    try (NettyPeers guest = connect(Role.GUEST, new Credentials.Guest(fingerprint, 0))) {
      CertificateReply joined =
          ok(guest, Request.newBuilder().setEnrol(enrol).build()).getCertificate();
      return new Credentials.Certificate(
          key.with(
              CertifiedKey.certificate(joined.getCertificate().toByteArray()),
              CertifiedKey.certificate(joined.getAuthority().toByteArray())),
          joined.getCluster());
    }
  }
}
