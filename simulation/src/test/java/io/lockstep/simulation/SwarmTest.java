package io.lockstep.simulation;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.FeatureLevel;
import io.lockstep.core.patch.Patch;
import io.lockstep.simulation.cluster.Variants;
import io.lockstep.simulation.faults.Fault;
import java.util.ArrayList;
import java.util.Collection;
import java.util.EnumSet;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.IntStream;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import org.assertj.core.api.Assertions;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.FieldSource;

/**
 * What the seeds of a hunt choose. The first seeds are those of tests, the soak and the command.
 */
class SwarmTest {
  /** About as many as a hunt of half an hour runs. */
  private static final int SEEDS = 6000;

  static final List<Long> FIRST = List.of(-500L, 1L, 1_800_000_000L, 1_800_000_000_001L);

  private static List<Recipe> recipes(long first, int count) {
    return LongStream.range(first, first + count).mapToObj(Swarm::recipe).toList();
  }

  @ParameterizedTest
  @FieldSource("FIRST")
  void halfOfAnyHuntHasAllShippedSettings(long first) {
    List<Recipe> recipes = recipes(first, 500);
    for (int i = 1; i < recipes.size(); i++) {
      assertThat(recipes.subList(i - 1, i + 1)).anyMatch(Recipe::hasShippedSettings);
    }
  }

  /** Tiny sets and segments only let small workloads cross their limits. */
  @ParameterizedTest
  @EnumSource(
      mode = EnumSource.Mode.EXCLUDE,
      names = {"SEGMENTS", "SETS", "MOVES", "RELAYS"})
  void eachFeatureThatChangesTheClusterCountsAsASetting(Feature feature) {
    Recipe plain = Swarm.recipe(Seeds.where(recipe -> recipe.features().isEmpty()).firstSeed());
    Variants changed = Variants.production();
    plain.with(feature).configure(changed);

    Throwable difference =
        Assertions.catchThrowable(() ->
            assertThat(changed)
                .usingRecursiveComparison()
                .withStrictTypeChecking()
                .isEqualTo(Variants.production()));

    assertThat(difference != null)
        .as("%s", difference)
        .isEqualTo(Feature.SETTINGS.contains(feature));
  }

  @ParameterizedTest
  @FieldSource("FIRST")
  @Tag("long")
  void eachAllowedPairMeetsAndNoOther(long first) {
    Set<List<Enum<?>>> met = new HashSet<>();
    for (Recipe recipe : recipes(first, SEEDS)) {
      met.addAll(pairs(List.of(recipe.workload()), recipe.features()));
    }

    assertThat(met)
        .containsExactlyInAnyOrderElementsOf(
            pairs(List.of(Workload.values()), List.of(Feature.values())).stream()
                .filter(SwarmTest::isAllowed)
                .toList());
  }

  private static List<List<Enum<?>>> pairs(List<Workload> workloads, Collection<Feature> features) {
    List<List<Enum<?>>> pairs = new ArrayList<>();
    List<Enum<?>> earlier = new ArrayList<>(workloads);
    for (Feature feature : features) {
      earlier.forEach(other -> pairs.add(List.of(other, feature)));
      earlier.add(feature);
    }
    return pairs;
  }

  /** Whether the table allows both, with the features that they build on, in some workload. */
  private static boolean isAllowed(List<Enum<?>> pair) {
    List<Enum<?>> all = new ArrayList<>(pair);
    for (Enum<?> each : pair) {
      if (each instanceof Feature feature && feature.base != null) {
        all.add(feature.base);
      }
    }
    Predicate<Enum<?>> fits = one -> all.stream().allMatch(other -> Exclusions.allow(one, other));
    return all.stream().allMatch(fits) && Stream.of(Workload.values()).anyMatch(fits);
  }

  @Test
  @Tag("long")
  void featureThatHidesBehindTheSizeOfTheSeedIsCaught() {
    Patch.of(
            Swarm.class,
            "&& fits(feature)",
            "&& fits(feature) && (feature != Feature.ROT || chance.seed() > 1e6)")
        .assertCaughtBy(() -> new SwarmTest().eachAllowedPairMeetsAndNoOther(1));
  }

  @ParameterizedTest
  @FieldSource("FIRST")
  void eachWorkloadFeatureAndFaultMeetsTheShippedSettings(long first) {
    List<Recipe> shipped =
        recipes(first, 1000).stream().filter(Recipe::hasShippedSettings).toList();

    assertThat(shipped).map(Recipe::workload).contains(Workload.values());
    assertThat(shipped)
        .flatMap(Recipe::features)
        .containsAll(EnumSet.complementOf(EnumSet.copyOf(Feature.SETTINGS)));
    assertThat(shipped)
        .flatMap(Recipe::faults)
        .containsAll(EnumSet.complementOf(EnumSet.of(Fault.BIT_FLIP)));
    assertThat(shipped).map(recipe -> recipe.shape().replicas()).contains(1, 2, 3, 4, 5);
    assertThat(shipped).map(Recipe::level).containsOnly(FeatureLevel.HIGHEST);
  }

  @Test
  void clustersBeginAtEachLevelThatIsServed() {
    assertThat(recipes(1, 1000))
        .map(Recipe::level)
        .containsAll(
            IntStream.rangeClosed(FeatureLevel.OLDEST_SERVED, FeatureLevel.HIGHEST)
                .boxed()
                .toList());
  }
}
