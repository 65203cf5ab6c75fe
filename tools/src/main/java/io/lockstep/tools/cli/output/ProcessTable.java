package io.lockstep.tools.cli.output;

import io.lockstep.tools.local.LocalProcesses;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/** Prints the processes of a cluster that run on this machine. Immutable. */
public final class ProcessTable {
  private ProcessTable() {}

  /** Prints the table, and helpful commands if a process is not well. Then the exit code is 1. */
  public static int print(OutputOptions output, List<LocalProcesses.Row> rows) {
    output.print(rows, table(rows));
    Map<String, String> next = new LinkedHashMap<>();
    for (LocalProcesses.Row row : rows) {
      if (!row.isWell()) {
        next.merge(row.next(), row.role() + " is " + row.state(), (a, b) -> a + ", " + b);
      }
    }
    if (!next.isEmpty() && !output.isJson()) {
      Table commands = new Table("Next:", "");
      next.forEach((command, why) -> commands.row("  " + command, "# " + why));
      output.out().println();
      commands.print(output.out());
      output.out().flush();
      rows.stream()
          .filter(row -> row.why() != null)
          .forEach(row ->
              output
                  .err()
                  .println(
                      Words.oneLine(
                          row.role()
                              + " has ended: "
                              + row.why()
                              + "; first see: lockstep doctor")));
      output.err().flush();
    }
    return next.isEmpty() ? 0 : ExitCodes.FAILED;
  }

  private static Table table(List<LocalProcesses.Row> rows) {
    Table table = new Table("ROLE", "PID", "ADDRESS", "STATE");
    for (LocalProcesses.Row row : rows) {
      table.row(row.role(), row.pid() == null ? "-" : row.pid(), row.address(), row.state());
    }
    return table;
  }
}
