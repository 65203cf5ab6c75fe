package io.lockstep.simulation.explore;

import java.io.PrintWriter;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import tools.jackson.databind.json.JsonMapper;

/** How the commands of {@code lockstep explore} show their work. Immutable. */
final class Output {
  enum Format {
    table,
    json
  }

  /** {@code --output}. Confined to its command. */
  static final class FormatOption {
    @Option(
        names = "--output",
        paramLabel = "FORMAT",
        defaultValue = "table",
        description = "table or json (default: ${DEFAULT-VALUE})")
    Format format;
  }

  private Output() {}

  /** Returns the value of an option, or ends the command as misuse. */
  static int within(CommandSpec spec, String option, int value, int min, int max) {
    if (value < min || value > max) {
      throw new ParameterException(
          spec.commandLine(), option + " is " + value + ", expected " + min + " to " + max);
    }
    return value;
  }

  /** Returns the exit code. */
  static int report(Explorer.Result result, Format format, CommandSpec spec) {
    PrintWriter out = spec.commandLine().getOut();
    if (format == Format.json) {
      out.println(
          JsonMapper.builderWithJackson2Defaults()
              .build()
              .writerWithDefaultPrettyPrinter()
              .writeValueAsString(result));
    } else {
      result.found().forEach(found -> print(found, out));
      out.println(Exploration.verdict(result));
    }
    out.flush();
    return result.whole() && result.found().isEmpty() ? 0 : 1;
  }

  static void print(Explorer.Found found, PrintWriter out) {
    out.printf("%s, after %d steps:%n", found.kind(), found.trace().size());
    int number = 0;
    for (World.Step step : found.trace()) {
      String words = step.event() + (step.effects().isEmpty() ? "" : "; " + step.effects());
      out.printf("%3d  %-80s %s%n", ++number, words, step.state());
    }
    out.printf("%s%n%n", found.message());
  }

  /** Only the launcher can find out whether somebody watches. */
  static void tellProgress(long states) {
    if ("1".equals(System.getenv("LOCKSTEP_TERMINAL"))) {
      System.err.print("\r" + states + " states ");
    }
  }
}
