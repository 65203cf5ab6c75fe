package io.lockstep.simulation;

/** What a drill needs from its simulation. */
interface DrillStage {
  /** Injects faults for a few seconds, and waits until all members are in step again. */
  void shake();

  /** Unmounts, and fails unless the replicas are equal. */
  void rest();

  /** Gives the volume so many replicas, and waits until all are in step. */
  void replicate(int count);
}
