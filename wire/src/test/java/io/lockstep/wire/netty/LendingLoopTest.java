package io.lockstep.wire.netty;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.patch.Patch;
import io.netty.bootstrap.Bootstrap;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.EventLoop;
import io.netty.channel.MultiThreadIoEventLoopGroup;
import io.netty.util.ReferenceCountUtil;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Tests with real threads and sockets that a borrower is as good as the loop's own thread. */
@Timeout(60)
class LendingLoopTest {
  private static final int TURNS = 300;

  private final MultiThreadIoEventLoopGroup group = Transport.NATIVE.group("lending", 1);
  private final EventLoop loop = group.next();

  @BeforeEach
  void start() {
    loop.submit(() -> {}).syncUninterruptibly();
  }

  @AfterEach
  void stop() {
    group.shutdownGracefully(0, 1, TimeUnit.SECONDS).syncUninterruptibly();
  }

  private boolean tryBorrow(Runnable task) {
    return LendingLoop.tryBorrow(
        loop,
        () -> {
          task.run();
          return true;
        });
  }

  private void borrow(Runnable task) {
    while (!tryBorrow(task)) {
      LockSupport.parkNanos(100_000);
    }
  }

  @Test
  void tasksNeverOverlapAndKeepTheirOrder() throws Exception {
    AtomicInteger inside = new AtomicInteger();
    AtomicInteger overlaps = new AtomicInteger();
    Callable<List<Integer>> caller =
        () -> {
          List<Integer> order = new ArrayList<>();
          for (int i = 0; i < TURNS; i++) {
            int turn = i;
            Runnable task =
                () -> {
                  overlaps.addAndGet(inside.getAndIncrement());
                  order.add(turn);
                  LockSupport.parkNanos(1);
                  inside.decrementAndGet();
                };
            if (turn % 2 == 0) {
              loop.execute(task);
            } else {
              borrow(task);
            }
          }
          return order;
        };
    ExecutorService callers = Executors.newFixedThreadPool(3);
    List<Future<List<Integer>>> orders = callers.invokeAll(Collections.nCopies(3, caller));
    callers.shutdown();
    for (Future<List<Integer>> order : orders) {
      assertThat(order.get()).hasSize(TURNS).isSorted();
    }
    assertThat(overlaps).hasValue(0);
  }

  @Test
  void nobodyBorrowsWhileASocketIsServed() throws Exception {
    CompletableFuture<Boolean> borrowed = new CompletableFuture<>();
    ChannelInboundHandlerAdapter reader =
        new ChannelInboundHandlerAdapter() {
          @Override
          public void channelRead(ChannelHandlerContext ctx, Object bytes) {
            ReferenceCountUtil.release(bytes);
            borrowed.complete(CompletableFuture.supplyAsync(() -> tryBorrow(() -> {})).join());
          }
        };
    try (ServerSocket server = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
      new Bootstrap()
          .group(group)
          .channel(Transport.NATIVE.channel())
          .handler(reader)
          .connect(server.getLocalSocketAddress())
          .sync();
      try (Socket socket = server.accept()) {
        borrow(() -> {});
        socket.getOutputStream().write(1);
        assertThat(borrowed.get()).isFalse();
      }
    }
  }

  @Test
  void loopWakesForWhatABorrowerLeaves() throws Exception {
    loop.schedule(() -> {}, 1, TimeUnit.DAYS);
    Semaphore ran = new Semaphore(0);
    Runnable task = ran::release;
    for (int i = 0; i < 20; i++) {
      borrow(() -> loop.execute(task));
      ran.acquire();
      borrow(() -> loop.schedule(task, 1, TimeUnit.MILLISECONDS));
      ran.acquire();
    }
    assertThat(loop.inEventLoop()).isFalse();
  }

  @Test
  void loopThatServesWithoutItsLockIsCaught() {
    Patch.of(LendingLoop.class, "takeTurn(); return false;", "return false;")
        .assertCaughtBy(
            () -> {
              LendingLoopTest test = new LendingLoopTest();
              try {
                test.nobodyBorrowsWhileASocketIsServed();
              } finally {
                test.stop();
              }
            });
  }
}
