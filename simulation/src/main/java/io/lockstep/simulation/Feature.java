package io.lockstep.simulation;

import java.util.EnumSet;
import java.util.OptionalInt;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * What a seed of a hunt may have beside its workload. If two features {@linkplain Exclusions
 * exclude} each other, the earlier one stays.
 */
enum Feature {
  /** Nothing goes wrong, so no call may fail. */
  HEALTHY(2),
  /** Storage daemons stop in order, and nothing else goes wrong. No call may fail (P3). */
  ONLY_ORDERLY_STOPS(9),
  /** The disks fill up, and nothing else goes wrong. No write that has succeeded may be lost. */
  FULL_VOLUME(2),
  /** Files go on in tiny segments (P26). */
  SEGMENTS(3),
  /** The size of new segments changes. */
  SEGMENT_SIZES(1, SEGMENTS),
  /** Applications make, read and delete snapshots (P16). */
  SNAPSHOTS,
  /** Replica sets are tiny, so the volume keeps gaining sets (P22). */
  SETS,
  /** Tiny sets are moved and resized all the time, and one disk is lost (P23). */
  MOVES,
  /** The disks and the volume have classes, which change. */
  CLASSES(2, MOVES),
  /** The quotas of the volume, and of users, groups and directories, come and go. */
  QUOTAS,
  /** Scrubs run beside the work. */
  SCRUBS,
  /** A daemon is drained, and the drain is cancelled. */
  DRAINS,
  /** The number of replicas changes (P25). */
  REPLICA_COUNTS,
  /** An operator ends leases by force. */
  CLEARED_LEASES,
  /** In drills, disks damage files. */
  ROT,
  /** In a drill, the volume is reverted to a snapshot. */
  REVERT,
  /** In a drill, the volume is deleted and undeleted, perhaps around a restore (P48). */
  UNDELETE,
  /** In a drill, a backup of the metadata is restored. */
  RESTORE,
  /** Snapshots are cloned, under load and in a drill. */
  CLONES,
  /** There are three masters, not one. */
  THREE_MASTERS(4),
  /** The directory of one master goes back to an earlier state (P30). */
  MASTER_ROLLBACKS(2, THREE_MASTERS),
  /** The disks of storage daemons go back to earlier states (P30). */
  DISK_ROLLBACKS(4),
  /** Storage daemons stop in order among other faults, and some of these stops go wrong. */
  ORDERLY_STOPS(5),
  /** Even small writes are relayed, and the relays stall, fill up, lose or damage bytes (P44). */
  RELAYS(4),
  /** After a restore, the operator gives up the sets that are away. They return later (P31). */
  ACCEPTED_LOSSES(2, SEGMENTS),
  /** Users, groups and a directory have limits and sparse files while backups are restored. */
  RESTORED_QUOTAS(3),
  /** A second volume is deleted and undeleted while backups are restored (P48). */
  RESTORED_DELETIONS(3),
  /** A mirror has a cluster of its own, and the metadata of its source is restored (P51). */
  RESTORED_SOURCES(2),

  /** The mount option {@code names=sync}. */
  NAMES_SYNC(2),
  /** Mounts have {@code handover}, and their processes are killed and upgraded (P17). */
  HANDOVERS(2),
  /** The mount option {@code timeout}. */
  CALL_TIMEOUTS(2),
  /**
   * The deadlines inside a waiting mount are shorter than most outages. No call may notice that.
   */
  SHORT_DEADLINES(2),
  /** Servers and mounts have other timeouts and delays. */
  OTHER_TIMERS(2),
  /** No object begins as a row (P35). */
  NO_INLINE(4),
  /** Rows have other limits, which differ between members. */
  OTHER_INLINE_LIMITS(2),
  /** Reads do not overlap in the storage daemons. */
  NO_PREFETCHES(2),
  /**
   * The cluster begins at the oldest feature level that is served, and is upgraded under load
   * (P19).
   */
  UPGRADE(4),

  /** One disk forgets its last seconds in power cuts (P55). No other fault hits a daemon. */
  FORGETFUL_DISK(5);

  /** The features that change a setting with which Lockstep is shipped. */
  static final Set<Feature> SETTINGS = Set.copyOf(EnumSet.range(NAMES_SYNC, UPGRADE));

  /** It is on in one of so many seeds that allow it. Empty if each seed chooses these odds. */
  final OptionalInt oneIn;

  /** The earlier feature that this one builds on. */
  final @Nullable Feature base;

  Feature() {
    this.oneIn = OptionalInt.empty();
    this.base = null;
  }

  Feature(int oneIn) {
    this(oneIn, null);
  }

  Feature(int oneIn, @Nullable Feature base) {
    this.oneIn = OptionalInt.of(oneIn);
    this.base = base;
  }
}
