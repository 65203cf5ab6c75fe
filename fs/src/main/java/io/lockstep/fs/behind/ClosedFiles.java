package io.lockstep.fs.behind;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import java.util.ArrayDeque;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;

/**
 * The files whose close(2) has returned before the members had their bytes (P18). If they are too
 * many, or the oldest has waited too long, close(2) waits for the members.
 *
 * <p>Another mount that reads a new file waits behind all of them. A limit on their number alone
 * would let that take seconds in a slow cluster. The idea is that of CoDel: limit the delay in a
 * queue, not only its length.
 *
 * <p>Guarded by its own lock.
 */
public final class ClosedFiles {
  private static final int FILES_MAX = 256;

  /** Includes the 100 ms in which the {@link ChangeQueue} gathers names. */
  private static final long DELAY_MAX_NS = TimeUnit.MILLISECONDS.toNanos(150);

  private record Closed(CompletableFuture<?> sent, long atNs) {}

  private final Object lock = new Object();

  /** From the oldest file that is not sent yet. Later ones may be sent. */
  @GuardedBy("lock")
  private final ArrayDeque<Closed> files = new ArrayDeque<>();

  ClosedFiles() {}

  /**
   * Adds a file. Returns false if its close has to wait.
   *
   * @param sent completed when its bytes are received or lost
   */
  public boolean tryAdd(CompletableFuture<?> sent, long nowNs) {
    synchronized (lock) {
      while (!files.isEmpty() && files.peek().sent.isDone()) {
        files.remove();
      }
      boolean late = !files.isEmpty() && nowNs - files.peek().atNs >= DELAY_MAX_NS;
      return !late && files.size() < FILES_MAX && files.add(new Closed(sent, nowNs));
    }
  }

  /** Completed when the bytes of all files so far are received or lost. */
  public CompletableFuture<Void> allSent() {
    synchronized (lock) {
      return CompletableFuture.allOf(
          files.stream().map(Closed::sent).toArray(CompletableFuture<?>[]::new));
    }
  }
}
