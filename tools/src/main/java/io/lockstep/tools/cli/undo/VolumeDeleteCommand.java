package io.lockstep.tools.cli.undo;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.metadata.catalogue.Deletions;
import io.lockstep.tools.UserError;
import io.lockstep.tools.cli.options.ClusterOptions;
import io.lockstep.tools.cli.options.VolumeName;
import io.lockstep.tools.cli.output.Confirmation;
import io.lockstep.tools.cli.output.Words;
import io.lockstep.tools.cluster.AdminConnection;
import io.lockstep.wire.message.DeleteVolume;
import io.lockstep.wire.message.ListSnapshots;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.SnapshotRow;
import io.lockstep.wire.message.VolumeRow;
import java.io.PrintWriter;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.TimeUnit;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Spec;

/** {@code lockstep volume delete}. Confined to the main thread. */
@Command(
    name = "delete",
    description = {
      "Deletes a volume with its snapshots. Its name is free at once.",
      "For a day, volume undelete brings it back, unless a write or repair has needed its room. The command says if the deletion is final at once."
    },
    footer = {"", "Example: lockstep volume delete photos --force"})
public final class VolumeDeleteCommand implements Callable<Integer> {
  private static final long DELETE_NS = TimeUnit.SECONDS.toNanos(30);

  @Spec private CommandSpec spec;
  @Mixin private ClusterOptions cluster;
  @Mixin private VolumeName.Parameter volume;

  @Option(
      names = "--force",
      description = "delete it even if it has files or snapshots, and do not ask")
  private boolean force;

  @Option(
      names = "--now",
      description =
          "delete it for good, and free its room. With --force, that also goes for a deleted volume, if no other has its name.")
  private boolean now;

  @Option(
      names = "--id",
      paramLabel = "ID",
      description = "with --now: the deleted volume that has this id in volume list --deleted")
  private Long id;

  @Override
  public Integer call() throws UserError, Outcome {
    if (id != null && !now) {
      throw UserError.misuse(
          "--id names a volume that is deleted already: add --now to delete it for good");
    }
    String name = volume.name().text();
    try (AdminConnection connection = cluster.connectToDestroy()) {
      if (id != null) {
        end(connection, DeletedRows.of(connection).named(name, id));
        return 0;
      }
      VolumeRow row;
      try {
        row = volume.name().find(connection);
      } catch (UserError missing) {
        DeletedRows deleted = DeletedRows.of(connection);
        if (!now || deleted.rows().stream().noneMatch(each -> each.getName().equals(name))) {
          throw missing;
        }
        if (!force) {
          // A repeated command must not reach an older volume of the same name.
          throw UserError.failed(
              "volume %s is deleted already, and can be undeleted; to delete it for good, add --force",
              name);
        }
        end(connection, deleted.named(name, null));
        return 0;
      }
      delete(connection, row);
    }
    return 0;
  }

  private void delete(AdminConnection connection, VolumeRow row) throws UserError, Outcome {
    List<SnapshotRow> snapshots = snapshots(connection, row);
    String contents =
        DeletedRows.contents(row)
            + " and "
            + snapshots.size()
            + (snapshots.size() == 1 ? " snapshot" : " snapshots");
    PrintWriter err = spec.commandLine().getErr();
    // Without --force, the master refuses all but this.
    if (now
        && !force
        && row.getInodes() == 0
        && !snapshots.isEmpty()
        && snapshots.stream().allMatch(each -> each.getExpiresMs() != 0)) {
      Confirmation.of(err, force)
          .require("this destroys the snapshots that undo the last reverts of " + row.getName());
    }
    Reply reply = ask(connection, order(row).setForce(force).setNow(now));
    spec.commandLine().getOut().println("deleted volume " + row.getName());
    VolumeRow after = reply.getVolume().getVolume();
    if (after.getState().equals(Deletions.STATE)) {
      String which = row.getName() + " --id " + row.getVolume();
      err.println(
          "it had "
              + contents
              + "; until "
              + Words.time(DeletedRows.expiresMs(after))
              + ", unless a write or repair needs its room, this brings it back: lockstep volume undelete "
              + which);
      err.println("to delete it for good: lockstep volume delete " + which + " --now");
    } else if (row.getInodes() == 0 && snapshots.isEmpty()) {
      err.println("it was empty, so this is final");
    } else {
      err.println(Words.oneLine("it had " + contents + "; this is final" + whyFinal(row, reply)));
    }
    err.flush();
  }

  private String whyFinal(VolumeRow before, Reply reply) {
    if (now) {
      return "";
    }
    if (!before.getState().equals("LIVE") || !before.getOptions().getRestoredAt().isEmpty()) {
      return ", because it was unfinished, or being deleted already";
    }
    // A master of version 0.6 also ends a volume on a nearly full disk, and says so.
    return reply.getMessage().isEmpty() ? "" : ", because " + reply.getMessage();
  }

  /** None of an unfinished volume. */
  private static List<SnapshotRow> snapshots(AdminConnection connection, VolumeRow row)
      throws Outcome {
    Request list =
        Request.newBuilder()
            .setListSnapshots(ListSnapshots.newBuilder().setVolume(row.getName()))
            .build();
    try {
      return connection
          .ask(list, ClusterOptions.ASK_NS)
          .getListSnapshots()
          .getSnapshotsList()
          .stream()
          .filter(each -> !each.getState().equals("DELETING"))
          .toList();
    } catch (Outcome e) {
      if (e.code() != ErrorCode.NOT_FOUND) {
        throw e;
      }
      return List.of();
    }
  }

  private void end(AdminConnection connection, List<VolumeRow> found) throws UserError, Outcome {
    VolumeRow row = found.getFirst();
    if (found.size() > 1) {
      throw UserError.failed(
          "%d deleted volumes had the name %s: choose one with --id (lockstep volume list --deleted shows them)",
          found.size(), row.getName());
    }
    Confirmation.of(spec.commandLine().getErr(), force)
        .require(
            "this destroys the deleted volume %s with its %s and its snapshots, and cannot be undone"
                .formatted(row.getName(), DeletedRows.contents(row)));
    ask(connection, order(row).setNow(true).setDeletion(row.getDeletion().getId()));
    spec.commandLine().getOut().println("deleted volume " + row.getName());
  }

  private static DeleteVolume.Builder order(VolumeRow row) {
    return DeleteVolume.newBuilder().setName(row.getName()).setVolume(row.getVolume());
  }

  private static Reply ask(AdminConnection connection, DeleteVolume.Builder order) throws Outcome {
    return connection.ask(Request.newBuilder().setDeleteVolume(order).build(), DELETE_NS);
  }
}
