package io.lockstep.replication.buffer;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.lockstep.core.Limits;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;

/**
 * Keeps the buffer of one file as small as the members take in half a second. On a slow link, a
 * larger one would hold up recalls and other files, and its requests would time out.
 *
 * <p>Guarded by its own lock.
 */
public final class WriteWindow {
  /** A writer waits no longer for room, since a recall may need the pages that it has locked. */
  public static final long WAIT_MAX_NS = TimeUnit.SECONDS.toNanos(2);

  private static final long SPAN_NS = TimeUnit.MILLISECONDS.toNanos(500);
  private static final long BYTES_MIN = 2L * Limits.PAYLOAD_BYTES_MAX;
  private static final CompletableFuture<Void> OPEN = CompletableFuture.completedFuture(null);

  private final Object lock = new Object();

  @GuardedBy("lock")
  private long bufferedBytes;

  /** What has left the buffer, fading exponentially: the rate times {@link #SPAN_NS}. */
  @GuardedBy("lock")
  private double recentBytes;

  @GuardedBy("lock")
  private long freedNs;

  /** Written under the lock. */
  private volatile CompletableFuture<Void> room = OPEN;

  /** Is done when a write may add to the buffer. */
  public CompletableFuture<Void> room() {
    return room;
  }

  /** Whether the buffer has as many bytes as fit into one request. */
  public boolean fillsRequest() {
    synchronized (lock) {
      return bufferedBytes >= Limits.PAYLOAD_BYTES_MAX;
    }
  }

  /** The memory of the bytes that the members have not received. */
  public long bufferedBytes() {
    synchronized (lock) {
      return bufferedBytes;
    }
  }

  /** Only a stream is held back. Scattered writes wait in the buffer to be sent together. */
  public void onBuffered(Written write) {
    synchronized (lock) {
      bufferedBytes += write.grownBytes();
      if (write.requestReady() && isFull() && room.isDone()) {
        room = new CompletableFuture<>();
      }
    }
  }

  /** The members have received these bytes, or they are lost. */
  public void onFreed(long bytes, long nowNs) {
    CompletableFuture<Void> awaited = OPEN;
    synchronized (lock) {
      double spans = Math.max(0, nowNs - freedNs) / (double) SPAN_NS;
      recentBytes = recentBytes * StrictMath.exp(-spans) + (double) bytes;
      freedNs = nowNs;
      bufferedBytes -= bytes;
      if (!isFull()) {
        awaited = room;
        room = OPEN;
      }
    }
    awaited.complete(null);
  }

  @GuardedBy("lock")
  private boolean isFull() {
    return bufferedBytes > Math.max(BYTES_MIN, (long) recentBytes);
  }
}
