package io.lockstep.storage.directory;

import io.lockstep.core.DurableFiles;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.DirectoryStream;
import java.nio.file.FileVisitResult;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.SimpleFileVisitor;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.stream.Stream;

/**
 * The directory for files that a daemon does not know. It deletes nothing that it has not kept for
 * a while. It counts the hours for which the daemon ran, because the clock of the machine may have
 * been wrong when a file came here.
 *
 * <pre>
 *   quarantine/TIME-NAME          the file or directory; TIME in ns since 1970
 *   quarantine/TIME-NAME.reason   where it was, and why it is here; second line: hours until now
 * </pre>
 *
 * <p>Immutable.
 */
public final class Quarantine {
  private static final String REASON = ".reason";
  private static final int SHRINK_FILES_MAX = 1024;

  /**
   * One thing in quarantine. Immutable.
   *
   * @param sinceNs when it was put there, in ns since 1970, by the clock of that time
   * @param hours for how long the daemon has run since then
   */
  public record Entry(Path path, String reason, long sinceNs, long bytes, long hours) {}

  private final Path directory;

  Quarantine(Path directory) throws IOException {
    this.directory = directory;
    Files.createDirectories(directory);
  }

  /** Moves a file or directory here, and writes down the reason. */
  public Path take(Path found, String reason, long wallTimeNs) throws IOException {
    Path kept = directory.resolve(wallTimeNs + "-" + found.getFileName());
    for (int i = 1; Files.exists(kept); i++) {
      kept = directory.resolve(wallTimeNs + "." + i + "-" + found.getFileName());
    }
    // First the reason: without it, nobody knows later what the file was.
    writeReason(kept, found + ": " + reason, 0);
    DurableFiles.move(found, kept);
    return kept;
  }

  private static void writeReason(Path kept, String reason, long hours) throws IOException {
    DurableFiles.replace(
        reasonFile(kept), (reason + "\n" + hours + "\n").getBytes(StandardCharsets.UTF_8));
  }

  private static Path reasonFile(Path kept) {
    return kept.resolveSibling(kept.getFileName() + REASON);
  }

  /** What is here, the oldest first. */
  public List<Entry> list() throws IOException {
    List<Entry> entries = new ArrayList<>();
    try (DirectoryStream<Path> files = Files.newDirectoryStream(directory)) {
      for (Path file : files) {
        if (!file.getFileName().toString().endsWith(REASON)) {
          entries.add(entry(file));
        }
      }
    }
    entries.sort(Comparator.comparingLong(Entry::sinceNs));
    return entries;
  }

  private static Entry entry(Path file) throws IOException {
    String text = reason(file);
    int end = text.lastIndexOf('\n');
    String hours = text.substring(end + 1);
    boolean counted = end > 0 && hours.matches("[0-9]{1,9}");
    return new Entry(
        file,
        counted ? text.substring(0, end) : text,
        since(file),
        bytes(file),
        counted ? Long.parseLong(hours) : 0);
  }

  private static String reason(Path kept) {
    try {
      return new String(Files.readAllBytes(reasonFile(kept)), StandardCharsets.UTF_8).trim();
    } catch (IOException _) {
      return "nobody wrote down why";
    }
  }

  /** The things here that had the name of {@code place}, the oldest first. */
  public List<Path> formerly(Path place) throws IOException {
    try (Stream<Path> all = Files.list(directory)) {
      return all.filter(kept -> kept.toString().endsWith("-" + place.getFileName()))
          .sorted()
          .toList();
    }
  }

  /**
   * Deletes files of about so many bytes from a tree, but a limited number, and at last the tree.
   */
  public static void shrink(Path tree, long bytes) throws IOException {
    Files.walkFileTree(
        tree,
        new SimpleFileVisitor<>() {
          private long bytesLeft = bytes;
          private int filesLeft = SHRINK_FILES_MAX;

          @Override
          public FileVisitResult visitFile(Path file, BasicFileAttributes found)
              throws IOException {
            bytesLeft -= found.size();
            Files.delete(file);
            return bytesLeft > 0 && --filesLeft > 0
                ? FileVisitResult.CONTINUE
                : FileVisitResult.TERMINATE;
          }

          @Override
          public FileVisitResult postVisitDirectory(Path emptied, IOException failure)
              throws IOException {
            Files.delete(emptied);
            return FileVisitResult.CONTINUE;
          }
        });
  }

  /** The time in the name; that of the last change if somebody else put it here. */
  private static long since(Path file) throws IOException {
    String digits = file.getFileName().toString().replaceFirst("[^0-9].*", "");
    return digits.isEmpty() || digits.length() > 19
        ? Files.getLastModifiedTime(file).toMillis() * 1_000_000
        : Long.parseLong(digits);
  }

  private static long bytes(Path tree) throws IOException {
    long sum = 0;
    try (Stream<Path> files = Files.walk(tree)) {
      for (Path file : (Iterable<Path>) files::iterator) {
        sum += Files.isRegularFile(file) ? Files.size(file) : 0;
      }
    } catch (NoSuchFileException | UncheckedIOException _) {
      // The tree is being shrunk, or a part of it cannot be read: the sum is too low.
    }
    return sum;
  }

  /**
   * Called after each hour for which the daemon ran. Deletes what was here for so many of them, and
   * returns the reasons.
   */
  public List<String> onHour(long hoursKept) throws IOException {
    List<String> deleted = new ArrayList<>();
    for (Entry entry : list()) {
      long hours = entry.hours() + 1;
      if (hours < hoursKept) {
        writeReason(entry.path(), entry.reason(), hours);
      } else {
        DurableFiles.deleteTree(entry.path());
        Files.deleteIfExists(reasonFile(entry.path()));
        deleted.add(entry.reason());
      }
    }
    return deleted;
  }
}
