package io.lockstep.replication.buffer;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import com.google.protobuf.ByteString;
import com.google.protobuf.UnsafeByteOperations;
import io.lockstep.core.Range;
import io.lockstep.core.Token;
import io.lockstep.wire.Convert;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.RefreshInodes;
import io.lockstep.wire.message.SetAttributes;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.function.LongPredicate;
import java.util.function.LongUnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * Holds what only this mount knows of a file: bytes that the members have not received, and size
 * and times under the exclusive lease.
 *
 * <p>Callers' threads write into the buffer while it is open. Only the agent opens and closes it.
 * Closing is atomic: a write is either in the buffer before, or is refused and has to ask the
 * agent.
 *
 * <p>Guarded by its own lock.
 */
public final class WriteBuffer {
  private final long inode;
  private final AnnouncingLock lock = new AnnouncingLock();

  @GuardedBy("lock")
  private final Extents extents = new Extents();

  @GuardedBy("lock")
  private boolean open;

  @GuardedBy("lock")
  private long size;

  /** The length of the objects, as far as all members have confirmed it. */
  @GuardedBy("lock")
  private long receivedSize;

  /** The token under which size and times here are newer than the master's. */
  @GuardedBy("lock")
  private Token token = Token.NONE;

  /** Whether the exclusive lease is held, so that size and times here are right. */
  @GuardedBy("lock")
  private boolean owned;

  @GuardedBy("lock")
  private boolean wasOwned;

  @GuardedBy("lock")
  private final HeldTimes times;

  @GuardedBy("lock")
  private final HeldBlocks blocks = new HeldBlocks();

  /** Rises with each change of size or times. The master knows version {@link #told}. */
  @GuardedBy("lock")
  private long version;

  @GuardedBy("lock")
  private long told;

  /** Written under the lock. */
  private volatile long bytesVersion;

  /** Bytes were lost under this lease: the size is what the members settle on. */
  @GuardedBy("lock")
  private boolean sizeLeftToMembers;

  private final Resizes resizes = new Resizes();

  /**
   * @param isCtimeReplaced whether the master will replace a ctime, even by an earlier one (P27)
   */
  public WriteBuffer(long inode, LongPredicate isCtimeReplaced) {
    this.times = new HeldTimes(isCtimeReplaced);
    this.inode = inode;
  }

  /**
   * The listener runs after each change of size, blocks or times, on the thread that has made it
   * (P29).
   */
  public void listen(Runnable listener) {
    lock.listen(listener);
  }

  /** The file that it belongs to. */
  public long inode() {
    return inode;
  }

  public Resizes resizes() {
    return resizes;
  }

  // ---- callers' threads

  /**
   * Takes all of {@code source}. If the buffer is closed, takes nothing and returns null.
   *
   * @param offset -1 = at the end of the file
   */
  public Written tryWrite(long offset, ByteBuffer source, long wallTimeNs) {
    lock.lock();
    try {
      return open ? put(offset, source, wallTimeNs) : null;
    } finally {
      lock.unlock();
    }
  }

  /**
   * As {@link #tryWrite}. {@code place} turns the size into the offset, under the lock, or refuses
   * with -1.
   */
  public Written tryPlace(LongUnaryOperator place, ByteBuffer source, long wallTimeNs) {
    lock.lock();
    try {
      long offset = open ? place.applyAsLong(size) : -1;
      return offset < 0 ? null : put(offset, source, wallTimeNs);
    } finally {
      lock.unlock();
    }
  }

  /** Reads if the buffer knows all bytes. Else returns -1 and leaves {@code target} unchanged. */
  public int tryRead(long offset, ByteBuffer target) {
    lock.lock();
    try {
      if (!open || !extents.hasQueued()) {
        return -1;
      }
      long end = Math.min(size, offset + target.remaining());
      if (offset >= end) {
        return 0;
      }
      ByteBuffer held = extents.queued(offset, end);
      if (held != null) {
        target.put(held);
      } else if (hasAllData()) {
        byte[] bytes = new byte[(int) (end - offset)];
        overlay(offset, bytes);
        target.put(bytes);
      } else {
        return -1;
      }
      return (int) (end - offset);
    } finally {
      lock.unlock();
    }
  }

