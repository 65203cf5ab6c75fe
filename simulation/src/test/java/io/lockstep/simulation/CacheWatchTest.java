package io.lockstep.simulation;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.patch.Patch;
import io.lockstep.replication.writes.SizeOwner;
import io.lockstep.simulation.cluster.Variants;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.regex.Pattern;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** The seeds of the hunt that watch all caches. */
@Timeout(600)
class CacheWatchTest {
  private static final int SEEDS_MAX = 20;

  /** Of production, by seed. Most mutants need the same few. */
  private static final Map<Long, Simulation.Result> RESULTS = new ConcurrentHashMap<>();

  /** Each has a healthy seed that finds it early, and the words in which the watcher objects. */
  enum Mutant {
    EMPTY_FILE(
        105,
        "size from the cache .* shows 0,",
        Patch.of(
                SizeOwner.class,
                "else if (owner == Owner.MOUNT) { handBack(Owner.MASTER);",
                "else if (owner == Owner.MOUNT) { shared.ownershipEnds().add(buffer.inode()); owner = Owner.MASTER;")
            .and(
                "released.complete(null);",
                "shared.attributesListener().accept(buffer.inode()); released.complete(null);")),
    TIMES(105, "mtime from the cache", Patch.of(SizeOwner.class, "handBack(owner);", "")),
    MODE(
        119,
        "mode from the cache",
        Patch.of(
            "io.lockstep.fs.vfs.NameChanges",
            "cache.onChanged(pending, reply.getAttributes().getAttributes(), grant)",
            "cache.onRefused(pending)")),
    LINK_COUNT(
        133,
        "link count from the cache",
        Patch.of("io.lockstep.fs.names.LeasedNames", "attributes.getNlink() != 1", "false")),
    NAMES(
        119,
        "name from the cache",
        Patch.of("io.lockstep.fs.names.MutationResults", "known.listing = null;", "")),
    BYTES(
        105,
        "bytes from the cache",
        Patch.of("io.lockstep.replication.reads.QuickRead", "kept.version == version", "true")),
    SEGMENTS(
        105,
        "bytes from the cache",
        Patch.of("io.lockstep.replication.segments.PieceReader", "at - place.offset()", "at")),
    KERNEL_ATTRIBUTES(
        105,
        "(size|mtime) from the kernel",
        Patch.of("io.lockstep.fs.names.LentAttributes", "outdated.put(inode, ++last);", "")),
    KERNEL_PAGES(
        105,
        "bytes from the kernel",
        Patch.of(
            "io.lockstep.replication.client.ReplicationClient",
            "dropper.drop(inode, waiting, dropped);",
            "dropped.run();"));

    final long firstSeed;
    final String objection;

    @SuppressWarnings("ImmutableEnumChecker") // A patch is immutable.
    final Patch patch;

    Mutant(long firstSeed, String objection, Patch patch) {
      this.firstSeed = firstSeed;
      this.objection = objection;
      this.patch = patch;
    }
  }

  private static Simulation simulation(long seed) {
    assertThat(Recipe.of(seed).work()).isEqualTo(Recipe.Work.WATCHED_FILES);
    return Recipe.of(seed).simulation(Variants.production());
  }

  private static Simulation.Result production(long seed) {
    return RESULTS.computeIfAbsent(seed, CacheWatchTest::run);
  }

  private static Simulation.Result run(long seed) {
    return simulation(seed).run(note -> {});
  }

  @Test
  void seedWithFaultsPasses() {
    assertThat(production(126).problems()).isEmpty();
    assertThat(production(126).faultsHappened()).isPositive();
  }

  @Test
  void lookingChangesNothing() {
    assertThat(Recipe.of(105).features())
        .contains(Recipe.Feature.SEGMENTS, Recipe.Feature.NAMES_BEHIND);
    Simulation.Result watched = production(105);
    Simulation.Result alone = simulation(105).withoutCacheWatch().run(note -> {});

    assertThat(watched.problems()).isEmpty();
    assertThat(watched.traceHash()).isEqualTo(alone.traceHash());
  }

  @ParameterizedTest
  @EnumSource
  void watcherSeesEachKindOfWrongAnswer(Mutant mutant) {
    long seed = mutant.patch.call(() -> firstSeedThatFinds(mutant));

    System.out.println(mutant + ": seed " + seed);
    assertThat(production(seed).problems()).as("simulate --replay %d", seed).isEmpty();
  }

  private static long firstSeedThatFinds(Mutant mutant) {
    Pattern objection = Pattern.compile("wrong " + mutant.objection);
    return LongStream.iterate(mutant.firstSeed, seed -> seed + Recipe.WATCHED_EVERY)
        .filter(seed -> Recipe.of(seed).faults().isEmpty())
        .limit(SEEDS_MAX)
        .filter(seed -> run(seed).problems().stream().anyMatch(objection.asPredicate()))
        .findFirst()
        .orElseThrow(() -> new AssertionError(mutant + " survives"));
  }
}
