package io.lockstep.metadata.store;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.lockstep.core.Check;
import io.lockstep.metadata.kv.KvStore;
import java.io.IOException;

/**
 * Holds the current generation of the master's database (I8).
 *
 * <p>A snapshot pins the generation from which it was taken. {@link #publish} replaces the current
 * generation at one point, and the old one closes when its last reader has finished. Neither
 * readers nor the writer wait for that.
 *
 * <p>Guarded by its own lock.
 */
public final class Generations implements AutoCloseable {
  private final Object lock = new Object();

  @GuardedBy("lock")
  private RocksKvStore current;

  @GuardedBy("lock")
  private boolean closed;

  /**
   * Makes {@code next} the current generation, and owns it from now on. The former generation
   * closes when its last reader has finished.
   */
  public void publish(RocksKvStore next) {
    RocksKvStore former;
    boolean late;
    synchronized (lock) {
      late = closed;
      former = late ? next : current;
      current = late ? current : next;
    }
    if (former != null) {
      former.close();
    }
  }

  /** A snapshot of the current state; null before the first generation and after {@link #close}. */
  public KvStore.Snapshot snapshot() {
    synchronized (lock) {
      return current == null ? null : current.snapshot();
    }
  }

  /** The current generation, for checks of its files. It may close at any time. */
  public RocksKvStore current() throws IOException {
    synchronized (lock) {
      if (current == null) {
        throw new IOException("the metadata store is closed");
      }
      return current;
    }
  }

  /** The current generation, for its only writer. */
  public RocksKvStore writable() {
    synchronized (lock) {
      Check.that(current != null, "no generation is open");
      return current;
    }
  }

  @Override
  public void close() {
    RocksKvStore last;
    synchronized (lock) {
      closed = true;
      last = current;
      current = null;
    }
    if (last != null) {
      last.close();
    }
  }
}
