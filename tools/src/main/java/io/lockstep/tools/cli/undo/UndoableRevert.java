package io.lockstep.tools.cli.undo;

import io.lockstep.core.Outcome;
import io.lockstep.metadata.namespace.DiffCursor;
import io.lockstep.metadata.namespace.SnapshotDiff;
import io.lockstep.tools.UserError;
import io.lockstep.tools.cli.options.VolumeSnapshots;
import io.lockstep.tools.cli.output.Confirmation;
import io.lockstep.tools.cli.output.Words;
import io.lockstep.tools.cluster.AdminConnection;
import io.lockstep.wire.message.ClusterStatusReply;
import io.lockstep.wire.message.CreateSnapshot;
import io.lockstep.wire.message.DeleteSnapshot;
import io.lockstep.wire.message.DiffSnapshots;
import io.lockstep.wire.message.DiffSnapshotsReply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.RevertRecord;
import io.lockstep.wire.message.SessionKind;
import io.lockstep.wire.message.SessionRow;
import io.lockstep.wire.message.SnapshotRow;
import java.io.PrintWriter;
import java.time.Instant;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;
import java.util.List;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Reverts a volume, after it has made the snapshot that undoes that (P48). Confined to its command.
 *
 * @param target the snapshot to which the volume goes
 */
public record UndoableRevert(
    AdminConnection connection, VolumeSnapshots snapshots, String volume, String target) {
  private static final long CREATE_NS = TimeUnit.SECONDS.toNanos(60);

  /** The comparison of a large volume must not hold up its revert. */
  private static final long COMPARE_NS = TimeUnit.SECONDS.toNanos(5);

  private static final DateTimeFormatter TIME =
      DateTimeFormatter.ofPattern("uuuuMMdd'T'HHmmss'Z'").withZone(ZoneOffset.UTC);

  public void run(
      ClusterStatusReply status, Confirmation confirmation, PrintWriter out, PrintWriter err)
      throws UserError, Outcome {
    List<SnapshotRow> all = snapshots.list().getSnapshotsList();
    SnapshotRow goal = check(status, all);
    String undo = freeName(all);
    String failure = tryCreate(undo);
    err.println(Words.oneLine(changes(goal)));
    String wayBack = "lockstep snapshot revert " + volume + " " + undo;
    if (failure == null) {
      err.println(
          "the present state is in snapshot "
              + undo
              + ", which stays for up to a day, unless the revert fails");
    } else {
      confirmation.require(
          "no snapshot of the present state was made ("
              + failure
              + "), so changes that are in no snapshot would be lost for good");
    }
    err.flush();
    RevertRecord ended;
    try {
      ended = snapshots.revert(target, err::println);
    } catch (Outcome refused) {
      maybeDelete(failure == null, undo);
      throw refused;
    }
    if (ended.getPhase() != RevertRecord.Phase.DONE) {
      maybeDelete(failure == null, undo);
      throw UserError.failed("%s", snapshots.describe(ended));
    }
    out.println(snapshots.describe(ended));
    if (failure == null) {
      err.println("to undo this: " + wayBack);
    }
  }

  /** The master would refuse these, too, but only after the snapshot was made. */
  private SnapshotRow check(ClusterStatusReply status, List<SnapshotRow> all) throws UserError {
    SnapshotRow goal =
        all.stream()
            .filter(row ->
                row.getName().equals(target)
                    && Set.of("READY", "RESTORED").contains(row.getState()))
            .findFirst()
            .orElseThrow(() -> UserError.failed("there is no snapshot named '%s'", target));
    if (goal.getState().equals("RESTORED")) {
      throw UserError.failed("snapshot '%s' comes from a backup, and can only be deleted", target);
    }
    for (SessionRow session : status.getSessionsList()) {
      boolean ofService =
          session.getKind() == SessionKind.MIRROR_READER
              || session.getKind() == SessionKind.MIRROR_WRITER;
      if (session.getVolume().equals(volume) && !ofService) {
        throw UserError.failed(
            "volume '%s' is mounted on %s at %s: unmount it everywhere first",
            volume, session.getHost(), session.getMountPoint());
      }
    }
    return goal;
  }

  private static String freeName(List<SnapshotRow> all) {
    List<String> taken = all.stream().map(SnapshotRow::getName).toList();
    String plain = "before-revert-" + TIME.format(Instant.now());
    String name = plain;
    for (int number = 2; taken.contains(name); number++) {
      name = plain + "-" + number;
    }
    return name;
  }

  /** Returns why it has failed, or null. */
  private @Nullable String tryCreate(String name) {
    CreateSnapshot.Builder create =
        CreateSnapshot.newBuilder()
            .setVolume(volume)
            .setName(name)
            .setBeforeRevertTo(target)
            .setRequestId(AdminConnection.newRequestId());
    try {
      connection.ask(Request.newBuilder().setCreateSnapshot(create).build(), CREATE_NS);
      return null;
    } catch (Outcome e) {
      return e.getMessage();
    }
  }

  /** Nothing has changed, so there is nothing to undo. */
  private void maybeDelete(boolean made, String name) {
    try {
      if (made) {
        snapshots.ask(
            Request.newBuilder()
                .setDeleteSnapshot(DeleteSnapshot.newBuilder().setVolume(volume).setName(name)));
      }
    } catch (Outcome _) {
      // It expires by itself, and the user needs the revert's own error.
    }
  }

  private String changes(SnapshotRow goal) {
    DiffCursor cursor =
        new DiffCursor(
            page -> snapshots.ask(Request.newBuilder().setDiffSnapshots(page)).getDiffSnapshots(),
            DiffSnapshots.newBuilder().setVolume(volume).setFrom(goal.getSlot()).build());
    String head = "going back to " + Words.time(goal.getCreatedMs());
    long newer = 0;
    long changed = 0;
    long deleted = 0;
    long beganNs = System.nanoTime();
    try {
      while (cursor.hasNext() && System.nanoTime() - beganNs < COMPARE_NS) {
        for (DiffSnapshotsReply.Row row : cursor.next()) {
          newer += row.hasFrom() ? 0 : 1;
          deleted += row.hasTo() ? 0 : 1;
          changed +=
              row.hasFrom() && row.hasTo() && SnapshotDiff.differ(row.getFrom(), row.getTo())
                  ? 1
                  : 0;
        }
      }
    } catch (Outcome e) {
      return head
          + " takes back all changes since (they could not be counted: "
          + e.getMessage()
          + ")";
    }
    return "%s removes %s%d newer, resets %d changed, and brings back %d deleted files and directories"
        .formatted(head, cursor.hasNext() ? "at least " : "", newer, changed, deleted);
  }
}
