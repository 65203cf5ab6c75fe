package io.lockstep.simulation;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.simulation.cluster.SegmentMutant;
import io.lockstep.simulation.cluster.Variants;
import java.util.Optional;
import java.util.stream.LongStream;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * The hunt finds wrong rules of P26 with no hint. {@code SegmentRacesTest} has a scene for every
 * rule.
 */
class SegmentHuntTest {
  @ParameterizedTest
  @EnumSource(names = {"HEAD_SIZE_CUTS_FILE", "SEGMENT_MOVES_TOKEN", "HIDES_CHANGES", "NO_TRIM"})
  void seedsWithSegmentsFindIt(SegmentMutant mutant) {
    Optional<Recipe> failing =
        LongStream.rangeClosed(1, 150)
            .mapToObj(Recipe::of)
            .filter(recipe -> recipe.features().contains(Recipe.Feature.SEGMENTS))
            .filter(recipe -> !passes(recipe, mutant.variants()))
            .findFirst();

    assertThat(failing).get().matches(recipe -> passes(recipe, Variants.production()));
    System.out.println(mutant + ": seed " + failing.orElseThrow().seed());
  }

  private static boolean passes(Recipe recipe, Variants variants) {
    return recipe.simulation(variants).run(note -> {}).isOk();
  }
}
