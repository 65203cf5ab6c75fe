package io.lockstep.fs.fuse;

import io.lockstep.core.DaemonThreads;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Dirties the block of a {@link SyncDevice}, and knows whether it is dirty (P57).
 *
 * <p>The kernel may lock the block until its WRITE is answered: for a second sync if it is dirty,
 * and at any time to move it in memory. So the thread that answers neither writes the block, nor
 * waits without a deadline for a thread that does.
 *
 * <pre>
 *   notes   number of the last WRITE 8 | that number plus one, once the block is dirty again 8
 * </pre>
 *
 * <p>Any thread may call. One lock guards the notes, and another admits one writer at a time.
 */
final class DirtyBlock {
  static final int NOTES_BYTES = 16;

  private static final Logger LOG = LoggerFactory.getLogger(DirtyBlock.class);
  private static final int WRITTEN = 0;
  private static final int DIRTIED = 8;
  private static final Duration REDIRTY_WAIT = Duration.ofSeconds(1);

  /** Writes the block in the kernel's cache. May wait until the last WRITE is answered. */
  interface Write {
    void run() throws IOException;
  }

  private final ByteBuffer notes;
  private final Write write;
  private final Object notesLock = new Object();
  private final Object writeLock = new Object();
  private volatile boolean closed;

  DirtyBlock(ByteBuffer notes, Write write) {
    this.notes = notes;
    this.write = write;
  }

  /** Afterwards the block is dirty, or {@link #onWrite} is still to come. */
  void dirty() {
    synchronized (writeLock) {
      long written;
      synchronized (notesLock) {
        if (isDirty() || closed) {
          return;
        }
        written = notes.getLong(WRITTEN);
      }
      try {
        write.run();
        synchronized (notesLock) {
          notes.putLong(DIRTIED, written + 1);
        }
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

  /** The kernel has sent the WRITE with this number, so the block is clean. */
  void onWrite(long number) {
    synchronized (notesLock) {
      notes.putLong(WRITTEN, number);
    }
  }

  boolean isDirty() {
    synchronized (notesLock) {
      return notes.getLong(DIRTIED) == notes.getLong(WRITTEN) + 1;
    }
  }

  /** Waits for a write that is under way, and allows no further one. */
  void close() {
    synchronized (writeLock) {
      closed = true;
    }
  }

  boolean isClosed() {
    return closed;
  }
}
