package io.lockstep.csi.node;

import com.fasterxml.jackson.databind.ObjectMapper;
import io.lockstep.core.DurableFiles;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.Optional;

/**
 * The files of one staged volume on the node. They exist before its mount, and until after it.
 * Immutable.
 */
record StageFiles(Path directory) {
  private static final ObjectMapper JSON = new ObjectMapper();

  Path certificate() {
    return directory.resolve("certificate");
  }

  Path log() {
    return directory.resolve("mount.log");
  }

  /** Held by a command that changes the mount, which may outlive the driver. */
  Path lock() {
    return directory.resolve("lock");
  }

  private Path record() {
    return directory.resolve("stage.json");
  }

  Optional<Stage> read() throws IOException {
    try {
      return Optional.of(JSON.readValue(Files.readAllBytes(record()), Stage.class));
    } catch (NoSuchFileException e) {
      return Optional.empty();
    }
  }

  void write(Stage stage) throws IOException {
    DurableFiles.replace(record(), JSON.writeValueAsBytes(stage));
  }

  void delete() throws IOException {
    if (Files.exists(directory)) {
      for (Path file : DurableFiles.list(directory)) {
        Files.deleteIfExists(file);
      }
      Files.delete(directory);
    }
  }
}
