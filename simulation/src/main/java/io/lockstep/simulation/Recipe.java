package io.lockstep.simulation;

import io.lockstep.core.FeatureLevel;
import io.lockstep.core.Limits;
import io.lockstep.metadata.catalogue.PlacementRules;
import io.lockstep.simulation.Drills.Drill;
import io.lockstep.simulation.Operator.Chore;
import io.lockstep.simulation.cluster.Timing;
import io.lockstep.simulation.cluster.Variants;
import java.util.Collections;
import java.util.EnumSet;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.Set;
import java.util.SplittableRandom;

/**
 * What one seed of a {@link Hunt} runs. A seed leaves most features and faults out: with all of
 * them at once, they would keep each other from reaching rare states. Immutable.
 *
 * @param level the feature level at which the cluster begins
 */
record Recipe(
    long seed,
    Simulation.Shape shape,
    int level,
    Work work,
    int operations,
    Set<Feature> features,
    Set<Fault> faults,
    Simulation.Agenda agenda) {

  /**
   * Every seventh seed from this one on has watched files. Tests rely on the work of lower ones.
   */
  static final long FIRST_WATCHED = 105;

  static final int WATCHED_EVERY = 7;

  /** From this seed on, masters look out for old logs, and their directories go back. */
  static final long FIRST_GUARDED = 2_000_000;

  private static final int OLD_LOGS_EVERY = 17;

  /** From this seed on, every thirteenth has restores under load. */
  static final long FIRST_RESTORING = 1_000_000;

  private static final int RESTORING_EVERY = 13;

  /**
   * From this seed on, all snapshots are read whole, and about every tenth seed has large files.
   * Tests rely on the runs of lower ones.
   */
  static final long FIRST_MODELLED = 1_000_000;

  private static final int LARGE_EVERY = 8;

  /** From this seed on, the calls of about two seeds in three wait without a deadline. */
  static final long FIRST_PATIENT = 3_000_000;

  /**
   * From this seed on, storage daemons also stop in order. In every eleventh, nothing else happens.
   */
  static final long FIRST_ORDERLY = 3_000_000;

  private static final int ORDERLY_EVERY = 11;

  /**
   * From this seed on, half of the patient seeds have short deadlines, which no call may notice.
   */
  static final long FIRST_HASTY = 4_000_000;

  /** From this seed on, one in four has only outages, in which each error needs a cause. */
  static final long FIRST_OUTAGES = 8_000_000;

  private static final int OUTAGE_ROUNDS = 3;

  /** From this seed on, snapshots are checked after a restore. */
  private static final long FIRST_SNAPSHOT_RESTORE = 1_798_810_000_000L;

  /** From this seed on, reads overlap in the storage daemons of every other run. */
  private static final long FIRST_PREFETCHES = 1_798_810_000_000L;

  /** From this seed on, about one in thirty has classes of disks. */
  static final long FIRST_CLASSES = 1_798_810_000_000L;

  private static final int CLASSES_EVERY = 19;

  /** What the applications do. */
  enum Work {
    BURSTS,
    SHARED_FILES,
    TREES,
    SCANS,
    IMAGES,
    WATCHED_FILES,
    LARGE_FILES,
    OUTAGES
  }

  /** What else goes on. */
  enum Feature {
    NAMES_BEHIND,
    TIMEOUTS,
    SNAPSHOTS,
    SETS,
    MOVES,
    UPGRADE,
    QUOTAS,
    CLONES,
    SCRUBS,
    DRAINS,
    REPLICA_COUNTS,
    CLEARED_LEASES,
    ROT,
    REVERT,
    RESTORE,
    SEGMENTS
  }

  static Recipe of(long seed) {
    // Unlike Random, it gives neighbouring seeds unrelated first numbers.
    SplittableRandom random = new SplittableRandom(seed);
    if (hasOutages(seed)) {
      return outages(seed, random);
    }
    if (isOrderly(seed)) {
      return orderly(seed, random);
    }
    if (hasClasses(seed)) {
      return classes(seed, random);
    }
    if (seed >= FIRST_WATCHED && seed % WATCHED_EVERY == 0) {
      return watched(seed, random);
    }
    if (seed >= FIRST_GUARDED && seed % OLD_LOGS_EVERY == 0) {
      return oldLogs(seed, random);
    }
    if (seed >= FIRST_RESTORING && seed % RESTORING_EVERY == 0) {
      return restoring(seed, random);
    }
    if (seed >= FIRST_MODELLED && seed % LARGE_EVERY == 0) {
      return large(seed, random);
    }
    Work work =
        switch (random.nextInt(12)) {
          case 0 -> Work.TREES;
          case 1 -> Work.SCANS;
          case 2 -> Work.IMAGES;
          case 3, 4, 5 -> Work.SHARED_FILES;
          default -> Work.BURSTS;
        };
    Set<Fault> faults = faults(random);
    Set<Feature> features = features(random, work, faults);
    if (seed % 3 == 0) {
      features.add(Feature.SEGMENTS);
    }
    int level = FeatureLevel.HIGHEST;
    if (features.contains(Feature.UPGRADE)) {
      // Sets and moves need the second level.
      int lowest = features.contains(Feature.SETS) ? FeatureLevel.SECOND : FeatureLevel.FIRST;
      level = random.nextInt(lowest, FeatureLevel.HIGHEST);
    }
    int operations = random.nextInt(30, work == Work.SHARED_FILES ? 300 : 120);
    return new Recipe(
        seed,
        shape(random, features, faults),
        level,
        work,
        operations,
        features,
        faults,
        agenda(seed, random, features, faults));
  }

  static boolean hasClasses(long seed) {
    return seed >= FIRST_CLASSES
        && seed % CLASSES_EVERY == 0
        && !hasOutages(seed)
        && !isOrderly(seed);
  }

  /** Six disks, of which one will be lost. */
  private static Recipe classes(long seed, SplittableRandom random) {
    Set<Fault> faults = faults(random);
    Set<Feature> features =
        some(
            random,
            EnumSet.of(Feature.SNAPSHOTS, Feature.SEGMENTS, Feature.DRAINS, Feature.TIMEOUTS),
            4);
    Collections.addAll(features, Feature.SETS, Feature.MOVES);
    return new Recipe(
        seed,
        new Simulation.Shape(faults.contains(Fault.ELECTIONS) ? 3 : 1, 6, 2, 3),
        FeatureLevel.HIGHEST,
        random.nextBoolean() ? Work.BURSTS : Work.SHARED_FILES,
        random.nextInt(60, 240),
        features,
        faults,
        agenda(seed, random, features, faults));
  }

  /** The drill brings its own work and faults, so little comes before it. */
  private static Recipe restoring(long seed, SplittableRandom random) {
    Set<Feature> features = some(random, EnumSet.of(Feature.SETS, Feature.SEGMENTS), 2);
    int replicas = pick(random, List.of(1, 1, 2, 2, 3));
    Simulation.Shape shape =
        new Simulation.Shape(
            pick(random, List.of(1, 1, 1, 1, 3)), replicas + random.nextInt(3), 2, replicas);
    return new Recipe(
        seed,
        shape,
        FeatureLevel.HIGHEST,
        Work.BURSTS,
        1,
        features,
        Set.of(),
        new Simulation.Agenda(1, 1, false, Set.of(), Set.of(Drill.BUSY_RESTORES)));
  }

  private static boolean hasOutages(long seed) {
    return seed >= FIRST_OUTAGES && new SplittableRandom(-seed).split().nextInt(4) == 0;
  }

  private static Recipe outages(long seed, SplittableRandom random) {
    Set<Feature> features = some(random, EnumSet.of(Feature.SEGMENTS, Feature.TIMEOUTS), 3);
    if (random.nextInt(4) > 0) {
      features.add(Feature.NAMES_BEHIND);
    }
    int replicas = random.nextInt(1, 4);
    return new Recipe(
        seed,
        new Simulation.Shape(
            pick(random, List.of(1, 1, 3)), replicas, random.nextInt(2, 4), replicas),
        FeatureLevel.HIGHEST,
        Work.OUTAGES,
        0,
        features,
        Set.of(),
        Simulation.Agenda.NONE);
  }

  private static boolean isOrderly(long seed) {
    return seed >= FIRST_ORDERLY && seed % ORDERLY_EVERY == 0 && !hasOutages(seed);
  }

  private static Recipe orderly(long seed, SplittableRandom random) {
    Work work = List.of(Work.BURSTS, Work.SHARED_FILES, Work.IMAGES).get(random.nextInt(3));
    Set<Feature> features = some(random, EnumSet.of(Feature.SEGMENTS), 3);
    if (work == Work.BURSTS && random.nextBoolean()) {
      features.add(Feature.NAMES_BEHIND);
    }
    return new Recipe(
        seed,
        shape(random, features, Set.of()),
        FeatureLevel.HIGHEST,
        work,
        random.nextInt(30, 120),
        features,
        Set.of(),
        new Simulation.Agenda(2, 1, false, Set.of(), Set.of()));
  }

  /** With moves, the last member in step might be on the disk that is lost for good. */
  Optional<OrderlyStops.Mode> orderlyStops() {
    if (isOrderly(seed)) {
      return Optional.of(OrderlyStops.Mode.ALONE);
    }
    boolean fits =
        Set.of(Work.BURSTS, Work.SHARED_FILES, Work.IMAGES).contains(work)
            && !faults.isEmpty()
            && !features.contains(Feature.MOVES);
    return seed >= FIRST_ORDERLY && seed % 5 == 2 && fits
        ? Optional.of(OrderlyStops.Mode.AMONG_FAULTS)
        : Optional.empty();
  }

  private static Recipe oldLogs(long seed, SplittableRandom random) {
    int replicas = random.nextInt(1, 4);
    Simulation.Shape shape =
        new Simulation.Shape(pick(random, List.of(1, 3, 3)), replicas, 2, replicas);
    return new Recipe(
        seed,
        shape,
        FeatureLevel.HIGHEST,
        Work.BURSTS,
        5,
        Set.of(),
        Set.of(),
        new Simulation.Agenda(1, 1, false, Set.of(), Set.of(Drill.OLD_LOGS)));
  }

  /** Two in five of these seeds have a healthy cluster, in which the model excuses nothing. */
  private static Recipe watched(long seed, SplittableRandom random) {
    Set<Fault> faults = seed % 2 == 0 ? faults(random) : EnumSet.noneOf(Fault.class);
    if (faults.isEmpty() && seed % 5 == 1) {
      // Lets answers and recalls overtake each other, while hardly any change is lost.
      faults.add(Fault.SLOW_LINKS);
    }
    Set<Feature> features = some(random, EnumSet.of(Feature.NAMES_BEHIND, Feature.TIMEOUTS), 2);
    features.addAll(some(random, EnumSet.of(Feature.SNAPSHOTS, Feature.SETS), 10));
    if (seed % 3 == 0) {
      features.add(Feature.SEGMENTS);
    }
    return new Recipe(
        seed,
        shape(random, features, faults),
        FeatureLevel.HIGHEST,
        Work.WATCHED_FILES,
        random.nextInt(50, 150),
        features,
        faults,
        new Simulation.Agenda(faults.contains(Fault.STORM) ? 2 : 1, 1, false, Set.of(), Set.of()));
  }

  /** These seeds bring their own work and faults, which need a cluster that is mostly healthy. */
  private static Recipe large(long seed, SplittableRandom random) {
    Set<Fault> faults = some(random, EnumSet.of(Fault.SLOW_LINKS, Fault.DUPLICATION), 6);
    Set<Feature> features = some(random, EnumSet.of(Feature.TIMEOUTS, Feature.SETS), 5);
    features.add(Feature.SEGMENTS);
    int replicas = pick(random, List.of(1, 1, 2, 3));
    int daemons = replicas + (features.contains(Feature.SETS) ? 2 : 0);
    return new Recipe(
        seed,
        new Simulation.Shape(
            random.nextInt(8) == 0 ? 3 : 1, daemons, random.nextInt(2, 4), replicas),
        random.nextInt(3) == 0 ? FeatureLevel.THIRD : FeatureLevel.HIGHEST,
        Work.LARGE_FILES,
        0,
        features,
        faults,
        new Simulation.Agenda(6, 1, false, Set.of(), Set.of()));
  }

  private static EnumSet<Feature> features(SplittableRandom random, Work work, Set<Fault> faults) {
    EnumSet<Feature> features =
        some(
            random,
            EnumSet.range(Feature.SNAPSHOTS, Feature.RESTORE),
            pick(random, List.of(5, 10, 20)));
    if (features.contains(Feature.MOVES)) {
      features.add(Feature.SETS);
      // Moves change the number themselves.
      features.remove(Feature.REPLICA_COUNTS);
    }
    if (features.contains(Feature.MOVES) || features.contains(Feature.REPLICA_COUNTS)) {
      // A clone would keep the number of replicas that its origin had for a moment.
      features.remove(Feature.CLONES);
    }
    if (faults.contains(Fault.ELECTIONS)) {
      // No simulated master can join a restored one.
      features.remove(Feature.RESTORE);
    }
    if (features.contains(Feature.RESTORE)) {
      // A clone that was under way in the backup would wait for an operator.
      features.remove(Feature.CLONES);
    }
    // The other works count on each change of a directory as soon as its call returns.
    if (work == Work.TREES || (work == Work.BURSTS && random.nextBoolean())) {
      features.add(Feature.NAMES_BEHIND);
    }
    if (random.nextInt(4) == 0) {
      features.add(Feature.TIMEOUTS);
    }
    return features;
  }

  private static EnumSet<Fault> faults(SplittableRandom random) {
    if (random.nextInt(3) > 0) {
      // A storm needs a cluster that is healthy when it begins.
      EnumSet<Fault> faults = some(random, Fault.usual(), 20);
      faults.add(Fault.STORM);
      if (random.nextInt(3) > 0) {
        faults.add(Fault.SLOW_LINKS);
      }
      return faults;
    }

    EnumSet<Fault> faults = some(random, Fault.usual(), pick(random, List.of(3, 6, 12)));
    faults.addAll(some(random, EnumSet.of(Fault.AIMED, Fault.TRAPS), 2));
    faults.addAll(some(random, EnumSet.of(Fault.MACHINE, Fault.LAST_MEMBER, Fault.SLOW_LINKS), 4));
    return faults;
  }

  private static Simulation.Shape shape(
      SplittableRandom random, Set<Feature> features, Set<Fault> faults) {
    int replicas = pick(random, List.of(1, 2, 2, 3, 3, 3, 3, 3, 4, 5));
    int spare = features.contains(Feature.SETS) ? random.nextInt(3) : 0;
    if (features.contains(Feature.DRAINS) || features.contains(Feature.REPLICA_COUNTS)) {
      spare = Math.max(1, spare);
    }
    if (features.contains(Feature.ROT)) {
      replicas = Math.max(2, replicas);
      spare = Math.max(spare, random.nextInt(2));
    }
    if (features.contains(Feature.MOVES)) {
      // One disk will be lost.
      replicas = 3;
      spare = 2;
    }
    boolean several = faults.contains(Fault.ELECTIONS) || random.nextInt(8) == 0;
    int masters = several && !features.contains(Feature.RESTORE) ? 3 : 1;
    return new Simulation.Shape(masters, replicas + spare, random.nextInt(2, 4), replicas);
  }

  private static Simulation.Agenda agenda(
      long seed, SplittableRandom random, Set<Feature> features, Set<Fault> faults) {
    Set<Chore> chores = EnumSet.noneOf(Chore.class);
    Set<Drill> drills = EnumSet.noneOf(Drill.class);
    for (Feature feature : features) {
      switch (feature) {
        case UPGRADE -> {
          chores.add(Chore.UPGRADE);
          drills.add(Drill.UPGRADE);
        }
        case CLONES -> {
          Collections.addAll(chores, Chore.SNAPSHOT, Chore.CLONE);
          drills.add(Drill.CLONE);
        }
        case REVERT -> {
          chores.add(Chore.SNAPSHOT);
          drills.add(Drill.REVERT);
        }
        case RESTORE -> {
          chores.add(Chore.BACKUP);
          drills.add(seed < FIRST_SNAPSHOT_RESTORE ? Drill.RESTORE : Drill.SNAPSHOT_RESTORE);
        }
        case QUOTAS -> chores.add(Chore.QUOTA);
        case SEGMENTS -> chores.add(Chore.SEGMENT_SIZE);
        case SCRUBS -> chores.add(Chore.SCRUB);
        case DRAINS -> chores.add(Chore.DRAIN);
        case CLEARED_LEASES -> chores.add(Chore.CLEAR_LEASES);
        case ROT -> Collections.addAll(drills, Drill.ROT, Drill.REDUCE);
        case NAMES_BEHIND, TIMEOUTS, SNAPSHOTS, SETS, MOVES, REPLICA_COUNTS -> {}
      }
    }
    boolean stormy = faults.contains(Fault.STORM);
    int rounds = stormy ? random.nextInt(2, 5) : pick(random, List.of(1, 1, 1, 2));
    if (features.contains(Feature.MOVES)) {
      // They end with the first calm phase.
      rounds = 1;
    }
    int crowd = stormy ? random.nextInt(1, 4) : 1;
    return new Simulation.Agenda(
        rounds, crowd, features.contains(Feature.REPLICA_COUNTS), chores, drills);
  }

  private static <T extends Enum<T>> EnumSet<T> some(
      SplittableRandom random, Set<T> all, int oneIn) {
    EnumSet<T> some = EnumSet.copyOf(all);
    some.removeIf(each -> random.nextInt(oneIn) > 0);
    return some;
  }

  private static int pick(SplittableRandom random, List<Integer> all) {
    return all.get(random.nextInt(all.size()));
  }

  /**
   * @param variants those of production, or with a planted bug
   */
  Simulation simulation(Variants variants) {
    variants.withFirstLevel(level);
    Simulation simulation = new Simulation(seed, operations, variants, faults, shape).with(agenda);
    simulation.withSnapshotModel(seed >= FIRST_MODELLED);
    for (Feature feature : features) {
      switch (feature) {
        case NAMES_BEHIND -> variants.withNamesBehind();
        case TIMEOUTS -> variants.with(anyTiming());
        case SNAPSHOTS -> simulation.withSnapshots();
        case SEGMENTS ->
            variants.withSegments(work == Work.IMAGES ? 128 << 10 : Limits.BLOCK_BYTES);
        case SETS -> variants.withTinySets();
        case MOVES -> variants.withMoves(PlacementRules.PRODUCTION);
        default -> {}
      }
    }
    if (isPatient()) {
      variants.withPatientMounts();
      if (seed >= FIRST_HASTY && seed % 2 == 0) {
        variants.withShortDeadlines();
      }
    }
    if (hasClasses(seed)) {
      simulation.withClasses();
    }
    if (rollsDisksBack()) {
      simulation.withDiskRollbacks();
    }
    if (agenda.drills().contains(Drill.BUSY_RESTORES)) {
      variants.with(variants.timing().withStamps());
    }

    if (seed >= FIRST_PREFETCHES && new SplittableRandom(seed).nextBoolean()) {
      variants.withPrefetches();
    }

    if (agenda.drills().contains(Drill.OLD_LOGS)) {
      variants.with(variants.timing().withStamps());
    }
    orderlyStops().ifPresent(simulation::withOrderlyStops);
    if (rollsMastersBack()) {
      simulation.withMasterRollbacks();
    }
    return switch (work) {
      case BURSTS -> simulation.withBurstWork();
      case SHARED_FILES -> simulation;
      case TREES -> simulation.withTrees();
      case SCANS -> simulation.withScans();
      case IMAGES -> simulation.withImages();
      case WATCHED_FILES -> simulation.withWatchedFiles();
      case LARGE_FILES -> simulation.withLargeFiles();
      case OUTAGES -> simulation.withOutages(OUTAGE_ROUNDS);
    };
  }

  /** With shorter times than in production, lockd would dismiss a mount before it gives way. */
  private Timing anyTiming() {
    Timing any = Timing.any(new SplittableRandom(seed).split());
    return work == Work.OUTAGES ? new Timing(Timing.USUAL.servers(), any.mounts()) : any;
  }

  /** Tests rely on the runs of lower seeds. With moves, a second disk would be lost for good. */
  boolean rollsDisksBack() {
    return seed >= 1_000_000
        && seed % 4 == 1
        && !features.contains(Feature.MOVES)
        && !isHealthy()
        && !hasOutages(seed);
  }

  boolean isPatient() {
    return isOrderly(seed)
        || hasOutages(seed)
        || (seed >= FIRST_PATIENT && new SplittableRandom(~seed).nextInt(3) > 0);
  }

  /** In such a seed, no call may fail. */
  private boolean isHealthy() {
    return isOrderly(seed) || (work == Work.WATCHED_FILES && faults.isEmpty());
  }

  boolean rollsMastersBack() {
    return seed >= FIRST_GUARDED && seed % 2 == 1 && shape.masters() > 1 && !faults.isEmpty();
  }

  @Override
  public String toString() {
    return String.format(
        Locale.ROOT,
        "%s with %s; masters %d, replicas %d, level %d; faults %s%s",
        work,
        features,
        shape.masters(),
        shape.replicas(),
        level,
        faults,
        (isPatient() ? "; calls wait" : "")
            + (hasClasses(seed) ? ", and classes change" : "")
            + (rollsDisksBack() ? ", and disks go back" : "")
            + (orderlyStops().isPresent() ? ", and daemons stop in order" : "")
            + (rollsMastersBack() ? ", and masters go back" : ""));
  }
}
