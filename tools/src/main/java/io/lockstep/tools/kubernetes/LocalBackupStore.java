package io.lockstep.tools.kubernetes;

import io.lockstep.core.DurableFiles;
import io.lockstep.tools.UserError;
import io.lockstep.tools.cluster.ClusterDirectory;
import io.lockstep.tools.local.LocalCluster;
import io.lockstep.tools.process.PrivateDirectory;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;
import java.util.Locale;
import java.util.Optional;
import java.util.TreeSet;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Keeps the newest metadata backups in a directory of this node. An old backup is deleted only
 * after a new one is complete. Confined to the main thread.
 */
public final class LocalBackupStore {
  private static final DateTimeFormatter NAME =
      DateTimeFormatter.ofPattern("uuuuMMdd'T'HHmmss'Z.backup'", Locale.ROOT)
          .withZone(ZoneOffset.UTC);
  private static final String NAMES = "[0-9]{8}T[0-9]{6}Z\\.backup";
  private static final long RETRY_NS = TimeUnit.MINUTES.toNanos(1);

  private final Path place;
  private final Duration every;
  private final int keep;
  private @Nullable Process running;
  private long nextNs = System.nanoTime();

  /**
   * @param keep 0 = make no backups
   */
  public LocalBackupStore(Path place, Duration every, int keep) {
    this.place = place;
    this.every = every;
    this.keep = keep;
  }

  /** Begins a backup if one is due. It runs in a process of its own, which reports its failure. */
  void maybeBegin(ClusterDirectory machine) throws IOException, UserError {
    if (keep == 0 || (running != null && running.isAlive()) || System.nanoTime() - nextNs < 0) {
      return;
    }
    nextNs = System.nanoTime() + RETRY_NS;
    Optional<Path> due = tidy(Instant.now());
    if (due.isPresent()) {
      running =
          new ProcessBuilder(
                  LocalCluster.launcher().toString(),
                  "metadata",
                  "backup",
                  due.get().toString(),
                  "--dir=" + machine.top())
              .inheritIO()
              .start();
    }
  }

  /** Deletes surplus and unfinished backups. Returns the file of the next one if that is due. */
  Optional<Path> tidy(Instant now) throws IOException {
    PrivateDirectory.make(place);
    TreeSet<String> backups = new TreeSet<>();
    for (Path file : DurableFiles.list(place)) {
      String name = file.getFileName().toString();
      if (name.matches(NAMES + "\\.tmp")) {
        Files.delete(file);
      } else if (name.matches(NAMES) && name.compareTo(NAME.format(now)) <= 0) {
        // A backup from a clock that was ahead neither delays nor displaces others.
        backups.add(name);
      }
    }
    while (backups.size() > keep) {
      Files.delete(place.resolve(backups.pollFirst()));
    }
    return backups.higher(NAME.format(now.minus(every))) == null
        ? Optional.of(place.resolve(NAME.format(now)))
        : Optional.empty();
  }
}
