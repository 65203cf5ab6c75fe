package io.lockstep.metadata.catalogue;

import io.lockstep.metadata.kv.Keys;
import io.lockstep.metadata.kv.StoredLevel;

/**
 * The tables of the catalogue in the store: first bytes of {@link Keys}. The catalogue has what is
 * above 0x80, and the namespace what is below. The log has the one-byte keys 0x8f and 0xfe.
 * Immutable.
 */
final class Tables {
  static final byte VOLUME = (byte) 0x81; // volume -> VolumeRecord
  static final byte SET = (byte) 0x82; // set -> SetRecord
  static final byte DAEMON = (byte) 0x83; // UUID -> DaemonRecord
  static final byte SESSION = (byte) 0x84; // session -> SessionRecord
  static final byte LOW_WATER = (byte) 0x85; // session -> u64
  static final byte ANSWER = (byte) 0x86; // session, sequence -> Reply
  static final byte DEAD = (byte) 0x87; // set, inode -> DeadRecord
  static final byte DEAD_WAITING = (byte) 0x88; // set, inode -> DeadRecord
  static final byte NEXT_ID = (byte) 0x89; // -> u64
  static final byte LOCKD_TERM = (byte) 0x8a; // -> u64
  static final byte AUTHORITY = (byte) 0x8b; // -> AuthorityRecord
  static final byte JOIN_TOKEN = (byte) 0x8c; // id -> TokenRecord
  static final byte IDENTITY = (byte) 0x8d; // name -> IdentityRecord
  static final byte HEAL_RATE = (byte) 0x8e; // -> u64, bytes in a second
  static final byte SNAPSHOTS = (byte) 0x8f; // volume -> VolumeSnapshotsRecord

  static final byte DELEGATION = (byte) 0x90; // directory -> session, id, SeenNames
  static final byte DELEGATED_TO = (byte) 0x91; // session, directory -> id
  static final byte DELEGATE = (byte) 0x92; // session -> delegations, next inode, end of its inodes
  static final byte COURTESY_STATE = (byte) 0x93; // session -> SessionRecord
  static final byte REPAIR = (byte) 0xa8; // -> SetRepair
  static final byte EVENT = (byte) 0xb4; // id -> EventRow
  static final byte EVENT_RING = (byte) 0xb5; // ring -> its events so far; ring, slot -> id
  static final byte EVENT_IDS = (byte) 0xb6; // 0 -> the newest id; 1 -> that of a dropped warning
  static final byte TOPIC = (byte) 0xb7; // key -> TopicRecord
  static final byte STAMP = (byte) 0xc0; // -> u64, the newest stamp
  static final byte RESTORED_STAMP = (byte) 0xc1; // -> u64, the first stamp after the last restore
  static final byte DIRECTORY_AGE = (byte) 0xc2; // UUID -> DirectoryAge
  static final byte LAST_CHANGE = (byte) 0xe3; // 0 or 1 -> u64: see LastChanges
  static final byte LINEAGE = (byte) 0xbc; // -> LineageRecord
  static final byte INODE_ORIGINS = (byte) 0xc3; // -> InodeOriginsRecord

  static final byte STAMP_TIME = (byte) 0xc4; // -> u64, of the newest stamp, in ms since 1970
  static final byte GIVEN_TOKEN = (byte) 0xca; // -> TokenMessage, the newest in the log
  static final byte GIVEN_TOKEN_INDEX = (byte) 0xcb; // -> u64, of the entry with that token
  static final byte MIRROR = (byte) 0xd0; // volume -> MirrorRecord
  static final byte MIRROR_CREDENTIALS = (byte) 0xd1; // volume -> MirrorCredentials
  static final byte LEVEL = StoredLevel.TABLE; // -> u64, the feature level; absent = 1

  private Tables() {}
}
