package io.lockstep.simulation.run;

import io.lockstep.simulation.check.SnapshotImage;
import java.util.List;

/**
 * A workload, a source of faults or a checker. A {@link Run} calls these methods in the order in
 * which they stand here, and repeats those from {@link #disturb} to {@link #inspect} for each
 * round. A part is built before the cluster starts, so its constructor may still wrap the cluster's
 * handlers and peers. It reports a violation to its run, or ends the run by throwing an error.
 */
public interface Part {
  /** The cluster has started, and is healthy. */
  default void prepare() {}

  /** A round of work and faults begins. */
  default void disturb() {}

  /** The round goes on while any part is busy. */
  default boolean isBusy() {
    return false;
  }

  /** The round is over. The part ends its work and faults, and mends what it has broken. */
  default void calm() {}

  /** Whether a fault still has effects to come, so that the cluster only seems healthy. */
  default boolean lingers() {
    return false;
  }

  /** The cluster is healthy again, so no call may fail. A workload now reads all its files. */
  default void inspect() {}

  /** The last round is over. */
  default void check() {}

  /** Called whenever the log cuts a snapshot. Returns what that may hold of this part's files. */
  default List<SnapshotImage.Expectation> atCut() {
    return List.of();
  }

  /** How many faults this part has caused so far. */
  default int faultCount() {
    return 0;
  }
}
