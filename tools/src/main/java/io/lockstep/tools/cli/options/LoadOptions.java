package io.lockstep.tools.cli.options;

import io.lockstep.tools.UserError;
import io.lockstep.tools.config.Quantity;
import java.util.concurrent.TimeUnit;
import picocli.CommandLine.Option;

/** The number of threads of a load, and its duration. Confined to its command. */
public final class LoadOptions {
  private static final Quantity SECONDS = Quantity.millis("1s", "365d");

  @Option(
      names = "--threads",
      paramLabel = "N",
      defaultValue = "8",
      description = "number of threads (default: ${DEFAULT-VALUE})")
  private int threads;

  @Option(
      names = "--seconds",
      paramLabel = "TIME",
      defaultValue = "30",
      description = "how long to run (default: ${DEFAULT-VALUE} seconds)")
  private String seconds;

  public int threads(int min, int max) throws UserError {
    return Bounds.within("--threads", threads, min, max);
  }

  public long durationNs() throws UserError {
    return TimeUnit.MILLISECONDS.toNanos(SECONDS.parse("--seconds", seconds));
  }
}
