package io.lockstep.simulation;

import static io.lockstep.simulation.Feature.ACCEPTED_LOSSES;
import static io.lockstep.simulation.Feature.CALL_TIMEOUTS;
import static io.lockstep.simulation.Feature.CLASSES;
import static io.lockstep.simulation.Feature.CLEARED_LEASES;
import static io.lockstep.simulation.Feature.CLONES;
import static io.lockstep.simulation.Feature.DISK_ROLLBACKS;
import static io.lockstep.simulation.Feature.DRAINS;
import static io.lockstep.simulation.Feature.FORGETFUL_DISK;
import static io.lockstep.simulation.Feature.FULL_VOLUME;
import static io.lockstep.simulation.Feature.HANDOVERS;
import static io.lockstep.simulation.Feature.HEALTHY;
import static io.lockstep.simulation.Feature.MASTER_ROLLBACKS;
import static io.lockstep.simulation.Feature.MOVES;
import static io.lockstep.simulation.Feature.NAMES_SYNC;
import static io.lockstep.simulation.Feature.NO_INLINE;
import static io.lockstep.simulation.Feature.ONLY_ORDERLY_STOPS;
import static io.lockstep.simulation.Feature.ORDERLY_STOPS;
import static io.lockstep.simulation.Feature.OTHER_INLINE_LIMITS;
import static io.lockstep.simulation.Feature.OTHER_TIMERS;
import static io.lockstep.simulation.Feature.QUOTAS;
import static io.lockstep.simulation.Feature.RELAYS;
import static io.lockstep.simulation.Feature.REPLICA_COUNTS;
import static io.lockstep.simulation.Feature.RESTORE;
import static io.lockstep.simulation.Feature.RESTORED_DELETIONS;
import static io.lockstep.simulation.Feature.RESTORED_QUOTAS;
import static io.lockstep.simulation.Feature.RESTORED_SOURCES;
import static io.lockstep.simulation.Feature.REVERT;
import static io.lockstep.simulation.Feature.ROT;
import static io.lockstep.simulation.Feature.SCRUBS;
import static io.lockstep.simulation.Feature.SEGMENTS;
import static io.lockstep.simulation.Feature.SEGMENT_SIZES;
import static io.lockstep.simulation.Feature.SETS;
import static io.lockstep.simulation.Feature.SHORT_DEADLINES;
import static io.lockstep.simulation.Feature.SNAPSHOTS;
import static io.lockstep.simulation.Feature.THREE_MASTERS;
import static io.lockstep.simulation.Feature.UNDELETE;
import static io.lockstep.simulation.Feature.UPGRADE;
import static io.lockstep.simulation.Workload.AGED_FILE;
import static io.lockstep.simulation.Workload.BURSTS;
import static io.lockstep.simulation.Workload.DESCRIPTORS;
import static io.lockstep.simulation.Workload.HABITS;
import static io.lockstep.simulation.Workload.IMAGES;
import static io.lockstep.simulation.Workload.LARGE_FILES;
import static io.lockstep.simulation.Workload.MIRRORS;
import static io.lockstep.simulation.Workload.OLD_LOGS;
import static io.lockstep.simulation.Workload.OUTAGES;
import static io.lockstep.simulation.Workload.RESTORES;
import static io.lockstep.simulation.Workload.SHARED_FILES;
import static io.lockstep.simulation.Workload.SICK_MACHINE;
import static io.lockstep.simulation.Workload.TREES;
import static io.lockstep.simulation.Workload.WATCHED_FILES;

import java.util.EnumSet;
import java.util.List;
import java.util.Set;

/**
 * The table of the workloads and features that no seed combines. All other pairs meet in a hunt.
 * Immutable.
 */
final class Exclusions {
  /** Nothing of one side meets anything of the other. */
  private record Row(Set<? extends Enum<?>> these, Set<? extends Enum<?>> those, String reason) {
    boolean parts(Enum<?> one, Enum<?> other) {
      return (these.contains(one) && those.contains(other))
          || (these.contains(other) && those.contains(one));
    }
  }

  private static final Set<Feature> COMMANDS =
      Set.of(SEGMENT_SIZES, QUOTAS, SCRUBS, DRAINS, REPLICA_COUNTS, CLEARED_LEASES, UPGRADE, MOVES);
  private static final Set<Feature> DRILLS = Set.of(ROT, REVERT, UNDELETE, RESTORE, CLONES);
  private static final Set<Feature> FAULTS =
      Set.of(DISK_ROLLBACKS, MASTER_ROLLBACKS, ORDERLY_STOPS, HANDOVERS, FORGETFUL_DISK);

  /** Their checkers know each cause for which a call may fail or wait. */
  private static final Set<Enum<?>> STRICT =
      Set.of(HEALTHY, ONLY_ORDERLY_STOPS, OUTAGES, LARGE_FILES, SICK_MACHINE);

  private static final Set<Workload> DRILLED = Set.of(RESTORES, OLD_LOGS, MIRRORS);

