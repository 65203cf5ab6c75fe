package io.lockstep.replication.pages;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import org.jspecify.annotations.Nullable;

/**
 * Decides whether an open lets the kernel keep the pages of one file (P20). Every other open
 * empties them. They are kept only if an earlier open has emptied them, and nothing has happened
 * since that could leave a wrong page. Guarded by its own lock.
 */
public final class PageRetention {
  private final CoherenceRules rules;
  private final Object lock = new Object();

  @GuardedBy("lock")
  private boolean trusted;

  /** The descriptor of the latest open that was told to empty the pages, if that still counts. */
  @GuardedBy("lock")
  private @Nullable Object emptying;

  @GuardedBy("lock")
  private boolean writable;

  PageRetention(CoherenceRules rules) {
    this.rules = rules;
  }

  /** The pages may be wrong from now on. The kernel drops them late, or not at all. */
  void onDropDue() {
    synchronized (lock) {
      if (rules.distrustsPagesAfterDrop()) {
        distrust();
      }
    }
  }

  /** Writes may bypass the pages, or fail after they have changed them. */
  public void onOpenedToWrite() {
    synchronized (lock) {
      writable = true;
      if (rules.distrustsPagesOfWriters()) {
        distrust();
      }
    }
  }

  @GuardedBy("lock")
  private void distrust() {
    trusted = false;
    emptying = null;
  }

  public void onAllClosed() {
    synchronized (lock) {
      writable = false;
    }
  }

  /** Whether the file was opened to write since it last had no descriptor. */
  public boolean isWritable() {
    synchronized (lock) {
      return writable;
    }
  }

  /** Returns false if the kernel has to empty the pages at the open of this descriptor. */
  public boolean tryKeep(Object descriptor) {
    synchronized (lock) {
      boolean keeps = trusted;
      if (!keeps && !writable) {
        emptying = descriptor;
        trusted = !rules.emptiesAtFirstRead();
      }
      return keeps;
    }
  }

  /** A read arrives through this descriptor, so the kernel has finished its open. */
  @SuppressWarnings("ReferenceEquality") // Two descriptors may be equal.
  public void onRead(Object descriptor) {
    synchronized (lock) {
      trusted |= emptying == descriptor;
    }
  }
}
