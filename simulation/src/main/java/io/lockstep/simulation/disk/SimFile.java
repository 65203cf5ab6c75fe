package io.lockstep.simulation.disk;

import io.lockstep.core.Range;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.List;
import java.util.Random;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * The bytes of one file: as programs see them, as they are durable on the disk, and the changes
 * between the two. Confined to the thread of the simulation.
 */
final class SimFile implements SimFileSystem.Node {
  private static final int PAGE_BYTES = SharedPages.PAGE_BYTES;

  /** The bytes of a range that was returned to the disk. */
  static final byte SPOILED = -1;

  /** A write, or a truncation (no bytes). Immutable. */
  private static final class Change {
    private final long offset;
    private final byte[] bytes;

    /** A channel can extend a file only by a zero, which stands for ftruncate(2). */
    private boolean onlyExtends;

    Change(long offset, byte[] bytes) {
      this.offset = offset;
      this.bytes = bytes;
    }
  }

  private static final byte[] HOLE = new byte[PAGE_BYTES];
  private static final byte[] SPOILED_PAGE = new byte[PAGE_BYTES];

  static {
    Arrays.fill(SPOILED_PAGE, SPOILED);
  }

  private final SimDisk disk;
  private SharedPages current = new SharedPages();
  private SharedPages durable = new SharedPages();
  private final List<Change> unsynced = new ArrayList<>();

  /** Pages that were ever written: the others are holes, of which a disk stores nothing. */
  private final BitSet written = new BitSet();

  /** Pages that cannot be read until they are written whole, or freed. */
  private final BitSet bad = new BitSet();

  private boolean locked;
  private boolean syncFailed;

  SimFile(SimDisk disk) {
    this.disk = disk;
  }

  /** A file that has these bytes durably: those that programs see, or only those on the disk. */
  SimFile copy(boolean withUnsynced) {
    SimFile copy = new SimFile(disk);
    copy.current = (withUnsynced ? current : durable).copy();
    copy.durable = copy.current.copy();
    copy.written.or(written);
    return copy;
  }

  int size() {
    return current.length();
  }

  byte[] peek(int bytesMax) {
    return current.get(0, Math.min(bytesMax, current.length()));
  }

  boolean tryLock() {
    boolean free = !locked;
    locked = true;
    return free;
  }

  void unlock() {
    locked = false;
  }

  int write(ByteBuffer source, long offset) throws IOException {
    disk.onOperation();
    byte[] bytes = new byte[source.remaining()];
    readPageCutAt(Math.min(offset, current.length()));
    readPageCutAt(offset + bytes.length);
    disk.beforeWrite();
    disk.take(Math.max(0, offset + bytes.length - current.length()));
    mend(new Range(offset, offset + bytes.length));
    source.get(bytes);
    disk.onWrite(bytes.length);
    Change change = new Change(offset, bytes);
    change.onlyExtends = bytes.length == 1 && bytes[0] == 0 && offset >= current.length();
    apply(current, change, offset, offset + bytes.length);
    unsynced.add(change);
    if (bytes.length > 1) {
      // One byte at the end is how a file is extended with a hole.
      written.set((int) offset / PAGE_BYTES, (int) (offset + bytes.length - 1) / PAGE_BYTES + 1);
    }
    return bytes.length;
  }

  void truncate(long size) throws IOException {
    disk.onOperation();
    if (size < current.length()) {
      readPageCutAt(size);
      mend(new Range(size, Long.MAX_VALUE));
      disk.take(size - current.length());
      current.resize((int) size);
      unsynced.add(new Change(size, null));
      int kept = (int) (size + PAGE_BYTES - 1) / PAGE_BYTES;
      written.clear(kept, Math.max(kept, written.length()));
    }
  }

  /** Makes the sector at this offset bad. False if the disk stores nothing there. */
  boolean breakSector(int offset) {
    boolean stored =
        offset < Math.min(current.length(), durable.length()) && written.get(offset / PAGE_BYTES);
    if (stored) {
      bad.set(offset / PAGE_BYTES);
    }
    return stored;
  }

  int badSectors() {
    return bad.cardinality();
  }

  boolean hasBadSector(Range bytes) {
    return !bad.isEmpty() && bad.stream().anyMatch(page -> page(page).overlaps(bytes));
  }

  private static Range page(long index) {
    return new Range(index * PAGE_BYTES, (index + 1) * PAGE_BYTES);
  }

  /** The kernel reads a page before it changes a part of it. */
  private void readPageCutAt(long offset) throws IOException {
    if (offset % PAGE_BYTES != 0 && bad.get((int) (offset / PAGE_BYTES))) {
      throw disk.onBadSector();
    }
  }

  private void mend(Range bytes) {
    for (int at = bad.nextSetBit(0); at >= 0; at = bad.nextSetBit(at + 1)) {
      bad.set(at, page(at).offset() < bytes.offset() || page(at).end() > bytes.end());
    }
  }

  int read(ByteBuffer target, long offset) throws IOException {
    if (offset >= current.length()) {
      return -1;
    }
    int count = (int) Math.min(target.remaining(), current.length() - offset);
    if (hasBadSector(new Range(offset, offset + count))) {
      throw disk.onBadSector();
    }
    current.read(target, (int) offset, count);
    disk.onRead(count);
    return count;
  }

