package io.lockstep.tools.cli;

import io.lockstep.core.Outcome;
import io.lockstep.core.Times;
import io.lockstep.tools.UserError;
import io.lockstep.tools.cli.options.ClusterOptions;
import io.lockstep.tools.cli.options.VolumeName;
import io.lockstep.tools.cli.output.Words;
import io.lockstep.tools.cluster.AdminConnection;
import io.lockstep.wire.message.DaemonRow;
import io.lockstep.wire.message.RebuildReplicas;
import io.lockstep.wire.message.Request;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Spec;

/** {@code lockstep volume rebuild}. Confined to the main thread. */
@Command(
    name = "rebuild",
    description = {
      "Makes the replicas of a volume on one disk equal to those on the others.",
      "The replicas on that disk serve no reads until every byte is compared. Meanwhile, they"
          + " do not count towards the volume's --min-replicas."
    },
    footer = {"", "Example: lockstep volume rebuild photos --on storage-2"})
final class VolumeRebuildCommand implements Callable<Integer> {
  @Spec private CommandSpec spec;
  @Mixin private ClusterOptions cluster;
  @Mixin private VolumeName.Parameter volume;

  @Option(
      names = "--on",
      paramLabel = "DAEMON",
      required = true,
      description = "the storage daemon that has the wrong data, as lockstep storage list names it")
  private String daemon;

  @Override
  public Integer call() throws UserError, Outcome {
    try (AdminConnection connection = cluster.connectToDestroy()) {
      DaemonRow row = StorageAdmin.find(connection.status(ClusterOptions.ASK_NS), daemon);
      RebuildReplicas.Builder order =
          RebuildReplicas.newBuilder().setVolume(volume.name().text()).setDaemon(row.getDaemon());
      connection.ask(
          Request.newBuilder().setRebuildReplicas(order).build(), Times.DEFAULT.operationNs());
      spec.commandLine()
          .getOut()
          .println(
              Words.oneLine(row.getName())
                  + " is being rebuilt; to see how far it is: lockstep heal status");
    }
    return 0;
  }
}
