package io.lockstep.fs.vfs;

import java.util.LinkedHashMap;
import java.util.Map;
import java.util.concurrent.TimeUnit;

/**
 * Knows the directories that programs are going through, as {@code ls -l} does. The mount keeps
 * their leases when another mount changes single entries (P14). It releases all others, because a
 * kept lease costs the other mount a round trip for each change. Guarded by the monitor of its map.
 */
final class DirectoriesInUse {
  private static final int DIRECTORIES_MAX = 64;
  private static final long IDLE_NS = TimeUnit.MILLISECONDS.toNanos(500);

  private final Map<Long, Long> usedNs = new LinkedHashMap<>(16, 0.75f, true);

  void onListed(long directory, long nowNs) {
    synchronized (usedNs) {
      usedNs.put(directory, nowNs);
      if (usedNs.size() > DIRECTORIES_MAX) {
        usedNs.remove(usedNs.keySet().iterator().next());
      }
    }
  }

  /** A lookup has found an entry. That counts only in a directory that was listed. */
  void onFound(long directory, long nowNs) {
    synchronized (usedNs) {
      usedNs.replace(directory, nowNs);
    }
  }

  boolean contains(long directory, long nowNs) {
    synchronized (usedNs) {
      return nowNs - usedNs.getOrDefault(directory, nowNs - IDLE_NS) < IDLE_NS;
    }
  }
}
