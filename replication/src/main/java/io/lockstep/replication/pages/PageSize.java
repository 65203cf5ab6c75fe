package io.lockstep.replication.pages;

import io.lockstep.core.Range;

/**
 * The size of the kernel's pages, in which it locks, reads and drops the bytes of a file. The
 * launcher tells it to a mount, because the JDK cannot ask. Simulated kernels have 4 KiB on every
 * machine. Immutable.
 */
public final class PageSize {
  public static final int BYTES = Integer.getInteger("lockstep.pageBytes", 4096);

  private PageSize() {}

  /** All pages that these bytes touch. */
  public static Range pagesOf(Range bytes) {
    long last = (bytes.end() - 1) | (BYTES - 1);
    return new Range(bytes.offset() / BYTES * BYTES, last == Range.ALL.end() ? last : last + 1);
  }
}
