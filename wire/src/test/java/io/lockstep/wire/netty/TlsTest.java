package io.lockstep.wire.netty;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.Descriptors.FieldDescriptor;
import io.lockstep.core.Await;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.wire.Calls;
import io.lockstep.wire.HostPort;
import io.lockstep.wire.Payload;
import io.lockstep.wire.Peer;
import io.lockstep.wire.PeerIdentity;
import io.lockstep.wire.Replies;
import io.lockstep.wire.RequestHandler;
import io.lockstep.wire.identity.Authority;
import io.lockstep.wire.identity.CertifiedKey;
import io.lockstep.wire.identity.Grant;
import io.lockstep.wire.identity.Holder;
import io.lockstep.wire.identity.KeyRequest;
import io.lockstep.wire.identity.Permissions;
import io.lockstep.wire.identity.Role;
import io.lockstep.wire.identity.TestAuthority;
import io.lockstep.wire.identity.Validity;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.Request.BodyCase;
import java.io.IOException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicReference;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests connections with certificates: who gets in, and what each may ask. */
class TlsTest {
  private static final TestAuthority CLUSTER = new TestAuthority();
  private static final CertifiedKey MASTER = CLUSTER.key("master-1", Role.MASTER);

  private final Loopback net = new Loopback();
  private final AtomicReference<PeerIdentity> seen = new AtomicReference<>();
  private final RequestHandler ok =
      (request, payload, responder) -> {
        seen.set(responder.peer());
        responder.reply(Replies.OK, payload);
      };

  @AfterEach
  void close() throws Exception {
    net.close();
  }

  private NettyServer server(CertifiedKey key, Role role, Transport transport) throws IOException {
    ServerOptions usual = net.serverOptions(0);
    return net.server(
        new ServerOptions(
            usual.host(),
            0,
            new Credentials.Certificate(key, Loopback.CLUSTER),
            Identity.of(role),
            usual.failures(),
            usual.limits().with(transport)),
        ok);
  }

  private NettyPeers client(Credentials credentials, Role role, Transport transport) {
    ClientLimits usual = ClientLimits.DEFAULT;
    return net.client(
        ClientOptions.plain(
                Identity.of(role), credentials, (loop, failure) -> net.failures.add(failure))
            .with(
                new ClientLimits(
                    1,
                    usual.callsMax(),
                    usual.bytesMax(),
                    usual.connectMs(),
                    Await.DEADLINE_NS,
                    transport)));
  }

  private static Credentials certificate(CertifiedKey key) {
    return new Credentials.Certificate(key, 0);
  }

  private static CompletableFuture<Reply> send(
      NettyPeers client, NettyServer server, Request request) {
    return Calls.async(client.peer(Loopback.address(server)), request, Await.DEADLINE_NS);
  }

  private static Reply ask(NettyPeers client, NettyServer server, Request request) {
    return send(client, server, request).join();
  }

  private static Request request(BodyCase kind) {
    Request.Builder request = Request.newBuilder();
    FieldDescriptor body = Request.getDescriptor().findFieldByNumber(kind.getNumber());
    return request.setField(body, request.newBuilderForField(body).build()).build();
  }

  private static List<BodyCase> kinds() {
    List<BodyCase> kinds = new ArrayList<>(Arrays.asList(BodyCase.values()));
    kinds.remove(BodyCase.BODY_NOT_SET);
    return kinds;
  }

  @ParameterizedTest
  @EnumSource(Transport.class)
  @Tag("long")
  void eachRoleMaySendItsKindsOnly(Transport transport) throws Exception {
    NettyServer server = server(MASTER, Role.MASTER, transport);
    byte[] fingerprint = Authority.fingerprint(CLUSTER.authority().certificate());
    for (Role role : Role.values()) {
      Credentials credentials =
          role == Role.GUEST
              ? new Credentials.Guest(fingerprint, 0)
              : certificate(CLUSTER.key("alpha", role));
      NettyPeers client = client(credentials, role, transport);
      for (BodyCase kind : kinds()) {
        boolean allowed = Permissions.senders(kind).contains(role);
        assertThat(Replies.code(ask(client, server, request(kind))))
            .as("%s sends %s", role, kind)
            .isEqualTo(allowed ? ErrorCode.OK : ErrorCode.NOT_PERMITTED);
      }
      assertThat(seen.get().role()).isEqualTo(role);
      assertThat(seen.get().holder().name()).isEqualTo(role == Role.GUEST ? "" : "alpha");
    }
  }

