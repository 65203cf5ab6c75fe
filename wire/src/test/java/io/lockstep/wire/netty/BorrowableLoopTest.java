package io.lockstep.wire.netty;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Await;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.patch.Patch;
import io.lockstep.wire.Lanes;
import io.lockstep.wire.Payload;
import io.lockstep.wire.Peer;
import io.lockstep.wire.Replies;
import io.lockstep.wire.RequestHandler;
import io.lockstep.wire.Responder;
import io.lockstep.wire.identity.Role;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** A caller that borrows the event loop of its lane (P49). */
class BorrowableLoopTest {
  /** The server keeps a read of this length unanswered. */
  private static final int KEPT = 7;

  private record Answer(ErrorCode code, int bytes, Thread receiver) {}

  private final Loopback net = new Loopback();
  private final BlockingQueue<Responder> kept = new LinkedBlockingQueue<>();

  private final RequestHandler reads =
      (request, payload, responder) -> {
        int length = request.getReadObject().getLength();
        payload.release();
        if (length == KEPT) {
          kept.add(responder);
        } else {
          responder.reply(Replies.OK, Payload.of(new byte[length]));
        }
      };

  @AfterEach
  void close() throws Exception {
    net.close();
  }

  private NettyServer server() throws IOException {
    return net.server(net.serverOptions(0, Role.STORAGE), reads);
  }

  private static Runnable read(Peer peer, int length, CompletableFuture<Answer> answer) {
    return () ->
        peer.lane(Lanes.LENT)
            .call(
                Loopback.read(length),
                Await.DEADLINE_NS,
                (reply, payload) -> {
                  int bytes = payload.sizeBytes();
                  payload.release();
                  answer.complete(new Answer(Replies.code(reply), bytes, Thread.currentThread()));
                });
  }

  /** Tries until this thread gets the loop. */
  private static CompletableFuture<Answer> readHere(Peer peer, int length, long timeoutNs) {
    CompletableFuture<Answer> answer = new CompletableFuture<>();
    long deadlineNs = System.nanoTime() + Await.DEADLINE_NS;
    while (!peer.tryServeHere(read(peer, length, answer), answer, timeoutNs)) {
      assertThat(deadlineNs - System.nanoTime()).as("the loop is lent in time").isPositive();
      LockSupport.parkNanos(100_000);
    }
    return answer;
  }

  @ParameterizedTest
  @EnumSource(Transport.class)
  void borrowerReceivesItsAnswerItself(Transport transport) throws Exception {
    ClientOptions options = net.clientOptions();
    ClientLimits usual = options.limits();
    ClientLimits limits =
        new ClientLimits(
            1,
            usual.callsMax(),
            usual.bytesMax(),
            usual.connectMs(),
            usual.handshakeNs(),
            transport);
    Peer peer = net.client(options.with(limits)).peer(Loopback.address(server()));

    for (int length = 4096; length < 4200; length++) {
      assertThat(readHere(peer, length, Await.DEADLINE_NS))
          .isCompletedWithValue(new Answer(ErrorCode.OK, length, Thread.currentThread()));
    }
  }

  @Test
  void homeThreadReceivesWhatABorrowerHasGivenUp() throws Exception {
    Peer peer = net.peer(server());

    CompletableFuture<Answer> answer = readHere(peer, KEPT, 1_000_000);
    assertThat(answer).isNotDone();
    Await.next(kept).ok();

    assertThat(Await.join(answer).receiver().getName()).startsWith("peers-lent");
  }

  @Test
  void borrowerHearsOfAServerThatHasGone() throws Exception {
    NettyServer server = server();
    Peer peer = net.peer(server);
    CompletableFuture<Answer> answer =
        CompletableFuture.supplyAsync(() -> readHere(peer, KEPT, Await.DEADLINE_NS).getNow(null));

    Await.next(kept);
    server.close();

    assertThat(Await.join(answer).code()).isEqualTo(ErrorCode.DISCONNECTED);
  }

  @Test
  void loopHasOneBorrowerAtATime() throws Exception {
    Peer peer = net.peer(server());
    CompletableFuture<CompletableFuture<Answer>> first =
        CompletableFuture.supplyAsync(() -> readHere(peer, KEPT, Await.DEADLINE_NS));
    Responder responder = Await.next(kept);

    CompletableFuture<Answer> second = new CompletableFuture<>();
    boolean lent = peer.tryServeHere(() -> second.complete(null), second, Await.DEADLINE_NS);
    responder.ok();

    assertThat(lent).isFalse();
    assertThat(Await.join(Await.join(first)).code()).isEqualTo(ErrorCode.OK);
  }

  @Test
  @Tag("long")
  void aSecondBorrowerIsNoticed() {
    Patch.of(
            BorrowableLoop.class,
            "!runner.compareAndSet(null, Thread.currentThread())",
            "runner.updateAndGet(now -> now == homeThread ? now : Thread.currentThread()) == homeThread")
        .assertCaughtBy(() -> {
          BorrowableLoopTest test = new BorrowableLoopTest();
          try {
            test.loopHasOneBorrowerAtATime();
          } finally {
            test.close();
          }
        });
  }

  @Test
  @Tag("long")
  void borrowersAndPostedCallsGetTheirOwnAnswers() throws Exception {
    Peer peer = net.peer(server());
    AtomicInteger right = new AtomicInteger();
    List<Thread> threads = new ArrayList<>();
    for (int i = 1; i <= 4; i++) {
      int length = 1000 * i;
      threads.add(
          new Thread(() -> {
            for (int round = 0; round < 100; round++) {
              CompletableFuture<Answer> posted = new CompletableFuture<>();
              read(peer, length + 1, posted).run();
              int own = Await.join(readHere(peer, length, Await.DEADLINE_NS)).bytes();
              if (own == length && Await.join(posted).bytes() == length + 1) {
                right.incrementAndGet();
              }
            }
          }));
    }

    threads.forEach(Thread::start);
    for (Thread thread : threads) {
      thread.join();
    }

    assertThat(right).hasValue(400);
  }
}
