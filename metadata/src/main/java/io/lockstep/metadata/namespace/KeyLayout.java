package io.lockstep.metadata.namespace;

import com.google.protobuf.ByteString;
import io.lockstep.metadata.kv.Keys;
import java.nio.ByteBuffer;

/**
 * The format of the namespace in the store, version 1. Numbers are big-endian, so that keys sort by
 * them. Names are raw bytes at the end of their key.
 *
 * <pre>
 *   00                            -> "lockstep" 0 | u32 format version
 *   01 | inode                    -> InodeRecord (protobuf, carries a format number)
 *   02 | directory | name         -> inode | u8 type | position        one get finds a name
 *   03 | directory | position     -> inode | u8 type | name            one scan lists a directory
 *   04 | inode | directory | name -> ""                                where an inode has its names
 *   05 | inode | xattr name       -> value
 *   06 | inode                    -> since when (ns) | bytes           orphan: nlink is 0
 *   07 | set | inode              -> ""                                regular files of a set
 *   08 | volume                   -> inodes | bytes [| inodes | bytes] usage [, exempt from the quota]
 *   09                            -> the next inode id
 *   0a | snapshot | key           -> 0 = absent, or 1 | value          kept row: see {@link SnapshotRowVersions}
 *   0b | inode                    -> KeptObjectRecord                  only as a kept row
 *   0c | inode                    -> KeptObjectRecord                  the same: see {@link Replacements}
 *   0d | volume | inode           -> KeptObjectRecord                  twins: see {@link Cloning}
 *   0e | inode                    -> ""                                may have a rest: see {@link SegmentTruncation}
 *   0f | volume | inode           -> ""                                see {@link VolumeInodes}
 *   10                            -> inode, or "" = none               from it on, 0f may lack inodes
 *   11 | volume                   -> LedgerRecord                      see {@link Ledger}
 *   12 | volume | account         -> AccountRecord
 *   13 | volume | directory       -> position                          to be tagged: see {@link Tagging}
 *   14                            -> the last tag
 *   80 .. ff                         belong to the catalogue of the master
 * </pre>
 *
 * <p>A large file has its segments as entries, like a directory: see {@link SegmentRows}.
 *
 * <p>Orphan rows of older versions have no value. After a late unlink (P32), the value ends with
 * the session that sent it.
 *
 * <p>Positions in a directory <b>fall</b>, from 2^48 - 1. A listing goes from the newest entry to
 * the oldest, and its cursor is the position of the last entry seen. So an entry that is created
 * during a listing never appears in it, and a program that creates an entry for each one that it
 * reads comes to an end. A rename within a directory keeps the position, and a replaced name keeps
 * its own, so that neither is missed or listed twice.
 *
 * <p>Immutable.
 */
final class KeyLayout {
  static final int FORMAT = 1;

  static final byte VERSION = 0x00;
  static final byte INODE = 0x01;
  static final byte NAME = 0x02;
  static final byte POSITION = 0x03;
  static final byte LINK = 0x04;
  static final byte XATTR = 0x05;
  static final byte ORPHAN = 0x06;
  static final byte SET_INDEX = 0x07;
  static final byte USAGE = 0x08;
  static final byte COUNTER = 0x09;
  static final byte KEPT = 0x0a;
  static final byte OBJECT = 0x0b;
  static final byte REPLACEMENT = 0x0c;
  static final byte TWIN = 0x0d;
  static final byte CUT_FILE = 0x0e;
  static final byte VOLUME_INDEX = 0x0f;
  static final byte UNINDEXED = 0x10;
  static final byte LEDGER = 0x11;
  static final byte ACCOUNT = 0x12;
  static final byte UNTAGGED = 0x13;
  static final byte LAST_TAG = 0x14;

  static final byte[] NOTHING = {};

  private KeyLayout() {}

  static byte[] version() {
    return Keys.of(VERSION);
  }

  static byte[] counter() {
    return Keys.of(COUNTER);
  }

  static byte[] inode(long inode) {
    return Keys.of(INODE, inode);
  }

  static byte[] name(long directory, ByteString name) {
    return Keys.of(NAME, directory, name);
  }

  static byte[] names(long directory) {
    return Keys.of(NAME, directory);
  }

  static byte[] position(long directory, long position) {
    return Keys.of(POSITION, directory, position);
  }

  static byte[] positions(long directory) {
    return Keys.of(POSITION, directory);
  }

  static byte[] link(long inode, long directory, ByteString name) {
    return Keys.of(LINK, inode, directory, name);
  }

  static byte[] links(long inode) {
    return Keys.of(LINK, inode);
  }

  static byte[] xattr(long inode, ByteString name) {
    return Keys.of(XATTR, inode, name);
  }

  static byte[] xattrs(long inode) {
    return Keys.of(XATTR, inode);
  }

  static byte[] orphan(long inode) {
    return Keys.of(ORPHAN, inode);
  }

  static byte[] cutFile(long inode) {
    return Keys.of(CUT_FILE, inode);
  }

  static byte[] setIndex(long set, long inode) {
    return Keys.of(SET_INDEX, set, inode);
  }

  static byte[] setIndexes(long set) {
    return Keys.of(SET_INDEX, set);
  }

  static byte[] volumeIndex(long volume, long inode) {
    return Keys.of(VOLUME_INDEX, volume, inode);
  }

  static byte[] volumeIndexes(long volume) {
    return Keys.of(VOLUME_INDEX, volume);
  }

  static byte[] unindexed() {
    return Keys.of(UNINDEXED);
  }

  static byte[] usage(long volume) {
    return Keys.of(USAGE, volume);
  }

  static byte[] ledger(long volume) {
    return Keys.of(LEDGER, volume);
  }

  static byte[] account(long volume, long account) {
    return Keys.of(ACCOUNT, volume, account);
  }

  static byte[] accounts(long volume) {
    return Keys.of(ACCOUNT, volume);
  }

  static byte[] untagged(long volume, long directory) {
    return Keys.of(UNTAGGED, volume, directory);
  }

  static byte[] allUntagged(long volume) {
    return Keys.of(UNTAGGED, volume);
  }

  static byte[] object(long inode) {
    return Keys.of(OBJECT, inode);
  }

  static byte[] twin(long volume, long inode) {
    return Keys.of(TWIN, volume, inode);
  }

  static byte[] twins(long volume) {
    return Keys.of(TWIN, volume);
  }

  /** Whether this key belongs to one inode or directory, whose number follows the first byte. */
  static boolean isOfInode(byte[] key) {
    return key[0] >= INODE && key[0] <= XATTR;
  }

  /** The name in a key of kind {@link #NAME} or {@link #XATTR}. */
  static ByteString nameIn(byte[] key) {
    return ByteString.copyFrom(key, Keys.SECOND_ID, key.length - Keys.SECOND_ID);
  }

  /** The name in a key of kind {@link #LINK}. */
  static ByteString nameInLink(byte[] key) {
    int start = Keys.SECOND_ID + Long.BYTES;
    return ByteString.copyFrom(key, start, key.length - start);
  }

  static byte[] versionValue() {
    ByteBuffer value = ByteBuffer.allocate(13);
    value.put(ByteString.copyFromUtf8("lockstep\0").toByteArray()).putInt(FORMAT);
    return value.array();
  }
}
