package io.lockstep.metadata.store;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.lockstep.core.Check;
import io.lockstep.metadata.kv.KvStore;
import java.io.IOException;
import java.util.concurrent.locks.ReentrantLock;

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
  private final ReentrantLock lock = new ReentrantLock();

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
    lock.lock();
    try {
      late = closed;
      former = late ? next : current;
      current = late ? current : next;
    } finally {
      lock.unlock();
    }
    if (former != null) {
      former.close();
    }
  }

  /** A snapshot of the current state; null before the first generation and after {@link #close}. */
  public KvStore.Snapshot snapshot() {
    lock.lock();
    try {
      return current == null ? null : current.snapshot();
    } finally {
      lock.unlock();
    }
  }

  /** The current generation, for checks of its files. It may close at any time. */
  public RocksKvStore current() throws IOException {
    lock.lock();
    try {
      if (current == null) {
        throw new IOException("the metadata store is closed");
      }
      return current;
    } finally {
      lock.unlock();
    }
  }

  /** The current generation, for its only writer. */
  public RocksKvStore writable() {
    lock.lock();
    try {
      Check.that(current != null, "no generation is open");
      return current;
    } finally {
      lock.unlock();
    }
  }

  @Override
  public void close() {
    RocksKvStore last;
    lock.lock();
    try {
      closed = true;
      last = current;
      current = null;
    } finally {
      lock.unlock();
    }
    if (last != null) {
      last.close();
    }
  }
}
