package io.lockstep.replication.pages;

import io.lockstep.replication.session.MountSession;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;

/**
 * Saves the stores through mappings that the kernel still has when a file becomes immutable or
 * append-only (P28). A recall cannot wait for them, because they may need the next lease. So the
 * flag holds for mappings only after the kernel has written them back once more. Guarded by its
 * atomic fields.
 */
public final class EarlierStores {
  private static final long PAUSE_NS = TimeUnit.MILLISECONDS.toNanos(100);

  /** A mount that stays busy never learns that the kernel is done, and the flag must hold. */
  private static final int TRIES_MAX = 300;

  private final MountSession session;
  private final long inode;
  private final CacheDropper kernel;
  private final AtomicInteger writeBacks = new AtomicInteger();
  private final AtomicLong served = new AtomicLong();
  private final AtomicInteger fetches = new AtomicInteger();

  /** Whether pages may have outlived the last lease. */
  private volatile boolean undropped;

  EarlierStores(MountSession session, long inode, CacheDropper kernel) {
    this.session = session;
    this.inode = inode;
    this.kernel = kernel;
  }

  public void onWriteBackBegun() {
    writeBacks.incrementAndGet();
  }

  public void onWriteBackEnded() {
    served.incrementAndGet();
    writeBacks.decrementAndGet();
  }

  /** How many write-backs have ended. */
  long served() {
    return served.get();
  }

  boolean isWritingBack() {
    return writeBacks.get() > 0;
  }

  void onLeaseEnded() {
    undropped = true;
  }

  boolean isUndropped() {
    return undropped;
  }

  void onDropped() {
    undropped = false;
  }

  /** To be called before the mount judges a write by the file's first flag. */
  public void onProtected() {
    if (undropped || writeBacks.get() > 0) {
      fetches.incrementAndGet();
      session.run(() -> fetch(TRIES_MAX));
    }
  }

  /** Whether a write-back may bring stores from before the flag. */
  public boolean mayArrive() {
    return fetches.get() > 0;
  }

  private void fetch(int tries) {
    kernel.fetchStores(
        inode,
        all -> {
          if (all || tries == 1) {
            fetches.decrementAndGet();
          } else {
            session.schedule(PAUSE_NS, () -> fetch(tries - 1));
          }
        });
  }
}
