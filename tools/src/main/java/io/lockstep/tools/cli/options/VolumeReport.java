package io.lockstep.tools.cli.options;

import io.lockstep.core.Outcome;
import io.lockstep.tools.UserError;
import io.lockstep.tools.cli.output.ExitCodes;
import io.lockstep.tools.cli.output.OutputOptions;
import io.lockstep.tools.cluster.AdminConnection;
import io.lockstep.wire.message.VolumeRow;
import java.util.concurrent.Callable;
import picocli.CommandLine.Mixin;

/** A command that examines a volume; exit code 0 if all is well. Confined to the main thread. */
public abstract class VolumeReport implements Callable<Integer> {
  @Mixin private ClusterOptions cluster;
  @Mixin private OutputOptions output;

  @Mixin private VolumeName.Parameter volume;

  @Override
  public final Integer call() throws UserError, Outcome {
    try (AdminConnection connection = cluster.connect()) {
      boolean well = report(connection, volume.name().find(connection), output);
      return well ? 0 : ExitCodes.FAILED;
    }
  }

  /** The options that name the cluster in a command. */
  protected final String clusterWords() {
    return cluster.words();
  }

  /** Prints the findings. Returns true if all is well. */
  public abstract boolean report(AdminConnection connection, VolumeRow row, OutputOptions output)
      throws UserError, Outcome;
}
