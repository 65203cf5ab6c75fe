package io.lockstep.simulation;

import io.lockstep.simulation.cluster.SegmentMutant;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** The hunt finds wrong rules of P26, in seeds that production passes. */
class SegmentHuntTest {

  @ParameterizedTest
  @CsvSource({"HEAD_SIZE_CUTS_FILE, 1", "SEGMENT_MOVES_TOKEN, 1", "HIDES_CHANGES, 1", "NO_TRIM, 1"})
  void seedsWithSegmentsFindIt(SegmentMutant mutant, long first) {
    Seeds.with(Feature.SEGMENTS).from(first).assertFind(mutant, mutant.patch());
  }

  @ParameterizedTest
  @CsvSource({
    "TAKES_OLD_TOKEN, 1",
    "IGNORES_TAIL, 1",
    "FREEZES_SEGMENTS, 1",
    "WAITS_SILENTLY, 1",
    "UNSYNCED_FLOOR, 1",
    "CUTS_BEFORE_LABEL, 1",
    "DROPS_WITH_BYTES, 1",
    "UNMARKED_LAYOUT, 1",
    "RELEASES_FILE_FIRST, 1",
    "RELEASES_UNSYNCED, 1",
    "CLOSES_UNSYNCED, 587",
    "SETTLES_HEAD_ALONE, 505",
    "KEEPS_LOSSES, 1"
  })
  @Tag("soak")
  @Timeout(900)
  void seedsWithLargeFilesFindIt(SegmentMutant mutant, long first) {
    Seeds.of(Workload.LARGE_FILES).from(first).assertFind(mutant, mutant.patch());
  }
}
