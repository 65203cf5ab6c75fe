package io.lockstep.metadata.server.space;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.metadata.kv.KvStore;
import io.lockstep.metadata.kv.MemoryKvStore;
import io.lockstep.metadata.namespace.Namespace;
import io.lockstep.metadata.namespace.SpaceReport;
import io.lockstep.metadata.namespace.SpaceWalk;
import io.lockstep.metadata.namespace.Stamp;
import io.lockstep.metadata.server.space.SurveyJob.Target;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

class SurveyCacheTest {
  private long root;
  private SpaceReport report;

  @BeforeEach
  void surveyAnEmptyVolume() {
    try (KvStore store = new MemoryKvStore();
        KvStore.Batch state = store.begin()) {
      root = new Namespace().createVolumeRoot(state, 1, new Stamp(1, 1));
      SpaceWalk walk = SpaceWalk.of(state, root);
      while (report == null) {
        report = walk.step(10);
      }
    }
  }

  private Target whole(long volume) {
    return new Target(volume, root, /* isWhole= */ true);
  }

  @Test
  void fullShelfForgetsWhatNobodyHasAskedForAndDoesNotWantItAgain() {
    SurveyCache shelf = new SurveyCache(2 * report.heapBytes());
    assertThat(shelf.find(whole(1), 0, 0, 0)).isNull();
    assertThat(shelf.find(whole(3), 0, 0, 0)).isNull();
    for (long volume = 1; volume <= 3; volume++) {
      shelf.put(whole(volume), new FinishedSurvey(report, 5, 0, 0));
    }
    assertThat(shelf.find(whole(1), 0, 5, 0)).isNotNull();
    assertThat(shelf.find(whole(2), 0, 5, 0)).isNull();
    assertThat(shelf.find(whole(3), 0, 5, 0)).isNotNull();
    assertThat(shelf.isCurrent(2, 5)).isTrue();
  }

  @Test
  void surveyOfADirectoryServesForAMinuteOrWhileNothingChanges() {
    SurveyCache shelf = new SurveyCache(SurveyCache.HEAP_BYTES_MAX);
    Target directory = new Target(1, root + 1, /* isWhole= */ false);
    long minuteNs = TimeUnit.MINUTES.toNanos(1);
    shelf.put(directory, new FinishedSurvey(report, 5, 0, 0));
    assertThat(shelf.find(directory, 0, 6, minuteNs - 1)).isNotNull();
    assertThat(shelf.find(directory, 6, 6, 0)).isNull();
    assertThat(shelf.find(directory, 0, 6, minuteNs)).isNull();
    assertThat(shelf.find(directory, 5, 5, 100 * minuteNs)).isNotNull();
    shelf.put(whole(1), new FinishedSurvey(report, 6, 0, 0));
    assertThat(shelf.find(directory, 0, 6, 0)).as("older than that of its volume").isNull();
  }
}
