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
          "join the cluster of these masters. A master that has already joined uses the list to"
              + " find masters whose addresses have changed.")
  private String join;

  @Option(
      names = "--masters-max",
      paramLabel = "N",
      description = "join only if the cluster has fewer than N masters (default: no limit)")
  private Integer mastersMax;

  @Option(
      names = "--name",
      paramLabel = "NAME",
      description =
          "name of the master, which cannot be changed later (default: the name of the --data directory)")
  private String name;

  @Option(
      names = "--log-entries",
      paramLabel = "N",
      description = {
        "trim the log of metadata changes each time it has grown by N entries or N KiB (default:"
            + " 50000). A master that has missed trimmed entries copies all metadata from another one."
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
