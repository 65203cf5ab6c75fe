package io.lockstep.fs.kernel;

import io.lockstep.core.Range;
import io.lockstep.core.RangeSet;
import io.lockstep.replication.pages.PageSize;
import java.util.List;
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
  private static final int RANGES_MAX = 8;

  /**
   * The uses of one node's pages.
   *
   * @param handle the newest handle of the mount at the last use
   * @param pages include all that were ever used
   */
  private record Uses(long handle, List<Range> pages) {
    /** Too many ranges become one, with their gaps. */
    Uses with(Uses others) {
      RangeSet all = RangeSet.of(pages);
      others.pages.forEach(all::add);
      if (all.count() > RANGES_MAX) {
        all.add(new Range(all.ranges().getFirst().offset(), all.end()));
      }
      return new Uses(Math.max(handle, others.handle), all.ranges());
    }
  }

  private final Map<Long, Uses> used = new ConcurrentHashMap<>();
  private final LongSupplier newestHandle;
  private final LongPredicate mayBeOpen;

  /** Rises if few files could be forgotten, so that not each new file searches all. */
  private volatile int forgetAt = FILES_MAX;

  PagedFiles(LongSupplier newestHandle, LongPredicate mayBeOpen) {
    this.newestHandle = newestHandle;
    this.mayBeOpen = mayBeOpen;
  }

  /** To be called before a read or write through the pages is served. */
  void onUse(long node, Range bytes) {
    used.merge(
        node, new Uses(newestHandle.getAsLong(), List.of(PageSize.pagesOf(bytes))), Uses::with);
    if (used.size() >= forgetAt) {
      used.forEach(this::maybeForget);
      forgetAt = Math.max(FILES_MAX, 2 * used.size());
    }
  }

  private void maybeForget(long node, Uses uses) {
    if (!mayBeOpen.test(node)) {
      // A use after a new open has a newer handle, and stays.
      used.remove(node, uses);
    }
  }

  boolean isUsedSinceOpenOf(long node, long handle) {
    Uses uses = used.get(node);
    return uses != null && uses.handle >= handle;
  }

  /** False if no page of these bytes was used while the file was open. */
  boolean mayHaveUsed(long node, Range bytes) {
    Uses uses = used.get(node);
    return uses != null && uses.pages.stream().anyMatch(bytes::overlaps);
  }
}
