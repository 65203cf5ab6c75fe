package io.lockstep.tools.cli.options;

import io.lockstep.tools.UserError;
import io.lockstep.tools.config.MasterSettings;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** The settings of a master, from {@code --config} or from flags. Confined to its command. */
public final class MasterOptions {
  @Mixin private DaemonOptions daemon;

  @Option(
      names = "--join",
      paramLabel = "HOST:PORT[,HOST:PORT...]",
      description =
          "masters of the cluster to join; if the directory is not new, where to look for masters that have moved")
  private String join;

  @Option(
      names = "--masters-max",
      paramLabel = "N",
      description = "join only a cluster with fewer masters (default: any)")
  private Integer mastersMax;

  @Option(
      names = "--name",
      paramLabel = "NAME",
      description = "how listings call it, for ever (default: the name of its directory)")
  private String name;

  @Option(
      names = "--log-entries",
      paramLabel = "N",
      description = {
        "delete older log entries after so many new ones, or KiB (default: 50000). A master that "
            + "was away for longer copies all names from another one."
      })
  private Integer logEntries;

  public boolean stopWithStdin() {
    return daemon.stopWithStdin();
  }

  public MasterSettings settings(String command) throws UserError {
    return MasterSettings.from(
        daemon
            .entries(command)
            .override("join", join)
            .override("masters-max", mastersMax)
            .override("name", name)
            .override("log-entries", logEntries));
  }
}
