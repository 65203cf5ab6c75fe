package io.lockstep.metadata.catalogue;

import io.lockstep.core.ErrorCode;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.CloneRecord;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.RevertRecord;
import io.lockstep.wire.message.SnapshotRecord;
import io.lockstep.wire.message.VolumeSnapshotsRecord;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Decides how long the snapshots stay that were made before a revert, to undo it (P48). They count
 * towards no limit of other snapshots. Immutable.
 */
public final class UndoSnapshots {
  private static final long LIFE_NS = 86_400 * 1_000_000_000L;
  private static final int KEPT_MAX = 4;

  /** With those that are being made or deleted. */
  private static final int RECORDS_MAX = 16;

  private UndoSnapshots() {}

  private static boolean undoes(SnapshotRecord snapshot) {
    return !snapshot.getBeforeRevertTo().isEmpty();
  }

  /** 0 for any other snapshot. */
  static long expiresNs(SnapshotRecord snapshot) {
    return undoes(snapshot) ? snapshot.getCreatedNs() + LIFE_NS : 0;
  }

  static long countOthers(VolumeSnapshotsRecord all) {
    return all.getSnapshotsList().stream().filter(each -> !undoes(each)).count();
  }

  /** The reason why the volume cannot have one more, or null if it can. */
  static @Nullable Reply refusal(VolumeSnapshotsRecord all) {
    return all.getSnapshotsCount() - countOthers(all) < RECORDS_MAX
        ? null
        : Replies.failure(
            ErrorCode.QUOTA_EXCEEDED, "the snapshots of earlier reverts are still being deleted");
  }

  /** Whether a revert to this snapshot is under way. */
  static boolean isWantedBy(RevertRecord revert, SnapshotRecord snapshot) {
    return revert.getSnapshot() == snapshot.getSnapshot()
        && revert.getPhase() != RevertRecord.Phase.DONE;
  }

  /** The oldest first. */
  static List<SnapshotRecord> ready(VolumeSnapshotsRecord all) {
    return all.getSnapshotsList().stream()
        .filter(each -> undoes(each) && each.getState() == SnapshotRecord.State.READY)
        .toList();
  }

  /**
   * The next one to delete. Of too many, the oldest stays: it has the state before a whole series
   * of reverts. So does the one to which the newest revert goes.
   */
  public static Optional<SnapshotRecord> expired(VolumeSnapshotsRecord all, long wallTimeNs) {
    List<SnapshotRecord> ready = ready(all);
    if (ready.isEmpty()) {
      return Optional.empty();
    }
    SnapshotRecord newest = ready.getLast();
    List<SnapshotRecord> surplus =
        ready.size() > KEPT_MAX ? ready.subList(1, ready.size() - 1) : List.of();
    List<Long> cloned = CloneRecords.underWay(all).stream().map(CloneRecord::getSnapshot).toList();
    return Stream.concat(
            ready.stream().filter(each -> wallTimeNs >= expiresNs(each)), surplus.stream())
        .filter(each -> each.equals(newest) || !each.getName().equals(newest.getBeforeRevertTo()))
        .filter(each -> !isWantedBy(all.getRevert(), each) && !cloned.contains(each.getSnapshot()))
        .findFirst();
  }
}
