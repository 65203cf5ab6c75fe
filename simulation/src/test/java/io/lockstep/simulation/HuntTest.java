package io.lockstep.simulation;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.coverage.RareBranch;
import io.lockstep.core.patch.Patch;
import io.lockstep.simulation.cluster.Variants;
import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import java.time.Duration;
import java.util.EnumSet;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;

@Timeout(1_800)
class HuntTest {
  /** Together, these have each drill and each feature. */
  private static final List<Long> COVERING = List.of(5L, 6L, 9L, 12L, 13L, 14L, 15L, 22L, 26L);

  /** The soak also runs all seeds up to this one. */
  private static final int LAST_SEED = Integer.getInteger("hunt.seeds", 0);

  private static Simulation.Result run(long seed) {
    return Recipe.of(seed).simulation(Variants.production()).run(note -> {});
  }

  @Test
  void twoHundredSeedsMakeEveryChoice() {
    List<Recipe> recipes =
        LongStream.range(Recipe.FIRST_OUTAGES, Recipe.FIRST_OUTAGES + 200)
            .mapToObj(Recipe::of)
            .toList();

    assertThat(recipes).map(Recipe::work).contains(Recipe.Work.values());
    assertThat(recipes).flatMap(Recipe::features).contains(Recipe.Feature.values());
    assertThat(recipes)
        .flatMap(Recipe::faults)
        .containsAll(EnumSet.complementOf(EnumSet.of(Fault.BIT_FLIP)));
    assertThat(recipes).map(Recipe::level).contains(1, 2, 3, 4);
    assertThat(recipes).map(recipe -> recipe.shape().replicas()).contains(1, 2, 3, 4, 5);
    assertThat(recipes).map(recipe -> recipe.shape().masters()).contains(1, 3);
  }

  @Test
  void fixedSeedsPass() {
    int faults = 0;
    long crossings = RareBranch.WRITE_ACROSS_PIECES.count();
    long rests = RareBranch.CUT_REST_DROPPED.count();
    for (long seed : fixedSeeds()) {
      Simulation.Result result = run(seed);
      assertThat(result.problems()).as("simulate --replay %d", seed).isEmpty();
      faults += result.faultsHappened();
    }
    assertThat(faults).isGreaterThan(5 * fixedSeeds().size());
    assertThat(RareBranch.WRITE_ACROSS_PIECES.count() - crossings)
        .isGreaterThan(fixedSeeds().size());
    assertThat(RareBranch.CUT_REST_DROPPED.count()).isGreaterThan(rests);
    assertThat(fixedSeeds())
        .flatMap(seed -> Recipe.of(seed).agenda().drills())
        // RestoreHuntTest and OldLogHuntTest run the remaining ones.
        .containsAll(
            EnumSet.complementOf(
                EnumSet.of(
                    Drills.Drill.BUSY_RESTORES,
                    Drills.Drill.OLD_LOGS,
                    Drills.Drill.SNAPSHOT_RESTORE)));
    assertThat(fixedSeeds())
        .flatMap(seed -> Recipe.of(seed).features())
        .contains(Recipe.Feature.values());
  }

  static List<Long> fixedSeeds() {
    return Stream.concat(LongStream.rangeClosed(1, LAST_SEED).boxed(), COVERING.stream())
        .distinct()
        .toList();
  }

  /**
   * They pause a process or the last member, end a session, fill a disk or miss a copy just before
   * the last reads, lose the last readable or syncable copy, kill all masters just after an entry,
   * delete a marked object, have a pre-op refused, wake a former leader, ambush a mount that is
   * starting, read hidden bytes of a first piece, hold a new epoch until a scrub, roll a disk back
   * to an earlier member id, lose a write after a chmod, leave all copies to settling, clear the
   * lease of a mount that hears nothing, lose a frame of a call without a deadline, kill a program
   * in its fsync and then its mount, restore a backup from the middle of a clone, lose the post-op
   * of a synced file, repeat a reign after a restore, append between two steps of an fallocate, or
   * fail the reads after a failed sync.
   */
  @ParameterizedTest
  @ValueSource(
      longs = {
        10287,
        20148,
        20288,
        20791,
        52030,
        54239,
        56923,
        70701,
        110435,
        122796,
        134441,
        134587,
        201289,
        231960,
        243045,
        3000149,
        3000221,
        5000421,
        1798677248,
        1798728571630L,
        1798842813596L,
        1798842813730L,
        1798856731258L,
        1798859526194L,
        1798860297822L,
        1798860516323L,
        1798861659467L,
        1798863592698L
      })
  @Tag("soak")
  void seedsThatHaveMisledACheckerPass(long seed) {
    assertThat(run(seed).problems()).isEmpty();
  }

  @Test
  @Tag("soak")
  void drillFindsAReductionWithoutAScrub() {
    reductionsPass();
    Patch.of("io.lockstep.metadata.placement.Departures", "unproven.isEmpty()", "true")
        .assertCaughtBy(HuntTest::reductionsPass);
  }

