package io.lockstep.fs.kernel;

import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.LongPredicate;
import java.util.function.LongSupplier;

/**
 * Knows of which files the kernel cannot have pages, so that direct writes to them need no drop. An
 * open to write empties the pages (P20), and only reads and writes through the pages bring them
 * back. Handles rise, so they show which of the two came last. Guarded by its concurrent map.
 */
final class PagedFiles {
  private static final int FILES_MAX = 4096;

  /** For each node, the newest handle of the mount when its pages were last used. */
  private final Map<Long, Long> used = new ConcurrentHashMap<>();

  private final LongSupplier newestHandle;
  private final LongPredicate mayBeOpen;

  /** Rises if few files could be forgotten, so that not each new file searches all. */
  private volatile int forgetAt = FILES_MAX;

  PagedFiles(LongSupplier newestHandle, LongPredicate mayBeOpen) {
    this.newestHandle = newestHandle;
    this.mayBeOpen = mayBeOpen;
  }

  /** To be called before a read or write through the pages is served. */
  void onUse(long node) {
    used.merge(node, newestHandle.getAsLong(), Math::max);
    if (used.size() >= forgetAt) {
      used.forEach(this::maybeForget);
      forgetAt = Math.max(FILES_MAX, 2 * used.size());
    }
  }

  private void maybeForget(long node, long handle) {
    if (!mayBeOpen.test(node)) {
      // A use after a new open has a newer handle, and stays.
      used.remove(node, handle);
    }
  }

  boolean isUsedSinceOpenOf(long node, long handle) {
    return used.getOrDefault(node, 0L) >= handle;
  }
}
