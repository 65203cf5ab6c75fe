package io.lockstep.wire.netty;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Await;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Limits;
import io.lockstep.core.patch.Patch;
import io.lockstep.wire.Payload;
import io.lockstep.wire.Peer;
import io.lockstep.wire.Replies;
import io.lockstep.wire.Responder;
import io.lockstep.wire.identity.Role;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.WriteObject;
import io.lockstep.wire.message.WriteStaged;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** A server hangs up on a write, and the client repeats all that is unanswered (P11, P44). */
class HangUpTest {

  /** More MiB than the sockets hold, so that the last writes are not even sent. */
  private static final int WRITES = 48;

  private final List<Long> executed = new CopyOnWriteArrayList<>();
  private final List<Long> repeated = new CopyOnWriteArrayList<>();
  private final List<ErrorCode> codes = new CopyOnWriteArrayList<>();
  private final CompletableFuture<Responder> first = new CompletableFuture<>();
  private final CompletableFuture<Void> hungUp = new CompletableFuture<>();
  private final byte[] bytes = new byte[Limits.PAYLOAD_BYTES_MAX];

  private void serve(Request request, Payload payload, Responder responder) {
    payload.release();
    long offset = request.getWriteObject().getOffset();
    if (offset == 1 && !hungUp.isDone()) {
      responder.hangUp();
      hungUp.complete(null);
      return;
    }
    executed.add(offset);
    if (!first.complete(responder)) {
      responder.ok();
    }
  }

  private void write(Peer peer, long offset, boolean mayRepeat) {
    Request request =
        Request.newBuilder().setWriteObject(WriteObject.newBuilder().setOffset(offset)).build();
    peer.call(
        request,
        Payload.of(bytes),
        Await.DEADLINE_NS,
        (reply, none) -> {
          if (mayRepeat && Replies.code(reply) == ErrorCode.DISCONNECTED) {
            repeated.add(offset);
            write(peer, offset, false);
          } else {
            codes.add(Replies.code(reply));
          }
        });
  }

  @Test
  void laterWritesAreRepeatedInTheirOrder() throws Exception {
    Loopback net = new Loopback();
    try {
      Peer peer = net.peer(net.server(net.serverOptions(0, Role.STORAGE), this::serve));
      LongStream.range(0, WRITES).forEach(offset -> write(peer, offset, true));
      Await.until("the server hangs up", hungUp::isDone);
      assertThat(repeated).as("before the earlier write is answered").isEmpty();
      first.join().ok();
      Await.until("all writes are answered", () -> codes.size() == WRITES);
      assertThat(codes).containsOnly(ErrorCode.OK);
      assertThat(repeated).isSorted().contains(1L, WRITES - 1L);
      // The close may destroy the answer to the first write, which is then repeated as well.
      assertThat(executed).isSorted().containsAll(LongStream.range(0, WRITES).boxed().toList());
    } finally {
      net.close();
    }
  }

  @Test
  @Tag("long")
  void repeatingUnsentWritesFirstIsCaught() {
    Patch.of(NettyPeer.class, "failed.addAll(takeWaiting())", "failed.addAll(0, takeWaiting())")
        .assertCaughtBy(() -> new HangUpTest().laterWritesAreRepeatedInTheirOrder());
  }

  @Test
  void stagedBytesCountAgainstTheLimitsOfTheServer() {
    Request staged =
        Request.newBuilder().setWriteStaged(WriteStaged.newBuilder().setLength(1 << 20)).build();
    assertThat(Reservation.of(staged, Payload.EMPTY).bytes()).isGreaterThan(1 << 20);
  }
}
