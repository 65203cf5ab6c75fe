package io.lockstep.metadata.catalogue;

import io.lockstep.core.ErrorCode;
import io.lockstep.metadata.kv.KvTransaction;
import io.lockstep.metadata.namespace.Reverting;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.CloneRecord;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.ScheduleSnapshots;
import io.lockstep.wire.message.SnapshotRecord;
import io.lockstep.wire.message.SnapshotSchedule;
import io.lockstep.wire.message.VolumeRecord;
import io.lockstep.wire.message.VolumeSnapshotsRecord;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * Keeps the snapshot schedules of volumes, and decides what a schedule makes and deletes.
 *
 * <p>A schedule divides the time since 1970 into intervals, and wants a snapshot in the present
 * one. That follows from the snapshots that exist, so a new leader needs no other memory. A
 * schedule knows its snapshots by their records, never by their names. Immutable.
 */
public final class Schedules {
  public static final long EVERY_SECONDS_MAX = 366 * 86_400;

  private static final long SECOND_NS = 1_000_000_000L;

  private Schedules() {}

  static Reply change(KvTransaction state, ScheduleSnapshots request) {
    Catalogue catalogue = new Catalogue(state);
    VolumeRecord volume = catalogue.volume(request.getVolume());
    if (volume == null || volume.getState() != VolumeRecord.State.LIVE) {
      return Replies.failure(
          ErrorCode.NOT_FOUND, "there is no volume named '" + request.getVolume() + "'");
    }
    VolumeMirroring mirrors = new VolumeMirroring(state, volume.getVolume());
    if (mirrors.isMirror() && request.getSchedule().getKeep() != 0) {
      return mirrors.refusal("have a schedule of snapshots");
    }
    long everySeconds = request.getSchedule().getEverySeconds();
    if (everySeconds < 1 || everySeconds > EVERY_SECONDS_MAX) {
      return Replies.failure(
          ErrorCode.INVALID_ARGUMENT, "the interval is " + everySeconds + "s, expected 1s to 366d");
    }
    VolumeSnapshotsRecord all = catalogue.snapshots(volume.getVolume());
    List<SnapshotSchedule> next = new ArrayList<>(all.getSchedulesList());
    next.removeIf(each -> each.getEverySeconds() == everySeconds);
    if (request.getSchedule().getKeep() != 0) {
      next.add(request.getSchedule());
    }
    next.sort(Comparator.comparingLong(SnapshotSchedule::getEverySeconds));
    // A schedule makes the next snapshot before it deletes the oldest.
    long needed = next.stream().mapToLong(each -> Integer.toUnsignedLong(each.getKeep()) + 1).sum();
    if (needed > SnapshotOperations.SNAPSHOTS_MAX) {
      return Replies.failure(
          ErrorCode.QUOTA_EXCEEDED,
          String.format(
              "the schedules need room for %s snapshots, and a volume can have %s: keep fewer",
              needed, SnapshotOperations.SNAPSHOTS_MAX));
    }
    Catalogue.put(
        state, volume.getVolume(), all.toBuilder().clearSchedules().addAllSchedules(next).build());
    return Replies.OK;
  }

  /** Whether the schedule has no readable snapshot of the present interval. */
  public static boolean isDue(VolumeSnapshotsRecord all, long everySeconds, long wallTimeNs) {
    long everyNs = everySeconds * SECOND_NS;
    return madeBy(all, everySeconds).stream()
        .filter(each -> !each.getRestored())
        .noneMatch(each -> each.getCreatedNs() / everyNs == wallTimeNs / everyNs);
  }

  /**
   * The oldest snapshots of a schedule, beyond those that it keeps. None if it was removed. The
   * snapshot of the last revert stays unless that is done: the user still wants its files.
   */
  public static List<SnapshotRecord> surplus(VolumeSnapshotsRecord all, long everySeconds) {
    List<SnapshotRecord> made = madeBy(all, everySeconds);
    return all.getSchedulesList().stream()
        .filter(each -> each.getEverySeconds() == everySeconds)
        .flatMap(each -> made.stream().limit(Math.max(0, made.size() - each.getKeep())))
        .filter(each -> !UndoSnapshots.isWantedBy(all.getRevert(), each))
        .toList();
  }

  /**
   * The snapshot that a volume gives up next for a nearly full disk: the oldest of the schedules
   * that allow it, but never the newest of one, or one that undoes a revert. None while a deletion
   * is under way, which may free enough.
   */
  public static Optional<SnapshotRecord> expendable(VolumeSnapshotsRecord all) {
    if (Reverting.isUnderWay(all.getRevert())
        || all.getSnapshotsList().stream()
            .anyMatch(each -> each.getState() == SnapshotRecord.State.DELETING)) {
      return Optional.empty();
    }
    List<Long> cloned = CloneRecords.underWay(all).stream().map(CloneRecord::getSnapshot).toList();
    Stream<SnapshotRecord> scheduled =
        all.getSchedulesList().stream()
            .filter(SnapshotSchedule::getMakeRoom)
            .map(schedule -> madeBy(all, schedule.getEverySeconds()))
            .flatMap(made -> made.stream().limit(Math.max(0, made.size() - 1)));
    return Stream.concat(scheduled, UndoSnapshots.ready(all).stream())
        .filter(each ->
            !UndoSnapshots.isWantedBy(all.getRevert(), each)
                && !cloned.contains(each.getSnapshot()))
        .min(Comparator.comparingLong(SnapshotRecord::getSnapshot));
  }

  private static List<SnapshotRecord> madeBy(VolumeSnapshotsRecord all, long everySeconds) {
    return all.getSnapshotsList().stream()
        .filter(each -> each.getEverySeconds() == everySeconds)
        .filter(each -> each.getState() == SnapshotRecord.State.READY)
        .toList();
  }

  /** An interval in its largest whole unit, like {@code 90m} or {@code 7d}. */
  public static String text(long seconds) {
    if (seconds % 86_400 == 0) {
      return seconds / 86_400 + "d";
    }
    if (seconds % 3600 == 0) {
      return seconds / 3600 + "h";
    }
    return seconds % 60 == 0 ? seconds / 60 + "m" : seconds + "s";
  }
}
