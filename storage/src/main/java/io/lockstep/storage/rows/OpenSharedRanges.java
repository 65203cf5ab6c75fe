package io.lockstep.storage.rows;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.lockstep.core.Check;
import java.util.HashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Counts the open shared ranges of each family. A shared range takes blocks from the map of one
 * object to that of another, which may belong to another disk agent. Meanwhile it can happen that
 * no stored map names these blocks. So what a sweep has read counts only if no shared range was
 * open at any time during the reading (I12). A shared range never waits for a sweep. Guarded by its
 * own lock.
 *
 * @param <F> names a family: for shared rows, its origin
 */
public final class OpenSharedRanges<F> {
  private final Object lock = new Object();

  @GuardedBy("lock")
  private final Map<F, Integer> open = new HashMap<>();

  /** The watched family, as long as it has had no shared range. */
  @GuardedBy("lock")
  private @Nullable F quiet;

  /** How often links were made into a family. Families share slots. */
  @GuardedBy("lock")
  private final long[] linkings = new long[256];

  @GuardedBy("lock")
  private @Nullable F deleting;

  public void begin(F family) {
    synchronized (lock) {
      open.merge(family, 1, Integer::sum);
      if (family.equals(quiet)) {
        quiet = null;
      }
    }
  }

  public void end(F family) {
    synchronized (lock) {
      Check.that(open.containsKey(family), "family %s has no loan", family);
      open.compute(family, (_, count) -> count == 1 ? null : count - 1);
    }
  }

  /** Begins to watch a family, instead of the one before. */
  public void watch(F family) {
    synchronized (lock) {
      quiet = open.containsKey(family) ? null : family;
    }
  }

  /** Whether the family has had no open shared range since {@link #watch}. */
  public boolean wasQuiet(F family) {
    synchronized (lock) {
      return family.equals(quiet);
    }
  }

  /**
   * A shared range from another replica may use a link that a crash has left, and that no map
   * names. Returns false if a sweep is deleting such layers.
   */
  public boolean tryLinkInto(F family) {
    synchronized (lock) {
      linkings[slot(family)]++;
      return !family.equals(deleting);
    }
  }

  public long linkings(F family) {
    synchronized (lock) {
      return linkings[slot(family)];
    }
  }

  /**
   * Returns false if layers may have come into use since that count of {@link #linkings(Object)}.
   */
  public boolean tryBeginDeleting(F family, long linkingsBefore) {
    synchronized (lock) {
      deleting = linkings[slot(family)] == linkingsBefore ? family : null;
      return deleting != null;
    }
  }

  public void endDeleting() {
    synchronized (lock) {
      deleting = null;
    }
  }

  @GuardedBy("lock")
  private int slot(F family) {
    return Math.floorMod(family.hashCode(), linkings.length);
  }
}
