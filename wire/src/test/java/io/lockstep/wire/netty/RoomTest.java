package io.lockstep.wire.netty;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Await;
import io.lockstep.wire.Calls;
import io.lockstep.wire.Payload;
import io.lockstep.wire.Peer;
import io.lockstep.wire.Replies;
import io.lockstep.wire.RequestHandler;
import io.lockstep.wire.Responder;
import io.lockstep.wire.identity.Role;
import io.lockstep.wire.identity.TestAuthority;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.netty.room.Rooms;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.LinkedBlockingQueue;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Frames and answers wait for room, and a waiting mount hears of that (P46). */
class RoomTest {
  private static final int MIB = 1 << 20;

  /** With the least memory, one certificate has room for so many frames of 1 MiB. */
  private static final int FRAMES_MAX = 5;

  private static final byte[] FRAME =
      Frames.encode(FrameType.REQUEST, Loopback.write(), Payload.of(new byte[MIB]));

  private final Loopback net = new Loopback();
  private final Rooms rooms = new Rooms(0);
  private final List<RawClient> raw = new ArrayList<>();
  private final BlockingQueue<Responder> kept = new LinkedBlockingQueue<>();

  private final RequestHandler keepsLargeOnes =
      (request, payload, responder) -> {
        boolean large = payload.sizeBytes() == MIB || request.getReadObject().getLength() == MIB;
        payload.release();
        if (large) {
          kept.add(responder);
        } else {
          responder.ok();
        }
      };

  @AfterEach
  void close() throws Exception {
    for (RawClient client : raw) {
      client.close();
    }
    Await.until("all room is free", () -> rooms.usedBytes() + rooms.waitingCount() == 0);
    net.close();
  }

  private NettyServer server(ServerLimits limits) throws Exception {
    return net.server(net.serverOptions(0, Role.STORAGE).with(limits), keepsLargeOnes, rooms);
  }

  private NettyServer server() throws Exception {
    return server(net.serverOptions(0).limits());
  }

  private RawClient begin(NettyServer server, int bytes) throws Exception {
    RawClient client = new RawClient(server);
    raw.add(client);
    assertThat(client.prove(0, 1).verdict()).isZero();
    client.send(Arrays.copyOf(FRAME, bytes));
    return client;
  }

  private static CompletableFuture<Reply> write(Peer peer, int bytes) {
    return Calls.async(peer, Loopback.write(), Payload.of(new byte[bytes]), Await.DEADLINE_NS)
        .thenApply(Calls.Answer::reply);
  }

  private static void assertOk(CompletableFuture<Reply> call) {
    assertThat(Replies.isOk(Await.join(call))).isTrue();
  }

  @Test
  void unendedFramesTakeOnlyTheirShareAndHoldUpNoSmallRequestAndNoServer() throws Exception {
    NettyServer server = server();
    for (int i = 0; i < 40; i++) {
      begin(server, 100);
    }
    Await.until("most frames wait", () -> rooms.waitingCount() == 40 - FRAMES_MAX);

    assertOk(write(net.peer(server), 4096));
    assertOk(write(net.peer(server), 64 << 10));
    ClientOptions plain = net.clientOptions();
    Peer master =
        net.client(
                ClientOptions.plain(
                    Identity.of(Role.MASTER), plain.credentials(), plain.failures()))
            .peer(Loopback.address(server));
    assertThat(write(master, MIB).get().getMessage()).contains("WRITE_OBJECT");
  }

  @Test
  @Tag("long")
  void stalledFramesLoseTheirConnectionsButASlowOneAndAWaitingOneDoNot() throws Exception {
    NettyServer server = server(ServerLimits.DEFAULT.withHandshakes(10, 3 * Loopback.SECOND / 2));
    RawClient slow = begin(server, 100);
    Await.until("the slow frame has room", () -> rooms.usedBytes() > 0);
    for (int i = 0; i < 2 * (FRAMES_MAX - 1); i++) {
      begin(server, 100);
    }
    Await.until("half of the stalled ones wait", () -> rooms.waitingCount() == FRAMES_MAX - 1);
    CompletableFuture<Reply> waiting = write(net.peer(server), MIB);

    int[] sent = {100};
    Await.until(
        "the waiting frame has arrived",
        () -> {
          slow.send(new byte[] {FRAME[sent[0]++]});
          return !kept.isEmpty();
        });
    slow.send(Arrays.copyOfRange(FRAME, sent[0], FRAME.length));
    Await.next(kept).ok();
    Await.next(kept).ok();

    assertOk(waiting);
    assertThat(raw.get(1).isClosedByServer()).isTrue();
  }

