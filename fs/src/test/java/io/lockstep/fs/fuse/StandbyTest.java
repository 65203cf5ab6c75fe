package io.lockstep.fs.fuse;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Await;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** One thread waits at the device, and two stand by. Time passes only when a test says so. */
class StandbyTest {
  private static final int CALLER = 7;

  private final AtomicLong nowNs = new AtomicLong();
  private final Semaphore looks = new Semaphore(0);
  private final Semaphore returned = new Semaphore(0);
  private final CompletableFuture<Integer> request = new CompletableFuture<>();
  private final Standby standby = new Standby(this::look);
  private Thread server;

  private long look() {
    looks.release();
    return nowNs.get();
  }

  @BeforeEach
  void serveALoneCaller() throws Exception {
    send(CALLER, false, 100);
    Semaphore arrived = new Semaphore(0);
    server =
        new Thread(() ->
            standby.receive(() -> {
              arrived.release();
              return request.join();
            }));
    server.start();
    await(arrived, 1);
    for (int i = 0; i < 2; i++) {
      Thread other =
          new Thread(() -> {
            standby.awaitNeed();
            returned.release();
          });
      other.start();
      Await.until(
          "the thread waits",
          () ->
              other.getState() != Thread.State.RUNNABLE
                  && other.getState() != Thread.State.BLOCKED);
    }
    assertAllStay();
  }

  @AfterEach
  void end() {
    request.complete(0);
    send(0, false, 1);
  }

  private void send(int thread, boolean mayOverlap, int count) {
    for (int i = 0; i < count; i++) {
      standby.onRequest(thread, mayOverlap);
    }
  }

  private static void await(Semaphore events, int count) throws InterruptedException {
    assertThat(events.tryAcquire(count, Await.DEADLINE_NS, TimeUnit.NANOSECONDS)).isTrue();
  }

  private void assertAllStay() throws InterruptedException {
    looks.drainPermits();
    await(looks, 6);
    assertThat(returned.availablePermits()).isZero();
  }

  @Test
  void slowRequestCallsThemBack() throws Exception {
    request.complete(1);
    server.join();
    assertAllStay();
    nowNs.addAndGet(Standby.TICK_NS);
    await(returned, 2);
  }

  @Test
  void quietMountCallsThemBack() throws Exception {
    nowNs.set(Standby.TICK_NS - 1);
    assertAllStay();
    nowNs.set(Standby.TICK_NS);
    await(returned, 2);
  }

  @Test
  void secondCallerCallsThemBack() throws Exception {
    send(CALLER + 1, false, 1);
    await(returned, 2);
  }

  @Test
  void streamCallsThemBackButSmallFilesDoNot() throws Exception {
    for (int file = 0; file < 100; file++) {
      send(CALLER, true, 2);
      send(CALLER, false, 5);
    }
    assertAllStay();
    send(CALLER, true, 3);
    await(returned, 2);
  }

  @Test
  void backlogOfReleasesCallsThemBack() throws Exception {
    for (int i = 0; i < 3; i++) {
      standby.onUnawaited();
    }
    await(returned, 2);
  }

  @Test
  void callerThatPausesBeginsNoWatch() {
    Standby paused = new Standby(() -> nowNs.addAndGet(Standby.TICK_NS));
    for (int i = 0; i < 100; i++) {
      paused.receive(() -> 1);
      paused.onRequest(CALLER, false);
    }
    paused.receive(() -> {
      long beforeNs = nowNs.get();
      paused.awaitNeed();
      assertThat(nowNs).as("the clock, which a watch would read").hasValue(beforeNs);
      return 1;
    });
  }

  @Test
  void hiddenCallersAreNeverAlone() {
    LoneCaller caller = new LoneCaller();
    for (int i = 0; i < 100; i++) {
      caller.onRequest(0, false);
    }
    assertThat(caller.isAlone()).isFalse();
  }
}
