package io.lockstep.tools.cli.output;

import io.lockstep.tools.records.Json;
import java.io.PrintWriter;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Spec;

/** {@code --output}: tables for people, JSON for programs. Confined to its command. */
public final class OutputOptions {
  enum Format {
    table,
    json
  }

  @Spec(Spec.Target.MIXEE)
  private CommandSpec command;

  @Option(
      names = "--output",
      paramLabel = "FORMAT",
      defaultValue = "table",
      description = "table or json (default: ${DEFAULT-VALUE})")
  private Format format = Format.table;

  public boolean isJson() {
    return format == Format.json;
  }

  /** The stream for the result of the command. */
  public PrintWriter out() {
    return command.commandLine().getOut();
  }

  /** The stream for messages beside the result. */
  public PrintWriter err() {
    return command.commandLine().getErr();
  }

  /** Prints one line for each step that helps, and returns the exit code. */
  public int explain(List<Finding> ill) {
    Map<String, String> steps = new LinkedHashMap<>();
    ill.forEach(each -> steps.merge(each.next(), each.what(), (a, b) -> a + ", " + b));
    steps.forEach((next, what) -> err().println(Words.oneLine("lockstep: " + what + "; " + next)));
    err().flush();
    return ill.isEmpty() ? 0 : ExitCodes.FAILED;
  }

  /**
   * Prints {@code value} as JSON, or the tables, as the user has chosen. Of several tables, only
   * those with rows are printed.
   */
  public void print(Object value, Table... tables) {
    PrintWriter out = out();
    if (!isJson()) {
      List<Table> full = Stream.of(tables).filter(table -> !table.isEmpty()).toList();
      (full.isEmpty() ? tables[0] : full.getFirst()).print(out);
      for (int i = 1; i < full.size(); i++) {
        out.println();
        full.get(i).print(out);
      }
      return;
    }
    out.println(Json.MAPPER.writerWithDefaultPrettyPrinter().writeValueAsString(value));
    out.flush();
  }
}
