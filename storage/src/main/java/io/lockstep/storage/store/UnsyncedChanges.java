package io.lockstep.storage.store;

/**
 * Counts the changes of one object's file, and how many of them are durable. Confined to the disk
 * agent of the object.
 */
final class UnsyncedChanges {
  /** Changes of bytes or size so far; how many are durable; how many with their times. */
  private long changes;

  private long durableChanges;
  private long durableTimes;

  /** The change that created the file. A sync that began earlier was one of its predecessor. */
  private long created;

  /** The last change of the size. */
  private long resized;

  /** The size when the last sync began. */
  private long syncedSize;

  private long writtenBytes;
  private boolean entryUnsynced;

  UnsyncedChanges(long size) {
    this.syncedSize = size;
  }

  /** Counts a change of bytes or size, before it is made. */
  void onChanged() {
    changes++;
  }

  /** The same for a write. */
  void onWritten(long bytes) {
    onChanged();
    writtenBytes += bytes;
  }

  /** Rises with each change. */
  long changes() {
    return changes;
  }

  long writtenBytes() {
    return writtenBytes;
  }

  /** Assumes that an earlier run has left changes that are not durable. */
  void assumeUnsynced() {
    changes = 1;
    resized = 1;
    entryUnsynced = true;
  }

  boolean isUnsynced() {
    return durableChanges < changes;
  }

  boolean isSizeUnsynced() {
    return durableChanges < resized;
  }

  /** Whether the file's entry in its directory needs a sync. */
  boolean hasEntry() {
    return entryUnsynced;
  }

  long grownBytes(long size) {
    return size - syncedSize;
  }

  /** Follows the change that has given the object this size. */
  void onSize(long before, long now) {
    resized = now == before ? resized : changes;
    syncedSize = Math.min(syncedSize, now);
  }

  void onCreated() {
    entryUnsynced = true;
    created = ++changes;
  }

  void onDeleted() {
    resized = ++changes;
  }

  void onEntryChanged() {
    entryUnsynced = true;
  }

  void onEntrySynced() {
    entryUnsynced = false;
  }

  boolean needsSync(boolean times) {
    return isUnsynced() || (times && durableTimes < changes);
  }

  void onSyncBegun(long size) {
    syncedSize = size;
    writtenBytes = 0;
  }

  void onSynced(ObjectSync sync) {
    durableChanges = Math.max(durableChanges, sync.changes);
    if (sync.times) {
      durableTimes = Math.max(durableTimes, sync.changes);
    }
    entryUnsynced &= !sync.entry || sync.changes < created;
  }
}
