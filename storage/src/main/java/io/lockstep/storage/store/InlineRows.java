package io.lockstep.storage.store;

import io.lockstep.core.Clock;
import io.lockstep.core.Outcome;
import io.lockstep.storage.directory.ReplicaDirectory;
import io.lockstep.storage.rows.Checksummed;
import io.lockstep.storage.rows.DbBatch;
import io.lockstep.storage.rows.DbKeys;
import io.lockstep.storage.rows.InlineLimits;
import io.lockstep.storage.rows.LostLayer;
import io.lockstep.storage.rows.ObjectKey;
import io.lockstep.storage.rows.ReplicaDb;
import io.lockstep.wire.Convert;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Stores the bytes of a daemon's inline objects (P35), each in one row of its database. Memory has
 * only their sizes and times, so the question whether an object is inline never waits for the disk.
 *
 * <pre>
 * u8 version = 1   u64 mtime in ns since 1970   the bytes   u32 CRC32C
 * </pre>
 *
 * <p>Guarded by its concurrent map. Only the disk agent of an object changes its row.
 */
public final class InlineRows {
  private static final byte VERSION = 1;
  private static final int HEADER_BYTES = 1 + Long.BYTES;

  /** What stat(2) would tell of the object's file. */
  public record Stat(int sizeBytes, long modifiedNs) {}

  private final ReplicaDb db;
  private final Map<ObjectKey, Stat> stored = new ConcurrentHashMap<>();
  private final AtomicLong totalBytes = new AtomicLong();
  private final InlineLimits limits;
  private volatile LongSupplier wallTimeNs = () -> 0;

  InlineRows(ReplicaDb db, InlineLimits limits) {
    this.db = db;
    this.limits = limits;
  }

  /** Finds the rows of earlier runs. Called before any object is used. */
  public void open(Clock clock) throws IOException {
    wallTimeNs = clock::wallTimeNs;
    if (limits.totalBytesMax() > 0) {
      // The former run may have removed a row, and not synced that. Its file may change now.
      db.sync();
    }
    for (byte[] row :
        db.keys(DbKeys.first(DbKeys.INLINE), DbKeys.behind(DbKeys.INLINE), Integer.MAX_VALUE)) {
      ObjectKey key = DbKeys.object(row);
      onStored(key, readStat(key));
    }
  }

  private Stat readStat(ObjectKey key) throws IOException {
    try {
      byte[] row = row(key);
      return new Stat(row.length - HEADER_BYTES, ByteBuffer.wrap(row).getLong(1));
    } catch (LostLayer _) {
      // The object must not pass for absent or empty. Each read of it meets the damage.
      int length = db.inlineRow(key).length - HEADER_BYTES - Integer.BYTES;
      return new Stat(Math.max(1, length), 0);
    }
  }

  public InlineLimits limits() {
    return limits;
  }

  /** Null unless the object is inline. */
  public @Nullable Stat stat(ObjectKey key) {
    return stored.get(key);
  }

  public List<ObjectKey> keys() {
    return List.copyOf(stored.keySet());
  }

  public List<ObjectKey> keys(long set) {
    return stored.keySet().stream().filter(key -> key.set() == set).toList();
  }

  /** The inodes that the files of all rows will need. */
  long count() {
    return stored.size();
  }

  /** The space that these files will need. */
  long totalBytes() {
    return totalBytes.get();
  }

  /** Whether an object of this size may become so long, and be inline. */
  boolean hasRoom(long sizeBytes, long end) {
    long more = Convert.wholeBlocks(end) - Convert.wholeBlocks(sizeBytes);
    return end <= limits.objectBytesMax()
        && (more <= 0 || totalBytes() + more <= limits.totalBytesMax());
  }

  /** Throws {@link LostLayer} if the row is damaged. */
  byte[] read(ObjectKey key) throws IOException {
    byte[] row = row(key);
    return Arrays.copyOfRange(row, HEADER_BYTES, row.length);
  }

  private byte[] row(ObjectKey key) throws IOException {
    try {
      byte[] row = Checksummed.open(db.inlineRow(key), "the row with its bytes");
      if (row.length < HEADER_BYTES || row[0] != VERSION) {
        throw new LostLayer("the row with its bytes has an unknown format");
      }
      return row;
    } catch (Outcome e) {
      throw new LostLayer(e.getMessage());
    }
  }

  /** Replaces the bytes at once. They are durable with the next sync of the database. */
  void write(ObjectKey key, byte[] bytes) throws IOException {
    try (DbBatch batch = db.batch()) {
      Stat stat = put(key, bytes, batch);
      db.commit(batch);
      onStored(key, stat);
    }
  }

  /** {@link #onStored} must follow the commit. */
  Stat put(ObjectKey key, byte[] bytes, DbBatch batch) {
    Stat stat = new Stat(bytes.length, wallTimeNs.getAsLong());
    ByteBuffer row = ByteBuffer.allocate(HEADER_BYTES + bytes.length);
    row.put(VERSION).putLong(stat.modifiedNs).put(bytes);
    batch.rows().put(DbKeys.ofObject(DbKeys.INLINE, key), Checksummed.seal(row.array()));
    return stat;
  }

  void onStored(ObjectKey key, Stat stat) {
    totalBytes.addAndGet(fileBytes(stat) - fileBytes(stored.put(key, stat)));
  }

  /**
   * @param durably false only if the objects never change again: a row that comes back hides its
   *     file
   */
  void remove(List<ObjectKey> keys, boolean durably) throws IOException {
    try (DbBatch batch = db.batch()) {
      keys.forEach(key -> batch.rows().delete(DbKeys.ofObject(DbKeys.INLINE, key)));
      if (durably) {
        batch.requireSync();
      }
      db.commit(batch);
    }
    keys.forEach(this::onRemoved);
  }

  /** Follows {@link ReplicaDb#removeReplica}. */
  public void onReplicaRemoved(long set) {
    keys(set).forEach(this::onRemoved);
  }

  private void onRemoved(ObjectKey key) {
    totalBytes.addAndGet(-fileBytes(stored.remove(key)));
  }

  private static long fileBytes(@Nullable Stat stat) {
    return stat == null ? 0 : Convert.wholeBlocks(stat.sizeBytes);
  }

  /**
   * Whether the file beside a row may be more than a draft: a database that has lost synced changes
   * brings back the rows of objects that have grown since.
   */
  public boolean hidesLongerFile(ObjectKey key, ReplicaDirectory directories) throws IOException {
    Path path = directories.object(key);
    return Files.isRegularFile(path) && Files.size(path) > InlineLimits.PRODUCTION.objectBytesMax();
  }

  /** Copies a row into a new file. */
  InlineDraft draft(ObjectKey key, Path path) throws IOException {
    // A removal that has failed may still be in the log. Then the file is the object.
    db.checkUsable();
    byte[] bytes = read(key);
    return InlineDraft.write(key, path, bytes, stat(key).modifiedNs);
  }

  /**
   * Gives each inline object of a replica its file, so that the directory is whole without the
   * database. No disk agent may use the replica any more. Blocks.
   */
  public void export(long set, ReplicaDirectory directories) throws IOException {
    for (ObjectKey key : keys(set)) {
      Path path = directories.object(key);
      Files.createDirectories(path.getParent());
      try (InlineDraft draft = draft(key, path)) {
        draft.sync();
      } catch (LostLayer _) {
        // It has no bytes to keep, and must not hold up the others.
      }
    }
  }
}
