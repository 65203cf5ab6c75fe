package io.lockstep.simulation;

import io.lockstep.core.FeatureLevel;
import io.lockstep.core.Limits;
import io.lockstep.metadata.sets.PlacementRules;
import io.lockstep.simulation.cluster.Timing;
import io.lockstep.simulation.cluster.Variants;
import io.lockstep.simulation.faults.Fault;
import io.lockstep.simulation.work.ApplicationPool;
import io.lockstep.simulation.world.Chance;
import java.util.Collections;
import java.util.EnumSet;
import java.util.List;
import java.util.Locale;
import java.util.Set;

/**
 * What one seed runs. Immutable.
 *
 * @param rounds of work and faults; after each, all replicas must heal and all files are read
 */
record Recipe(
    long seed,
    Shape shape,
    Workload workload,
    Set<Feature> features,
    Set<Fault> faults,
    int rounds,
    ApplicationPool.Load load) {

  /** How many there are of each. Immutable. */
  record Shape(int masters, int daemons, int mounts, int replicas) {
    Shape withReplicas(int count) {
      return new Shape(masters, daemons, mounts, count);
    }
  }

  Chance chance() {
    return new Chance(seed);
  }

  boolean has(Feature feature) {
    return features.contains(feature);
  }

  boolean hasShippedSettings() {
    return Collections.disjoint(features, Feature.SETTINGS);
  }

  Recipe with(Shape other) {
    return new Recipe(seed, other, workload, features, faults, rounds, load);
  }

  Recipe with(Workload other) {
    return new Recipe(seed, shape, other, features, faults, rounds, load);
  }

  Recipe with(Feature added) {
    Set<Feature> more = EnumSet.of(added);
    more.addAll(features);
    return new Recipe(seed, shape, workload, more, faults, rounds, load);
  }

  /** The feature level at which the cluster begins. */
  int level() {
    return has(Feature.UPGRADE) ? FeatureLevel.OLDEST_SERVED : FeatureLevel.HIGHEST;
  }

  /** The files of a run are so small that each seed chooses what counts as small or scattered. */
  void scale(Variants variants) {
    if (copiesSmallObjects()) {
      variants.withCopiedBlocks(2);
    }
    if (chance().stream("compaction").nextBoolean()) {
      variants.withEagerCompaction();
    }
    if (chance().stream("reads at once").nextBoolean()) {
      variants.withReadsAtOnce();
    }
  }

  /** Changes the settings and sizes that the features name. */
  void configure(Variants variants) {
    for (Feature feature : features) {
      switch (feature) {
        case SEGMENTS ->
            variants.withSegments(workload == Workload.IMAGES ? 128 << 10 : Limits.BLOCK_BYTES);
        case SETS -> variants.withTinySets();
        case MOVES -> variants.withMoves(PlacementRules.PRODUCTION);
        case RELAYS -> variants.withRelayFrom(chance().pick("relayed size", List.of(1, 1, 2048)));
        case HANDOVERS -> variants.withHandover();
        case NAMES_SYNC -> variants.withNamesSync();
        case CALL_TIMEOUTS -> variants.withCallTimeouts();
        case SHORT_DEADLINES -> variants.withShortDeadlines();
        case OTHER_TIMERS -> variants.with(anyTiming());
        case NO_INLINE -> variants.withoutInline();
        case OTHER_INLINE_LIMITS ->
            variants.withInline(InlineChoice.limits(chance().stream("inline")));
        case NO_PREFETCHES -> variants.withoutPrefetches();
        case UPGRADE -> variants.withFirstLevel(level());
        default -> {}
      }
    }
  }

  /** In the other seeds, some member shares even the smallest object. */
  boolean copiesSmallObjects() {
    return chance().stream("copies").nextBoolean();
  }

  /** With shorter times than in production, lockd would dismiss a mount before it gives way. */
  private Timing anyTiming() {
    Timing any = Timing.any(chance().stream("timers"));
    return workload == Workload.OUTAGES ? new Timing(Timing.USUAL.servers(), any.mounts()) : any;
  }

  @Override
  public String toString() {
    return String.format(
        Locale.ROOT,
        "%s with %s; masters %d, replicas %d, level %d; faults %s",
        workload,
        features,
        shape.masters(),
        shape.replicas(),
        level(),
        faults);
  }
}