  /**
   * Sets times (utimens) if the buffer is open. The master gets them with the size, before the
   * lease is released. Returns false if the buffer is closed, or the request names another size.
   */
  public boolean trySetTimes(SetAttributes set, long wallTimeNs) {
    lock.lock();
    try {
      if (!open || sizeLeftToMembers || (set.hasSize() && set.getSize() != size)) {
        return false;
      }
      nextVersion();
      times.set(set, wallTimeNs, version);
      return true;
    } finally {
      lock.unlock();
    }
  }

  /** Whether the file was changed here since the master last had the newest times. */
  public boolean holdsTimes() {
    lock.lock();
    try {
      return times.isAnyHeld();
    } finally {
      lock.unlock();
    }
  }

  /** A segment of this file was written. The times of a large file are kept here, with its head. */
  public void onSegmentWritten(long wallTimeNs) {
    lock.lock();
    try {
      nextVersion();
      times.segmentWritten(wallTimeNs, version);
    } finally {
      lock.unlock();
    }
  }

  /** A large file has a new size or count of blocks, which its layout keeps. */
  public void onLayoutChanged() {
    lock.lock();
    try {
      lock.onChange();
    } finally {
      lock.unlock();
    }
  }

  /** The number of the newest write, for {@link #isReceived}. */
  public long lastWrite() {
    lock.lock();
    try {
      return extents.lastWrite();
    } finally {
      lock.unlock();
    }
  }

  public boolean isEmpty() {
    lock.lock();
    try {
      return extents.isEmpty();
    } finally {
      lock.unlock();
    }
  }

  /** Returns {@code master} with the size, blocks and times of the latest lease. */
  public Attributes withHeldValues(Attributes master) {
    lock.lock();
    try {
      Attributes.Builder attributes = master.toBuilder().setSize(size).setAllocated(blocks.bytes());
      times.overlay(master, attributes);
      return attributes.build();
    } finally {
      lock.unlock();
    }
  }

  // ---- the agent

  /** A lease was granted. The size and times that came with it are right. */
  public void granted(Attributes attributes, Token newToken, boolean exclusive) {
    lock.lock();
    try {
      size = attributes.getSize();
      receivedSize = size;
      times.clear(attributes);
      blocks.take(attributes);
      told = version;
      sizeLeftToMembers = false;
      owned = exclusive;
      wasOwned |= exclusive;
      if (exclusive) {
        token = newToken;
      }
    } finally {
      lock.unlock();
    }
  }

  /** A new file has its first lease. What was written before it stays (P18). */
  public void grantedFirst(Attributes attributes, Token newToken) {
    lock.lock();
    try {
      size = Math.max(size, attributes.getSize());
      receivedSize = attributes.getSize();
      owned = true;
      wasOwned = true;
      token = newToken;
    } finally {
      lock.unlock();
    }
  }

  /**
   * The lease goes on under a new token (P33). Settling has kept or undone each change that was
   * under way, and has replaced the values at the master.
   */
  public void retaken(Attributes settled, Token newToken) {
    lock.lock();
    try {
      receivedSize = settled.getSize();
      token = sizeLeftToMembers ? token : newToken;
      blocks.onReported(Convert.allocated(settled));
      nextVersion();
      times.onRetaken(version);
    } finally {
      lock.unlock();
    }
  }

  /** Dates the changes under a lease that was taken anew (P33). */
  public void onArrivingLate(Attributes settled, long wallTimeNs) {
    lock.lock();
    try {
      nextVersion();
      times.onArrivingLate(settled, wallTimeNs);
    } finally {
      lock.unlock();
    }
  }

