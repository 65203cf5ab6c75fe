package io.lockstep.repro;

import io.lockstep.tools.records.Json;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import tools.jackson.core.JacksonException;

/**
 * What the replica check of one storage daemon has seen. Immutable.
 *
 * @param checks runs of the check
 * @param overlapped runs that began while a replica was being created
 */
record CheckReport(long checks, long overlapped) {

  /** Writes the file atomically. */
  void write(Path file) throws IOException {
    Path fresh = file.resolveSibling(file.getFileName() + ".new");
    Files.writeString(fresh, Json.MAPPER.writeValueAsString(this));
    Files.move(fresh, file, StandardCopyOption.ATOMIC_MOVE);
  }

  static CheckReport read(Path file) throws IOException {
    try {
      return Json.MAPPER.readValue(Files.readString(file), CheckReport.class);
    } catch (NoSuchFileException | JacksonException _) {
      return new CheckReport(0, 0);
    }
  }
}