  void sync() throws IOException {
    disk.onSync();
    if (disk.takeSyncFailure(this)) {
      // The pages are marked clean: later syncs succeed, but the bytes never reach the disk. A
      // truncation does, because it is a record in the journal of the filesystem, not a page.
      unsynced.removeIf(change -> change.bytes != null && !change.onlyExtends);
      syncFailed = true;
      throw new IOException("Input/output error");
    }
    for (Change change : unsynced) {
      applyWhole(durable, change);
    }
    unsynced.clear();
  }

  /** As on ext4, the length that a failed write has given the file stays. */
  void dropCleanPages(List<Range> ranges) {
    if (!syncFailed) {
      return;
    }
    SharedPages stored = durable.copy();
    for (Change change : unsynced) {
      applyWhole(stored, change);
    }
    if (stored.length() < current.length()) {
      stored.resize(current.length());
      unsynced.add(new Change(current.length(), null));
    }
    for (Range range : ranges) {
      Range part = range.narrowedTo(0, current.length());
      if (!part.isEmpty()) {
        byte[] bytes = stored.get((int) part.offset(), (int) part.length());
        current.write((int) part.offset(), bytes, 0, bytes.length);
      }
    }
  }

  void onDeleted() throws IOException {
    disk.take(-current.length());
  }

  /**
   * Keeps some of the unsynced changes. Truncations and new blocks are records in the journal of
   * the filesystem, which is kept in order. So if a truncation is lost, so are all later ones, and
   * all that was written behind them.
   */
  void onPowerLost(Random random) {
    long lostFrom = Long.MAX_VALUE;
    for (Change change : unsynced) {
      if (change.bytes == null) {
        if (random.nextBoolean() && lostFrom == Long.MAX_VALUE) {
          applyWhole(durable, change);
        } else {
          lostFrom = Math.min(lostFrom, change.offset);
        }
        continue;
      }
      for (long[] piece : SimDisk.keptSectors(random, change.offset, change.bytes.length)) {
        if (piece[0] < lostFrom) {
          apply(durable, change, piece[0], Math.min(piece[1], lostFrom));
        }
      }
    }
    unsynced.clear();
    current = durable.copy();
    locked = false;
    // A page whose only write was lost is a hole again.
    written.clear();
    for (int at = 0; at < durable.length(); at += PAGE_BYTES) {
      written.set(at / PAGE_BYTES, !durable.hasOnlyZeros(at / PAGE_BYTES));
    }
  }

  /** Overwrites a range at once, durably, and whatever faults the disk has. */
  void spoil(Range range) {
    mend(range);
    fill(range, SPOILED_PAGE);
  }

  void zeroPage(Random random) {
    zeroPage(random.nextInt(current.length()) / PAGE_BYTES * PAGE_BYTES);
  }

  void zeroPage(int offset) {
    fill(new Range(offset, (long) offset + PAGE_BYTES), HOLE);
  }

  private void fill(Range range, byte[] page) {
    for (SharedPages bytes : List.of(current, durable)) {
      int end = (int) Math.min(range.end(), bytes.length());
      for (int at = (int) Math.min(range.offset(), end); at < end; at += PAGE_BYTES) {
        bytes.write(at, page, 0, Math.min(PAGE_BYTES, end - at));
      }
    }
  }

  void loseTail(Random random) {
    current.resize(random.nextInt(current.length()));
    durable = current.copy();
  }

  boolean flipBit(Random random) {
    return tryFlipBit(random.nextInt(Math.max(1, Math.min(current.length(), durable.length()))));
  }

  /** False if the disk does not store this byte. */
  boolean tryFlipBit(int at) {
    boolean stored = at < durable.length() && written.get(at / PAGE_BYTES);
    if (!stored || current.get(at, 1)[0] != durable.get(at, 1)[0]) {
      return false;
    }
    flipBit(at);
    return true;
  }

  void flipBit(int at) {
    byte[] flipped = {(byte) (current.get(at, 1)[0] ^ 1 << at % Byte.SIZE)};
    current.write(at, flipped, 0, 1);
    durable.write(at, flipped, 0, 1);
  }

  /** A range as programs see it, and as it is on the disk, where the file has all of it. */
  Stream<byte[]> versions(int offset, int length) {
    return Stream.of(current, durable)
        .filter(bytes -> offset + length <= bytes.length())
        .map(bytes -> bytes.get(offset, length));
  }

  /** The offsets of the durable pages that begin with these bytes. */
  IntStream pagesWith(byte[] start) {
    int last = Math.min(current.length(), durable.length()) - start.length;
    return IntStream.iterate(0, at -> at <= last, at -> at + PAGE_BYTES)
        .filter(at ->
            Stream.of(current, durable)
                .allMatch(bytes -> Arrays.equals(bytes.get(at, start.length), start)));
  }

  private static void applyWhole(SharedPages to, Change change) {
    if (change.bytes == null) {
      to.resize((int) change.offset);
    } else {
      apply(to, change, change.offset, change.offset + change.bytes.length);
    }
  }

  /** The part [from, end) of the change. */
  private static void apply(SharedPages to, Change change, long from, long end) {
    to.write((int) from, change.bytes, (int) (from - change.offset), (int) (end - from));
  }
}
