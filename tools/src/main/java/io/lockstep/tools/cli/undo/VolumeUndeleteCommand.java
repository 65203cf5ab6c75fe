package io.lockstep.tools.cli.undo;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.tools.UserError;
import io.lockstep.tools.cli.options.ClusterOptions;
import io.lockstep.tools.cli.options.VolumeName;
import io.lockstep.tools.cluster.AdminConnection;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.UndeleteVolume;
import io.lockstep.wire.message.VolumeRow;
import java.util.List;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Spec;

/** {@code lockstep volume undelete}. Confined to the main thread. */
@Command(
    name = "undelete",
    description = {
      "Brings back a deleted volume, with its snapshots and settings. Its clients' certificates work again.",
      "volume list --deleted shows the volumes for which that is possible."
    },
    footer = {"", "Example: lockstep volume undelete photos --as old-photos"})
public final class VolumeUndeleteCommand implements Callable<Integer> {
  @Spec private CommandSpec spec;
  @Mixin private ClusterOptions cluster;
  @Mixin private VolumeName.Parameter volume;

  @Option(
      names = "--as",
      paramLabel = "NEW",
      description = "give it this name (default: its former one)")
  private VolumeName as;

  @Option(
      names = "--id",
      paramLabel = "ID",
      description =
          "which of several volumes of this name (default: the one that was deleted last)")
  private Long id;

  @Override
  public Integer call() throws UserError, Outcome {
    String former = volume.name().text();
    String name = as == null ? former : as.text();
    try (AdminConnection connection = cluster.connect()) {
      List<VolumeRow> found = DeletedRows.of(connection).named(former, id);
      VolumeRow row = found.getLast();
      UndeleteVolume.Builder order =
          UndeleteVolume.newBuilder().setVolume(row.getVolume()).setName(name);
      try {
        connection.ask(
            Request.newBuilder().setUndeleteVolume(order).build(), ClusterOptions.ASK_NS);
      } catch (Outcome e) {
        if (e.code() != ErrorCode.EXISTS) {
          throw e;
        }
        throw UserError.failed(
            "%s; choose another name: lockstep volume undelete %s --id %d --as undeleted-%d",
            e.getMessage(), former, row.getVolume(), row.getVolume());
      }
      spec.commandLine()
          .getOut()
          .println(
              "undeleted volume "
                  + former
                  + (as == null ? "" : " as " + name)
                  + ", with "
                  + DeletedRows.contents(row));
      if (found.size() > 1) {
        spec.commandLine()
            .getErr()
            .println(
                "of %d volumes of this name, it was deleted last; for the others, see lockstep volume list --deleted"
                    .formatted(found.size()));
      }
    }
    return 0;
  }
}
