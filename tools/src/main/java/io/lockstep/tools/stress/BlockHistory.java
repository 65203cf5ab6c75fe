package io.lockstep.tools.stress;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;

/**
 * Tracks which writes of one block a read may return. A write is overwritten when another write
 * that began after its end has ended. A failed write may appear at any time. Guarded by its own
 * lock.
 */
final class BlockHistory {
  /** One write, under way or done. Confined to the lock of its history. */
  static final class Write {
    private final BlockStamp stamp;
    private final long began;
    private long ended = Long.MAX_VALUE;

    private Write(BlockStamp stamp, long began) {
      this.stamp = stamp;
      this.began = began;
    }
  }

  /** A read under way, with the stamps it may return. Confined to the lock of its history. */
  static final class Read {
    private final Set<BlockStamp> expected = new HashSet<>();
    private boolean overlapped;
  }

  private final Object lock = new Object();

  @GuardedBy("lock")
  private final List<Write> writes = new ArrayList<>();

  @GuardedBy("lock")
  private final List<Read> reads = new ArrayList<>();

  @GuardedBy("lock")
  private long clock;

  BlockHistory(long block) {
    Write never = new Write(BlockStamp.none(block), 0);
    never.ended = 0;
    writes.add(never);
  }

  Write beginWrite(BlockStamp stamp) {
    synchronized (lock) {
      clock++;
      Write write = new Write(stamp, clock);
      writes.add(write);
      for (Read read : reads) {
        read.expected.add(stamp);
        read.overlapped = true;
      }
      return write;
    }
  }

  /** The write returned without an error. */
  void endWrite(Write write) {
    synchronized (lock) {
      clock++;
      write.ended = clock;
      writes.removeIf(other -> other.ended < write.began);
    }
  }

  Read beginRead() {
    synchronized (lock) {
      Read read = new Read();
      for (Write write : writes) {
        read.expected.add(write.stamp);
        read.overlapped |= write.ended == Long.MAX_VALUE;
      }
      reads.add(read);
      return read;
    }
  }

  /**
   * Returns an error message if the read returned a wrong block, else null. A damaged block may be
   * one that is being written. In that case the result is null, and the caller must read again.
   *
   * @param found the stamp in the block; null = damaged
   */
  String endRead(Read read, BlockStamp found) {
    synchronized (lock) {
      reads.remove(read);
      if (found == null) {
        return read.overlapped ? null : "is damaged";
      }
      return read.expected.contains(found)
          ? null
          : "is " + found + ", expected one of " + read.expected;
    }
  }

  void abandonRead(Read read) {
    synchronized (lock) {
      reads.remove(read);
    }
  }
}
