package io.lockstep.replication.pages;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * The writes to one file that have reached this mount and have not returned to their callers.
 *
 * <p>The kernel puts the bytes of a write into its pages before the mount receives the write, and
 * never again. If it drops those pages meanwhile, a later read brings them back. If that read
 * returned the bytes from before the write, the pages would stay outdated after the write has
 * returned. So a read watches its pages. If a write of them was under way at any time during the
 * read, it waits for that write and reads again.
 *
 * <p>Guarded by its own lock.
 */
public final class WritesUnderWay {
  private static final int PAGE = PageSize.BYTES;

  /** A write, by its pages. Immutable but for its end, which completes it. */
  public static final class Write {
    private final long from;
    private final long to;
    private final CompletableFuture<Void> end = new CompletableFuture<>();

    private Write(long offset, long length) {
      this.from = offset - offset % PAGE;
      this.to = (offset + length + PAGE - 1) / PAGE * PAGE;
    }
  }

  /** Collects the writes that share a page with a read. Guarded by the lock of its writes. */
  public static final class Watch {
    private final long offset;
    private final long length;
    private final List<CompletableFuture<Void>> ends = new ArrayList<>();

    private Watch(long offset, long length) {
      this.offset = offset;
      this.length = length;
    }

    private void see(Write write) {
      if (offset < write.to && offset + length > write.from) {
        ends.add(write.end);
      }
    }
  }

  private final Object lock = new Object();

  @GuardedBy("lock")
  private final List<Write> writes = new ArrayList<>();

  @GuardedBy("lock")
  private final List<Watch> watches = new ArrayList<>();

  public Write begin(long offset, long length) {
    Write write = new Write(offset, length);
    synchronized (lock) {
      writes.add(write);
      watches.forEach(watch -> watch.see(write));
    }
    return write;
  }

  /** The write returns to its caller now, with or without success. */
  public void end(Write write) {
    synchronized (lock) {
      writes.remove(write);
    }
    write.end.complete(null);
  }

  /** A read of these bytes begins. {@link #unwatch} must follow. */
  public Watch watch(long offset, long length) {
    Watch watch = new Watch(offset, length);
    synchronized (lock) {
      writes.forEach(watch::see);
      watches.add(watch);
    }
    return watch;
  }

  /**
   * Returns null if no write of the watched pages was under way during the watch. Else the result
   * completes when all of them have ended, which may be so already.
   */
  public @Nullable CompletableFuture<Void> unwatch(Watch watch) {
    synchronized (lock) {
      watches.remove(watch);
    }
    return watch.ends.isEmpty()
        ? null
        : CompletableFuture.allOf(watch.ends.toArray(CompletableFuture<?>[]::new));
  }
}
