package io.lockstep.storage.server.disk;

import static io.lockstep.storage.server.disk.Prefetcher.NEEDED_NS;
import static io.lockstep.storage.server.disk.Prefetcher.SLOW_NS;
import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Clock;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class PrefetcherTest implements Clock {
  private long nowNs;
  private boolean othersWait = true;
  private final ArrayDeque<Runnable> readers = new ArrayDeque<>();
  private final Prefetcher prefetcher = new Prefetcher(this, () -> othersWait);

  @Override
  public long nowNs() {
    return nowNs;
  }

  @Override
  public long wallTimeNs() {
    return 0;
  }

  @BeforeEach
  void useReaders() {
    prefetcher.use(readers::add, false);
  }

  @ParameterizedTest
  @CsvSource({"1, true, true", "0, true, false", "1, false, false"})
  void beginsAfterASlowReadThatKeptOthersWaiting(long overNs, boolean others, boolean needed) {
    othersWait = others;
    prefetcher.onRead(nowNs - SLOW_NS - overNs);
    nowNs += NEEDED_NS - 1;
    assertThat(prefetcher.isNeeded()).isEqualTo(needed);
    nowNs++;
    assertThat(prefetcher.isNeeded()).isFalse();
  }

  @ParameterizedTest
  @CsvSource({"1, true, true", "0, true, false", "1, false, false"})
  void goesOnWhileOtherWorkPassesSlowPrefetches(long overNs, boolean others, boolean needed) {
    prefetcher.onRead(nowNs - SLOW_NS - 1);
    nowNs += NEEDED_NS - 1;
    prefetcher.tryRun(() -> nowNs += SLOW_NS + overNs, nowNs, () -> {});
    if (others) {
      prefetcher.onBatch();
    }
    readers.remove().run();
    assertThat(prefetcher.isNeeded()).isEqualTo(needed);
  }

  @Test
  void cachedReadsAreSampledUntilOneMissesOrIsVerySlow() {
    prefetcher.onRead(nowNs - Prefetcher.VERY_SLOW_NS - 1);
    assertAllAskAndThenASample();
    prefetcher.tryRun(() -> {}, nowNs, () -> {});
    assertAllAskAndThenASample();
    prefetcher.onRead(nowNs - Prefetcher.VERY_SLOW_NS - 1);
    assertAllAskAndThenASample();
  }

  private void assertAllAskAndThenASample() {
    assertThat(questionsOfCachedReads(Prefetcher.CACHED_MIN)).isEqualTo(Prefetcher.CACHED_MIN);
    assertThat(questionsOfCachedReads(3 * Prefetcher.SAMPLE)).isEqualTo(3);
  }

  private int questionsOfCachedReads(int reads) {
    int questions = 0;
    for (int i = 0; i < reads; i++) {
      questions += prefetcher.isNeeded() ? 1 : 0;
      prefetcher.onRead(nowNs);
    }
    return questions;
  }

  @Test
  void readThatTimesOutInTheQueueSparesTheDisk() {
    List<String> steps = new ArrayList<>();
    prefetcher.tryRun(() -> steps.add("fetch"), nowNs, () -> steps.add("resume"));
    nowNs++;
    readers.remove().run();
    assertThat(steps).containsExactly("resume");
  }
}