  @ParameterizedTest
  @EnumSource(Transport.class)
  void writersWaitTheirTurnAndHearOfIt(Transport transport) throws Exception {
    NettyServer server = server(net.serverOptions(0).limits().with(transport));
    List<Peer> peers = new ArrayList<>();
    List<CompletableFuture<Reply>> calls = new ArrayList<>();
    NettyPeers client = net.client();
    for (int i = 0; i < 12; i++) {
      peers.add(client.peer(Loopback.address(server)).lane(i));
      calls.add(write(peers.get(i), MIB));
      calls.add(write(peers.get(i), MIB));
    }
    Await.until("all have begun", () -> rooms.waitingCount() >= 12 - FRAMES_MAX);
    Await.until(
        "a mount has heard",
        () -> peers.stream().anyMatch(peer -> peer.sinceBusyNs() < Long.MAX_VALUE));

    for (int i = 0; i < calls.size(); i++) {
      assertThat(kept.size()).isLessThanOrEqualTo(FRAMES_MAX);
      Await.next(kept).ok();
    }
    calls.forEach(RoomTest::assertOk);
    assertThat(server.counters().requests()).isEqualTo(calls.size());
  }

  private NettyPeers client(TestAuthority authority, String name) {
    Credentials certificate = new Credentials.Certificate(authority.key(name, Role.CLIENT), 0);
    return net.client(
        ClientOptions.plain(Identity.of(Role.CLIENT), certificate, net.clientOptions().failures()));
  }

  @Test
  @Tag("long")
  void certificateThatHasFilledItsSharesHoldsUpNoOther() throws Exception {
    TestAuthority authority = new TestAuthority();
    ServerOptions usual = net.serverOptions(0, Role.STORAGE);
    Credentials own =
        new Credentials.Certificate(authority.key("s", Role.STORAGE), Loopback.CLUSTER);
    NettyServer server =
        net.server(
            new ServerOptions(
                usual.host(), 0, own, usual.identity(), usual.failures(), usual.limits()),
            (request, payload, responder) -> {
              payload.release();
              if (responder.peer().holder().name().equals("flood")) {
                kept.add(responder);
              } else {
                responder.ok();
              }
            },
            rooms);
    Peer flood = client(authority, "flood").peer(Loopback.address(server));
    List<CompletableFuture<Reply>> calls = new ArrayList<>();
    for (int lane = 0; lane < 10; lane++) {
      calls.add(write(flood.lane(lane), MIB));
      calls.add(write(flood.lane(lane), MIB));
      calls.add(Calls.async(flood.lane(10 + lane), Loopback.read(MIB), Await.DEADLINE_NS));
    }
    Await.until("the flood has its shares", () -> kept.size() == FRAMES_MAX + 3);

    Peer other = client(authority, "other").peer(Loopback.address(server));
    assertOk(write(other, MIB / 2));
    assertOk(Calls.async(other, Loopback.read(MIB), Await.DEADLINE_NS));
    for (int i = 0; i < calls.size(); i++) {
      Await.next(kept).ok();
    }
    calls.forEach(RoomTest::assertOk);
  }

  @Test
  void frameWhosePrefixArrivesInPartsWaitsToo() throws Exception {
    NettyServer server = server();
    for (int i = 0; i < FRAMES_MAX; i++) {
      begin(server, FRAME.length);
    }
    Await.until("the room is full", () -> kept.size() == FRAMES_MAX);
    long before = server.counters().bytesIn();
    RawClient split = begin(server, 0);
    long afterHello = server.counters().bytesIn();
    assertThat(afterHello).isGreaterThan(before);
    split.send(Arrays.copyOf(FRAME, 5));
    Await.until("a part has arrived", () -> server.counters().bytesIn() == afterHello + 5);
    split.send(Arrays.copyOfRange(FRAME, 5, 100));
    Await.until("it waits", () -> rooms.waitingCount() == 1);

    Await.next(kept).ok();
    split.send(Arrays.copyOfRange(FRAME, 100, FRAME.length));
    for (int i = 0; i < FRAMES_MAX; i++) {
      Await.next(kept).ok();
    }
    assertThat(server.counters().requests()).isEqualTo(FRAMES_MAX + 1);
  }

  @Test
  void readsWaitForRoomForTheirAnswers() throws Exception {
    NettyServer server = server();
    List<RawClient> stalled = new ArrayList<>();
    for (int i = 0; i < 10; i++) {
      stalled.add(begin(server, 0));
      stalled.get(i).request(1, Loopback.read(MIB));
    }
    Await.until("three have room", () -> kept.size() == 3 && rooms.waitingCount() == 7);
    Peer peer = net.peer(server);
    assertOk(Calls.async(peer, Loopback.read(64 << 10), Await.DEADLINE_NS));

    CompletableFuture<Reply> read = Calls.async(peer, Loopback.read(MIB), Await.DEADLINE_NS);
    for (int i = 0; i < 11; i++) {
      assertThat(kept.size()).isLessThanOrEqualTo(3);
      Await.next(kept).ok();
    }
    assertOk(read);
  }
}