  private static void reductionsPass() {
    for (long seed = 1; seed < 60; seed++) {
      if (Recipe.of(seed).agenda().drills().contains(Drills.Drill.REDUCE)) {
        System.out.println("fewer replicas: seed " + seed);
        List<String> problems = run(seed).problems();
        problems.forEach(System.out::println);
        assertThat(problems).isEmpty();
      }
    }
  }

  @Test
  void writerThatMissedAnEpochAsksNoFormerMember() {
    assertThat(run(59030).problems()).isEmpty();
  }

  @Test
  void snapshotFromBeforeAnUpgradeOutlivesARestore() {
    assertThat(run(1798856730193L).problems()).isEmpty();
  }

  static Stream<Arguments> mendedSeeds() {
    return Stream.of(
        mended(
            "a restarted member refuses itself as a source",
            1798858325713L,
            Patch.of(
                "io.lockstep.storage.server.objects.OwnReads", "return SELF;", "return null;")),
        mended(
            "a mount that returns just in time is not dismissed",
            1798863593624L,
            Patch.of("io.lockstep.metadata.server.sessions.Sessions", "> lifeNs / 2", "> lifeNs")),
        mended(
            "work survives a report to a new lockd that has ended the session",
            1798863593938L,
            Patch.of(
                "io.lockstep.lockd.server.LeaseService", "!table.isOpen(session)", "session == 0")),
        mended(
            "a queued chmod leaves the ctime of a later write",
            1798865634055L,
            Patch.of(
                "io.lockstep.metadata.catalogue.DelegationOperations",
                "Math.max(change.",
                "Math.min(change.")),
        mended(
            "a shrink waits for the size of a segment whose lease is ending",
            1798868935616L,
            Patch.of(
                "io.lockstep.replication.segments.WrittenSegments",
                "link.needsReport()",
                "link.owned")),
        mended(
            "a repeated open gets no session that is ending",
            1798870141901L,
            Patch.of(
                "io.lockstep.metadata.server.MetadataServer",
                "sessions.isEnding(reply.getSession().getSession())",
                "false")),
        mended(
            "a file is settled again if power fails while it waits for a segment",
            1798871559416L,
            Patch.of(
                "io.lockstep.metadata.server.sets.MasterSettler",
                "if (closedSince)",
                "if (false)")),
        mended(
            "a restore replaces the replica that it puts aside, so the next one does not wait",
            1798881685770L,
            Patch.of(
                "io.lockstep.metadata.server.sets.NewerReplicas",
                "replace(daemon, replica.getSet());",
                "")),
        mended(
            "the answer to a former master's size query does not count",
            1798883421804L,
            Patch.of(
                "io.lockstep.lockd.lease.LeaseLedger",
                "term * QUERIES_PER_TERM + lastQuery",
                "lastQuery")),
        mended(
            "a heal keeps the fence of a new file that no source has",
            1798883422197L,
            Patch.of(
                "io.lockstep.storage.server.repair.RepairDiscard",
                "isSealedInFlight(object.marks())",
                "false")),
        mended(
            "a synced write that waits only for its report outlasts the lease",
            1798884579283L,
            Patch.of("io.lockstep.replication.writes.FileWrites", "|| timeSyncs > 0", "")),
        mended(
            "with names=sync, even the ctime of a chmod outlives its mount",
            1798873015366L,
            Patch.of("io.lockstep.fs.vfs.Vfs", "names.queue() != null && change.", "change.")));
  }

  private static Arguments mended(String behaviour, long seed, Patch bug) {
    return Arguments.argumentSet(behaviour, seed, bug);
  }

  @ParameterizedTest
  @MethodSource("mendedSeeds")
  void seedFailsOnlyWithItsBug(long seed, Patch bug) {
    assertThat(run(seed).problems()).isEmpty();
    bug.assertCaughtBy(() -> assertThat(run(seed).problems()).isEmpty());
  }

  @Test
  @Tag("soak")
  void halfSettledCopyKeepsItsLength() {
    assertThat(run(1798860516169L).problems()).isEmpty();
  }

  @Test
  void latePostOpHidesNoLossOfClosedFiles() {
    assertThat(run(1798861660644L).problems()).isEmpty();
  }

  @Test
  void seedReplaysAlsoBesideItself() {
    for (long seed : LAST_SEED > 0 ? List.of(6L, 14L) : List.of(6L)) {
      CompletableFuture<Simulation.Result> beside = CompletableFuture.supplyAsync(() -> run(seed));
      assertThat(run(seed).traceHash()).as("seed %d", seed).isEqualTo(beside.join().traceHash());
    }
  }

  @Test
  void failureEndsTheHuntWithTheCommandThatReplaysIt() {
    ByteArrayOutputStream printed = new ByteArrayOutputStream();
    PrintStream out = new PrintStream(printed, true, UTF_8);

    List<Long> failed =
        new Hunt(out, HuntTest::misplacingWrites, 1, false).run(Duration.ofMinutes(5));

    assertThat(failed).isNotEmpty();
    assertThat(printed.toString(UTF_8))
        .contains("lockstep simulate --replay " + failed.get(0), "never reached: ");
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
