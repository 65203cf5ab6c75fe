package io.lockstep.tools.metrics;

import java.util.Locale;

/** The metrics of Lockstep. docs/reference.md lists them with their labels. Immutable. */
enum Metric {
  HEALTHY(Type.GAUGE, "1 if /health answers with status 200, else 0."),
  SAMPLE_AGE_SECONDS(Type.GAUGE, "How old the other numbers are."),
  OPERATION_SECONDS(Type.HISTOGRAM, "How long operations took."),
  OPERATION_ERRORS(
      Type.COUNTER, "Operations that ended with an error, also a harmless one such as ENOENT."),
  READ_BYTES(Type.COUNTER, "Bytes of files that were read."),
  WRITTEN_BYTES(Type.COUNTER, "Bytes of files that were written."),
  EVENTS(Type.COUNTER, "Internal events, such as recalls of leases and corrupt blocks."),
  OPERATIONS_UNDER_WAY(Type.GAUGE, "Operations that have begun and not ended."),
  OLDEST_OPERATION_SECONDS(Type.GAUGE, "The age of the oldest operation under way."),
  WAITING_SECONDS(Type.GAUGE, "How long the oldest call has been waiting for the cluster."),
  DISK_CAPACITY_BYTES(Type.GAUGE, "The size of the disk."),
  DISK_FREE_BYTES(Type.GAUGE, "The space that mounts may still fill."),
  DISK_FREE_INODES(
      Type.GAUGE, "The files that mounts may still make. Absent if the disk has no limit."),
  COMPACTED_BYTES(Type.COUNTER, "Bytes that were moved because snapshots had scattered them."),
  REPLICA_PENDING_OBJECTS(
      Type.GAUGE, "Files or segments of which another replica has missed a change."),
  REPLICA_LOST_BLOCKS(Type.GAUGE, "Damaged blocks that the last scrub could not repair."),
  HEAL_REMAINING_OBJECTS(
      Type.GAUGE, "Files or segments that the running heal has found and not yet healed."),
  HEALED_BYTES(Type.COUNTER, "Bytes that heals have copied to this replica."),
  MASTER_LEADS(Type.GAUGE, "1 if this master leads, else 0."),
  MASTER_APPLIED_INDEX(Type.GAUGE, "The last log entry that this master has executed."),
  SESSIONS(Type.GAUGE, "Open sessions: one for each mount."),
  STORAGE_ALIVE(Type.GAUGE, "1 if the leader hears the storage daemon, else 0."),
  STORAGE_SLOW(Type.GAUGE, "1 if its disk is slow, else 0."),
  STORAGE_FLUSH_SECONDS(Type.GAUGE, "How long a flush usually takes there, or 0 if unknown."),
  VOLUME_BYTES(Type.GAUGE, "The size of the files of the volume."),
  VOLUME_INODES(Type.GAUGE, "Files and directories of the volume."),
  QUOTA_USED_BYTES(Type.GAUGE, "The space that a user, group or directory with a quota uses."),
  QUOTA_MAX_BYTES(Type.GAUGE, "Its limit of space. Absent if it has none."),
  QUOTA_USED_FILES(Type.GAUGE, "The files and directories of such a user, group or directory."),
  QUOTA_MAX_FILES(Type.GAUGE, "Its limit of files. Absent if it has none."),
  BACKUP_AGE_SECONDS(
      Type.GAUGE, "The time since the last complete backup. Absent before the first."),
  BACKUP_FAILED(Type.GAUGE, "1 if the last run of this backup has failed, else 0."),
  BACKUP_OVERDUE(Type.GAUGE, "1 if a scheduled backup is late by half its interval, else 0."),
  METADATA_BACKUP_AGE_SECONDS(
      Type.GAUGE,
      "The age of the newest automatic metadata backup. It also grows while nothing changes."),
  METADATA_BACKUP_OVERDUE(
      Type.GAUGE, "1 if an automatic metadata backup is late by half an hour, else 0."),
  MIRROR_LAG_SECONDS(
      Type.GAUGE,
      "The age of a mirror's newest copy, or the time without one. At the source, the label follower names the mirror."),
  MIRROR_LATE(Type.GAUGE, "1 if a mirror lags by more than three intervals, else 0."),
  MIRROR_DIFFERS(
      Type.GAUGE, "1 if a check has found that a mirror differs from its source, else 0."),
  REPLICAS(Type.GAUGE, "The replicas that the set should have."),
  REPLICAS_IN_STEP(
      Type.GAUGE, "The replicas of the set that are in step and whose daemon is heard.");

  enum Type {
    GAUGE,
    COUNTER,
    HISTOGRAM
  }

  final Type type;
  final String help;

  Metric(Type type, String help) {
    this.type = type;
    this.help = help;
  }

  /** The name for Prometheus, which adds {@code _total} to that of a counter. */
  String exportedName() {
    return "lockstep_" + name().toLowerCase(Locale.ROOT);
  }
}
