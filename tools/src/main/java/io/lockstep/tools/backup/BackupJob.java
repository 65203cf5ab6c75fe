package io.lockstep.tools.backup;

import io.lockstep.tools.UserError;
import io.lockstep.tools.config.Entries;
import io.lockstep.tools.config.Quantity;
import io.lockstep.tools.config.YamlFile;
import io.lockstep.wire.message.BackupRow;
import java.nio.file.Path;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.regex.Pattern;

/**
 * What to back up, where to, and how often. Immutable.
 *
 * @param snapshot one that exists, and stays; empty = a temporary one
 * @param everySeconds 0 = by hand
 * @param keep the counts of restic's rules, such as {@code keep-daily}; none = all backups stay
 */
public record BackupJob(
    String volume, String snapshot, Target target, long everySeconds, Map<String, Integer> keep) {
  private static final List<String> RULES =
      List.of(
          "keep-last", "keep-hourly", "keep-daily", "keep-weekly", "keep-monthly", "keep-yearly");
  private static final Quantity EVERY = Quantity.millis("1s", "366d");
  private static final Pattern ANY = Pattern.compile("(?s).*");
  private static final int DAY_SECONDS = 86_400;

  public static BackupJob read(Path file, Map<String, String> environment) throws UserError {
    Entries entries = YamlFile.read(file);
    String volume = entries.text("volume", "", ANY, "the name of a volume");
    String to = entries.text("to", "", ANY, "a target");
    Path password = entries.path("password-file");
    Path keys = entries.path("credentials-file");
    long everyMs = entries.quantity("every", DAY_SECONDS, EVERY);
    Map<String, Integer> keep = keep(entries);
    entries.refuseOthers();
    if (volume.isEmpty() || to.isEmpty()) {
      throw UserError.misuse("%s: expected the keys volume and to", file);
    }
    try {
      return new BackupJob(
          volume, "", Target.of(to, password, keys, environment), everyMs / 1000, keep);
    } catch (UserError e) {
      throw UserError.misuse("%s: %s", file, e.getMessage());
    }
  }

  public static Map<String, Integer> keep(Entries entries) throws UserError {
    Map<String, Integer> keep = new TreeMap<>();
    for (String rule : RULES) {
      keep.put(rule, entries.integer(rule, 0, 1, 1_000_000));
    }
    keep.values().removeIf(count -> count == 0);
    return Collections.unmodifiableMap(keep);
  }

  /** Whether the backup is made by hand and without rules, so that no later rule removes it. */
  boolean isSpared() {
    return everySeconds == 0 && keep.isEmpty();
  }

  /** Intervals count from 1970 in UTC, so that backups do not drift. */
  long interval(long timeMs) {
    return timeMs / 1000 / everySeconds;
  }

  boolean isDue(BackupRow row, long nowMs) {
    return everySeconds == 0 || interval(nowMs) != interval(row.getSucceededMs());
  }
}
