package io.lockstep.tools.cli;

import io.lockstep.core.Outcome;
import io.lockstep.core.Times;
import io.lockstep.tools.UserError;
import io.lockstep.tools.cli.options.ClusterOptions;
import io.lockstep.tools.cli.options.DiskClassOption;
import io.lockstep.tools.cli.views.ClassFindings;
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
      "Gives a disk a class, or puts its whole machine into a zone.",
      "Replicas then move in the background, until they are on disks of their volume's class"
          + " and spread over the zones."
    },
    footer = {"", "Example: lockstep storage set storage-2 --zone rack-b"})
final class StorageSetCommand implements Callable<Integer> {
  @Spec private CommandSpec spec;
  @Mixin private ClusterOptions cluster;

  @Option(
      names = "--zone",
      paramLabel = "ZONE",
      description =
          "the machine's rack, room or site, or none; overrides the --zone that it was started with")
  private String zone;

  @Option(
      names = "--class",
      paramLabel = "CLASS",
      description =
          "the disk's class, such as ssd, or none; overrides the class that it was added with")
  private String diskClass;

  @Parameters(
      paramLabel = "DAEMON",
      description = "name of the daemon, as lockstep storage list shows it")
  private String daemon;

  @Override
  public Integer call() throws UserError, Outcome {
    ConfigureDaemon.Builder change = change();
    try (AdminConnection connection = cluster.connect()) {
      DaemonRow row = StorageAdmin.find(connection.status(ClusterOptions.ASK_NS), daemon);
      change.setDaemon(row.getDaemon());
      connection.ask(
          Request.newBuilder().setConfigureDaemon(change).build(), Times.DEFAULT.operationNs());
      PrintWriter err = spec.commandLine().getErr();
      if (change.hasZone()) {
        err.println(
            (row.getMachine().isEmpty() ? daemon : "machine " + row.getMachine())
                + (change.getZone().isEmpty() ? " is in no zone" : " is in zone " + zone));
      }
      if (change.hasDiskClass()) {
        err.println(
            daemon
                + (change.getDiskClass().isEmpty() ? " has no class" : " has class " + diskClass));
        ClassFindings.of(connection.status(ClusterOptions.ASK_NS), cluster.words())
            .forEach(each -> err.println(each.causeLine()));
      }
      err.flush();
    }
    return 0;
  }

  private ConfigureDaemon.Builder change() throws UserError {
    if (zone == null && diskClass == null) {
      throw UserError.misuse("nothing to set: give --zone or --class");
    }
    ConfigureDaemon.Builder change = ConfigureDaemon.newBuilder();
    if (zone != null) {
      change.setZone(ZoneName.parse(zone));
    }
    if (diskClass != null) {
      change.setDiskClass(DiskClassOption.parse(diskClass));
    }
    return change;
  }
}
