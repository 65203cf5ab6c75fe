package io.lockstep.wire.netty;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Agent;
import io.lockstep.core.Await;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.SystemClock;
import io.lockstep.wire.Calls;
import io.lockstep.wire.Payload;
import io.lockstep.wire.Peer;
import io.lockstep.wire.Replies;
import io.lockstep.wire.Responder;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/**
 * Tests writes that cross the channel's water mark, so that Netty flushes and calls back in them.
 */
class ReentrancyTest {
  private static final int CALLS = 24;

  private final Loopback net = new Loopback();
  private final ByteBuffer bytes = ByteBuffer.allocateDirect(1 << 20);
  private final List<ErrorCode> codes = new CopyOnWriteArrayList<>();
  private final Peer.ReplyHandler note =
      (reply, payload) -> {
        payload.release();
        codes.add(Replies.code(reply));
      };

  @AfterEach
  void close() throws Exception {
    net.close();
  }

  /** In direct memory, so its frame is written in three parts. */
  private Payload large() {
    return Payload.of(bytes.duplicate());
  }

  private NettyServer sink() throws Exception {
    return net.server((request, payload, responder) -> {
      payload.release();
      responder.ok();
    });
  }

  private Agent agentOf(Peer peer) {
    return new LoopAgent(
        ((NettyPeer) peer).loop(), SystemClock.INSTANCE, 1, (loop, e) -> net.failures.add(e));
  }

  private void assertAllEndWith(ErrorCode code) {
    Await.until("all calls end", () -> codes.size() == CALLS || !net.failures.isEmpty());
    assertThat(net.failures).isEmpty();
    assertThat(codes).containsOnly(code);
  }

  @Test
  void callsToAServerThatHasJustDiedMayBeRepeatedByTheirHandlers() throws Exception {
    NettyServer server = sink();
    Peer peer = net.peer(server);
    Calls.await(peer, Loopback.ask(), Await.DEADLINE_NS);
    Peer.ReplyHandler repeat =
        (reply, none) -> peer.call(Loopback.write(), Await.DEADLINE_NS, note);

    agentOf(peer)
        .deliver(() -> {
          // On the client's loop, which therefore learns of the end only by a write.
          server.close();
          for (int i = 0; i < CALLS; i++) {
            peer.call(Loopback.write(), large(), Await.DEADLINE_NS, repeat);
          }
        });

    assertAllEndWith(ErrorCode.DISCONNECTED);
  }

  @Test
  void answerIsNeverWrittenIntoAnother() throws Exception {
    List<Responder> first = new CopyOnWriteArrayList<>();
    ServerOptions options = net.serverOptions(0);
    NettyServer server =
        net.server(
            options.with(options.limits().with(12, 128 << 20)),
            (request, payload, responder) -> {
              if (first.size() < 4) {
                first.add(responder);
              } else {
                responder.reply(Replies.OK, large());
              }
            });
    Peer peer = net.peer(server);
    agentOf(peer)
        .deliver(() -> {
          for (int i = 0; i < CALLS; i++) {
            peer.call(Loopback.ask(), Await.DEADLINE_NS, note);
          }
        });
    Await.until("four calls end", () -> first.size() == 4);

    // The other requests are held, and each answer that is sent makes room for one.
    first.forEach(responder -> responder.reply(Replies.OK, large()));

    assertAllEndWith(ErrorCode.OK);
  }
}
