package io.lockstep.simulation;

import io.lockstep.simulation.faults.Fault;
import io.lockstep.simulation.work.ApplicationPool;
import io.lockstep.simulation.world.Chance;
import java.util.EnumSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * Draws the recipe of one seed of a {@link Hunt}. A seed leaves most features and faults out: with
 * all of them at once, they would keep each other from reaching rare states. Confined to the call
 * that draws.
 */
final class Swarm {
  /** Under some faults hardly any work ends, and a hunt is better off with its next seed. */
  private static final int ROUND_SECONDS = 60;

  /** Where a workload wants a feature more often than others do: in one of so many seeds. */
  private static final Map<Workload, Map<Feature, Integer>> FAVOURED =
      Map.of(
          Workload.LARGE_FILES,
          Map.of(Feature.SEGMENTS, 1, Feature.SETS, 5),
          Workload.RESTORES,
          Map.of(Feature.SEGMENTS, 2, Feature.SETS, 2),
          Workload.OLD_LOGS,
          Map.of(Feature.THREE_MASTERS, 2),
          Workload.SICK_MACHINE,
          Map.of(Feature.THREE_MASTERS, 1));

  private final Chance chance;
  private final Workload workload;
  private final Set<Feature> features = EnumSet.noneOf(Feature.class);

  private Swarm(long seed) {
    this.chance = new Chance(seed);
    this.workload = Workload.draw(chance);
  }

  static Recipe recipe(long seed) {
    return new Swarm(seed).draw();
  }

  private Recipe draw() {
    for (Feature feature : Feature.values()) {
      if (chance.oneIn(feature.name(), odds(feature)) && fits(feature)) {
        features.add(feature);
      }
    }
    Set<Fault> faults = faults();
    boolean stormy = faults.contains(Fault.STORM);
    int crowd = stormy && workload != Workload.WATCHED_FILES ? chance.between("crowd", 1, 3) : 1;
    ApplicationPool.Load load = new ApplicationPool.Load(operations(), crowd, ROUND_SECONDS);
    return new Recipe(chance.seed(), shape(), workload, features, faults, rounds(stormy), load);
  }

  private boolean has(Feature feature) {
    return features.contains(feature);
  }

  private int odds(Feature feature) {
    int usual = feature.oneIn.orElse(chance.pick("odds of features", List.of(5, 10, 20)));
    return FAVOURED.getOrDefault(workload, Map.of()).getOrDefault(feature, usual);
  }

  /** Even seeds keep the shipped settings, so half of any hunt has them, however short it is. */
  private boolean fits(Feature feature) {
    return !(chance.seed() % 2 == 0 && Feature.SETTINGS.contains(feature))
        && (feature.base == null || has(feature.base))
        && Exclusions.allow(workload, feature)
        && features.stream().allMatch(earlier -> Exclusions.allow(earlier, feature));
  }

  private Set<Fault> faults() {
    if (has(Feature.HEALTHY) || has(Feature.ONLY_ORDERLY_STOPS) || has(Feature.FULL_VOLUME)) {
      return Set.of();
    }
    if (has(Feature.FORGETFUL_DISK)) {
      return chance.some(Set.of(Fault.MOUNT_KILL, Fault.MASTER_KILL, Fault.DUPLICATION), 3);
    }
    return switch (workload) {
      // These bring their own faults, which need a cluster that is mostly healthy.
      case OUTAGES, RESTORES, OLD_LOGS, SICK_MACHINE -> Set.of();
      case LARGE_FILES -> chance.some(Set.of(Fault.SLOW_LINKS, Fault.DUPLICATION), 6);
      // Slow links let answers and recalls overtake each other, while hardly any change is lost.
      case WATCHED_FILES ->
          chance.oneIn("only slow links", has(Feature.HANDOVERS) ? 2 : 6)
              ? Set.of(Fault.SLOW_LINKS)
              : anyFaults();
      case AGED_FILE, HABITS -> withCrashes(anyFaults());
      case DESCRIPTORS -> withLosses(anyFaults());
      default -> anyFaults();
    };
  }

  /** Damage does harm when a crash voids the checksums, and so does a missing sync. */
  private Set<Fault> withCrashes(EnumSet<Fault> faults) {
    if (!faults.contains(Fault.STORM)) {
      faults.add(Fault.BLACKOUT);
    }
    return faults;
  }

