package io.lockstep.tools.cli;

import io.lockstep.core.Outcome;
import io.lockstep.core.Times;
import io.lockstep.tools.UserError;
import io.lockstep.tools.cli.options.ClusterOptions;
import io.lockstep.tools.cli.options.VolumeName;
import io.lockstep.tools.cli.output.Words;
import io.lockstep.tools.cluster.AdminConnection;
import io.lockstep.wire.message.ChooseHistory;
import io.lockstep.wire.message.DaemonRow;
import io.lockstep.wire.message.Request;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Spec;

/** {@code lockstep volume choose-history}. Confined to the main thread. */
@Command(
    name = "choose-history",
    description = {
      "Chooses which data to keep when the replicas of a volume have diverged.",
      "Replicas diverge if a rolled-back master and rolled-back disks accept writes while the"
          + " current disks are off. The volume then has two histories, which cannot be merged.",
      "Restore the metadata first. Then lockstep doctor says which disk has which history. The"
          + " replicas of the history that you do not choose go to quarantine, and are rebuilt."
    },
    footer = {"", "Example: lockstep volume choose-history photos --of storage-1"})
final class VolumeChooseCommand implements Callable<Integer> {
  @Spec private CommandSpec spec;
  @Mixin private ClusterOptions cluster;
  @Mixin private VolumeName.Parameter volume;

  @Option(
      names = "--of",
      paramLabel = "DAEMON",
      required = true,
      description =
          "a storage daemon that has the history to keep, as lockstep storage list names it")
  private String daemon;

  @Option(
      names = "--force",
      description =
          "go on even if the restored metadata has files of the other history; files created since"
              + " the histories diverged may be lost, or get each other's contents")
  private boolean force;

  @Override
  public Integer call() throws UserError, Outcome {
    String name = volume.name().text();
    try (AdminConnection connection = cluster.connectToDestroy()) {
      DaemonRow row = StorageAdmin.find(connection.status(ClusterOptions.ASK_NS), daemon);
      ChooseHistory.Builder order =
          ChooseHistory.newBuilder().setVolume(name).setDaemon(row.getDaemon()).setForce(force);
      connection.ask(
          Request.newBuilder().setChooseHistory(order).build(), Times.DEFAULT.operationNs());
      spec.commandLine()
          .getOut()
          .println(
              "volume %s goes on with the history of %s; lockstep doctor shows what else it needs"
                  .formatted(name, Words.oneLine(row.getName())));
    }
    return 0;
  }
}
