package io.lockstep.storage.rows;

import java.nio.ByteBuffer;
import java.util.List;

/**
 * The keys of a daemon's RocksDB: one letter, then big-endian numbers, so that keys are ordered by
 * inode.
 *
 * <pre>
 * 'R' u64 set                                      registry record
 * 'C' u64 set                                      adopted configuration (SetConfigMessage)
 * 'P' u64 set                                      u64 inode: up to it, a heal has compared all
 * 'Q' u64 set                                      u64 ms since 1970: the last complete scrub
 * 'K' u64 set                                      how far a scrub is (ScrubPosition)
 * 'Y' u64 set                                      u64: for whom that scrub is a ScrubProof
 * 'O' u64 set  u64 inode                           marks (MarksFormat)
 * 'M' u64 set  u64 inode                           there are marks: the index of 'O'
 * 'S' u64 set  u64 inode  u32 layer  u32 group     checksums (BlockSums)
 * 'A' u64 set  u64 inode                           what fallocate has reserved (ReservedSpace)
 * 'I' u64 set  u64 inode                           the bytes of an inline object (InlineRows)
 * 'E' u64 set  u64 inode  u64 block                its repair may not be durable (RepairIntents)
 * 'H' u64 set  u64 inode                           a block that a repair has freed (FreedBlock)
 * 'L' u64 set  u64 inode                           header of a block map (MapFormat)
 * 'B' u64 set  u64 inode  u32 group                group of a block map (MapFormat)
 * 'F' u64 set  u64 family  u64 inode               the object is in the family: the index of 'L'
 * 'N' u64 zero                                     u64: the last series of layer numbers
 * 'N' u64 one                                      u64: the last series of row versions
 * 'T' u64 set  u64 inode                           the 'T' key of its origin (SharedRows)
 * 'U' origin  u64 set  u64 inode                   the object is a dependent: the index of 'T'
 * 'X' u64 set  u64 inode  u8 kind  u32 group       which versions of 'S' or 'B' it has (RowPage)
 * 'V' u64 version  u32 group                       a version of a row 'S' or 'B'
 * 'G' origin  u64 number  u8 kind  u32 group       versions that an object has dropped (RowPage)
 * 'Z' u64 counter                                  u64: synced batches (BatchTally); level 7
 * 'W'                                              never stored: deleted to have the log synced
 * </pre>
 *
 * <p>Immutable.
 */
public final class DbKeys {
  static final byte RECORD = 'R';
  static final byte CONFIG = 'C';
  static final byte COMPARED = 'P';
  static final byte SCRUBBED = 'Q';
  static final byte SCRUBBING = 'K';
  static final byte PROVING = 'Y';
  static final byte MARKS = 'O';
  static final byte MARKED = 'M';
  static final byte SUMS = 'S';
  public static final byte RESERVED = 'A';
  public static final byte INLINE = 'I';
  static final byte REPAIRING = 'E';
  public static final byte FREED = 'H';
  public static final byte LAYERED = 'L';
  public static final byte MAP = 'B';
  public static final byte FAMILY = 'F';
  public static final byte SERIES = 'N';
  static final byte ORIGIN = 'T';
  static final byte DEPENDENT = 'U';
  static final byte PAGE = 'X';
  static final byte VERSION = 'V';
  static final byte DROPPED = 'G';
  static final byte TALLY = 'Z';
  static final byte NOTHING = 'W';

  /** The kinds of rows that objects have and never share. */
  static final List<Byte> OF_OBJECTS =
      List.of(MARKS, MARKED, LAYERED, FAMILY, RESERVED, INLINE, REPAIRING, FREED);

  private static final int HEAD_LAYER = 0;

  private DbKeys() {}

  public static byte[] ofSet(byte kind, long set) {
    return ByteBuffer.allocate(9).put(kind).putLong(set).array();
  }

  /** A key before all keys of this kind. */
  public static byte[] first(byte kind) {
    return new byte[] {kind};
  }

  /** A key after all keys of this kind. */
  public static byte[] behind(byte kind) {
    return new byte[] {(byte) (kind + 1)};
  }

  /** A key after all keys of this kind and set. */
  public static byte[] behindSet(byte kind, long set) {
    return set == -1 ? behind(kind) : ofSet(kind, set + 1);
  }

  public static byte[] ofObject(byte kind, ObjectKey key) {
    return ByteBuffer.allocate(17).put(kind).putLong(key.set()).putLong(key.inode()).array();
  }

  /** A key after that of this object and all keys that begin with it. */
  public static byte[] behindObject(byte kind, ObjectKey key) {
    return key.inode() == -1
        ? behindSet(kind, key.set())
        : ofObject(kind, new ObjectKey(key.set(), key.inode() + 1));
  }

  static byte[] ofSums(ObjectKey key, int group) {
    return ByteBuffer.allocate(25)
        .put(SUMS)
        .putLong(key.set())
        .putLong(key.inode())
        .putInt(HEAD_LAYER)
        .putInt(group)
        .array();
  }

  static byte[] ofRepairing(ObjectKey key, long block) {
    return ByteBuffer.allocate(25).put(ofObject(REPAIRING, key)).putLong(block).array();
  }

  /** The block in a key of {@link #ofRepairing}. */
  static long block(byte[] key) {
    return ByteBuffer.wrap(key).getLong(17);
  }

  public static byte[] ofMap(ObjectKey key, int group) {
    return ByteBuffer.allocate(21).put(ofObject(MAP, key)).putInt(group).array();
  }

  /** The key of a row of checksums or of a map. */
  static byte[] ofGroup(byte kind, ObjectKey key, int group) {
    return kind == SUMS ? ofSums(key, group) : ofMap(key, group);
  }

  static boolean isOfGroup(byte[] key) {
    return key.length > 17 && (key[0] == SUMS || key[0] == MAP);
  }

  /** The group with which a key ends. */
  public static int group(byte[] key) {
    return ByteBuffer.wrap(key).getInt(key.length - Integer.BYTES);
  }

  /** The same for the end of a range, which may be behind the object. */
  static int endGroup(byte[] key) {
    return isOfGroup(key) ? group(key) : Integer.MAX_VALUE;
  }

  static byte[] ofVersion(long version, int group) {
    return ByteBuffer.allocate(13).put(VERSION).putLong(version).putInt(group).array();
  }

  static byte[] ofDropped(ObjectKey origin, long number) {
    return ByteBuffer.allocate(25).put(ofObject(DROPPED, origin)).putLong(number).array();
  }

  static byte[] ofDependent(ObjectKey origin, ObjectKey dependent) {
    ByteBuffer key = ByteBuffer.allocate(33).put(ofObject(DEPENDENT, origin));
    return key.putLong(dependent.set()).putLong(dependent.inode()).array();
  }

  static ObjectKey dependent(byte[] key) {
    return new ObjectKey(ByteBuffer.wrap(key).getLong(17), ByteBuffer.wrap(key).getLong(25));
  }

  public static ObjectKey object(byte[] key) {
    return new ObjectKey(set(key), inode(key));
  }

  public static byte[] ofRelative(Family family, long inode) {
    ByteBuffer key = ByteBuffer.allocate(25).put(ofSet(FAMILY, family.set()));
    return key.putLong(family.id()).putLong(inode).array();
  }

  public static long relative(byte[] key) {
    return ByteBuffer.wrap(key).getLong(17);
  }

  static long set(byte[] key) {
    return ByteBuffer.wrap(key).getLong(1);
  }

  static long inode(byte[] key) {
    return ByteBuffer.wrap(key).getLong(9);
  }
}
