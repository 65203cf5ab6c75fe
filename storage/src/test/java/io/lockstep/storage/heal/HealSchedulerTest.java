package io.lockstep.storage.heal;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.LongSummaryStatistics;
import java.util.Objects;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Runs heals whose steps take a millisecond each, for a minute. */
class HealSchedulerTest {
  private static final long MIB = 1 << 20;
  private static final int SECONDS = 60;
  private static final long ALL_BYTES = SECONDS * HealRate.DEFAULT_BYTES_PER_SECOND;

  private final HealScheduler turns = new HealScheduler(new HealRate());
  private long nowNs;

  private final class Heal {
    final HealScheduler.Share share = turns.join();
    final long stepBytes;
    long bytes;

    Heal(long stepBytes) {
      this.stepBytes = stepBytes;
      for (int task = 0; task < Healer.PARALLEL_MAX; task++) {
        next(task);
      }
    }

    void next(long task) {
      share.add(
          task,
          () -> {
            bytes += stepBytes;
            share.onStepEnded(task, stepBytes, nowNs);
            next(task);
          });
    }
  }

  private void run() {
    for (; nowNs < SECONDS * 1_000_000_000L; nowNs += 1_000_000) {
      List<Runnable> running =
          Stream.generate(() -> turns.poll(nowNs)).takeWhile(Objects::nonNull).toList();
      assertThat(running.size()).isLessThanOrEqualTo(HealScheduler.RUNNING_MAX);
      running.forEach(Runnable::run);
    }
  }

  private static void assertAbout(long bytes, long expected) {
    assertThat(bytes).isBetween(expected * 9 / 10, expected * 11 / 10);
  }

  @Test
  void sixtyHealsShareOneRateEqually() {
    List<Heal> heals = Stream.generate(() -> new Heal(4 * MIB)).limit(60).toList();
    run();
    LongSummaryStatistics bytes = heals.stream().mapToLong(heal -> heal.bytes).summaryStatistics();
    assertAbout(bytes.getSum(), ALL_BYTES);
    assertThat(bytes.getMax() - bytes.getMin()).isLessThanOrEqualTo(Healer.PARALLEL_MAX * 4 * MIB);
  }

  @Test
  void smallFilesGetAsMuchAsLargeOnes() {
    Heal large = new Heal(4 * MIB);
    Heal small = new Heal(16 << 10);
    run();
    assertAbout(small.bytes, ALL_BYTES / 2);
    assertAbout(large.bytes, ALL_BYTES / 2);
  }

  @Test
  void healUsesWhatOthersLeave() {
    Heal busy = new Heal(4 * MIB);
    turns.join();
    new Heal(4 * MIB).share.leave();
    run();
    assertAbout(busy.bytes, ALL_BYTES);
  }
}
