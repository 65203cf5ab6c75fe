package io.lockstep.tools.cli;

import io.lockstep.core.FeatureLevel;
import io.lockstep.core.Outcome;
import io.lockstep.core.Times;
import io.lockstep.tools.UserError;
import io.lockstep.tools.cli.options.ClusterOptions;
import io.lockstep.tools.cluster.AdminConnection;
import io.lockstep.tools.config.ZoneName;
import io.lockstep.wire.message.ConfigureDaemon;
import io.lockstep.wire.message.DaemonRow;
import io.lockstep.wire.message.Request;
import java.io.PrintWriter;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** {@code lockstep storage set}. Confined to the main thread. */
@Command(
    name = "set",
    description = {
      "Puts a storage daemon into a zone, with all others of its machine.",
      "Replicas then move by themselves until they are spread over the zones."
    },
    mixinStandardHelpOptions = true,
    footer = {"", "Example: lockstep storage set storage-2 --zone rack-b"})
final class StorageSetCommand implements Callable<Integer> {
  @Spec private CommandSpec spec;
  @Mixin private ClusterOptions cluster;

  @Option(
      names = "--zone",
      paramLabel = "ZONE",
      required = true,
      description = "its rack, room or site, or none; overrides the --zone of its start")
  private String zone;

  @Parameters(paramLabel = "DAEMON", description = "its name in: lockstep storage list")
  private String daemon;

  @Override
  public Integer call() throws UserError, Outcome {
    String name = ZoneName.parse(zone);
    try (AdminConnection connection = cluster.connect()) {
      connection.requireLevel(FeatureLevel.THIRD, "changing a zone");
      DaemonRow row = StorageAdmin.find(connection.status(ClusterOptions.ASK_NS), daemon);
      ConfigureDaemon.Builder change =
          ConfigureDaemon.newBuilder().setDaemon(row.getDaemon()).setZone(name);
      connection.ask(
          Request.newBuilder().setConfigureDaemon(change).build(), Times.DEFAULT.operationNs());
      PrintWriter err = spec.commandLine().getErr();
      err.println(
          (row.getMachine().isEmpty() ? daemon : "machine " + row.getMachine())
              + (name.isEmpty() ? " is in no zone" : " is in zone " + name));
      err.flush();
    }
    return 0;
  }
}
