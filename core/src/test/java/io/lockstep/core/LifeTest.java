package io.lockstep.core;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Function;
import org.junit.jupiter.api.Test;

/**
 * Tests each order in which users, a background worker and those who close can meet. Each step is
 * one call under one lock, so the orders of calls are all that can happen.
 */
class LifeTest {
  /**
   * OpenZFS 2.3.1: only the one who closes looks whether anybody is left. A worker that is inside
   * at that moment leaves later, and nobody tears down.
   */
  private static final class RawDecrement extends Life {
    RawDecrement(Runnable teardown) {
      super("zfs", teardown);
    }

    @Override
    protected boolean isOver(boolean leaving, int inside) {
      return !leaving && inside == 0;
    }
  }

  private static Life ours(Runnable teardown) {
    return new Life("ours", teardown);
  }

  private static boolean isClosed(Life life) throws InterruptedException {
    return life.awaitClosed(0, TimeUnit.SECONDS);
  }

  /** Whether the next mount can begin after a worker was inside while the former was unmounted. */
  private static boolean isFollowed(Function<Runnable, Life> kind) throws InterruptedException {
    Life former = kind.apply(() -> {});
    Life.Use worker = former.tryEnter("worker").orElseThrow();
    assertThat(former.close()).isTrue();
    assertThat(isClosed(former)).isFalse();
    assertThat(former.users()).containsExactly("worker");
    assertThat(former.tryEnter("late")).isEmpty();
    worker.close();
    assertThat(former.users()).isEmpty();
    return isClosed(former);
  }

  @Test
  void workerBetweenEnterAndLeaveDoesNotKeepTheNextFromComing() throws InterruptedException {
    assertThat(isFollowed(LifeTest::ours)).isTrue();
  }

  @Test
  void rawDecrementKeepsTheNextFromComing() throws InterruptedException {
    assertThat(isFollowed(RawDecrement::new)).isFalse();
  }

  /** What two users and two who close do, each in this order. */
  private static final class Actors {
    private final AtomicInteger teardowns = new AtomicInteger();
    private final Life life;
    private final Life.Use[] uses = new Life.Use[2];
    private int failures;

    Actors(Function<Runnable, Life> kind, boolean fails) {
      life =
          kind.apply(() -> {
            teardowns.incrementAndGet();
            if (fails) {
              throw new IllegalStateException("a teardown that fails");
            }
          });
    }

    /** The next step of an actor: 0 and 1 use it, 2 and 3 close it. */
    void step(int actor) {
      try {
        if (actor >= uses.length) {
          life.close();
        } else if (uses[actor] == null) {
          uses[actor] = life.tryEnter("user " + actor).orElse(null);
        } else {
          uses[actor].close();
        }
      } catch (IllegalStateException e) {
        failures++;
      }
    }
  }

  /** All orders of these steps; an actor appears once for each of its steps. */
  private static void orders(List<Integer> left, List<Integer> soFar, List<List<Integer>> all) {
    if (left.isEmpty()) {
      all.add(List.copyOf(soFar));
    }
    for (int actor : left.stream().distinct().toList()) {
      List<Integer> rest = new ArrayList<>(left);
      rest.remove(Integer.valueOf(actor));
      soFar.add(actor);
      orders(rest, soFar, all);
      soFar.remove(soFar.size() - 1);
    }
  }

  /** Returns how many orders do not end closed, torn down once, with nobody inside. */
  private static int zombies(Function<Runnable, Life> kind, boolean fails)
      throws InterruptedException {
    List<List<Integer>> all = new ArrayList<>();
    orders(List.of(0, 0, 1, 1, 2, 3), new ArrayList<>(), all);
    assertThat(all).hasSize(180);
    int zombies = 0;
    for (List<Integer> order : all) {
      Actors actors = new Actors(kind, fails);
      order.forEach(actors::step);
      assertThat(actors.life.users()).as("%s", order).isEmpty();
      assertThat(actors.teardowns.get()).as("%s", order).isLessThanOrEqualTo(1);
      assertThat(actors.failures).isEqualTo(fails ? actors.teardowns.get() : 0);
      zombies += isClosed(actors.life) && actors.teardowns.get() == 1 ? 0 : 1;
    }
    return zombies;
  }

  @Test
  void everyOrderEndsClosed() throws InterruptedException {
    assertThat(zombies(LifeTest::ours, false)).isZero();
  }

  @Test
  void everyOrderEndsClosedIfTheTeardownFails() throws InterruptedException {
    assertThat(zombies(LifeTest::ours, true)).isZero();
  }

  @Test
  void rawDecrementLeavesZombies() throws InterruptedException {
    assertThat(zombies(RawDecrement::new, false)).isPositive();
  }

  @Test
  void leavingTwiceIsABug() {
    Life life = ours(() -> {});
    Life.Use use = life.tryEnter("user").orElseThrow();
    use.close();
    assertThatThrownBy(use::close)
        .isInstanceOf(Check.BrokenInvariant.class)
        .hasMessage("user has left ours already");
  }
}
