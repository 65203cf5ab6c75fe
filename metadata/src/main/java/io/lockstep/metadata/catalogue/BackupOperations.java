package io.lockstep.metadata.catalogue;

import io.lockstep.core.ErrorCode;
import io.lockstep.metadata.kv.KvTransaction;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.BackupRow;
import io.lockstep.wire.message.NoteBackup;
import io.lockstep.wire.message.OpenSession;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.VolumeRecord;
import java.util.ArrayList;
import java.util.List;

/**
 * Records how the backups of a volume fare, and keeps a half restored volume from use (P24).
 * Immutable.
 */
public final class BackupOperations {
  /** Begins the name of each snapshot that a backup makes for itself. */
  public static final String SNAPSHOT_PREFIX = "lockstep-backup-";

  private static final int TARGETS_MAX = 16;
  private static final int NOTE_BYTES_MAX = 8192;

  private BackupOperations() {}

  static Reply note(KvTransaction state, NoteBackup note, long nowNs) {
    VolumeRecord volume = new Catalogue(state).volume(note.getVolume());
    if (volume == null) {
      return Replies.failure(ErrorCode.NOT_FOUND, "volume " + note.getVolume() + " is gone");
    }
    if (note.getSerializedSize() > NOTE_BYTES_MAX) {
      return Replies.failure(ErrorCode.BAD_REQUEST, "a note about a backup is too long");
    }
    long nowMs = nowNs / 1_000_000;
    BackupRow former = BackupRow.newBuilder().setTarget(note.getTarget()).setSinceMs(nowMs).build();
    List<BackupRow> rows = new ArrayList<>();
    for (BackupRow row : volume.getBackupsList()) {
      if (row.getTarget().equals(note.getTarget())) {
        former = row;
      } else if (!note.getSucceeded() || !isFailedTry(row)) {
        rows.add(row);
      }
    }
    if (!note.getRemove()) {
      rows.add(changed(former, note, nowMs));
    }
    if (rows.size() > TARGETS_MAX) {
      rows.remove(
          rows.stream()
              .filter(row -> row.getEverySeconds() == 0)
              .findFirst()
              .orElse(rows.getFirst()));
    }
    Catalogue.put(state, volume.toBuilder().clearBackups().addAllBackups(rows).build());
    return Replies.OK;
  }

  /** A target that never worked and has no schedule, such as a mistyped one. */
  private static boolean isFailedTry(BackupRow row) {
    return row.getSucceededMs() == 0 && row.getEverySeconds() == 0;
  }

  private static BackupRow changed(BackupRow former, NoteBackup note, long nowMs) {
    BackupRow.Builder row = former.toBuilder();
    if (note.hasEverySeconds()) {
      row.setEverySeconds(note.getEverySeconds());
    }
    if (note.getSucceeded()) {
      long snapshotMs = note.getSnapshotMs();
      row.setSucceededMs(snapshotMs == 0 ? nowMs : Math.max(former.getSucceededMs(), snapshotMs))
          .clearFailure();
    }
    if (note.hasFailure()) {
      row.setFailure(note.getFailure());
    }
    if (note.hasDamaged()) {
      row.setDamaged(note.getDamaged());
    }
    return row.build();
  }

  /** Whether the last scheduled backup is older than one and a half intervals. */
  public static boolean isOverdue(BackupRow row, long nowMs) {
    return row.getEverySeconds() != 0
        && nowMs - Math.max(row.getSinceMs(), row.getSucceededMs()) > row.getEverySeconds() * 1500;
  }

  static boolean isPartial(VolumeRecord volume) {
    return !volume.getOptions().getRestoredAt().isEmpty();
  }

  static Reply checkMount(VolumeRecord volume, OpenSession open) {
    boolean restores =
        volume.getOptions().getRestoredAt().equals(open.getHost() + ":" + open.getMountPoint());
    return isPartial(volume) && !restores ? partial(volume) : Replies.OK;
  }

  static Reply partial(VolumeRecord volume) {
    return Replies.failure(
        ErrorCode.RESOURCE_BUSY,
        "volume '"
            + volume.getName()
            + "' is only partly restored: wait for lockstep backup restore, or repeat it");
  }
}
