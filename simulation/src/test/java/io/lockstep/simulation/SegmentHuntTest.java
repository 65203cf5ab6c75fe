package io.lockstep.simulation;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.lockstep.simulation.cluster.SegmentMutant;
import java.util.stream.LongStream;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** The hunt finds wrong rules of P26, in seeds that production passes ({@link HuntTest}). */
class SegmentHuntTest {
  @ParameterizedTest
  @CsvSource({
    "HEAD_SIZE_CUTS_FILE, 6",
    "SEGMENT_MOVES_TOKEN, 6",
    "HIDES_CHANGES, 6",
    "NO_TRIM, 15"
  })
  void seedsWithSegmentsFindIt(SegmentMutant mutant, long first) {
    assertThatThrownBy(() -> mutant.run(() -> hunt(mutant, first)))
        .isInstanceOf(AssertionError.class);
  }

  private static void hunt(SegmentMutant mutant, long first) {
    LongStream.rangeClosed(first, HuntTest.FIXED_SEEDS)
        .mapToObj(Recipe::of)
        .filter(recipe -> recipe.features().contains(Recipe.Feature.SEGMENTS))
        .map(recipe -> recipe.simulation(mutant.variants()).run(note -> {}))
        .forEach(result -> assertThat(result.problems()).isEmpty());
  }
}