  /**
   * Bytes were lost. The lease ends unclean, and the size on which the members settle is right.
   * This mount sends no more sizes and times to the master.
   */
  public void leaveSizeToMembers() {
    lock.lock();
    try {
      sizeLeftToMembers = true;
      token = Token.NONE;
    } finally {
      lock.unlock();
    }
  }

  /** Whether this mount no longer sends size and times to the master. */
  public boolean isSizeLeftToMembers() {
    lock.lock();
    try {
      return sizeLeftToMembers;
    } finally {
      lock.unlock();
    }
  }

  /** Whether this mount has had the exclusive lease. Not for a file that was only read. */
  public boolean wasOwned() {
    lock.lock();
    try {
      return wasOwned;
    } finally {
      lock.unlock();
    }
  }

  public boolean isOwned() {
    lock.lock();
    try {
      return owned;
    } finally {
      lock.unlock();
    }
  }

  /** The exclusive lease is gone. */
  public void onLeaseGone() {
    lock.lock();
    try {
      owned = false;
    } finally {
      lock.unlock();
    }
  }

  public void open() {
    lock.lock();
    try {
      open = true;
    } finally {
      lock.unlock();
    }
  }

  /** Refuses writes from now on. The bytes in the buffer stay. */
  public void close() {
    lock.lock();
    try {
      open = false;
    } finally {
      lock.unlock();
    }
  }

  /** Refuses writes from now on if the buffer is empty, in one atomic step. */
  public boolean closeIfEmpty() {
    lock.lock();
    try {
      if (!extents.isEmpty()) {
        return false;
      }
      open = false;
      return true;
    } finally {
      lock.unlock();
    }
  }

  /** As {@link #tryWrite}, for the agent, which knows that the lease is held. */
  public Written write(long offset, ByteBuffer source, long wallTimeNs) {
    lock.lock();
    try {
      return put(offset, source, wallTimeNs);
    } finally {
      lock.unlock();
    }
  }

  /** Whether there is an extent to send, even if it has to wait for one in flight. */
  public boolean hasRipe(long upTo) {
    lock.lock();
    try {
      return extents.hasRipe(upTo);
    } finally {
      lock.unlock();
    }
  }

  /**
   * Takes the next extents to send, which are in flight from now on. Null if there are none.
   *
   * @param upTo extents that are not full are taken if they began with this write or before
   */
  public ExtentBatch takeNext(long upTo) {
    lock.lock();
    try {
      return extents.takeNext(upTo);
    } finally {
      lock.unlock();
    }
  }

  /** Whether this batch, which is in flight, has all buffered bytes. */
  public boolean isAlone(ExtentBatch batch) {
    lock.lock();
    try {
      return extents.isAlone(batch);
    } finally {
      lock.unlock();
    }
  }

  /** The members have received the extents, or they are lost. Frees their memory. */
  public void flushed(ExtentBatch batch) {
    lock.lock();
    try {
      extents.flushed(batch);
      if (!sizeLeftToMembers) {
        receivedSize = Math.max(receivedSize, batch.end());
      }
    } finally {
      lock.unlock();
    }
  }

  /** Whether the members have received everything up to that write, or it is lost. */
  public boolean isReceived(long write) {
    lock.lock();
    try {
      return extents.isReceived(write);
    } finally {
      lock.unlock();
    }
  }

  /**
   * Drops the queued bytes and refuses writes. Returns how many bytes of memory that frees. Extents
   * in flight end by themselves.
   */
  public long drop() {
    lock.lock();
    try {
      open = false;
      return extents.drop();
    } finally {
      lock.unlock();
    }
  }

  /**
   * Copies the buffered bytes of a range to {@code target}. Returns the missing parts, up to the
   * end of the file.
   *
   * @param target as long as the range, which begins at {@code offset}
   */
  public Gaps overlay(long offset, byte[] target) {
    lock.lock();
    try {
      Gaps gaps = new Gaps(offset, Math.min(size, offset + target.length));
      extents.overlay(offset, target, gaps);
      return gaps;
    } finally {
      lock.unlock();
    }
  }

