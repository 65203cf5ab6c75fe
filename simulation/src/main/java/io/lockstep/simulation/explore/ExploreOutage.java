package io.lockstep.simulation.explore;

import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Spec;

/** The command {@code lockstep explore outage}. Confined to the main thread. */
@Command(
    description = {
      "Tries every order of events for a mount that returns from an outage with a lock, unsent "
          + "bytes and a queued removal, and shows a shortest way to a violation.",
      "Exit code 0: nothing violated in any state; 1: violated, or too many states; 2: misuse. "
          + "The last line is the verdict."
    },
    mixinStandardHelpOptions = true,
    footer = {"", "Example: lockstep explore outage --variant notes-grants"})
final class ExploreOutage implements Callable<Integer> {
  private static final int FAULTS_MAX = 4;

  /** What fits into the launcher's heap. */
  private static final int STATES_MAX = 2_000_000;

  @Spec private CommandSpec spec;

  @Option(
      names = "--variant",
      paramLabel = "NAME",
      defaultValue = "lockstep",
      description =
          "${COMPLETION-CANDIDATES}. The first is the default; each other one lacks one rule")
  private OutageVariant variant;

  @Option(
      names = "--faults",
      paramLabel = "N",
      defaultValue = "3",
      description = "number of faults: 0 to " + FAULTS_MAX + " (default: ${DEFAULT-VALUE})")
  private int faults;

  @Mixin private Output.FormatOption output;

  @Override
  public Integer call() {
    Output.within(spec, "--faults", faults, 0, FAULTS_MAX);
    Explorer.Result result =
        new Explorer<>(new OutageWorld(variant, faults), STATES_MAX, 0, Output::tellProgress)
            .explore();
    return Output.report(result, output.format, spec);
  }
}
