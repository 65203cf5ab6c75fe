package io.lockstep.tools.cli;

import io.lockstep.core.Outcome;
import io.lockstep.tools.UserError;
import io.lockstep.tools.cli.options.DaemonOptions;
import io.lockstep.tools.config.StorageSettings;
import io.lockstep.tools.process.Lifetime;
import io.lockstep.tools.process.StorageProcess;
import java.io.IOException;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** {@code lockstep storage}. Confined to the main thread. */
@Command(
    name = "storage",
    description = {
      "Runs a storage daemon, until SIGTERM.",
      "Other commands list the daemons of a cluster, add or replace one, and let one leave."
    },
    subcommands = {
      StorageAdmin.Listing.class,
      StorageAdmin.Addition.class,
      StorageAdmin.Replacement.class,
      StorageSetCommand.class,
      StorageDrainCommand.class,
      StorageAdmin.Removal.class,
      QuarantineCommand.class
    },
    mixinStandardHelpOptions = true,
    footer = {"", "Example: lockstep storage --config /srv/storage.yaml"})
final class StorageCommand implements Callable<Integer> {
  @Mixin private DaemonOptions options;

  @Option(
      names = "--masters",
      paramLabel = "HOST:PORT[,HOST:PORT...]",
      description = "masters of the cluster")
  private String masters;

  @Option(
      names = "--name",
      paramLabel = "NAME",
      description = "how listings and logs call it (default: as before, at first its directory's)")
  private String name;

  @Option(
      names = "--machine",
      paramLabel = "NAME",
      description =
          "the machine that it is on: two replicas of a file are never on one (default: --host)")
  private String machine;

  @Option(
      names = "--zone",
      paramLabel = "ZONE",
      description = "its failure domain, such as a rack: replicas are spread over the zones")
  private String zone;

  @Option(names = "--class", paramLabel = "CLASS", description = "of its disk, such as ssd")
  private String diskClass;

  @Option(
      names = "--scrub-days",
      paramLabel = "TIME",
      description = "compare each replica with its checksums so often (default: 7; 0: never)")
  private String scrubDays;

  @Option(
      names = "--scrub-mib",
      paramLabel = "SIZE",
      description = "read so much a second for that (default: 32MiB)")
  private String scrubMib;

  @Option(
      names = "--quarantine-days",
      paramLabel = "TIME",
      description = "keep unknown files in its directory aside for so long (default: 30)")
  private String quarantineDays;

  @Override
  public Integer call() throws UserError, IOException, Outcome, InterruptedException {
    StorageSettings settings =
        StorageSettings.from(
            options
                .entries("storage")
                .override("masters", masters)
                .override("name", name)
                .override("machine", machine)
                .override("zone", zone)
                .override("class", diskClass)
                .override("scrub-days", scrubDays)
                .override("scrub-mib", scrubMib)
                .override("quarantine-days", quarantineDays));
    Lifetime.run(options.stopWithStdin(), lifetime -> StorageProcess.start(settings, lifetime));
    return 0;
  }
}
