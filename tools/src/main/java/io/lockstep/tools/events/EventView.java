package io.lockstep.tools.events;

import io.lockstep.tools.cli.output.Words;
import io.lockstep.tools.records.Json;
import io.lockstep.wire.message.EventRow;

/**
 * One event, as commands print it and programs get it. Immutable.
 *
 * @param id 0 = a warning of the follower itself, which is not in the history
 * @param level {@code warning} or {@code info}
 */
public record EventView(
    long id, String time, String level, String kind, String about, String text, String by) {
  public static EventView of(EventRow row) {
    return new EventView(
        row.getId(),
        Words.time(row.getTimeMs()),
        row.getWarning() ? "warning" : "info",
        row.getKind(),
        row.getAbout(),
        row.getText(),
        row.getBy());
  }

  public String line() {
    return Words.oneLine(
        "%s  %-7s  %s%s".formatted(time, level, by.isEmpty() ? "" : by + ": ", text));
  }

  /** In one line. */
  public String json() {
    return Json.MAPPER.valueToTree(this).toString();
  }
}