  /** A copy of the file; null if it is larger than this, or the buffer does not know a byte. */
  public @Nullable ByteString copyWhole(int bytesMax) {
    lock.lock();
    try {
      if (size > bytesMax) {
        return null;
      }
      byte[] bytes = new byte[(int) size];
      boolean whole = overlay(0, bytes).missing().isEmpty() || hasAllData();
      return whole ? UnsafeByteOperations.unsafeWrap(bytes) : null;
    } finally {
      lock.unlock();
    }
  }

  public boolean overlaps(long offset, long end) {
    lock.lock();
    try {
      return extents.overlaps(offset, end);
    } finally {
      lock.unlock();
    }
  }

  /** Returns how many bytes of the range the file has, if none of them is buffered; else -1. */
  public int unbuffered(long offset, int length) {
    lock.lock();
    try {
      int count = (int) Math.max(0, Math.min(length, size - offset));
      return count > 0 && extents.overlaps(offset, offset + count) ? -1 : count;
    } finally {
      lock.unlock();
    }
  }

  public long size() {
    lock.lock();
    try {
      return size;
    } finally {
      lock.unlock();
    }
  }

  /** The size without the bytes that some member has yet to confirm. */
  public long receivedSize() {
    lock.lock();
    try {
      return receivedSize;
    } finally {
      lock.unlock();
    }
  }

  /** The members have resized the file, or made holes in it. That bypassed the buffer. */
  public void reshaped(long newSize, long wallTimeNs) {
    lock.lock();
    try {
      size = newSize;
      receivedSize = newSize;
      blocks.reshape();
      nextVersion();
      bytesVersion = version;
      times.written(wallTimeNs, version);
    } finally {
      lock.unlock();
    }
  }

  /** The members have received a write that bypassed the buffer. */
  public void written(long from, long to, long wallTimeNs) {
    lock.lock();
    try {
      onWritten(from, to, wallTimeNs);
      receivedSize = Math.max(receivedSize, to);
    } finally {
      lock.unlock();
    }
  }

  /** The bytes of all blocks that hold data. */
  public long allocated() {
    lock.lock();
    try {
      return blocks.bytes();
    } finally {
      lock.unlock();
    }
  }

  /** By how much {@link #allocated} has grown since it was last sent to the master. */
  public long unreportedBytes() {
    lock.lock();
    try {
      return owned ? blocks.unreportedBytes() : 0;
    } finally {
      lock.unlock();
    }
  }

  /** The blocks in the buffer of which only the members know whether they are new. */
  public long doubtfulBytes() {
    lock.lock();
    try {
      return owned ? blocks.doubtfulBytes() : 0;
    } finally {
      lock.unlock();
    }
  }

  /** The most that a write adds to the blocks of the file. An offset of -1 is its end. */
  public long addedAtMost(long offset, long length) {
    lock.lock();
    try {
      long at = offset < 0 ? size : offset;
      Range range = new Range(at, at + length);
      return owned ? blocks.addedAtMost(range) : range.blocks().length();
    } finally {
      lock.unlock();
    }
  }

  /** What to ask the members along with a write, which comes from the buffer or bypasses it. */
  public BlockCount beforeWrite(List<Range> ranges, boolean buffered) {
    lock.lock();
    try {
      return blocks.beforeWrite(ranges, buffered);
    } finally {
      lock.unlock();
    }
  }

  /** The members have filled these blocks. */
  public void onFilled(BlockCount count) {
    lock.lock();
    try {
      if (blocks.onFilled(count, size)) {
        nextVersion();
      }
    } finally {
      lock.unlock();
    }
  }