  private static final List<Row> TABLE =
      List.of(
          new Row(STRICT, COMMANDS, "a command may fail or delay a call"),
          new Row(STRICT, FAULTS, "a further fault may fail or delay a call"),
          new Row(STRICT, DRILLS, "a drill needs commands during the work, or brings faults"),
          new Row(Set.of(OUTAGES, ONLY_ORDERLY_STOPS), Set.of(CALL_TIMEOUTS), "calls must wait"),
          new Row(
              Set.of(OUTAGES, ONLY_ORDERLY_STOPS),
              Set.of(SNAPSHOTS, SETS),
              "their applications allow for errors"),
          new Row(Set.of(ONLY_ORDERLY_STOPS), Set.of(OTHER_TIMERS), "short timeouts end sessions"),
          new Row(
              Set.of(SICK_MACHINE),
              Set.of(CALL_TIMEOUTS, OTHER_TIMERS, SEGMENTS, SETS, SNAPSHOTS),
              "its bound holds for the shipped times and sizes, and for its own programs"),
          new Row(Set.of(LARGE_FILES), Set.of(SNAPSHOTS), "the workload makes its own"),
          new Row(Set.of(WATCHED_FILES), COMMANDS, "the model of caches knows no commands"),
          new Row(Set.of(WATCHED_FILES), DRILLS, "the watcher would judge a reverted volume"),
          new Row(DRILLED, COMMANDS, "the workload is a drill, and commands end before drills"),
          new Row(DRILLED, FAULTS, "the workload is a drill, and these faults end before drills"),
          new Row(DRILLED, DRILLS, "the workload leaves files that other drills cannot compare"),
          new Row(DRILLED, Set.of(SNAPSHOTS), "no application would have the time to make one"),
          new Row(allBut(WATCHED_FILES), Set.of(HEALTHY), "only the watcher gets stricter by it"),
          new Row(
              allBut(WATCHED_FILES, DESCRIPTORS),
              Set.of(HANDOVERS),
              "only these workloads judge what the kernel keeps"),
          new Row(
              allBut(RESTORES), Set.of(ACCEPTED_LOSSES), "no other restore meets absent daemons"),
          new Row(
              allBut(RESTORES),
              Set.of(RESTORED_QUOTAS, RESTORED_DELETIONS),
              "elsewhere, QUOTAS and UNDELETE meet a restore in a drill"),
          new Row(allBut(HABITS), Set.of(FULL_VOLUME), "only these programs ignore close"),
          new Row(Set.of(HABITS), COMMANDS, "other workloads try them, and some lose writes"),
          new Row(Set.of(HABITS), DRILLS, "they begin when these programs have ended"),
          new Row(Set.of(HABITS), FAULTS, "other workloads try them, and some lose writes"),
          new Row(
              Set.of(FULL_VOLUME),
              Set.of(CALL_TIMEOUTS, OTHER_TIMERS),
              "a deadline may end a session, and with it the buffered writes"),
          new Row(allBut(MIRRORS), Set.of(RESTORED_SOURCES), "no other workload has a mirror"),
          new Row(
              allBut(BURSTS, SHARED_FILES, IMAGES, AGED_FILE),
              Set.of(ORDERLY_STOPS, ONLY_ORDERLY_STOPS),
              "these stops are aimed at unsynced writes to open files"),
          new Row(
              Set.of(AGED_FILE),
              Set.of(MOVES, DISK_ROLLBACKS, REPLICA_COUNTS, UPGRADE),
              "its promise needs two sound disks, and the highest level"),
          new Row(
              Set.of(AGED_FILE),
              Set.of(ONLY_ORDERLY_STOPS),
              "these stops promise no error, but may leave only a damaged block in reach"),
          new Row(
              Set.of(FORGETFUL_DISK),
              Set.of(
                  AGED_FILE, MOVES, REPLICA_COUNTS, DISK_ROLLBACKS, ORDERLY_STOPS, RELAYS, UPGRADE),
              "its promise needs the other members in step, and the highest level"),
          new Row(Set.of(TREES), Set.of(NAMES_SYNC), "the workload is about writing behind"),
          new Row(Set.of(MOVES), Set.of(REPLICA_COUNTS), "moves change the number themselves"),
          new Row(
              Set.of(MOVES),
              Set.of(DISK_ROLLBACKS, ORDERLY_STOPS),
              "the last good copy might be on the disk that is lost"),
          new Row(
              Set.of(CLONES),
              Set.of(MOVES, REPLICA_COUNTS),
              "a clone keeps the number of replicas that its origin had for a moment"),
          new Row(
              Set.of(CLONES), Set.of(RESTORE), "a restore leaves unfinished clones to an operator"),
          new Row(Set.of(RESTORE), Set.of(THREE_MASTERS), "that drill restores only one master"),
          new Row(Set.of(CLASSES), Set.of(UPGRADE), "no upgrade changes what classes do"),
          new Row(
              Set.of(CLASSES),
              Set.of(ROT, RESTORE),
              "these drills do not wait for moves between classes"),
          new Row(Set.of(CALL_TIMEOUTS), Set.of(SHORT_DEADLINES), "both set the deadlines"),
          new Row(Set.of(NO_INLINE), Set.of(OTHER_INLINE_LIMITS), "both set the limits of rows"));

  private Exclusions() {}

  /** Whether a seed may have both of these workloads or features. */
  static boolean allow(Enum<?> one, Enum<?> other) {
    return TABLE.stream().noneMatch(row -> row.parts(one, other));
  }

  private static Set<Workload> allBut(Workload first, Workload... rest) {
    return EnumSet.complementOf(EnumSet.of(first, rest));
  }
}
