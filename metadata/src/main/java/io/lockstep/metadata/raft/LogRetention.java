package io.lockstep.metadata.raft;

import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;

/**
 * Decides whether a leader keeps its log for masters that install a checkpoint. Without the entries
 * that follow that checkpoint, they would have to install the next one, and on a busy cluster would
 * never finish. The log is not kept for a master that is silent, nor beyond the size at which
 * another install costs less.
 *
 * <p>Confined to Ratis' updater thread, but for the masters, which any thread may report.
 */
final class LogRetention {
  static final long SILENCE_NS = TimeUnit.SECONDS.toNanos(10);
  static final long BYTES_MIN = 256 << 20;

  /** When each master that catches up has last answered. */
  private final Map<String, Long> answeredNs = new ConcurrentHashMap<>();

  private long loggedBytes;
  private long bytesMax;

  void onCatchingUp(String master, long nowNs) {
    answeredNs.put(master, nowNs);
  }

  void onCaughtUp(String master) {
    answeredNs.remove(master);
  }

  void onLogged(long bytes) {
    loggedBytes += bytes;
  }

  /** The log was deleted up to a new checkpoint. */
  void onPurged() {
    loggedBytes = 0;
    bytesMax = 0;
  }

  boolean keepsLog(long nowNs, LongSupplier checkpointBytes) {
    answeredNs.values().removeIf(atNs -> nowNs - atNs > SILENCE_NS);
    if (answeredNs.isEmpty()) {
      return false;
    }
    if (bytesMax == 0) {
      bytesMax = Math.max(BYTES_MIN, checkpointBytes.getAsLong());
    }
    return loggedBytes < bytesMax;
  }
}
