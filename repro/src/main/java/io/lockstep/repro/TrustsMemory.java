package io.lockstep.repro;

import io.lockstep.storage.registry.ReplicaRegistry;
import io.lockstep.storage.registry.Verify;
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

  /** Longhorn has no quarantine, which would take the forgotten directories out of the way. */
  @Override
  protected Verify verify() {
    return new Verify() {
      @Override
      protected boolean holds(ReplicaRegistry registry, Suspicion suspicion) {
        return false;
      }
    };
  }
}