  private NettyPeers mountOfSession7(String volume, int generation) throws Outcome {
    KeyRequest key = KeyRequest.create();
    Holder holder = new Holder("kube", List.of(new Grant(Role.CLIENT, volume, false)), generation);
    Authority authority = CLUSTER.authority();
    CertifiedKey signed =
        key.with(
            authority.sign(
                key.encoded(), holder, Validity.startingAt(Instant.now(), holder.grants())),
            authority.certificate());
    return net.client(
        new ClientOptions(
            Identity.of(Role.CLIENT),
            certificate(signed),
            () -> 7,
            PushHandler.NONE,
            (loop, failure) -> net.failures.add(failure)));
  }

  @Test
  void mountOfAnotherVolumeDisplacesNoConnection() throws Exception {
    NettyServer server = server(MASTER, Role.MASTER, Transport.NATIVE);
    Request request = request(BodyCase.GET_VOLUME);
    NettyPeers first = mountOfSession7("1", 0);
    assertThat(Replies.code(ask(first, server, request))).isEqualTo(ErrorCode.OK);
    PeerIdentity connection = seen.get();

    assertThat(Replies.code(ask(mountOfSession7("2", 0), server, request))).isEqualTo(ErrorCode.OK);
    assertThat(Replies.code(ask(first, server, request))).isEqualTo(ErrorCode.OK);
    assertThat(seen.get()).isSameAs(connection);

    // The next certificate of an ordinary client stays in line with its former one.
    assertThat(ask(mountOfSession7("3", 1), server, request).getMessage())
        .contains("is older than");
  }

  @Test
  void everyKindHasASenderAndGuestsEnrolOnly() {
    for (BodyCase kind : kinds()) {
      assertThat(Permissions.senders(kind)).as("%s", kind).isNotEmpty();
      assertThat(Permissions.senders(kind).contains(Role.GUEST)).isEqualTo(kind == BodyCase.ENROL);
    }
  }

  @Test
  @Tag("long")
  void connectionEndsWithItsCertificate() throws Exception {
    NettyServer server = server(MASTER, Role.MASTER, Transport.NATIVE);
    Request request = request(BodyCase.LIST_VOLUMES);
    AtomicReference<NettyPeers> connected = new AtomicReference<>();
    Await.until(
        "a client connects before its certificate ends",
        () -> {
          Validity brief =
              new Validity(Instant.now().minusSeconds(9), Instant.now().plusSeconds(4));
          connected.set(
              client(
                  certificate(CLUSTER.key("alpha", brief, Role.ADMIN)),
                  Role.ADMIN,
                  Transport.NATIVE));
          Reply reply = ask(connected.get(), server, request);
          assertThat(Replies.isOk(reply) || reply.getMessage().contains("expired at"))
              .as(reply.getMessage())
              .isTrue();
          return Replies.isOk(reply);
        });
    NettyPeers client = connected.get();
    Await.untilAsserted(
        "the connection ends",
        () -> assertThat(ask(client, server, request).getMessage()).contains("(alpha) expired at"));
  }

  /** A reason to refuse a client, and the words that both sides get. */
  private enum Bad {
    NONE("has no certificate"),
    FOREIGN("not from the authority"),
    EXPIRED("(alpha) expired at"),
    EARLY("(alpha) is not valid before"),
    OTHER_ROLE("(alpha) is for [client], not for admin"),
    REVOKED("(alpha) has been revoked"),
    SECRET("needs a certificate, not a secret");

    private final String words;

    Bad(String words) {
      this.words = words;
    }

