package io.lockstep.simulation.explore;

import io.lockstep.simulation.explore.SizeBounds.Fault;
import java.io.PrintWriter;
import java.util.List;
import java.util.concurrent.Callable;
import picocli.CommandLine.ArgGroup;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Spec;
import tools.jackson.databind.json.JsonMapper;

/** The command {@code lockstep explore sizes}. Confined to the main thread. */
@Command(
    description = {
      "Tries every order of events for the size and the settling of one file, with two mounts and "
          + "three members, and shows a shortest way to wrong content.",
      "Without --changes and --faults, it runs several searches: few changes with many faults, "
          + "and the reverse.",
      "Exit code 0: nothing violated in any state; 1: violated, or too many states; 2: misuse. "
          + "The last line is the verdict."
    },
    mixinStandardHelpOptions = true,
    footer = {"", "Example: lockstep explore sizes --variant two-senders"})
final class ExploreSizes implements Callable<Integer> {
  /** The bounds of a single search. */
  static final class Bounds {
    @Option(
        names = "--changes",
        paramLabel = "N",
        required = true,
        description = "appends and truncations: 1 to " + SizeBounds.MAX)
    private int changes;

    @Option(
        names = "--faults",
        paramLabel = "N",
        required = true,
        description = "number of faults: 0 to " + SizeBounds.MAX)
    private int faults;

    @Option(
        names = "--kinds",
        paramLabel = "KIND",
        split = ",",
        description = "kinds of faults to try: ${COMPLETION-CANDIDATES} (default: all)")
    private List<Fault> kinds;

    @Option(
        names = "--patient",
        description =
            "mounts keep their unsent work when a lease ends, and ask for the lease again")
    private boolean patient;
  }

  @Spec private CommandSpec spec;

  @Option(
      names = "--variant",
      paramLabel = "NAME",
      defaultValue = "lockstep",
      description =
          "${COMPLETION-CANDIDATES}. The first is production and the default; each other one "
              + "lacks one rule")
  private SizeVariant variant;

  @ArgGroup(exclusive = false)
  private Bounds bounds;

  @Mixin private Output.FormatOption output;

  @Override
  public Integer call() {
    List<SizeExploration> all = SizeExploration.of(variant, searches(), Output::tellProgress);
    PrintWriter out = spec.commandLine().getOut();
    if (output.format == Output.Format.json) {
      out.println(
          JsonMapper.builderWithJackson2Defaults()
              .build()
              .writerWithDefaultPrettyPrinter()
              .writeValueAsString(all));
    } else {
      all.forEach(exploration -> print(exploration, out));
    }
    out.flush();
    return all.stream().allMatch(SizeExploration::isGood) ? 0 : 1;
  }

  private List<SizeBounds> searches() {
    return bounds == null
        ? SizeBounds.DEFAULT
        : List.of(
            new SizeBounds(
                within("--changes", bounds.changes, 1),
                within("--faults", bounds.faults, 0),
                bounds.kinds == null ? List.of(Fault.values()) : bounds.kinds,
                bounds.patient));
  }

  private int within(String option, int value, int min) {
    return Output.within(spec, option, value, min, SizeBounds.MAX);
  }

  private static void print(SizeExploration exploration, PrintWriter out) {
    if (!exploration.found().isEmpty()) {
      out.printf(
          "The file begins as '%s', synced. A dot is a zero byte, and * is a dirty mark.%n%n",
          SizeWorld.FIRST_CONTENT);
    }
    exploration.found().forEach(found -> Output.print(found, out));
    out.printf(
        "%s, %s: %d states, %d transitions, %d steps deep%n%s%n",
        exploration.variant(),
        exploration.bounds(),
        exploration.states(),
        exploration.transitions(),
        exploration.depth(),
        exploration.verdict());
  }
}
