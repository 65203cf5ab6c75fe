package io.lockstep.tools.cli.output;

import io.lockstep.tools.records.Json;
import java.io.PrintWriter;
import java.util.List;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.StreamWriteFeature;
import tools.jackson.databind.SequenceWriter;
import tools.jackson.databind.SerializationFeature;

/**
 * Prints a list that may not fit into memory, part by part, as one table or one JSON array. If the
 * command fails before {@link #end}, the array stays open, so no program takes it for complete.
 * Confined to its command.
 *
 * @param <T> one row, as JSON shows it
 */
public final class LongList<T> {
  private final PrintWriter out;
  private final Table table;
  private final Function<T, Object[]> cells;
  private final @Nullable SequenceWriter json;

  /**
   * @param table with its head line only
   */
  public LongList(OutputOptions output, Table table, Function<T, Object[]> cells) {
    this.out = output.out();
    this.table = table;
    this.cells = cells;
    this.json = output.isJson() ? beginArray(out) : null;
  }

  private static SequenceWriter beginArray(PrintWriter out) {
    return Json.MAPPER
        .writerWithDefaultPrettyPrinter()
        .without(SerializationFeature.FLUSH_AFTER_WRITE_VALUE)
        .without(StreamWriteFeature.AUTO_CLOSE_TARGET)
        .writeValuesAsArray(out);
  }

  public void add(List<T> rows) {
    if (json == null) {
      rows.forEach(row -> table.row(cells.apply(row)));
      table.maybePrintPart(out);
      return;
    }
    json.writeAll(rows);
  }

  public void end() {
    if (json == null) {
      table.print(out);
      return;
    }
    json.close();
    out.println();
    out.flush();
  }
}
