package io.lockstep.storage.store;

import io.lockstep.core.DurableFiles;
import io.lockstep.storage.files.ObjectFile;
import io.lockstep.storage.rows.ReplicaDb;
import java.io.IOException;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;

/**
 * One sync of an object, and which of its changes it makes durable. It runs outside the disk agent
 * and then returns to {@link StoredObject#onSynced}. Immutable.
 */
public final class ObjectSync {
  private final @Nullable ObjectFile file;
  private final Path directory;

  /** Null unless the bytes are in this database. */
  private final @Nullable ReplicaDb db;

  /** The map to store afterwards; null if there is none, or it has not changed. */
  final @Nullable BlockMap map;

  /** Whether the times of the file are synced too. */
  final boolean times;

  /** Whether the file's entry in its directory is synced too. */
  final boolean entry;

  /** How many changes the object had when the sync began. */
  final long changes;

  /** For an inline object, whose row also has its time. */
  ObjectSync(ReplicaDb db, Path directory, long changes) {
    this.db = db;
    this.file = null;
    this.map = null;
    this.directory = directory;
    this.times = true;
    this.entry = false;
    this.changes = changes;
  }

  ObjectSync(
      @Nullable ObjectFile file,
      @Nullable BlockMap map,
      Path directory,
      boolean times,
      boolean entry,
      long changes) {
    this.db = null;
    this.file = file;
    this.map = map;
    this.directory = directory;
    this.times = times;
    this.entry = entry;
    this.changes = changes;
  }

  /** Whether a block map has to be stored after it. */
  public boolean hasMap() {
    return map != null;
  }

  /** Whether a sync of the whole disk does all that this one would. */
  public boolean isOnlyOfFiles() {
    return !hasMap() && db == null;
  }

  /** Releases the file. A sync that never ran needs no other end. */
  public void release() {
    if (file != null) {
      file.letGo();
    }
  }

  /** Blocks; runs on any thread. */
  public void run() throws IOException {
    if (db != null) {
      db.sync();
    }
    if (file != null) {
      file.sync(times);
    }
    if (entry) {
      DurableFiles.sync(directory);
    }
  }
}
