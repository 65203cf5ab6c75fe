package io.lockstep.mirror;

import io.lockstep.core.Clock;
import io.lockstep.core.Outcome;
import io.lockstep.wire.message.MirrorPosition;
import java.util.concurrent.atomic.AtomicLong;

/**
 * Counts the work of a round or check, and has its position recorded from time to time. All work
 * before a position has succeeded by then. Confined to the walking thread, but any thread may
 * count.
 */
final class WalkCheckpoints {
  /** Makes a position last. */
  interface Recorder {
    void record(MirrorPosition position) throws Outcome;
  }

  private final TaskGroup tasks;
  private final Clock clock;
  private final long intervalNs;
  private final Recorder recorder;
  private final AtomicLong doneBytes;
  private final AtomicLong doneFiles;
  private MirrorPosition last;
  private long lastNs;

  WalkCheckpoints(
      TaskGroup tasks, Clock clock, long intervalNs, MirrorPosition start, Recorder recorder) {
    this.tasks = tasks;
    this.clock = clock;
    this.intervalNs = intervalNs;
    this.recorder = recorder;
    this.doneBytes = new AtomicLong(start.getDoneBytes());
    this.doneFiles = new AtomicLong(start.getDoneFiles());
    this.last = start;
    this.lastNs = clock.nowNs();
  }

  MirrorPosition last() {
    return last;
  }

  /** The beginning of the present phase. */
  MirrorPosition.Builder phase() {
    return last.toBuilder().clearLevels().clearOffset().clearSweep();
  }

  void countBytes(long sizeBytes) {
    doneBytes.addAndGet(sizeBytes);
  }

  void countFile() {
    doneFiles.incrementAndGet();
  }

  boolean isDue() {
    return tasks.isFull() || clock.nowNs() - lastNs >= intervalNs;
  }

  void take(MirrorPosition.Builder position) throws Outcome {
    tasks.finish();
    last = position.setDoneBytes(doneBytes.get()).setDoneFiles(doneFiles.get()).build();
    recorder.record(last);
    lastNs = clock.nowNs();
  }
}
