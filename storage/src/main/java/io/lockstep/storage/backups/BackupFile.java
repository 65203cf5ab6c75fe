package io.lockstep.storage.backups;

import io.lockstep.core.DurableFiles;
import io.lockstep.wire.message.AutomaticBackup;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;
import java.time.format.DateTimeParseException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * An automatic backup of the metadata in a daemon's directory (P53). Immutable.
 *
 * @param index the last log entry that it contains
 */
public record BackupFile(Path path, Instant taken, long index) {
  /** Indexes rise across restores, while a clock may be set back. */
  public static final Comparator<BackupFile> NEWEST_FIRST =
      Comparator.comparingLong(BackupFile::index).thenComparing(BackupFile::taken).reversed();

  private static final Pattern NAME = Pattern.compile("([0-9T]{15}Z)-([0-9]{1,18})\\.backup");
  private static final DateTimeFormatter TIME =
      DateTimeFormatter.ofPattern("uuuuMMdd'T'HHmmss'Z'", Locale.ROOT).withZone(ZoneOffset.UTC);

  /** Where the daemon with this data directory keeps them. */
  public static Path directory(Path data) {
    return data.resolve("metadata-backups");
  }

  /** The backups of the daemon with this data directory, the newest first. */
  public static List<BackupFile> list(Path data) throws IOException {
    List<BackupFile> found = new ArrayList<>();
    if (!Files.isDirectory(directory(data))) {
      return found;
    }
    for (Path path : DurableFiles.list(directory(data))) {
      Matcher name = NAME.matcher(String.valueOf(path.getFileName()));
      try {
        if (name.matches()) {
          Instant taken = TIME.parse(name.group(1), Instant::from);
          found.add(new BackupFile(path, taken, Long.parseLong(name.group(2))));
        }
      } catch (DateTimeParseException _) {
        // No daemon has written this file.
      }
    }
    found.sort(NEWEST_FIRST);
    return found;
  }

  static BackupFile of(Path data, AutomaticBackup backup) {
    Instant taken = Instant.ofEpochSecond(backup.getTakenSeconds());
    String name = TIME.format(taken) + "-" + backup.getIndex() + ".backup";
    return new BackupFile(directory(data).resolve(name), taken, backup.getIndex());
  }

  AutomaticBackup message() {
    return AutomaticBackup.newBuilder()
        .setTakenSeconds(taken.getEpochSecond())
        .setIndex(index)
        .build();
  }
}