    Credentials credentials() {
      Instant now = Instant.now();
      return switch (this) {
        case NONE ->
            new Credentials.Guest(Authority.fingerprint(CLUSTER.authority().certificate()), 0);
        // With the right authority beside it, so that the client accepts the server.
        case FOREIGN -> {
          CertifiedKey other = new TestAuthority().key("alpha", Role.ADMIN);
          yield certificate(
              new CertifiedKey(
                  other.key(), other.certificate(), CLUSTER.authority().certificate()));
        }
        case EXPIRED ->
            certificate(CLUSTER.key("alpha", new Validity(now.minusSeconds(99), now), Role.ADMIN));
        case EARLY ->
            certificate(
                CLUSTER.key(
                    "alpha", new Validity(now.plusSeconds(99), now.plusSeconds(999)), Role.ADMIN));
        case OTHER_ROLE -> certificate(CLUSTER.key("alpha", Role.CLIENT));
        case REVOKED -> certificate(CLUSTER.key("alpha", Role.ADMIN));
        case SECRET -> new Credentials.Secret(Loopback.SECRET, 0);
      };
    }
  }

  @ParameterizedTest
  @EnumSource(Transport.class)
  void whoeverDoesNotBelongToTheClusterIsToldWhyAndExecutesNothing(Transport transport)
      throws Exception {
    for (Role role : List.of(Role.MASTER, Role.STORAGE)) {
      NettyServer server = server(CLUSTER.key("beta", role), role, transport);
      for (Bad bad : Bad.values()) {
        server.revoke(bad == Bad.REVOKED ? Set.of("alpha") : Set.of());
        NettyPeers client = client(bad.credentials(), Role.ADMIN, transport);
        List<CompletableFuture<Reply>> replies =
            kinds().stream().map(kind -> send(client, server, request(kind))).toList();
        for (CompletableFuture<Reply> each : replies) {
          Reply reply = each.join();
          assertThat(reply.getMessage())
              .as("%s to %s", bad, role)
              .startsWith(Loopback.address(server) + ": ")
              .contains(bad.words)
              .doesNotContain("\n");
          assertThat(Replies.code(reply)).isEqualTo(ErrorCode.UNAUTHENTICATED);
        }
        client.close();
      }
      assertThat(server.counters().requests()).isZero();
    }
  }

  @ParameterizedTest
  @EnumSource(Transport.class)
  void serverThatIsNoneIsRefusedBeforeAnythingIsSent(Transport transport) throws Exception {
    Instant now = Instant.now();
    Validity over = new Validity(now.minusSeconds(99), now.minusSeconds(9));
    List<CertifiedKey> servers =
        List.of(
            new TestAuthority().key("beta", Role.MASTER),
            CLUSTER.key("beta", over, Role.MASTER),
            CLUSTER.key("beta", Role.CLIENT));
    List<String> words = List.of("another authority", "(beta) expired at", "'beta' is no server");
    for (int i = 0; i < servers.size(); i++) {
      NettyServer server = server(servers.get(i), Role.MASTER, transport);
      NettyPeers client =
          client(certificate(CLUSTER.key("alpha", Role.CLIENT)), Role.CLIENT, transport);
      Reply reply = ask(client, server, request(BodyCase.WALK));
      assertThat(reply.getMessage()).contains(words.get(i));
      assertThat(Replies.code(reply)).isEqualTo(ErrorCode.UNAUTHENTICATED);
      assertThat(server.counters().connections()).isZero();
    }
  }

  @ParameterizedTest
  @EnumSource(Transport.class)
  @Tag("long")
  void certificateIsReplacedWithoutAFailedCall(Transport transport) throws Exception {
    NettyServer server = server(MASTER, Role.MASTER, transport);
    NettyPeers client =
        client(certificate(CLUSTER.key("old", Role.CLIENT)), Role.CLIENT, transport);
    assertThat(Replies.code(ask(client, server, request(BodyCase.WALK)))).isEqualTo(ErrorCode.OK);
    assertThat(seen.get().holder().name()).isEqualTo("old");
    server.renew(new Credentials.Certificate(CLUSTER.key("new-1", Role.MASTER), Loopback.CLUSTER));
    client.renew(certificate(CLUSTER.key("new", Role.CLIENT)));
    for (int i = 0; i < 100; i++) {
      assertThat(Replies.code(ask(client, server, request(BodyCase.WALK)))).isEqualTo(ErrorCode.OK);
    }
    assertThat(seen.get().holder().name()).isEqualTo("new");
    assertThat(server.counters().connections()).isEqualTo(2);
  }

