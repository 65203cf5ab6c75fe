package io.lockstep.replication.pages;

import java.util.concurrent.atomic.AtomicInteger;

/**
 * Knows whether the kernel has pages of one file that programs may store into through a shared
 * mapping. The kernel tells nobody of a store, and later writes the whole page back. So such pages
 * exist only under the exclusive lease (P60): a read that fills them needs it, and {@link
 * KernelPages} keeps it until their stores have arrived.
 *
 * <p>Guarded by its atomic fields.
 */
public final class StorablePages {
  private final AtomicInteger fills = new AtomicInteger();
  private volatile boolean mayExist;

  /** Whether the exclusive lease is held, and its release has not begun. */
  private volatile boolean admitted;

  StorablePages() {}

  /** A request of the kernel is about to fill such pages. The result is to be run at its end. */
  public Runnable beginFill() {
    mayExist = true;
    fills.incrementAndGet();
    return fills::decrementAndGet;
  }

  /** Whether a read that begins now needs the exclusive lease. */
  public boolean isFilling() {
    return fills.get() > 0;
  }

  /** Whether a read may use the lease that is held, without asking the eager lock. */
  public boolean admitsRead() {
    return admitted || !isFilling();
  }

  public void onLease(boolean exclusiveAndUndisturbed) {
    admitted = exclusiveAndUndisturbed;
  }

  public boolean mayExist() {
    return mayExist;
  }

  /** Whether there may be stores, and their write-backs would get the present lease. */
  boolean canBeFetched() {
    return mayExist && admitted;
  }

  /** The kernel closes a file only after its last write-back. */
  public void onAllClosed() {
    mayExist = false;
  }
}
