package io.lockstep.csi.node;

import io.lockstep.core.DurableFiles;
import io.lockstep.tools.records.Json;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.Optional;
import tools.jackson.core.JacksonException;

/**
 * The files of one staged volume on the node. They exist before its mount, and until after it.
 * Immutable.
 */
record StageFiles(Path directory) {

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
      Stage stage = Json.MAPPER.readValue(Files.readAllBytes(record()), Stage.class);
      if (stage == null || !Stage.FORMAT.equals(stage.format())) {
        throw new IOException(
            record()
                + " is not of the format \""
                + Stage.FORMAT
                + "\": use the driver that wrote it");
      }
      if (!stage.hasAllFields()) {
        throw damaged();
      }
      return Optional.of(stage);
    } catch (JacksonException _) {
      throw damaged();
    } catch (NoSuchFileException _) {
      return Optional.empty();
    }
  }

  private IOException damaged() {
    return new IOException(record() + " is damaged: delete this node's pods that use the volume");
  }

  void write(Stage stage) throws IOException {
    DurableFiles.replace(record(), Json.MAPPER.writeValueAsBytes(stage));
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
