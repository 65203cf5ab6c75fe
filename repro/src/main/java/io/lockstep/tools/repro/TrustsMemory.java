package io.lockstep.tools.repro;

import io.lockstep.storage.server.ReplicaRules;
import java.io.IOException;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.Files;
import java.nio.file.Path;

/**
 * Longhorn's decision of its issue 9942: which replicas there are is what the daemon remembers, and
 * a new process remembers none. So it creates them again, which fails because they exist.
 * Immutable.
 */
final class TrustsMemory extends ReplicaRules {
  @Override
  protected boolean opensFromDisk() {
    return false;
  }

  @Override
  protected void onCreate(Path directory) throws IOException {
    if (Files.exists(directory)) {
      throw new FileAlreadyExistsException(directory.toString(), null, "File exists");
    }
  }
}
