package io.lockstep.metadata.server.names;

import io.lockstep.metadata.namespace.Orphan;
import java.util.concurrent.TimeUnit;

/**
 * Decides how long an inode outlives its last name.
 *
 * <p>A system call finds an inode by its name with one request and opens or changes it with the
 * next. In between, another mount may remove or replace the name. As on a local disk, the call then
 * reaches the old file. So a nameless inode stays for {@link #KEEP_NS}, much longer than a kernel
 * takes from one request to the next. The log records when it lost its name. A master that begins
 * to lead deletes nothing for as long, because requests may have waited for it.
 *
 * <p>A user who deletes a large file may need its space at once. A file that is large compared with
 * the free space therefore stays only for {@link #KEEP_LARGE_NS}. So does every file on a disk that
 * is nearly full, because the master may not know yet how large a new file is. Immutable.
 */
final class OrphanAge {
  static final long KEEP_NS = TimeUnit.SECONDS.toNanos(3);
  static final long KEEP_LARGE_NS = TimeUnit.MILLISECONDS.toNanos(500);

  /** A file up to this size is never large. */
  static final long SMALL_BYTES = 64 << 10;

  /** A file larger than the free space divided by this number is large. */
  static final long FREE_SHARE = 16;

  /** A disk with less free space is nearly full. */
  static final long SCARCE_BYTES = 64 << 20;

  private OrphanAge() {}

  /**
   * Whether the inode may be deleted.
   *
   * @param wallTimeNs now; if the clock was set back, inodes are deleted early rather than never
   * @param freeBytes of the storage daemon that has the least
   */
  static boolean isOver(Orphan orphan, long wallTimeNs, long freeBytes) {
    boolean large = orphan.bytes() > Math.max(SMALL_BYTES, freeBytes / FREE_SHARE);
    boolean urgent = large || freeBytes < SCARCE_BYTES;
    return Math.abs(wallTimeNs - orphan.sinceNs()) >= (urgent ? KEEP_LARGE_NS : KEEP_NS);
  }
}
