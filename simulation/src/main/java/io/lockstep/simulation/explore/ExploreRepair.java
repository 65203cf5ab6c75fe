package io.lockstep.simulation.explore;

import io.lockstep.simulation.explore.RepairWorld.Bounds;
import io.lockstep.storage.repair.RepairTable;
import java.util.List;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Spec;

/** The command {@code lockstep explore repair}. Confined to the main thread. */
@Command(
    description = {
      "Tries every order of events for the heal and the settling of one file that a mount writes, "
          + "and shows a shortest way to a violation.",
      "Exit code 0: nothing violated in any state; 1: violated, or too many states; 2: misuse. "
          + "The last line is the verdict."
    },
    mixinStandardHelpOptions = true,
    footer = {"", "Example: lockstep explore repair --variant grows-early --members 2 --faults 2"})
final class ExploreRepair implements Callable<Integer> {
  /** What fits into the launcher's heap. */
  private static final int STATES_MAX = 2_000_000;

  @Spec private CommandSpec spec;

  @Option(
      names = "--variant",
      paramLabel = "NAME",
      description =
          "${COMPLETION-CANDIDATES}. The first is the default; each other one has a deliberate bug"
              + " in the repair tables")
  private RepairVariant variant = RepairVariant.LOCKSTEP;

  @Option(
      names = "--members",
      paramLabel = "N",
      description = "number of replicas: 2 or 3 (default: 3)")
  private int members = 3;

  @Option(
      names = "--healing",
      description =
          "begin with a replica that has just returned; this does not count towards --faults")
  private boolean healing;

  @Option(
      names = "--changes",
      paramLabel = "N",
      description = "number of changes to the file: 1 to 4 (default: 1)")
  private int changes = 1;

  @Option(
      names = "--faults",
      paramLabel = "N",
      description = "number of faults: 0 to 4 (default: 1)")
  private int faults = 1;

  @Option(
      names = "--kinds",
      paramLabel = "KIND",
      split = ",",
      description = "kinds of faults to try: ${COMPLETION-CANDIDATES} (default: all)")
  private List<RepairFault> kinds = List.of(RepairFault.values());

  @Option(names = "--output", paramLabel = "FORMAT", description = "table (default) or json")
  private Output.Format format = Output.Format.table;

  @Override
  public Integer call() {
    Bounds bounds =
        new Bounds(
            Output.within(spec, "--members", members, 2, 3),
            healing,
            Output.within(spec, "--changes", changes, 1, RepairWriter.CHANGES_MAX),
            Output.within(spec, "--faults", faults, 0, 4),
            kinds);
    RepairWorld first = new RepairWorld(variant.plantedIn(RepairTable.PRODUCTION), bounds);
    return Output.report(
        new Explorer<>(first, STATES_MAX, 0, Output::tellProgress).explore(), format, spec);
  }
}
