package io.lockstep.metadata.raft;

import io.lockstep.core.DurableFiles;
import io.lockstep.metadata.store.RocksKvStore;
import java.io.IOException;
import java.nio.file.FileVisitResult;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.SimpleFileVisitor;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.TreeMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.apache.ratis.server.protocol.TermIndex;

/**
 * The directories of the live store. Each generation (I8) has one: {@code live} the first, {@code
 * live-1} the next.
 *
 * <p>A generation is made from a checkpoint that is in its place already, and gets its name when it
 * is complete. So after a crash, the one with the highest number is whole, and agrees with the
 * newest checkpoint. Confined to one thread at a time.
 */
final class LiveStores {
  private static final Pattern NAME = Pattern.compile("live(?:-([0-9]{1,18}))?");

  /** Besides table files. RocksDB makes the other files anew, so damage in them does not matter. */
  private static final Pattern NEEDED = Pattern.compile("CURRENT|MANIFEST-[0-9]+|[0-9]+\\.log");

  private final Path directory;

  LiveStores(Path directory) {
    this.directory = directory;
  }

  /**
   * Opens the newest generation at the start of a master, and deletes the others. If the newest
   * checkpoint is ahead of it, an install was interrupted: it is finished, by a new generation.
   *
   * @param newest the newest checkpoint, or null: a new master begins with an empty store
   */
  RocksKvStore open(Checkpoint newest) throws IOException {
    Map.Entry<Long, Path> last = generations().lastEntry();
    RocksKvStore store = null;
    if (last != null || newest == null) {
      store = RocksKvStore.open(last == null ? directory.resolve("live") : last.getValue());
      if (newest != null && isBehind(store, newest.termIndex())) {
        store.close();
        store = null;
      }
    }
    if (store == null) {
      store = RocksKvStore.open(copy(newest));
    }
    for (Path each : generations().values()) {
      if (!each.equals(store.directory())) {
        DurableFiles.deleteTree(each);
      }
    }
    return store;
  }

  /** Copies a checkpoint into the directory of the next generation. Returns that directory. */
  Path copy(Checkpoint checkpoint) throws IOException {
    checkpoint.checkStructure();
    NavigableMap<Long, Path> generations = generations();
    long number = generations.isEmpty() ? 0 : generations.lastKey() + 1;
    Path temporary = directory.resolve("tmp-live");
    DurableFiles.deleteTree(temporary);
    link(checkpoint.path(), temporary);
    DurableFiles.syncTree(temporary);
    Path target = directory.resolve(number == 0 ? "live" : "live-" + number);
    DurableFiles.move(temporary, target);
    return target;
  }

  /** Whether {@code store} has not executed the entry {@code at}. */
  private static boolean isBehind(RocksKvStore store, TermIndex at) {
    try {
      TermIndex applied = LastEntry.of(store);
      return applied == null || applied.getIndex() < at.getIndex();
    } catch (RocksKvStore.StoreFailure e) {
      store.close();
      throw e;
    }
  }

  /** The directory of the newest generation. */
  Optional<Path> newest() throws IOException {
    return Optional.ofNullable(generations().lastEntry()).map(Map.Entry::getValue);
  }

  private NavigableMap<Long, Path> generations() throws IOException {
    NavigableMap<Long, Path> found = new TreeMap<>();
    for (Path entry : DurableFiles.list(directory)) {
      Matcher name = NAME.matcher(String.valueOf(entry.getFileName()));
      if (name.matches()) {
        found.put(name.group(1) == null ? 0 : Long.parseLong(name.group(1)), entry);
      }
    }
    return found;
  }

  /** Copies a store. Table files never change, so they are linked. */
  static void link(Path from, Path to) throws IOException {
    Files.walkFileTree(
        from,
        new SimpleFileVisitor<>() {
          @Override
          public FileVisitResult preVisitDirectory(Path each, BasicFileAttributes attributes)
              throws IOException {
            Files.createDirectories(to.resolve(from.relativize(each)));
            return FileVisitResult.CONTINUE;
          }

          @Override
          public FileVisitResult visitFile(Path each, BasicFileAttributes attributes)
              throws IOException {
            Path target = to.resolve(from.relativize(each));
            if (String.valueOf(each.getFileName()).endsWith(".sst")) {
              Files.createLink(target, each);
            } else if (NEEDED.matcher(String.valueOf(each.getFileName())).matches()) {
              Files.copy(each, target);
            }
            return FileVisitResult.CONTINUE;
          }
        });
  }
}
