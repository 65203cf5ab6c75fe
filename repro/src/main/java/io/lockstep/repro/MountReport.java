package io.lockstep.repro;

import io.lockstep.tools.records.Json;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.Map;
import java.util.Optional;
import tools.jackson.core.JacksonException;

/**
 * The observations of a mount under {@link EagerLockWatch}. Immutable.
 *
 * @param violations how often an eager lock broke an invariant
 * @param first the first violation, or empty
 * @param passed how often each delay point was passed
 * @param overlapped flushes that met a parked lock while others wrote
 * @param states the states of the eager locks, by inode
 */
record MountReport(
    long violations,
    String first,
    Map<String, Long> passed,
    long overlapped,
    Map<String, String> states) {
  static final MountReport NONE = new MountReport(0, "", Map.of(), 0, Map.of());

  /** Writes the file atomically. */
  void write(Path file) throws IOException {
    Path fresh = file.resolveSibling(file.getFileName() + ".new");
    Files.writeString(fresh, Json.MAPPER.writeValueAsString(this));
    Files.move(fresh, file, StandardCopyOption.ATOMIC_MOVE);
  }

  static Optional<MountReport> read(Path file) throws IOException {
    try {
      return Optional.of(Json.MAPPER.readValue(Files.readString(file), MountReport.class));
    } catch (NoSuchFileException | JacksonException _) {
      return Optional.empty();
    }
  }
}
