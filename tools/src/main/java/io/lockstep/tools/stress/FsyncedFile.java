package io.lockstep.tools.stress;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.lockstep.core.DaemonThreads;
import io.lockstep.core.DurableFiles;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Semaphore;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import java.util.concurrent.locks.ReentrantLock;

/**
 * A file in which each write is followed by an fsync, while replicas die. What an fsync has
 * confirmed must be there afterwards; a write that failed may be there or not.
 *
 * <p>Guarded by its own lock.
 */
final class FsyncedFile {
  private static final int BLOCK = BlockStamp.BLOCK_BYTES;
  private static final long RETRY_NS = 20_000_000;

  private final Path path;
  private final int writer;
  private final ByteBuffer buffer = ByteBuffer.allocateDirect(2 * BLOCK).alignedSlice(BLOCK);
  private final AtomicLong synced = new AtomicLong();

  /** Fair: on a busy machine, the writer would have it again before a check wakes up. */
  private final ReentrantLock lock = new ReentrantLock(/* fair= */ true);

  private final Semaphore turn = new Semaphore(1, /* fair= */ true);

  @GuardedBy("lock")
  private FileChannel channel;

  @GuardedBy("lock")
  private long sequence;

  /** For each block, the last write that an fsync has confirmed, and the last one at all. */
  @GuardedBy("lock")
  private final long[] confirmed;

  @GuardedBy("lock")
  private final long[] tried;

  /**
   * @param path is created
   * @param writer marks the blocks of this file
   */
  FsyncedFile(Path path, int count, int writer) throws IOException {
    this.path = path;
    this.writer = writer;
    Files.createFile(path);
    this.confirmed = new long[count];
    this.tried = new long[count];
    this.channel = SharedDescriptor.open(path);
  }

  /** Writes random blocks until the process ends. */
  void start() {
    DaemonThreads.start("fsync-" + path.getFileName(), this::run);
  }

  private void run() {
    while (true) {
      turn.acquireUninterruptibly();
      boolean written = writeOnce();
      turn.release();
      if (!written) {
        LockSupport.parkNanos(RETRY_NS);
      }
    }
  }

  /** Writes one random block, with an fsync. False if that failed. */
  private boolean writeOnce() {
    lock.lock();
    try {
      int block = ThreadLocalRandom.current().nextInt(tried.length);
      sequence++;
      tried[block] = sequence;
      new BlockStamp(writer, sequence, block).write(buffer.limit(BLOCK));
      try {
        channel.write(buffer, (long) block * BLOCK);
        channel.force(false);
      } catch (IOException _) {
        reopen();
        return false;
      }
      confirmed[block] = sequence;
      synced.incrementAndGet();
      return true;
    } finally {
      lock.unlock();
    }
  }

  /** After an error, a descriptor may fail for good. */
  @GuardedBy("lock")
  private void reopen() {
    try {
      FileChannel next = SharedDescriptor.open(path);
      channel.close();
      channel = next;
    } catch (IOException _) {
      // The next write fails, too, and tries again.
    }
  }

  /** The number of writes that an fsync has confirmed. */
  long synced() {
    return synced.get();
  }

  /** Whoever has it writes, or keeps the others from writing. */
  Semaphore turn() {
    return turn;
  }

  /**
   * Reads all blocks past the pages of the kernel. Returns those that are not what an fsync has
   * confirmed, in words.
   */
  List<String> check() throws IOException {
    lock.lock();
    try (FileChannel direct =
        FileChannel.open(path, StandardOpenOption.READ, DurableFiles.directOption())) {
      List<String> wrong = new ArrayList<>();
      for (int block = 0; block < tried.length; block++) {
        buffer.clear().limit(BLOCK);
        direct.read(buffer, (long) block * BLOCK);
        BlockStamp found = BlockStamp.read(buffer.flip(), block);
        if (!isExpected(found, block)) {
          wrong.add(
              String.format(
                  "block %d of %s is %s, but write %d was confirmed by an fsync",
                  block,
                  path.getFileName(),
                  found == null ? "damaged" : "that of write " + found.sequence(),
                  confirmed[block]));
        }
      }
      return wrong;
    } finally {
      lock.unlock();
    }
  }

  /** A write that failed after the last confirmed one may be there. */
  @GuardedBy("lock")
  private boolean isExpected(BlockStamp found, int block) {
    if (found == null || found.block() != block) {
      return false;
    }
    boolean own = found.writer() == writer || found.equals(BlockStamp.none(block));
    return own && found.sequence() >= confirmed[block] && found.sequence() <= tried[block];
  }
}
