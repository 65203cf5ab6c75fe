package io.lockstep.repro.cli;

import io.lockstep.repro.Delays;
import io.lockstep.tools.UserError;
import java.util.ArrayList;
import java.util.List;
import picocli.CommandLine.Option;

/** {@code --delay}: the random delays of a reproduction. Confined to its command. */
final class DelayOptions {
  @Option(
      names = "--delay",
      paramLabel = "POINT=MS..MS",
      description =
          "pause for a random time in this range at one step of the lock: arrive, flush, wake, lock"
              + " or unlock; may be repeated (default: wake=0..20)")
  private List<String> delays = new ArrayList<>();

  Delays delays() throws UserError {
    return Delays.parse(delays);
  }
}
