package io.lockstep.tools.cli.mirror;

import io.lockstep.core.Outcome;
import io.lockstep.tools.UserError;
import io.lockstep.tools.cli.options.ClusterOptions;
import io.lockstep.tools.cli.options.ProcessOptions;
import io.lockstep.tools.cluster.ClusterAddress;
import io.lockstep.tools.cluster.ClusterDirectory;
import io.lockstep.tools.mirror.MirrorService;
import io.lockstep.tools.process.Lifetime;
import io.lockstep.tools.process.MirrorProcess;
import java.io.IOException;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;

/** {@code lockstep mirror run}. Confined to the main thread. */
@Command(
    name = "run",
    description = {
      "Runs the mirror service in the foreground, until SIGTERM.",
      "The service copies all mirrors of this cluster. The command mirror follow starts it for"
          + " you. If several servers run it, one copies each volume, and the others stand by."
    },
    footer = {"", "Example: lockstep mirror run --log-file /var/log/mirror.log"})
public final class MirrorRunCommand implements Callable<Integer> {
  @Mixin private ClusterOptions cluster;
  @Mixin private ProcessOptions process;

  @Override
  public Integer call() throws UserError, IOException, Outcome, InterruptedException {
    // A cluster that is started here later must not take this one's place.
    ClusterAddress first = cluster.find();
    Optional<ClusterDirectory> local = cluster.local(first);
    MirrorService.OwnCluster own =
        () ->
            local.isEmpty()
                ? first
                : ClusterAddress.find(
                    new ClusterAddress.Hints(null, local.get().top(), first.secretFile()),
                    Map.of());
    Lifetime.run(
        process.stopWithStdin(),
        lifetime -> MirrorProcess.start(own, process.readyFile(), process.logFile(), lifetime));
    return 0;
  }
}
