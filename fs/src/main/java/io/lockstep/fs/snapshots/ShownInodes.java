package io.lockstep.fs.snapshots;

import java.util.concurrent.atomic.AtomicLongArray;

/**
 * Gives each inode the number that programs see. JavaScript and many readers of JSON round numbers
 * above 2^53, and then take different files for links to one. So the numbers of {@link
 * SnapshotTree} are packed; all others are below 2^48, and stay.
 *
 * <pre>
 *   1 (1 bit) | slot of the snapshot (15 bits) | index of the region (13 bits) | low bits (24 bits)
 * </pre>
 *
 * <p>Inodes that differ only in their low bits are a region. A volume uses few regions, though they
 * lie far apart after a restore. The index of a region is its place in a hash table. It is the same
 * in every process unless two regions collide, which those below inode 2^37 never do. If the table
 * is full, further regions keep their long numbers, which are unique too.
 *
 * <p>Guarded by its atomic array.
 */
public final class ShownInodes {
  private static final int LOW_BITS = 24;
  private static final int INDEX_BITS = 13;
  private static final int REGIONS = 1 << INDEX_BITS;
  private static final long IN_SNAPSHOT = 1L << 52;

  /** Each region plus one; 0 = free. */
  private final AtomicLongArray regions = new AtomicLongArray(REGIONS);

  /** For the mount of one snapshot: the number that the file has in the volume. */
  public static long plain(long inode) {
    return SnapshotTree.plain(inode);
  }

  public long of(long inode) {
    if (!SnapshotTree.contains(inode)) {
      return inode;
    }
    long region = SnapshotTree.plain(inode) >>> LOW_BITS;
    for (int probe = 0; probe < REGIONS; probe++) {
      int index = (int) ((region + probe) % REGIONS);
      long before = regions.compareAndExchange(index, 0, region + 1);
      if (before == 0 || before == region + 1) {
        long high = (long) SnapshotTree.slot(inode) << INDEX_BITS | index;
        return IN_SNAPSHOT | high << LOW_BITS | (inode & ((1 << LOW_BITS) - 1));
      }
    }
    return inode;
  }
}
