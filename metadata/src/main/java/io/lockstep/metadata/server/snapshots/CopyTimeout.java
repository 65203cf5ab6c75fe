package io.lockstep.metadata.server.snapshots;

import java.util.concurrent.TimeUnit;

/**
 * Decides when a revert or a clone gives up, so that it holds up nothing for ever. Time in which
 * the members copy does not count. But a broken copy starts from its beginning, so those are
 * counted. Confined to the master agent.
 */
final class CopyTimeout {
  static final long STALLED_NS_MAX = TimeUnit.MINUTES.toNanos(1);
  static final int BROKEN_TRIES_MAX = 10;

  /** The end of the first step that failed after the last progress; null = none has. */
  private Long stalledSinceNs;

  private int brokenTries;

  /** A step has made a whole copy. */
  void onAdvanced() {
    stalledSinceNs = null;
    brokenTries = 0;
  }

  /** A step has copied a part of a file, and no whole one. */
  void onBroken(long nowNs) {
    stalledSinceNs = nowNs;
    brokenTries++;
  }

  /** A step has copied nothing. The first may have waited a whole minute for one hung member. */
  void onStalled(long nowNs) {
    if (stalledSinceNs == null) {
      stalledSinceNs = nowNs;
    }
  }

  boolean isOver(long nowNs) {
    return (stalledSinceNs != null && nowNs - stalledSinceNs >= STALLED_NS_MAX)
        || brokenTries >= BROKEN_TRIES_MAX;
  }
}
