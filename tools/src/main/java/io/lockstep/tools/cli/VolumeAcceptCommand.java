package io.lockstep.tools.cli;

import io.lockstep.core.Outcome;
import io.lockstep.core.Times;
import io.lockstep.tools.UserError;
import io.lockstep.tools.cli.options.ClusterOptions;
import io.lockstep.tools.cli.options.VolumeName;
import io.lockstep.tools.cli.output.Words;
import io.lockstep.tools.cluster.AdminConnection;
import io.lockstep.wire.message.AcceptOldCopies;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import java.io.PrintWriter;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Spec;

/** {@code lockstep volume accept-old}. Confined to the main thread. */
@Command(
    name = "accept-old",
    description = {
      "Makes a volume usable from an outdated replica, when no current one is left.",
      "A replica is outdated if its disk was rolled back or has missed writes. All writes that"
          + " it lacks are lost. Without --force, the command only shows which replicas it would use."
    },
    footer = {"", "Example: lockstep volume accept-old photos --force"})
final class VolumeAcceptCommand implements Callable<Integer> {
  @Spec private CommandSpec spec;
  @Mixin private ClusterOptions cluster;
  @Mixin private VolumeName.Parameter volume;

  @Option(
      names = "--force",
      description =
          "use the outdated replicas, and give up the newer writes; the volume must not be mounted")
  private boolean force;

  @Override
  public Integer call() throws UserError, Outcome {
    String name = volume.name().text();
    PrintWriter out = spec.commandLine().getOut();
    try (AdminConnection connection = cluster.connectToDestroy()) {
      AcceptOldCopies.Builder order =
          AcceptOldCopies.newBuilder().setVolume(name).setDryRun(!force);
      Reply reply =
          connection.ask(
              Request.newBuilder().setAcceptOldCopies(order).build(), Times.DEFAULT.operationNs());
      String goes = "volume " + name + (force ? " goes" : " would go") + " on from ";
      reply.getMessage().lines().forEach(source -> out.println(goes + Words.oneLine(source)));
    }
    out.println(
        "Files there get the bytes of that copy, and newer files lose their names: lost+found/missing lists them. The volume's snapshots can then only be deleted.");
    out.flush();
    if (!force) {
      throw UserError.failed(
          "nothing was changed; to accept this loss, unmount the volume, and repeat the command with --force");
    }
    return 0;
  }
}
