package io.lockstep.tools.mounts;

import io.lockstep.tools.cluster.Probe;
import io.lockstep.tools.records.ProcessState;
import java.io.IOException;
import java.nio.file.Path;
import java.util.concurrent.CompletableFuture;

/** How to find out whether a mount of this machine works. */
public enum MountProbe {
  /** Opens its directory. */
  OPEN,
  /**
   * Only reads the mount table. For probes that repeat: an open makes umount fail, and may hang
   * with the mount.
   */
  TABLE;

  public CompletableFuture<ProcessState> state(Path directory) throws IOException {
    MountPoint point = new MountPoint(directory);
    return this == TABLE && point.isThere()
        ? CompletableFuture.completedFuture(ProcessState.RUNNING)
        : point.state(Probe.ANSWER_NS);
  }
}
