package io.lockstep.storage.store;

/** What a look at one block has found. */
public enum BlockState {
  /** Nothing speaks against it. */
  SOUND,
  /** It does not match its checksum. */
  WRONG,
  /** The disk cannot read it. */
  UNREADABLE,
  /** The look would have to wait for the disk. */
  NOT_CACHED
}
