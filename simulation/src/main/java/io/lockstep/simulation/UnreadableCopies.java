package io.lockstep.simulation;

import io.lockstep.core.SetConfig;
import io.lockstep.simulation.cluster.Cluster;
import java.util.HashMap;
import java.util.Map;

/**
 * Notices when unsynced writes were left only on disks that cannot read or sync them, and the set
 * went on without them (I14). That is like a power cut of these disks. Confined to the thread of
 * the simulation.
 */
final class UnreadableCopies {
  private final Cluster cluster;

  /**
   * By set, if it had too few members in step, and all their disks had I/O errors: its last
   * reopening.
   */
  private final Map<Long, Long> stuck = new HashMap<>();

  UnreadableCopies(Cluster cluster) {
    this.cluster = cluster;
  }

  /** Whether that has happened since the last call. */
  boolean wereGivenUp() {
    boolean givenUp = false;
    for (SetConfig set : cluster.masters().configs()) {
      Long reopened = stuck.remove(set.set());
      givenUp |= reopened != null && reopened < set.reopenedEpoch();
      if (set.open()
          && !set.isWritable()
          && cluster.inStep(set).stream().allMatch(node -> node.disk().hasHadIoErrors())) {
        stuck.put(set.set(), set.reopenedEpoch());
      }
    }
    return givenUp;
  }
}
