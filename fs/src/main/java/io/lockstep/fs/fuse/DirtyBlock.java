package io.lockstep.fs.fuse;

import io.lockstep.core.DaemonThreads;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps a block of a {@link SyncDevice} dirty, and knows whether one is (P57).
 *
 * <p>The kernel may lock a block until its WRITE is answered, for example to move it in memory. A
 * thread that waited for that lock could not be killed, and would keep its process from ending. So
 * the blocks form a ring, and each write takes the next one, which the kernel has long written.
 *
 * <p>A program that reads the device locks blocks, too. So the thread that answers writes none.
 *
 * <pre>
 *   notes   how many blocks were taken 8
 * </pre>
 *
 * <p>Any thread may call. A lock admits one writer at a time.
 */
final class DirtyBlock {
  static final int NOTES_BYTES = 8;

  /** Two blocks are in use at a time, and one more for each handover since the last write-back. */
  private static final int RING = 64;

  /** So no two blocks lie in one folio, whose lock they would share. */
  private static final long SPACING_BYTES = 2 << 20;

  static final long DEVICE_BYTES = RING * SPACING_BYTES;

  private static final Logger LOG = LoggerFactory.getLogger(DirtyBlock.class);
  private static final Duration REDIRTY_WAIT = Duration.ofSeconds(1);

  /** Writes a block in the kernel's cache. */
  interface Write {
    void at(long offset) throws IOException;
  }

  private final ByteBuffer notes;
  private final Write write;
  private final Object lock = new Object();

  // The numbers of the last blocks that were taken, are dirty, and have had their WRITE.
  private volatile long taken;
  private volatile long dirtied;
  private volatile long written;

  private volatile boolean closed;

  DirtyBlock(ByteBuffer notes, Write write) {
    this.notes = notes;
    this.write = write;
    this.taken = notes.getLong(0);
  }

  private static long offsetOf(long number) {
    return number % RING * SPACING_BYTES;
  }

  /** Afterwards a block is dirty, or its {@link #onWrite} is still to come. */
  void dirty() {
    synchronized (lock) {
      if (isDirty() || closed) {
        return;
      }
      long next = taken + 1;
      notes.putLong(0, next);
      taken = next;
      try {
        write.at(offsetOf(next));
        dirtied = next;
      } catch (IOException e) {
        LOG.error("sync(2) does not wait for the last change: {}", e.getMessage());
      }
    }
  }

  /** For the thread that answers. If the block is locked, it becomes dirty after the answer. */
  void dirtyBeforeAnswer() {
    Thread writer = DaemonThreads.unstarted("sync-dirty", this::dirty);
    writer.start();
    try {
      writer.join(REDIRTY_WAIT);
    } catch (InterruptedException _) {
      Thread.currentThread().interrupt();
    }
  }

  /** The kernel has sent the WRITE for this block, which is therefore clean. */
  void onWrite(long offset) {
    long last = taken;
    if (offset == offsetOf(last)) {
      written = last;
    }
  }

  boolean isDirty() {
    return dirtied > written;
  }

  /** Waits for a write that is under way, and allows no further one. */
  void close() {
    synchronized (lock) {
      closed = true;
    }
  }

  boolean isClosed() {
    return closed;
  }
}
