package io.lockstep.simulation;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.coverage.RareBranch;
import io.lockstep.core.patch.Patch;
import io.lockstep.simulation.cluster.Variants;
import io.lockstep.simulation.faults.Fault;
import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.EnumSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.MethodSource;

class HuntTest {
  /** So many seeds run for each workload and each feature. */
  private static final int SEEDS = Integer.getInteger("hunt.seeds", 1);

  @ParameterizedTest
  @EnumSource
  @Tag("long")
  void workloadPassesWithTheShippedSettings(Workload workload) {
    shipped(workload).assertPass(SEEDS);
  }

  private static Seeds shipped(Workload workload) {
    return Seeds.of(workload).and(Recipe::hasShippedSettings);
  }

  /** A few short seeds that together have each feature that the seeds of the workloads lack. */
  static List<Long> seedsOfOtherFeatures() {
    Set<Feature> missing = EnumSet.allOf(Feature.class);
    for (Workload workload : Workload.values()) {
      missing.removeAll(Swarm.recipe(shipped(workload).firstSeed()).features());
    }
    List<Recipe> candidates =
        missing.stream()
            .flatMap(feature -> Seeds.with(feature).atMost(10).stream().mapToObj(Swarm::recipe))
            .toList();
    Comparator<Recipe> byNewFeaturesInARound =
        Comparator.comparingDouble(
            recipe -> (double) missing.stream().filter(recipe::has).count() / recipe.rounds());
    List<Long> seeds = new ArrayList<>();
    while (!missing.isEmpty()) {
      Recipe best = Collections.max(candidates, byNewFeaturesInARound);
      seeds.add(best.seed());
      missing.removeAll(best.features());
    }
    return seeds;
  }

  @ParameterizedTest
  @MethodSource("seedsOfOtherFeatures")
  @Tag("long")
  void otherFeaturesPass(long seed) {
    Seeds.assertPasses(seed);
  }

  @ParameterizedTest
  @EnumSource
  @Tag("soak")
  void featurePasses(Feature feature) {
    Seeds.with(feature).assertPass(SEEDS);
  }

  @Test
  @Tag("soak")
  void stormsHappenWhileApplicationsWork() {
    List<Simulation.Result> results =
        Seeds.where(recipe -> recipe.faults().contains(Fault.STORM)).atMost(3).stream()
            .mapToObj(Seeds::assertPasses)
            .toList();

    assertThat(results).allMatch(result -> result.operations() > 0);
    assertThat(results.stream().mapToInt(Simulation.Result::faultsHappened).sum())
        .isGreaterThan(5 * results.size());
  }

  @ParameterizedTest
  @EnumSource(names = {"WRITE_ACROSS_PIECES", "CUT_REST_DROPPED"})
  @Tag("soak")
  void seedsWithSegmentsReach(RareBranch mark) {
    Seeds.with(Feature.SEGMENTS).assertReach(mark);
  }

  @ParameterizedTest
  @EnumSource(
      names = {
        "RECALL_DELAYED",
        "GLIMPSE_SHOWN",
        "QUESTION_ENDS_LEASE",
        "RELEASED_SIZE_CACHED",
        "LENGTH_SYNCED_AHEAD"
      })
  @Tag("soak")
  void watchedSeedsReach(RareBranch mark) {
    Seeds.of(Workload.WATCHED_FILES).assertReach(mark);
  }

  @Test
  @Tag("soak")
  void rottingDiskFindsAMissingVote() {
    Seeds.of(Workload.AGED_FILE)
        .from(1058)
        .atMost(500)
        .showing("P37")
        .assertFind(
            Patch.of(
                "io.lockstep.storage.server.repair.RunningVotes",
                "view.others().isEmpty()",
                "true"));
  }

  @Test
  @Tag("long")
  void rottingDiskFindsAScrubThatWorksOnlyWhenRepeated() {
    String scrub = "enqueue(replica, true);";
    String wasAsked =
        "unrepaired.put(new Wrong(new ObjectKey(replica.set, 0), 0), context.nowNs()) != null";
    Seeds.of(Workload.AGED_FILE)
        .and(recipe -> !recipe.has(Feature.ROT))
        .from(85)
        .atMost(20)
        .assertFind(
            Patch.of(
                "io.lockstep.storage.server.repair.Scrubber",
                scrub,
                "if (" + wasAsked + ") " + scrub));
  }

  @Test
  @Tag("soak")
  void drillFindsAReductionWithoutAScrub() {
    Seeds.with(Feature.ROT)
        .assertFind(
            Patch.of("io.lockstep.metadata.placement.Departures", "unproven.isEmpty()", "true"));
  }

  @Test
  @Tag("long")
  void seedReplaysAlsoBesideItself() {
    for (long seed : Seeds.with(Feature.CLONES).atMost(SEEDS).stream().toArray()) {
      CompletableFuture<Long> beside = CompletableFuture.supplyAsync(() -> traceHash(seed));
      assertThat(traceHash(seed)).as("seed %d", seed).isEqualTo(beside.join());
    }
  }

  private static long traceHash(long seed) {
    return Seeds.run(seed, Variants.production()).traceHash();
  }

  @Test
  @Tag("long")
  void failureEndsTheHuntWithTheCommandThatReplaysIt() {
    ByteArrayOutputStream printed = new ByteArrayOutputStream();
    PrintStream out = new PrintStream(printed, true, UTF_8);

    List<Long> failed =
        new Hunt(out, HuntTest::misplacingWrites, 1, false).run(Duration.ofMinutes(5));

    assertThat(failed).isNotEmpty();
    assertThat(printed.toString(UTF_8))
        .contains("lockstep simulate --replay " + failed.get(0), "never reached: ")
        .contains("promises that checkers have withdrawn:");
  }

  private static Variants misplacingWrites() {
    return Tamper.sends(
        "mount",
        request ->
            request.hasWriteObject()
                ? request.toBuilder()
                    .setWriteObject(request.getWriteObject().toBuilder().setOffset(0))
                    .build()
                : request);
  }

  @Test
  @Tag("soak")
  void newSeedsPass() {
    Hunt hunt = new Hunt(System.out, Variants::production, Long.getLong("chance", 1), true);

    assertThat(hunt.run(Duration.ofMinutes(20))).isEmpty();
  }
}
