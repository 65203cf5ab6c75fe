package io.lockstep.storage.store;

import io.lockstep.core.Check;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Limits;
import io.lockstep.core.Outcome;
import io.lockstep.core.Range;
import io.lockstep.core.RangeSet;
import io.lockstep.storage.marks.Regions;
import io.lockstep.storage.rows.DbBatch;
import io.lockstep.storage.rows.ObjectKey;
import io.lockstep.storage.rows.ReplicaDb;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.BitSet;
import java.util.HashMap;
import java.util.Map;
import java.util.OptionalInt;
import java.util.function.BiPredicate;
import java.util.function.IntConsumer;

/**
 * Keeps the CRC32C of each 4 KiB block of one object, as far as it is known. For the checksum, a
 * last block that is not full is filled up with zeros.
 *
 * <p>While the object is written, the checksums are kept in memory. They are stored after the data
 * is durable, in the batch that clears the dirty mark, in groups of 256 blocks. Stored checksums of
 * the regions that an earlier run left marked may be older than the data. They refuse no block, and
 * only serve as evidence in a vote ({@link UnverifiedBlocks}).
 *
 * <pre>
 * u8 version = 1   u8 zero   u16 count of blocks   count x u32 CRC32C   bits of the known ones, lowest first
 * </pre>
 *
 * <p>Confined to the disk agent of its object.
 */
final class BlockSums {
  static final int GROUP_BLOCKS = 256;

  private static final long GROUP_BYTES = (long) GROUP_BLOCKS * Limits.BLOCK_BYTES;
  private static final byte VERSION = 1;
  private static final int HEADER_BYTES = 4;

  private static final class Group {
    final int[] sums = new int[GROUP_BLOCKS];
    final BitSet known = new BitSet(GROUP_BLOCKS);
    boolean modified;
  }

  private final ReplicaDb db;
  private final ObjectKey key;
  private final Map<Integer, Group> groups = new HashMap<>();

  /** Groups, by number, whose stored rows must not be used. The next flush removes them. */
  private final BitSet voided = new BitSet(0);

  /** Stored rows from this group on are void, too. */
  private int voidFrom = Integer.MAX_VALUE;

  private final RangeSet doubted = new RangeSet();
  private int modifiedCount;
  private final IntConsumer onGroups;

  /**
   * @param onGroups called with the change of the number of groups in memory
   */
  BlockSums(ReplicaDb db, ObjectKey key, IntConsumer onGroups) {
    this.db = db;
    this.key = key;

    this.onGroups = onGroups;
  }

  boolean isModified() {
    return modifiedCount > 0;
  }

  /** Drops groups that can be read again. */
  void trim() {
    removeGroups((_, group) -> !group.modified);
  }

  private void removeGroups(BiPredicate<Integer, Group> gone) {
    int before = groups.size();
    groups
        .entrySet()
        .removeIf(entry -> {
          boolean remove = gone.test(entry.getKey(), entry.getValue());
          modifiedCount -= remove && entry.getValue().modified ? 1 : 0;
          return remove;
        });
    onGroups.accept(groups.size() - before);
  }

  /** Whether the checksum of this block is known. */
  boolean isKnown(long block) throws IOException, Outcome {
    return group(block).known.get((int) (block % GROUP_BLOCKS));
  }

  boolean isLoaded(long block) {
    return groups.containsKey((int) (block / GROUP_BLOCKS));
  }

  int sum(long block) throws IOException, Outcome {
    return group(block).sums[(int) (block % GROUP_BLOCKS)];
  }

  /** The bytes that were {@link #distrust(Regions) distrusted}, and not checked since. */
  RangeSet doubted() {
    return doubted;
  }

  /** The checksum in the stored row, even if that is void. */
  OptionalInt stored(long block) throws IOException, Outcome {
    Group group = new Group();
    byte[] row = db.sums(key, Math.toIntExact(block / GROUP_BLOCKS));
    if (row != null) {
      decode(row, group);
    }
    int index = (int) (block % GROUP_BLOCKS);
    return group.known.get(index) ? OptionalInt.of(group.sums[index]) : OptionalInt.empty();
  }

  /** Whether the group of this block knows no other checksum. */
  boolean groupHasOnly(long block, int sum) throws IOException, Outcome {
    Group group = group(block);
    return group.known.stream().allMatch(index -> group.sums[index] == sum);
  }

  void put(long block, int sum) throws IOException, Outcome {
    Group group = group(block);
    int index = (int) (block % GROUP_BLOCKS);
    group.sums[index] = sum;
    group.known.set(index);
    modify(group);
  }

  /** Forgets the checksum of a changed block. */
  void forget(long block) throws IOException, Outcome {
    Group group = group(block);
    group.known.clear((int) (block % GROUP_BLOCKS));
    modify(group);
  }

  /** Forgets the blocks from this one on, because the object was truncated. */
  void cut(long blocks) throws IOException, Outcome {
    int index = (int) (blocks % GROUP_BLOCKS);
    int from = Math.toIntExact(blocks / GROUP_BLOCKS) + (index == 0 ? 0 : 1);
    if (index != 0) {
      Group group = group(blocks);
      group.known.clear(index, GROUP_BLOCKS);
      modify(group);
    }
    removeGroups((number, _) -> number >= from);
    voidFrom = Math.min(voidFrom, from);
  }

