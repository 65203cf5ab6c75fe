package io.lockstep.tools.cli;

import io.lockstep.core.Outcome;
import io.lockstep.core.Times;
import io.lockstep.tools.UserError;
import io.lockstep.tools.cli.options.ClusterOptions;
import io.lockstep.tools.cluster.AdminConnection;
import io.lockstep.wire.message.GiveUpSets;
import io.lockstep.wire.message.Request;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** {@code lockstep metadata accept-loss}. Confined to the main thread. */
@Command(
    name = "accept-loss",
    description = {
      "Makes large files usable after a metadata restore, if a whole replica set is lost.",
      "A large file is stored in segments, on several replica sets. Segments that were created"
          + " on a missing set after the backup then read as zeros. If the set returns, they appear in"
          + " lost+found."
    },
    footer = {"", "Example: lockstep metadata accept-loss demo"})
final class MetadataLossCommand implements Callable<Integer> {
  @Spec private CommandSpec spec;
  @Mixin private ClusterOptions cluster;

  @Parameters(paramLabel = "VOLUME", description = "name of the volume")
  private String volume;

  @Override
  public Integer call() throws UserError, Outcome {
    try (AdminConnection connection = cluster.connectToDestroy()) {
      connection.ask(
          Request.newBuilder().setGiveUpSets(GiveUpSets.newBuilder().setName(volume)).build(),
          Times.DEFAULT.operationNs());
    }
    spec.commandLine()
        .getErr()
        .println(
            "the large files of volume '"
                + volume
                + "' no longer wait for the sets that are away, and read zeros in their place;"
                + " if those disks return, their bytes appear in lost+found;"
                + " take a new metadata backup, because older ones do not record this loss");
    return 0;
  }
}
