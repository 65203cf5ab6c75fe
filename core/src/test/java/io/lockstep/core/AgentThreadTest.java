package io.lockstep.core;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/**
 * Tests that an {@link AgentThread} runs its tasks one after another on one thread, within its
 * bounds.
 */
class AgentThreadTest {
  private static final long MS = TimeUnit.MILLISECONDS.toNanos(1);
  private static final int INBOX_MAX = 10;

  private final List<Throwable> failures = Collections.synchronizedList(new ArrayList<>());
  private final AgentThread agent =
      new AgentThread(
              "test", SystemClock.INSTANCE, INBOX_MAX, (name, failure) -> failures.add(failure))
          .start();

  @AfterEach
  void close() {
    agent.close();
  }

  private static void await(CountDownLatch latch) {
    Await.until("the latch opens", () -> latch.getCount() == 0);
  }

  /** Keeps the agent busy until the latch is counted down. */
  private CountDownLatch block() {
    CountDownLatch running = new CountDownLatch(1);
    CountDownLatch goOn = new CountDownLatch(1);
    agent.execute(() -> {
      running.countDown();
      await(goOn);
    });
    await(running);
    return goOn;
  }

  @Test
  void lazyTaskRunsBeforeTheNextOne() {
    List<String> ran = new ArrayList<>();
    CountDownLatch done = new CountDownLatch(1);
    agent.scheduleLazily(() -> ran.add("lazy"), () -> false);
    agent.execute(() -> ran.add("next"));
    agent.execute(done::countDown);
    await(done);
    assertThat(ran).containsExactly("lazy", "next");
  }

  @Test
  void onlyAnIdleAgentIsBorrowed() {
    CountDownLatch goOn = block();
    assertThat(agent.tryRunHere(() -> {})).isFalse();
    goOn.countDown();

    List<Thread> ran = new ArrayList<>();
    Runnable task =
        () -> {
          ran.add(Thread.currentThread());
          assertThat(agent.tryRunHere(() -> {})).isFalse();
        };
    Await.until("the agent sleeps", () -> agent.tryRunHere(task));
    assertThat(ran).hasSize(1);
    assertThat(failures).isEmpty();

    agent.close();
    assertThat(agent.tryRunHere(task)).isFalse();
  }

  @Test
  void borrowersAndTheAgentNeverRunTogether() {
    AtomicInteger inside = new AtomicInteger();
    CountDownLatch done = new CountDownLatch(2000);
    Runnable task =
        () -> {
          assertThat(inside.incrementAndGet()).isOne();
          LockSupport.parkNanos(1);
          inside.decrementAndGet();
          done.countDown();
        };
    for (int caller = 0; caller < 4; caller++) {
      DaemonThreads.start(
          "caller " + caller,
          () -> {
            for (int i = 0; i < 500; i++) {
              while (!(i % 10 == 0 ? agent.execute(task) : agent.tryRunHere(task))) {
                LockSupport.parkNanos(1);
              }
            }
          });
    }
    await(done);
    assertThat(failures).isEmpty();
  }

  @Test
  void tasksRunInOrderOnItsThread() {
    List<Integer> ran = new ArrayList<>();
    CountDownLatch done = new CountDownLatch(1);
    for (int i = 0; i < 5; i++) {
      int number = i;
      assertThat(
              agent.execute(() -> {
                assertThat(agent.isCurrent()).isTrue();
                ran.add(number);
              }))
          .isTrue();
    }
    agent.execute(done::countDown);
    await(done);
    assertThat(ran).containsExactly(0, 1, 2, 3, 4);
    assertThat(agent.isCurrent()).isFalse();
    assertThat(failures).isEmpty();
  }

  @Test
  void tasksFromManyThreadsAreEachRunOnce() throws Exception {
    AtomicInteger accepted = new AtomicInteger();
    int[] ran = new int[1]; // The list needs no lock, because only the agent uses it.
    List<Thread> threads = new ArrayList<>();
    for (int t = 0; t < 4; t++) {
      Thread thread =
          new Thread(() -> {
            for (int i = 0; i < 10_000; i++) {
              if (agent.execute(() -> ran[0]++)) {
                accepted.incrementAndGet();
              }
            }
          });
      thread.start();
      threads.add(thread);
    }
    for (Thread thread : threads) {
      thread.join();
    }
    agent.close();
    assertThat(ran[0]).isEqualTo(accepted.get()).isPositive();
  }

  @Test
  void tasksOfManyThreadsNeverOverlapAndKeepTheirOrder() throws Exception {
    AgentRace.assertOneAtATimeAndInOrder(agent);
  }