  /** Most faults cost no write. */
  private Set<Fault> withLosses(EnumSet<Fault> faults) {
    faults.add(chance.pick("losses", List.of(Fault.BLACKOUT, Fault.BLACKOUT, Fault.FULL_DISK)));
    return faults;
  }

  private EnumSet<Fault> anyFaults() {
    EnumSet<Fault> faults = chance.oneIn("no storm", 3) ? singleFaults() : storm();
    faults.remove(Fault.ELECTIONS);
    if (has(Feature.THREE_MASTERS) && chance.oneIn("elections", 2)) {
      faults.add(Fault.ELECTIONS);
    }
    return faults;
  }

  private EnumSet<Fault> singleFaults() {
    EnumSet<Fault> faults =
        chance.some(Fault.usual(), chance.pick("odds of faults", List.of(3, 6, 12)));
    faults.addAll(chance.some(Set.of(Fault.AIMED, Fault.TRAPS), 2));
    faults.addAll(chance.some(Set.of(Fault.MACHINE, Fault.LAST_MEMBER, Fault.SLOW_LINKS), 4));
    faults.addAll(chance.some(Set.of(Fault.COMMON_SYNC_FAILURE), 10));
    return faults;
  }

  /** A storm needs a cluster that is healthy when it begins, so it has few other faults. */
  private EnumSet<Fault> storm() {
    EnumSet<Fault> faults = chance.some(Fault.usual(), 20);
    faults.add(Fault.STORM);
    if (!chance.oneIn("fast links", 3)) {
      faults.add(Fault.SLOW_LINKS);
    }
    return faults;
  }

  private Recipe.Shape shape() {
    int masters = has(Feature.THREE_MASTERS) ? 3 : 1;
    int replicas = replicas();
    return new Recipe.Shape(
        masters, replicas + spareDaemons(), chance.between("mounts", 2, 3), replicas);
  }

  private int replicas() {
    if (has(Feature.MOVES)) {
      // One disk will be lost.
      return 3;
    }
    List<Integer> counts =
        switch (workload) {
          case LARGE_FILES, RESTORES -> List.of(1, 1, 2, 2, 3);
          case OUTAGES, OLD_LOGS, MIRRORS -> List.of(1, 2, 3);
          case AGED_FILE -> List.of(3, 3, 3, 4);
          case SICK_MACHINE -> List.of(3);
          default -> List.of(1, 2, 2, 3, 3, 3, 3, 3, 4, 5);
        };
    return Math.max(
        has(Feature.ROT) || has(Feature.FORGETFUL_DISK) ? 2 : 1, chance.pick("replicas", counts));
  }

  private int spareDaemons() {
    if (has(Feature.MOVES)) {
      return has(Feature.CLASSES) ? 3 : 2;
    }
    int least = has(Feature.DRAINS) || has(Feature.REPLICA_COUNTS) ? 1 : 0;
    boolean usesMore =
        has(Feature.SETS)
            || has(Feature.ROT)
            || workload == Workload.RESTORES
            || workload == Workload.SICK_MACHINE;
    return usesMore ? chance.between("spare daemons", least, 2) : least;
  }

  private int operations() {
    return switch (workload) {
      // These start their own programs.
      case LARGE_FILES, OUTAGES, RESTORES, OLD_LOGS, SICK_MACHINE, MIRRORS -> 0;
      case SHARED_FILES -> chance.between("operations", 30, 300);
      case WATCHED_FILES -> chance.between("operations", 50, 150);
      default -> chance.between("operations", 30, 120);
    };
  }

  private int rounds(boolean stormy) {
    if (has(Feature.MOVES)) {
      // They end with the first round.
      return 1;
    }
    return switch (workload) {
      case OUTAGES, RESTORES, OLD_LOGS, SICK_MACHINE, MIRRORS -> 1;
      case LARGE_FILES -> 6;
      case WATCHED_FILES -> stormy ? 2 : 1;
      default ->
          stormy || has(Feature.ONLY_ORDERLY_STOPS)
              ? chance.between("rounds", 2, 4)
              : chance.pick("rounds", List.of(1, 1, 1, 2));
    };
  }
}
