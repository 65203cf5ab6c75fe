package io.lockstep.tools.cli;

import io.lockstep.core.Outcome;
import io.lockstep.tools.UserError;
import io.lockstep.tools.cluster.AdminConnection;
import io.lockstep.wire.message.ListSnapshots;
import io.lockstep.wire.message.ListSnapshotsReply;
import io.lockstep.wire.message.MeasureSnapshot;
import io.lockstep.wire.message.MeasureSnapshotReply;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.SnapshotRow;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;

/** Asks the master about the snapshots of one volume. Confined to its command. */
final class VolumeSnapshots {
  /**
   * A snapshot, as commands print it.
   *
   * @param everySeconds of the schedule that made it; 0 = made by hand
   * @param keptFiles that were written or deleted between this snapshot and the next one
   * @param ownBytes the part of {@code keptBytes} that no older snapshot needs
   */
  record View(
      String name,
      String state,
      long createdMs,
      long everySeconds,
      long keptFiles,
      long keptBytes,
      long ownBytes) {}

  private final AdminConnection connection;
  private final String volume;

  /** Fails if there is no such volume. */
  VolumeSnapshots(AdminConnection connection, VolumeName volume) throws UserError, Outcome {
    volume.find(connection);
    this.connection = connection;
    this.volume = volume.text();
  }

  ListSnapshotsReply list() throws Outcome {
    return ask(Request.newBuilder().setListSnapshots(ListSnapshots.newBuilder().setVolume(volume)))
        .getListSnapshots();
  }

  SnapshotRow find(String name) throws UserError, Outcome {
    for (SnapshotRow row : list().getSnapshotsList()) {
      if (row.getName().equals(name) && !row.getState().equals("DELETING")) {
        return row;
      }
    }
    throw UserError.failed(
        "no snapshot \"%s\" (lockstep snapshot list %s shows what there is)", name, volume);
  }

  View measure(SnapshotRow row) throws Outcome {
    MeasureSnapshot.Builder next =
        MeasureSnapshot.newBuilder().setVolume(volume).setSlot(row.getSlot());
    List<MeasureSnapshotReply> parts = new ArrayList<>();
    do {
      MeasureSnapshotReply part =
          ask(Request.newBuilder().setMeasureSnapshot(next)).getMeasureSnapshot();
      parts.add(part);
      next.setCursor(part.getCursor());
    } while (next.getCursor() != 0);
    return view(row, parts);
  }

  static View view(SnapshotRow row, List<MeasureSnapshotReply> parts) {
    return new View(
        row.getName(),
        row.getState().toLowerCase(Locale.ROOT),
        row.getCreatedMs(),
        row.getEverySeconds(),
        parts.stream().mapToLong(MeasureSnapshotReply::getKeptFiles).sum(),
        parts.stream().mapToLong(MeasureSnapshotReply::getKeptBytes).sum(),
        parts.stream().mapToLong(MeasureSnapshotReply::getOwnBytes).sum());
  }

  Reply ask(Request.Builder request) throws Outcome {
    return connection.ask(request.build(), ClusterOptions.ASK_NS);
  }
}
