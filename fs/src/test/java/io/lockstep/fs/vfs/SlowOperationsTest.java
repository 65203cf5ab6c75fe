package io.lockstep.fs.vfs;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Await;
import io.lockstep.core.patch.Patch;
import io.lockstep.fs.calls.OperationLog;
import io.lockstep.fs.calls.OperationLog.InFlight;
import io.lockstep.fs.calls.OperationLog.Kind;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.ReentrantLock;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

class SlowOperationsTest {
  private static final long LATE_NS = SlowOperations.SLOW_NS + 1;

  private final MemoryVfs memory = new MemoryVfs();
  private final OperationLog.Slot slot = memory.vfs().operations().enlist();
  private final List<Throwable> failures = new ArrayList<>();
  private final SlowOperations watch =
      new SlowOperations(memory.vfs(), Runnable::run, (what, failure) -> failures.add(failure));

  @AfterEach
  void close() {
    memory.vfs().operations().retire(slot);
    memory.close();
  }

  @Test
  void slowOperationIsSaidOnceAndTheNextOneOfItsThreadAgain() {
    slot.begin(Kind.READ, 5, 77, 0);
    assertThat(watch.onTick(SlowOperations.SLOW_NS)).isEmpty();
    assertThat(watch.onTick(LATE_NS))
        .containsExactly(new InFlight(Thread.currentThread(), 77, Kind.READ, 5, 0, "vfs"));
    OperationLog.phase("content");
    assertThat(watch.onTick(2 * LATE_NS)).isEmpty();
    slot.end(true, 2 * LATE_NS);
    slot.begin(Kind.READ, 5, 77, 2 * LATE_NS);
    assertThat(watch.onTick(2 * LATE_NS)).isEmpty();
    assertThat(watch.onTick(3 * LATE_NS)).hasSize(1);
    slot.end(true, 3 * LATE_NS);
    assertThat(failures).isEmpty();
  }

  @Test
  void operationThatNeverEndsEndsTheProcessButASleepDoesNot() {
    long hourNs = TimeUnit.HOURS.toNanos(1);
    slot.begin(Kind.READ, 5, 77, 0);
    for (int tick = 1; tick < SlowOperations.WEDGED_TICKS; tick++) {
      watch.onTick(hourNs + tick);
    }
    assertThat(failures).isEmpty();
    watch.onTick(2 * hourNs);
    slot.end(false, 2 * hourNs);
    assertThat(failures).hasSize(1);
    assertThat(failures.get(0)).hasMessageContainingAll("wedged", "inode 5");
  }

  @Test
  void waitForTheClusterIsNoHangWhileTheAgentRuns() {
    OperationLog.Slot waiter = memory.vfs().operations().enlist(() -> false);
    long nowNs = memory.vfs().clock().nowNs();
    waiter.begin(Kind.READ, 5, 77, nowNs - LATE_NS);
    assertThat(memory.vfs().waits().tryPause(1)).isTrue();
    List<Throwable> wedged = new ArrayList<>();
    SlowOperations withoutAgent =
        new SlowOperations(memory.vfs(), task -> {}, (what, failure) -> wedged.add(failure));
    for (int tick = 0; tick <= SlowOperations.WEDGED_TICKS; tick++) {
      watch.onTick(nowNs);
      withoutAgent.onTick(nowNs);
    }
    memory.vfs().operations().retire(waiter);
    assertThat(failures).isEmpty();
    assertThat(wedged).hasSize(1);
  }

  @Test
  @Tag("long")
  void confusingAWaitAndAHangIsCaught() {
    for (String piece :
        List.of("waiting.contains(operation.thread())", "!agentRuns.getAndSet(false)")) {
      Patch.of(SlowOperations.class, piece, "false")
          .assertCaughtBy(() -> {
            SlowOperationsTest test = new SlowOperationsTest();
            try {
              test.waitForTheClusterIsNoHangWhileTheAgentRuns();
            } finally {
              test.close();
            }
          });
    }
  }

  @Test
  void threadsThatWaitForEachOtherEndTheProcess() throws InterruptedException {
    ReentrantLock first = new ReentrantLock();
    ReentrantLock second = new ReentrantLock();
    CountDownLatch both = new CountDownLatch(2);
    List<Thread> threads = List.of(taker(first, second, both), taker(second, first, both));
    threads.forEach(Thread::start);
    both.await();
    Await.until(
        "the deadlock",
        () ->
            first.hasQueuedThreads()
                && second.hasQueuedThreads()
                && threads.stream().allMatch(thread -> thread.getState() == Thread.State.WAITING));
    slot.begin(Kind.READ, 5, 77, 0);
    watch.onTick(LATE_NS);
    slot.end(true, LATE_NS);
    for (Thread thread : threads) {
      thread.interrupt();
      thread.join();
    }
    assertThat(failures).hasSize(1);
    assertThat(failures.get(0)).hasMessageContaining("deadlock");
  }

  private static Thread taker(ReentrantLock mine, ReentrantLock other, CountDownLatch both) {
    return new Thread(() -> {
      mine.lock();
      try {
        both.countDown();
        both.await();
        other.lockInterruptibly();
        other.unlock();
      } catch (InterruptedException e) {
        // The test ends the deadlock.
      } finally {
        mine.unlock();
      }
    });
  }
}
