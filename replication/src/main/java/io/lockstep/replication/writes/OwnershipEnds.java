package io.lockstep.replication.writes;

import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicLongArray;
import java.util.function.LongPredicate;

/**
 * Tells a caller whether this mount gave up the size of a file while the master's answer about it
 * was under way. Then neither that answer nor the mount has the last writes. Files share slots, so
 * a yes may be needless.
 *
 * <p>Written by the replication agent, read by any thread.
 */
public final class OwnershipEnds {
  private static final int SLOTS = 4096;

  private final AtomicLong count = new AtomicLong();
  private final AtomicLongArray lastEnds = new AtomicLongArray(SLOTS);

  /** Called after the master has the size, and before the buffer forgets it. */
  void add(long inode) {
    lastEnds.set(slot(inode), count.incrementAndGet());
  }

  /** Returns a test for the inodes that are given up from now on. */
  public LongPredicate fromNow() {
    long before = count.get();
    return inode -> lastEnds.get(slot(inode)) > before;
  }

  private static int slot(long inode) {
    return Math.floorMod(Long.hashCode(inode), SLOTS);
  }
}
