package io.lockstep.metadata.server.context;

import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.TimeUnit;

/**
 * Decides which of many equal lines are logged: the first, and then one a minute with the number of
 * lines left out. Confined to its owner.
 */
public final class RepeatedLines {
  static final long SILENT_NS = TimeUnit.MINUTES.toNanos(1);

  /** The number of different lines to remember. One more, and all are forgotten. */
  private static final int LINES_MAX = 1_000;

  private record Seen(long loggedNs, long since) {}

  private final Map<String, Seen> lines = new HashMap<>();

  /** The line to log, or null. */
  public String next(String line, long nowNs) {
    Seen seen = lines.get(line);
    if (seen != null && nowNs - seen.loggedNs < SILENT_NS) {
      lines.put(line, new Seen(seen.loggedNs, seen.since + 1));
      return null;
    }
    if (seen == null && lines.size() >= LINES_MAX) {
      lines.clear();
    }
    lines.put(line, new Seen(nowNs, 0));
    return seen == null || seen.since == 0
        ? line
        : line + " (and " + seen.since + " times since this was logged last)";
  }
}