  /**
   * The members have freed these blocks, and all from {@code end} on. {@link #reshaped} follows.
   */
  public void onFreed(BlockCount count, long end) {
    lock.lock();
    try {
      blocks.onFreed(count, end, size);
    } finally {
      lock.unlock();
    }
  }

  /** This update is being sent to the master. */
  public void onReported(RefreshInodes.Update update) {
    lock.lock();
    try {
      blocks.onReported(update.getAllocated());
    } finally {
      lock.unlock();
    }
  }

  /** The state for {@link #learnAllocated}, taken when the members are asked. */
  public long blocksState() {
    lock.lock();
    try {
      return extents.isEmpty() ? blocks.state() : HeldBlocks.UNSETTLED;
    } finally {
      lock.unlock();
    }
  }

  /**
   * The members have this many bytes of data. Ignored without the lease: other sessions may keep
   * what the master said before.
   */
  public void learnAllocated(long state, long bytes) {
    lock.lock();
    try {
      if (owned && !sizeLeftToMembers && blocks.learn(state, bytes, size)) {
        nextVersion();
      }
    } finally {
      lock.unlock();
    }
  }

  /** The master has set size or times itself: its values hold until the next write. */
  public void setByMaster(SetAttributes change, Attributes attributes) {
    lock.lock();
    try {
      size = attributes.getSize();
      times.setByMaster(change, attributes);
      blocks.take(attributes);
      told = version;
    } finally {
      lock.unlock();
    }
  }

  /** Whether an application chose an mtime that this mount has yet to tell the master. */
  public boolean hasUntoldMtime() {
    lock.lock();
    try {
      return !sizeLeftToMembers && times.hasUntoldChoice();
    } finally {
      lock.unlock();
    }
  }

  /**
   * Whether the times are durable only once the master has them. That is so for times that an
   * application has set, and for the first write after it chose an mtime.
   */
  public boolean timesNeedMaster() {
    lock.lock();
    try {
      return !sizeLeftToMembers && times.needMaster();
    } finally {
      lock.unlock();
    }
  }

  /** The size and times that the master does not know yet, or null. */
  public RefreshInodes.Update untold() {
    lock.lock();
    try {
      if (told == version || sizeLeftToMembers) {
        return null;
      }
      RefreshInodes.Update.Builder update =
          RefreshInodes.Update.newBuilder()
              .setInode(inode)
              .setToken(Convert.message(token))
              .setSize(size)
              .setAllocated(blocks.bytes());
      times.tell(update);
      return update.build();
    } finally {
      lock.unlock();
    }
  }

  /** Rises with each change that this mount makes to the bytes, size or times of the file. */
  public long version() {
    lock.lock();
    try {
      return version;
    } finally {
      lock.unlock();
    }
  }

  /** Rises with each change that this mount makes to the bytes or size of the file. */
  public long bytesVersion() {
    return bytesVersion;
  }

  /** The master knows size and times as they were at that version. */
  public void told(long toldVersion) {
    lock.lock();
    try {
      told = Math.max(told, toldVersion);
      times.told(told);
    } finally {
      lock.unlock();
    }
  }

  /** Whether no byte of the file has left the buffer, so that each gap is a hole. */
  @GuardedBy("lock")
  private boolean hasAllData() {
    return open && receivedSize == 0 && !sizeLeftToMembers;
  }

  @GuardedBy("lock")
  private void nextVersion() {
    version++;
    lock.onChange();
  }

  @GuardedBy("lock")
  private Written put(long offset, ByteBuffer source, long wallTimeNs) {
    long start = offset < 0 ? size : offset;
    long end = start + source.remaining();
    Written written = extents.put(start, source);
    if (end > start) {
      onWritten(start, end, wallTimeNs);
    }
    return written;
  }

  @GuardedBy("lock")
  private void onWritten(long from, long to, long wallTimeNs) {
    size = Math.max(size, to);
    blocks.write(new Range(from, to));
    nextVersion();
    bytesVersion = version;
    times.written(wallTimeNs, version);
  }
}
