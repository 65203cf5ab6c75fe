package io.lockstep.simulation;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.patch.Patch;
import io.lockstep.simulation.cluster.SegmentMutant;
import io.lockstep.simulation.cluster.Variants;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** The hunt finds wrong rules of P26, in seeds that production passes. */
@Tag("soak")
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
    "UNMARKED_LAYOUT, 1",
    "RELEASES_FILE_FIRST, 1",
    "RELEASES_UNSYNCED, 1",
    "CLOSES_UNSYNCED, 587",
    "SETTLES_HEAD_ALONE, 505",
    "KEEPS_LOSSES, 1"
  })
  void seedsWithLargeFilesFindIt(SegmentMutant mutant, long first) {
    Seeds.of(Workload.LARGE_FILES).from(first).assertFind(mutant, mutant.patch());
  }

  /**
   * A mount empties segments itself only behind more cuts than a seed makes. So each file acts here
   * as if its list of cuts were full, and the seed must pass that way without the mutant.
   */
  @Test
  void seedsWithFullListsOfCutsFindDropsWithBytes() {
    String hasRoom = "earlier < SegmentTruncations.MAX";
    Patch right = Patch.of("io.lockstep.replication.segments.Reshape", hasRoom, "false");
    Patch wrong = right.and("resize(next.getOffset(), 0);", "");
    long seed =
        Seeds.of(Workload.LARGE_FILES).stream()
            .filter(each -> !problems(wrong, each).isEmpty())
            .findFirst()
            .orElseThrow();

    assertThat(problems(right, seed)).as("seed %d", seed).isEmpty();
  }

  private static List<String> problems(Patch patch, long seed) {
    return patch.call(() -> Seeds.run(seed, Variants.production()).problems());
  }
}
