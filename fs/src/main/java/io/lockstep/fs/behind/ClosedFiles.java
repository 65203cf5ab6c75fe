package io.lockstep.fs.behind;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import java.util.LinkedHashSet;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.locks.ReentrantLock;

/**
 * The files whose close(2) has returned before the members had their bytes (P18). Beyond 256 of
 * them, close(2) waits for the members. Guarded by its own lock.
 */
public final class ClosedFiles {
  private static final int FILES_MAX = 256;

  private final ReentrantLock lock = new ReentrantLock();

  @GuardedBy("lock")
  private final Set<CompletableFuture<?>> unsent = new LinkedHashSet<>();

  ClosedFiles() {}

  /**
   * Adds a file. Returns false if there are too many.
   *
   * @param sent completed when its bytes are received or lost
   */
  public boolean tryAdd(CompletableFuture<?> sent) {
    lock.lock();
    try {
      if (unsent.size() >= FILES_MAX) {
        unsent.removeIf(CompletableFuture::isDone);
      }
      return unsent.size() < FILES_MAX && unsent.add(sent);
    } finally {
      lock.unlock();
    }
  }

  /** Completed when the bytes of all files so far are received or lost. */
  public CompletableFuture<Void> allSent() {
    lock.lock();
    try {
      unsent.removeIf(CompletableFuture::isDone);
      return CompletableFuture.allOf(unsent.toArray(CompletableFuture<?>[]::new));
    } finally {
      lock.unlock();
    }
  }
}
