package io.lockstep.tools.cli;

import io.lockstep.core.FeatureLevel;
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
      "Opens a restored volume whose disks have served under two copies of the master.",
      "The replicas of the other history go to quarantine. lockstep doctor says which disk has which history."
    },
    mixinStandardHelpOptions = true,
    footer = {"", "Example: lockstep volume choose-history photos --of storage-1"})
final class VolumeChooseCommand implements Callable<Integer> {
  @Spec private CommandSpec spec;
  @Mixin private ClusterOptions cluster;
  @Mixin private VolumeName.Parameter volume;

  @Option(
      names = "--of",
      paramLabel = "DAEMON",
      required = true,
      description = "a disk with the bytes to keep, by its name in: lockstep storage list")
  private String daemon;

  @Option(
      names = "--force",
      description = "even if the restored metadata has files of another history")
  private boolean force;

  @Override
  public Integer call() throws UserError, Outcome {
    String name = volume.name().text();
    try (AdminConnection connection = cluster.connectToDestroy()) {
      connection.requireLevel(FeatureLevel.FOURTH, "choosing a history");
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
