package io.lockstep.replication.writes;

import java.util.function.LongPredicate;
import org.jspecify.annotations.Nullable;

/**
 * Tells a caller whether the size and times of a file changed hands, between this mount and the
 * master, while an answer about that file was under way (P29).
 *
 * <p>The changes form a list whose links point forwards. So it stays in memory only from the oldest
 * call on that still runs.
 *
 * <p>Guarded by its own lock, which readers do not need.
 */
public final class OwnershipEnds {
  private static final class End {
    final long inode;
    volatile @Nullable End next;

    End(long inode) {
      this.inode = inode;
    }

    boolean isFollowedBy(long other) {
      End later = next;
      while (later != null && later.inode != other) {
        later = later.next;
      }
      return later != null;
    }
  }

  private final Object lock = new Object();
  private volatile End last = new End(0);

  void add(long inode) {
    End end = new End(inode);
    synchronized (lock) {
      last.next = end;
      last = end;
    }
  }

  /** Returns a test for the inodes that change hands from now on. Keep it for one call only. */
  public LongPredicate fromNow() {
    return last::isFollowedBy;
  }
}
