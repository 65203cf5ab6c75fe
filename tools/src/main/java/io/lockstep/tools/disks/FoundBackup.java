package io.lockstep.tools.disks;

import io.lockstep.core.DaemonThreads;
import io.lockstep.core.Outcome;
import io.lockstep.core.Shell;
import io.lockstep.metadata.backup.Restore;
import io.lockstep.storage.backups.BackupFile;
import io.lockstep.storage.directory.StorageDirectory;
import java.io.BufferedInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;

/** An automatic metadata backup on a disk of this machine, whose checksums are right. Immutable. */
public record FoundBackup(BackupFile stored, long cluster) {
  /** A disk that hangs must not keep a command from looking at the others. */
  private static final long SEARCH_S = 30;

  /**
   * The newest one in these directories of storage daemons. If the daemons are of several clusters,
   * it is one of the first cluster that has any.
   */
  public static Optional<FoundBackup> newestIn(List<Path> directories) {
    List<CompletableFuture<Optional<FoundBackup>>> searches =
        directories.stream().map(FoundBackup::search).toList();
    List<FoundBackup> found = searches.stream().flatMap(each -> each.join().stream()).toList();
    return found.stream()
        .filter(each -> each.cluster == found.getFirst().cluster)
        .min(Comparator.comparing(FoundBackup::stored, BackupFile.NEWEST_FIRST));
  }

  /** For a command: the file, or else a word in whose place the user puts another backup. */
  public static String argument(Optional<FoundBackup> found) {
    return found.map(backup -> Shell.quote(backup.file())).orElse("BACKUP");
  }

  public Path file() {
    return stored.path();
  }

  public Instant taken() {
    return stored.taken();
  }

  private static CompletableFuture<Optional<FoundBackup>> search(Path data) {
    CompletableFuture<Optional<FoundBackup>> found = new CompletableFuture<>();
    DaemonThreads.start("backup-search", () -> found.complete(newestOf(data)));
    return found.completeOnTimeout(Optional.empty(), SEARCH_S, TimeUnit.SECONDS);
  }

  private static Optional<FoundBackup> newestOf(Path data) {
    try {
      long cluster = StorageDirectory.clusterOf(data);
      return BackupFile.list(data).stream()
          .filter(stored -> isSound(stored.path(), cluster))
          .findFirst()
          .map(stored -> new FoundBackup(stored, cluster));
    } catch (IOException | Outcome _) {
      // It is no daemon's directory, or cannot be read.
      return Optional.empty();
    }
  }

  private static boolean isSound(Path file, long cluster) {
    try (InputStream header = Files.newInputStream(file);
        InputStream whole = new BufferedInputStream(Files.newInputStream(file))) {
      Restore.verify(whole);
      return Restore.open(header).cluster() == cluster;
    } catch (IOException _) {
      return false;
    }
  }
}
