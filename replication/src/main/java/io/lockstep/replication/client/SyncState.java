package io.lockstep.replication.client;

/** What a mount knows, without a message, of whether the bytes of a file are durable. */
public enum SyncState {
  /** The mount is the file's writer, and the members have synced all its writes. */
  SYNCED,
  /** Writes of this mount are not durable yet, or are lost. */
  UNSYNCED,
  /** Only the writes of other mounts can be unsynced. */
  UNKNOWN
}