  @Test
  void revokingClosesWhatIsOpen() throws Exception {
    NettyServer server = server(MASTER, Role.MASTER, Transport.NATIVE);
    NettyPeers client =
        client(certificate(CLUSTER.key("alpha", Role.CLIENT)), Role.CLIENT, Transport.NATIVE);
    ask(client, server, request(BodyCase.WALK));
    server.revoke(Set.of("alpha"));
    Await.until(
        "the client is shut out",
        () -> ask(client, server, request(BodyCase.WALK)).getMessage().contains("been revoked"));
  }

  @ParameterizedTest
  @EnumSource(Transport.class)
  void randomBytesDisturbNobody(Transport transport) throws Exception {
    NettyServer server = server(MASTER, Role.MASTER, transport);
    Peer friend =
        client(certificate(CLUSTER.key("alpha", Role.CLIENT)), Role.CLIENT, transport)
            .peer(Loopback.address(server));
    long seed = Long.getLong("seed", Long.getLong("chance", 1));
    System.out.println("TlsTest -Dseed=" + seed);
    Random random = new Random(seed);
    for (int i = 0; i < 60; i++) {
      byte[] bytes = new byte[16 + random.nextInt(10_000)];
      random.nextBytes(bytes);
      if (i % 2 == 0) {
        // Begins as a TLS handshake does.
        System.arraycopy(new byte[] {0x16, 3, 1, 1, 0, 1}, 0, bytes, 0, 6);
      }
      try (RawClient stranger = new RawClient(server)) {
        stranger.send(bytes);
        stranger.socket.shutdownOutput();
        while (stranger.socket.getInputStream().read() >= 0) {}
      } catch (IOException e) {
        // The server broke it off, which is right.
      }
    }
    assertThat(Calls.await(friend, Loopback.write(), Await.DEADLINE_NS).getCode()).isZero();
    assertThat(server.counters().connections()).isEqualTo(1);
  }

  @Test
  void aThousandSilentStrangersKeepNobodyOut() throws Exception {
    NettyServer server = server(MASTER, Role.MASTER, Transport.NATIVE);
    List<RawClient> silent = new ArrayList<>();
    for (int i = 0; i < 1_000; i++) {
      silent.add(new RawClient(server));
      if (i % 100 == 99) {
        NettyPeers friend =
            client(certificate(CLUSTER.key("alpha", Role.CLIENT)), Role.CLIENT, Transport.NATIVE);
        Reply reply = ask(friend, server, request(BodyCase.WALK));
        assertThat(Replies.code(reply)).as(reply.getMessage()).isEqualTo(ErrorCode.OK);
      }
    }
    for (RawClient stranger : silent) {
      stranger.close();
    }
    // All but the places that strangers have were closed.
    assertThat(server.counters().busy()).isGreaterThan(1_000 - 300);
  }

  @ParameterizedTest
  @EnumSource(Transport.class)
  void largePayloadsArriveAsTheyWereSent(Transport transport) throws Exception {
    NettyServer server = server(MASTER, Role.MASTER, transport);
    Peer peer =
        client(certificate(CLUSTER.key("alpha", Role.CLIENT)), Role.CLIENT, transport)
            .peer(Loopback.address(server));
    byte[] bytes = new byte[1 << 20];
    new Random(3).nextBytes(bytes);
    for (int size : new int[] {0, 1, 16_384, 65_537, 1 << 20}) {
      byte[] sent = Arrays.copyOf(bytes, size);
      Calls.Answer answer =
          Calls.await(peer, Loopback.write(), Payload.of(sent), Await.DEADLINE_NS);
      assertThat(answer.payload().toByteArray()).isEqualTo(sent);
      answer.payload().release();
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"127.0.0.1", "::1", "localhost"})
  void serverIsFoundByNameAndByEitherKindOfAddress(String host) throws Exception {
    ServerOptions usual = net.serverOptions(0);
    NettyServer server =
        net.server(
            new ServerOptions(
                host,
                0,
                new Credentials.Certificate(MASTER, 0),
                usual.identity(),
                usual.failures()),
            ok);
    String address = new HostPort(host, server.port()).toString();
    Peer peer =
        client(certificate(CLUSTER.key("alpha", Role.CLIENT)), Role.CLIENT, Transport.NATIVE)
            .peer(address);
    assertThat(Calls.await(peer, Loopback.write(), Await.DEADLINE_NS).getCode()).isZero();
  }
}
