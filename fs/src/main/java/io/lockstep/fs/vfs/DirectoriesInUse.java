package io.lockstep.fs.vfs;

import io.lockstep.wire.message.ChangedEntries;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Knows the directories that programs are going through, as {@code ls -l} does. The mount keeps
 * their leases when another mount changes single entries (P14). It releases all others, because a
 * kept lease costs the other mount a round trip for each change. Guarded by the monitor of its
 * first map.
 */
final class DirectoriesInUse {
  private static final int DIRECTORIES_MAX = 64;
  private static final long IDLE_NS = TimeUnit.MILLISECONDS.toNanos(500);

  /** A lease is not worth more notices than this between two uses. */
  private static final int NOTICES_MAX = 12;

  private static final class Use {
    long atNs;
    int notices;

    void renew(long nowNs) {
      atNs = nowNs;
      notices = 0;
    }
  }

  private final Map<Long, Use> used = new LinkedHashMap<>(16, 0.75f, true);

  /** When the master was last asked for a file in each directory. */
  private final Map<Long, Use> asked = new LinkedHashMap<>(16, 0.75f, true);

  void onListed(long directory, long nowNs) {
    note(used, directory, nowNs);
  }

  /** The master has found a regular file for a lookup. */
  void onFileFetched(long directory, long nowNs) {
    note(asked, directory, nowNs);
  }

  private void note(Map<Long, Use> uses, long directory, long nowNs) {
    synchronized (used) {
      uses.computeIfAbsent(directory, _ -> new Use()).renew(nowNs);
      if (uses.size() > DIRECTORIES_MAX) {
        uses.remove(uses.keySet().iterator().next());
      }
    }
  }

  /** A lookup has found an entry. That counts only in a directory that was listed. */
  void onFound(long directory, long nowNs) {
    synchronized (used) {
      Use use = used.get(directory);
      if (use != null) {
        use.renew(nowNs);
      }
    }
  }

  /**
   * Each new writer of a file causes a notice. If those ended the lease, a directory whose files
   * change hands would never be cached (P42).
   */
  boolean keepsLease(long directory, ChangedEntries changed, long nowNs) {
    synchronized (used) {
      return tryKeep(used.get(directory), nowNs)
          || (changed.getOnlyWriter() && tryKeep(asked.get(directory), nowNs));
    }
  }

  private static boolean tryKeep(@Nullable Use use, long nowNs) {
    return use != null && nowNs - use.atNs < IDLE_NS && use.notices++ < NOTICES_MAX;
  }
}
