package io.lockstep.mirror;

import io.lockstep.fs.calls.Threads;
import io.lockstep.wire.message.MirrorPosition;

/**
 * The open clients of both sites, and what all work on one mirror shares. Immutable.
 *
 * @param checkpointNs the time between two positions
 */
record Sites(
    VolumeTree source,
    VolumeTree mirror,
    MirrorMasters masters,
    LinkPacer link,
    ServiceBudget budget,
    Threads threads,
    long checkpointNs) {
  /** For one round, or one part of a check. */
  TaskGroup newTaskGroup() {
    link.measureAnew();
    return new TaskGroup(threads, link, budget);
  }

  WalkCheckpoints checkpoints(
      TaskGroup tasks, MirrorPosition start, WalkCheckpoints.Recorder recorder) {
    return new WalkCheckpoints(tasks, threads.clock(), checkpointNs, start, recorder);
  }
}
