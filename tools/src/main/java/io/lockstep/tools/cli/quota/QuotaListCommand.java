package io.lockstep.tools.cli.quota;

import io.lockstep.core.Outcome;
import io.lockstep.metadata.namespace.Accounts;
import io.lockstep.tools.UserError;
import io.lockstep.tools.cli.options.ClusterOptions;
import io.lockstep.tools.cli.options.VolumeName;
import io.lockstep.tools.cli.output.OutputOptions;
import io.lockstep.tools.cluster.AdminConnection;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code lockstep quota list}. Confined to the main thread. */
@Command(
    name = "list",
    description = "Lists the users, groups and directories that have quotas, and what they use.",
    footer = {"", "Example: lockstep quota list home"})
final class QuotaListCommand implements Callable<Integer> {
  @Mixin private ClusterOptions cluster;
  @Mixin private OutputOptions output;

  @Parameters(paramLabel = "VOLUME", description = "name of the volume")
  private VolumeName volume;

  @Option(
      names = "--all",
      description = "also list the users and groups without a quota, if the volume has any quota")
  private boolean all;

  @Override
  public Integer call() throws UserError, Outcome {
    try (AdminConnection connection = cluster.connect()) {
      volume.find(connection);
      QuotaListing listing =
          QuotaListing.fetch(connection, volume, row -> all || Accounts.isLimited(row));
      listing.print(output);
      if (listing.counting()) {
        output.err().println("the files are still being counted, so these numbers may be too low");
      }
      output.err().flush();
    }
    return 0;
  }
}