  /** Stores all changed checksums. Their data is durable now. */
  void flush(DbBatch batch) {
    for (int from = voided.nextSetBit(0); from >= 0; ) {
      int to = voided.nextClearBit(from);
      batch.removeSomeSums(key, from, to);
      from = voided.nextSetBit(to);
    }
    if (voidFrom != Integer.MAX_VALUE) {
      batch.removeSums(key, voidFrom);
    }
    voided.clear();
    voidFrom = Integer.MAX_VALUE;
    spill(batch);
  }

  /** Stores the changed groups to free their memory. Other void rows stay, as evidence. */
  void spill(DbBatch batch) {
    if (modifiedCount == 0) {
      return;
    }
    for (Map.Entry<Integer, Group> entry : groups.entrySet()) {
      if (entry.getValue().modified) {
        entry.getValue().modified = false;
        if (entry.getKey() >= voidFrom) {
          voided.set(voidFrom, entry.getKey());
          voidFrom = entry.getKey() + 1;
        }
        voided.clear(entry.getKey());
        batch.putSums(key, entry.getKey(), encode(entry.getValue()));
      }
    }
    modifiedCount = 0;
  }

  /** Forgets all checksums, in memory and stored. */
  void distrust() {
    removeGroups((_, _) -> true);
    voidFrom = 0;
  }

  /** Forgets the checksums of these bytes. */
  void distrust(Regions regions) {
    regions.ranges().forEach(doubted::add);
    removeGroups((number, _) -> regions.covers(number * GROUP_BYTES, (number + 1) * GROUP_BYTES));
    for (Range range : regions.ranges()) {
      long from = range.offset() / Limits.BLOCK_BYTES;
      long wholeFrom = from + Math.floorMod(-from, GROUP_BLOCKS);
      if (range.end() > Limits.FILE_BYTES_MAX) {
        distrustInGroup(from, wholeFrom);
        voidFrom = Math.min(voidFrom, (int) (wholeFrom / GROUP_BLOCKS));
        return;
      }
      long to = blocks(range.end());
      long wholeTo = Math.max(wholeFrom, to - to % GROUP_BLOCKS);
      distrustInGroup(from, Math.min(to, wholeFrom));
      voided.set((int) (wholeFrom / GROUP_BLOCKS), (int) (wholeTo / GROUP_BLOCKS));
      distrustInGroup(wholeTo, to);
    }
  }

  private void distrustInGroup(long fromBlock, long toBlock) {
    try {
      for (long block = fromBlock; block < toBlock; block++) {
        forget(block);
      }
    } catch (IOException | Outcome _) {
      // A row that cannot be read has no checksum worth keeping.
      voided.set((int) (fromBlock / GROUP_BLOCKS));
    }
  }

  private void modify(Group group) {
    if (!group.modified) {
      group.modified = true;
      modifiedCount++;
    }
  }

  private Group group(long block) throws IOException, Outcome {
    Check.that(block >= 0, "block %d of object %s", block, key);
    int number = Math.toIntExact(block / GROUP_BLOCKS);
    Group group = groups.get(number);
    if (group == null) {
      onGroups.accept(1);
      group = new Group();
      byte[] stored = voided.get(number) || number >= voidFrom ? null : db.sums(key, number);
      if (stored != null) {
        decode(stored, group);
      }
      groups.put(number, group);
    }
    return group;
  }

  private static byte[] encode(Group group) {
    int count = group.known.length();
    byte[] bits = group.known.toByteArray();
    ByteBuffer bytes = ByteBuffer.allocate(HEADER_BYTES + count * 4 + bits.length);
    bytes.put(VERSION).put((byte) 0).putShort((short) count);
    for (int i = 0; i < count; i++) {
      bytes.putInt(group.known.get(i) ? group.sums[i] : 0);
    }
    return bytes.put(bits).array();
  }

  private void decode(byte[] stored, Group group) throws Outcome {
    ByteBuffer bytes = ByteBuffer.wrap(stored);
    int version = stored.length < HEADER_BYTES ? -1 : bytes.get();
    if (version != VERSION) {
      throw new Outcome(
          ErrorCode.CORRUPT, "the checksums of object " + key + " have format " + version);
    }
    bytes.get();
    int count = bytes.getShort();
    if (count < 0 || count > GROUP_BLOCKS || bytes.remaining() != count * 4 + (count + 7) / 8) {
      throw new Outcome(
          ErrorCode.CORRUPT, "the checksums of object " + key + " are cut: " + stored.length);
    }
    for (int i = 0; i < count; i++) {
      group.sums[i] = bytes.getInt();
    }
    group.known.or(BitSet.valueOf(bytes));
  }

  /** The number of blocks that {@code bytes} fill, including a last one that is not full. */
  static long blocks(long bytes) {
    return (bytes + Limits.BLOCK_BYTES - 1) / Limits.BLOCK_BYTES;
  }
}
