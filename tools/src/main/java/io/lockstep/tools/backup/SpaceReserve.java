package io.lockstep.tools.backup;

import static java.nio.file.LinkOption.NOFOLLOW_LINKS;
import static java.nio.file.StandardOpenOption.APPEND;
import static java.nio.file.StandardOpenOption.CREATE;

import io.lockstep.core.DurableFiles;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.ThreadLocalRandom;

/**
 * Keeps a little room in a target that is a directory, as a file that restic ignores. restic cannot
 * free any space unless it can first write a lock and a new index. Immutable.
 */
record SpaceReserve(Path repository) {
  private static final int STEP_BYTES = 128 << 10;

  private Path file() {
    return repository.resolve("lockstep-reserve");
  }

  /** Grows the reserve to more than the size of the index. Returns false if that fails. */
  boolean tryFill() {
    try (OutputStream out = Files.newOutputStream(file(), CREATE, APPEND, NOFOLLOW_LINKS)) {
      long wanted = STEP_BYTES;
      for (Path index : DurableFiles.list(repository.resolve("index"))) {
        wanted += Files.size(index);
      }
      byte[] bytes = new byte[STEP_BYTES];
      for (long size = Files.size(file()); size < wanted; size += bytes.length) {
        // A filesystem may compress anything else.
        ThreadLocalRandom.current().nextBytes(bytes);
        out.write(bytes);
      }
      return true;
    } catch (IOException _) {
      return false;
    }
  }

  void release() throws IOException {
    Files.deleteIfExists(file());
  }

  /** The packs that a restic is writing, or was when it was killed. No prune removes them. */
  List<Path> unfinishedPacks() throws IOException {
    List<Path> found = new ArrayList<>();
    for (Path part : DurableFiles.list(repository.resolve("data"))) {
      if (Files.isDirectory(part)) {
        DurableFiles.list(part).stream()
            .filter(file -> file.getFileName().toString().matches("[0-9a-f]{64}-tmp-\\d+"))
            .forEach(found::add);
      }
    }
    return found;
  }
}
