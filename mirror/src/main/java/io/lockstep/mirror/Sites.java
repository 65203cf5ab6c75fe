package io.lockstep.mirror;

import io.lockstep.fs.vfs.Threads;
import io.lockstep.wire.message.MirrorPosition;

/**
 * The open clients of both sites, and what all work on one mirror shares. Immutable.
 *
 * @param checkpointNs the time between two positions
 */
record Sites(
    VolumeTree source,
    VolumeTree mirror,
    MirrorBooks books,
    LinkPacer link,
    Threads threads,
    long checkpointNs) {
  /** For one round, or one part of a check. */
  Crew newCrew() {
    link.measureAnew();
    return new Crew(threads, link);
  }

  WalkCheckpoints checkpoints(Crew crew, MirrorPosition start, WalkCheckpoints.Recorder recorder) {
    return new WalkCheckpoints(crew, threads.clock(), checkpointNs, start, recorder);
  }
}