  @Test
  void aFullInboxRefusesAndTakesAgainLater() {
    CountDownLatch goOn = block();
    CountDownLatch ran = new CountDownLatch(INBOX_MAX);
    AtomicInteger refused = new AtomicInteger();
    for (int i = 0; i < INBOX_MAX; i++) {
      assertThat(agent.execute(ran::countDown)).isTrue();
    }
    assertThat(agent.execute(refused::incrementAndGet)).isFalse();
    goOn.countDown();
    await(ran);
    CountDownLatch later = new CountDownLatch(1);
    assertThat(agent.execute(later::countDown)).isTrue();
    await(later);
    assertThat(refused).hasValue(0);
  }

  @Test
  void timersRunInOrderOfTheirTimesAndNotTooEarly() {
    AtomicLong timeNs = new AtomicLong();
    Clock clock =
        new ManualAgent() {
          @Override
          public long nowNs() {
            return timeNs.get();
          }
        };
    List<String> ran = new CopyOnWriteArrayList<>();
    try (AgentThread timed =
        new AgentThread("timed", clock, INBOX_MAX, (name, failure) -> failures.add(failure))
            .start()) {
      timed.schedule(30 * MS, () -> ran.add("late"));
      timed.schedule(20 * MS, () -> ran.add("early"));
      timed.schedule(20 * MS, () -> ran.add("early, scheduled later"));
      timeNs.set(30 * MS - 1);
      Await.until("two timers have run", () -> ran.size() >= 2);
      timed.schedule(0, () -> ran.add("just before the late one"));
      Await.until("the third has run", () -> ran.size() >= 3);
      timeNs.set(30 * MS);
      Await.until("all have run", () -> ran.size() == 4);
    }
    assertThat(ran)
        .containsExactly("early", "early, scheduled later", "just before the late one", "late");
  }

  @Test
  void aTimerOfATimerRuns() {
    CountDownLatch done = new CountDownLatch(1);
    agent.schedule(MS, () -> agent.schedule(MS, done::countDown));
    await(done);
  }

  @Test
  void timersAreNotBoundedByTheInbox() {
    CountDownLatch goOn = block();
    CountDownLatch done = new CountDownLatch(10 * INBOX_MAX);
    for (int i = 0; i < 10 * INBOX_MAX; i++) {
      agent.schedule(0, done::countDown);
    }
    goOn.countDown();
    await(done);
  }

  @Test
  void aCancelledTimerDoesNotRun() {
    CountDownLatch goOn = block();
    AtomicInteger ran = new AtomicInteger();
    Agent.Timer timer = agent.schedule(0, ran::incrementAndGet);
    timer.cancel();
    goOn.countDown();
    block().countDown();
    assertThat(ran).hasValue(0);
  }

  @Test
  void whatATaskThrowsGoesToTheHandlerAndTheAgentGoesOn() {
    CountDownLatch done = new CountDownLatch(1);
    agent.execute(() -> {
      throw new IllegalStateException("a bug");
    });
    agent.schedule(
        0,
        () -> {
          throw Check.unreachable("another");
        });
    agent.execute(done::countDown);
    await(done);
    assertThat(failures)
        .hasSize(2)
        .hasAtLeastOneElementOfType(IllegalStateException.class)
        .hasAtLeastOneElementOfType(Check.BrokenInvariant.class);
  }

  @Test
  void closeRunsTheInboxAndDropsTimers() {
    CountDownLatch goOn = block();
    AtomicInteger ran = new AtomicInteger();
    AtomicInteger timers = new AtomicInteger();
    for (int i = 0; i < 5; i++) {
      agent.execute(ran::incrementAndGet);
    }
    agent.schedule(0, timers::incrementAndGet);
    goOn.countDown();
    CountDownLatch closing = new CountDownLatch(1);
    // The timer may run before close, but never after it.
    agent.execute(closing::countDown);
    await(closing);
    agent.close();
    int before = timers.get();
    assertThat(ran).hasValue(5);
    assertThat(agent.execute(ran::incrementAndGet)).isFalse();
    agent.schedule(0, timers::incrementAndGet);
    agent.close();
    assertThat(ran).hasValue(5);
    assertThat(timers).hasValue(before);
  }

  @Test
  void anAgentCanCloseItself() {
    CountDownLatch closed = new CountDownLatch(1);
    agent.execute(() -> {
      agent.close();
      closed.countDown();
    });
    await(closed);
    agent.close();
    assertThat(agent.execute(() -> {})).isFalse();
  }
}
