package io.lockstep.simulation.explore;

import com.google.errorprone.annotations.FormatMethod;
import io.lockstep.replication.eagerlock.EagerLockVariant;
import java.io.PrintStream;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.Callable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Spec;
import tools.jackson.databind.json.JsonMapper;

/** The command {@code lockstep explore eager-lock}. Confined to the main thread. */
@Command(
    description = {
      "Tries every order of events for the eager lock, with which the calls of one mount share"
          + " the lease on a file. Shows the shortest way to each violation.",
      "The model includes lockd and a competing mount. By default, it has only writers. For the"
          + " variant lockstep, a second search then mixes fewer writers with a reader and a"
          + " write-back buffer.",
      "Exit code 0: nothing violated in any state; 1: violated; 2: misuse. The last "
          + "line is the verdict."
    },
    mixinStandardHelpOptions = true,
    footer = {"", "Example: lockstep explore eager-lock --variant afr-before --writers 2"})
public final class Explore implements Callable<Integer> {

  private final PrintStream out = System.out;

  @Spec private CommandSpec spec;

  @Option(
      names = "--variant",
      paramLabel = "NAME",
      defaultValue = "lockstep",
      description = {
        "afr-before: GlusterFS 4.1 to 11.1; afr-after: with its fix; lockstep: ours",
        "(default: ${DEFAULT-VALUE})"
      })
  private EagerLockVariant variant;

  @Option(
      names = "--writers",
      paramLabel = "N",
      defaultValue = "4",
      description = "number of writers: 1 to 4 (default: ${DEFAULT-VALUE})")
  private int writers;

  @Option(
      names = "--readers",
      paramLabel = "N",
      defaultValue = "0",
      description =
          "number of readers: 0 to 2 (default: ${DEFAULT-VALUE}); not for the afr variants, whose reads take no lock")
  private int readers;

  @Option(
      names = "--buffers",
      paramLabel = "N",
      defaultValue = "0",
      description =
          "write-back buffers, which keep the lease until asked for it: 0 to 2 (default: ${DEFAULT-VALUE})")
  private int buffers;

  @Option(
      names = "--flushes",
      paramLabel = "N",
      defaultValue = "2",
      description = "number of flushes: 0 to 2 (default: ${DEFAULT-VALUE})")
  private int flushes;

  @Option(
      names = "--contentions",
      paramLabel = "N",
      defaultValue = "1",
      description = "how often another client wants the lease: 0 or 1 (default: ${DEFAULT-VALUE})")
  private int contentions;

  @Option(
      names = "--failures",
      paramLabel = "N",
      defaultValue = "1",
      description =
          "how often a write, the lease or an answer of lockd fails: 0 to 2 (default: ${DEFAULT-VALUE})")
  private int failures;

  @Option(
      names = "--epochs",
      paramLabel = "N",
      defaultValue = "1",
      description =
          "how often the replica set's configuration changes: 0 to 2 (default: ${DEFAULT-VALUE})")
  private int epochs;

  @Mixin private Output.FormatOption output;

  /** The launcher passes the whole command line. */
  public static void main(String[] args) {
    CommandSpec explore =
        CommandSpec.create()
            .mixinStandardHelpOptions(true)
            .addSubcommand("eager-lock", new CommandLine(new Explore()))
            .addSubcommand("outage", new CommandLine(new ExploreOutage()))
            .addSubcommand("repair", new CommandLine(new ExploreRepair()))
            .addSubcommand("sizes", new CommandLine(new ExploreSizes()));
    CommandSpec lockstep =
        CommandSpec.create().name("lockstep").addSubcommand("explore", new CommandLine(explore));
    System.exit(new CommandLine(lockstep).execute(args));
  }

  @Override
  public Integer call() {
    EagerLockBounds bounds =
        new EagerLockBounds(
            within("--writers", writers, 1, EagerLockBounds.WRITERS_MAX),
            within("--readers", readers, 0, EagerLockBounds.OTHERS_MAX),
            within("--buffers", buffers, 0, EagerLockBounds.OTHERS_MAX),
            within("--flushes", flushes, 0, EagerLockBounds.OTHERS_MAX),
            within("--contentions", contentions, 0, 1),
            within("--failures", failures, 0, EagerLockBounds.OTHERS_MAX),
            within("--epochs", epochs, 0, EagerLockBounds.OTHERS_MAX));
    if (readers + buffers > 0 && variant.isHistoric()) {
      throw misuse("%s has no readers and no buffers: its reads take no lock", variant);
    }
    List<EagerLockBounds> all = new ArrayList<>(List.of(bounds));
    if (bounds.equals(EagerLockBounds.WRITERS) && !variant.isHistoric()) {
      all.add(EagerLockBounds.MIXED);
    }
    List<Exploration> explorations =
        all.stream().map(each -> Exploration.of(variant, each, Output::tellProgress)).toList();
    if (output.format == Output.Format.json) {
      out.println(
          JsonMapper.builderWithJackson2Defaults()
              .build()
              .writerWithDefaultPrettyPrinter()
              .writeValueAsString(explorations));
    } else {
      explorations.forEach(this::print);
    }
    return explorations.stream().allMatch(Exploration::isGood) ? 0 : 1;
  }

  private int within(String option, int value, int min, int max) {
    return Output.within(spec, option, value, min, max);
  }

  @FormatMethod
  private ParameterException misuse(String message, Object... arguments) {
    return new ParameterException(
        spec.commandLine(), String.format(Locale.ROOT, message, arguments));
  }

  private void print(Exploration exploration) {
    for (Explorer.Found found : exploration.found()) {
      out.printf("%s, after %d steps:%n", found.kind(), found.trace().size());
      int number = 0;
      for (World.Step step : found.trace()) {
        out.printf("%3d  %-36s %-60s %s%n", ++number, step.event(), step.effects(), step.state());
      }
      out.println(found.message() + "\n");
    }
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
