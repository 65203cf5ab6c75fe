package io.lockstep.fs.vfs;

import io.lockstep.wire.message.ChangedEntries;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.concurrent.TimeUnit;

/**
 * Knows the directories that programs are going through, as {@code ls -l} does. The mount keeps
 * their leases when another mount changes single entries (P14). It releases all others, because a
 * kept lease costs the other mount a round trip for each change. Guarded by the monitor of its
 * first map.
 */
final class DirectoriesInUse {
  private static final int DIRECTORIES_MAX = 64;
  private static final long IDLE_NS = TimeUnit.MILLISECONDS.toNanos(500);

  private final Map<Long, Long> usedNs = new LinkedHashMap<>(16, 0.75f, true);

  /** When the master was last asked for a file in each directory. */
  private final Map<Long, Long> askedNs = new LinkedHashMap<>(16, 0.75f, true);

  void onListed(long directory, long nowNs) {
    note(usedNs, directory, nowNs);
  }

  /** The master has found a regular file for a lookup. */
  void onFileFetched(long directory, long nowNs) {
    note(askedNs, directory, nowNs);
  }

  private void note(Map<Long, Long> times, long directory, long nowNs) {
    synchronized (usedNs) {
      times.put(directory, nowNs);
      if (times.size() > DIRECTORIES_MAX) {
        times.remove(times.keySet().iterator().next());
      }
    }
  }

  /** A lookup has found an entry. That counts only in a directory that was listed. */
  void onFound(long directory, long nowNs) {
    synchronized (usedNs) {
      usedNs.replace(directory, nowNs);
    }
  }

  /**
   * Each new writer of a file causes a notice. If those ended the lease, a directory whose files
   * change hands would never be cached (P42).
   */
  boolean keepsLease(long directory, ChangedEntries changed, long nowNs) {
    synchronized (usedNs) {
      return isRecent(usedNs, directory, nowNs)
          || (changed.getOnlyWriter() && isRecent(askedNs, directory, nowNs));
    }
  }

  private static boolean isRecent(Map<Long, Long> times, long directory, long nowNs) {
    return nowNs - times.getOrDefault(directory, nowNs - IDLE_NS) < IDLE_NS;
  }
}
