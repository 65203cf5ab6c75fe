package io.lockstep.metadata.server.sets;

import io.lockstep.metadata.server.context.MasterContext;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.TimeUnit;

/**
 * Lets a large file wait for those of its segments that are being settled. That syncs what a dead
 * mount wrote to them, which the next holder's fsync must cover (P26). The wait ends when none of
 * them has advanced for a while, because an absent set may fail only its own ranges.
 *
 * <p>Confined to the master agent.
 */
final class SettlingSegments {
  private static final long POLL_NS = TimeUnit.MILLISECONDS.toNanos(20);

  private static final class OfFile {
    private int running;
    private long advancedNs;
  }

  private final MasterContext ports;
  private final Map<Long, OfFile> files = new HashMap<>();
  private long queueAdvancedNs;

  SettlingSegments(MasterContext ports) {
    this.ports = ports;
    this.queueAdvancedNs = ports.nowNs();
  }

  void onBegun(long file) {
    files.computeIfAbsent(file, _ -> new OfFile()).running++;
    onAdvanced(file);
  }

  /** The queue of all objects has moved, in which segments may wait. */
  void onQueueAdvanced() {
    queueAdvancedNs = ports.nowNs();
  }

  void onAdvanced(long file) {
    OfFile segments = files.get(file);
    if (segments != null) {
      segments.advancedNs = ports.nowNs();
    }
  }

  void onEnded(long file, boolean settled) {
    if (settled) {
      onAdvanced(file);
    }
    files.computeIfPresent(file, (_, segments) -> --segments.running == 0 ? null : segments);
  }

  void await(long file, Runnable then) {
    OfFile segments = files.get(file);
    if (segments == null || (isLongAgo(segments.advancedNs) && isLongAgo(queueAdvancedNs))) {
      then.run();
    } else {
      ports.after(POLL_NS, () -> await(file, then));
    }
  }

  /** Leaves time for a second try, without a silent member. */
  private boolean isLongAgo(long thenNs) {
    return ports.nowNs() - thenNs >= 2 * ports.times().memberCallNs();
  }
}
