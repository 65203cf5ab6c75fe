package io.lockstep.storage.server;

import io.lockstep.storage.registry.Verify;
import java.io.IOException;
import java.nio.file.Path;

/**
 * Decides what a daemon believes about its replicas: its disk or its memory (I6, I7). The methods
 * are the decisions that the reproductions of Longhorn's bugs change. Immutable.
 */
public class ReplicaRules {
  public static final ReplicaRules PRODUCTION = new ReplicaRules();

  protected ReplicaRules() {}

  /** Begins one run of the replica check. */
  protected Verify verify() {
    return new Verify();
  }

  /** Called between listing the disk and comparing the lists. A slow disk can wait here. */
  protected void onDiskListed() {}

  /** I7: whether the daemon learns from the disk which replicas it has, at its start and later. */
  protected boolean opensFromDisk() {
    return true;
  }

  /** Called before the directory of a replica is made or reused. */
  protected void onCreate(Path directory) throws IOException {}
}
