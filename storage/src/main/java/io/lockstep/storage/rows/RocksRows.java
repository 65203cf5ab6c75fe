package io.lockstep.storage.rows;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.lockstep.core.Outcome;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.NavigableSet;
import java.util.TreeSet;
import java.util.concurrent.locks.ReentrantReadWriteLock;
import org.jspecify.annotations.Nullable;
import org.rocksdb.BlockBasedTableConfig;
import org.rocksdb.BloomFilter;
import org.rocksdb.IndexType;
import org.rocksdb.LRUCache;
import org.rocksdb.Options;
import org.rocksdb.ReadOptions;
import org.rocksdb.RocksDB;
import org.rocksdb.RocksDBException;
import org.rocksdb.RocksIterator;
import org.rocksdb.Slice;
import org.rocksdb.WriteBatch;
import org.rocksdb.WriteOptions;

/**
 * Stores the rows of a daemon in RocksDB.
 *
 * <p>A range with few rows is deleted row by row. Each range tombstone slows down all reads until
 * its memtable is flushed, so there must not be one for each deleted file.
 *
 * <p>Guarded by its own lock, shared by users and taken alone by closing: RocksDB itself serves all
 * threads, but a use after its end would crash the process.
 */
public final class RocksRows implements RowStore {
  private static final long MEBIBYTE = 1 << 20;
  private static final int BLOOM_BITS_PER_KEY = 10;
  private static final double MEMTABLE_BLOOM_SHARE = 0.02;

  /** A range with more rows gets a range tombstone. */
  private static final int POINT_DELETIONS_MAX = 256;

  /** A memtable with so many range tombstones is flushed. */
  private static final int RANGE_TOMBSTONES_MAX = 500;

  /**
   * The default of RocksDB rises from time to time, and an earlier release would take newer tables
   * for damaged ones. So another format needs a feature level (P19).
   */
  private static final int TABLE_FORMAT = 7;

  static {
    RocksDB.loadLibrary();
  }

  /** Indexes and filters have the first right to half of it, so that a scan does not evict them. */
  private final LRUCache cache;

  /** The first write of each new object looks for rows that do not exist. */
  private final BloomFilter bloom = new BloomFilter(BLOOM_BITS_PER_KEY);

  private final Options options;
  private final WriteOptions durable = new WriteOptions().setSync(true);
  private final WriteOptions relaxed = new WriteOptions().setSync(false);
  private final ReentrantReadWriteLock lock = new ReentrantReadWriteLock();
  private final RocksDB db;
  private final SyncedSequence synced;
  final RocksWatch watch;

  @GuardedBy("lock")
  private boolean closed;

  public RocksRows(Path directory) throws IOException {
    this(directory, 16 * MEBIBYTE);
  }

  public RocksRows(Path directory, long cacheBytes) throws IOException {
    cache = new LRUCache(cacheBytes, /* numShardBits= */ 2, /* strictCapacityLimit= */ false, 0.5);
    options =
        new Options()
            .setCreateIfMissing(true)
            .setWriteBufferSize(8 * MEBIBYTE)
            .setMaxWriteBufferNumber(3)
            .setMemtableWholeKeyFiltering(true)
            .setMemtablePrefixBloomSizeRatio(MEMTABLE_BLOOM_SHARE)
            .setMaxTotalWalSize(64 * MEBIBYTE)
            // A recycled log syncs faster, but has users' old bytes behind its end. After a crash,
            // RocksDB would replay those that look like its records.
            .setRecycleLogFileNum(0)
            .setMaxOpenFiles(128)
            .setMaxBackgroundJobs(2)
            .setKeepLogFileNum(2)
            .setMaxLogFileSize(MEBIBYTE)
            .setMemtableMaxRangeDeletions(RANGE_TOMBSTONES_MAX)
            .setTableFormatConfig(tableFormat());
    RocksDB opened = null;
    try {
      DamagedDatabase.tryTwice(() -> RocksFiles.checkHistory(directory, options));
      opened = RocksDB.open(options, directory.toString());
    } catch (RocksDBException e) {
      closeOptions();
      throw DamagedDatabase.orOther(directory + " cannot be opened", e);
    } catch (IOException e) {
      closeOptions();
      throw e;
    }
    db = opened;
    try {
      synced = SyncedSequence.open(directory, db.getLatestSequenceNumber());
    } catch (IOException e) {
      db.close();
      closeOptions();
      throw e;
    }
    watch = new RocksWatch(directory, db, options, synced);
  }

  /** Indexes and filters grow with the rows, so they share the cache, in pieces of one block. */
  private BlockBasedTableConfig tableFormat() {
    return new BlockBasedTableConfig()
        .setFormatVersion(TABLE_FORMAT)
        .setBlockCache(cache)
        .setFilterPolicy(bloom)
        .setIndexType(IndexType.kTwoLevelIndexSearch)
        .setPartitionFilters(true)
        .setCacheIndexAndFilterBlocks(true)
        .setCacheIndexAndFilterBlocksWithHighPriority(true)
        .setPinTopLevelIndexAndFilter(true);
  }

  /** One change of a batch. */
  private interface Change {
    void addTo(WriteBatch batch) throws RocksDBException;
  }

  /**
   * Keeps changes until the write, which alone knows the rows of a range. Confined to its maker.
   */
  private final class RocksBatch implements Batch {
    private final List<Change> changes = new ArrayList<>();
    private final NavigableSet<byte[]> putKeys = new TreeSet<>(Arrays::compareUnsigned);

    @Override
    public void put(byte[] key, byte[] value) {
      byte[] ownKey = key.clone();
      byte[] ownValue = value.clone();
      putKeys.add(ownKey);
      changes.add(batch -> batch.put(ownKey, ownValue));
    }

    @Override
    public void delete(byte[] key) {
      byte[] ownKey = key.clone();
      changes.add(batch -> batch.delete(ownKey));
    }

    @Override
    public void deleteRange(byte[] from, byte[] to) {
      if (Arrays.equals(from, to)) {
        return;
      }
      byte[] ownFrom = from.clone();
      byte[] ownTo = to.clone();
      putKeys.subSet(from, to).forEach(this::delete);
      changes.add(batch -> deleteStored(ownFrom, ownTo, batch));
    }

    @Override
    public boolean isEmpty() {
      return changes.isEmpty();
    }

    @Override
    public void close() {}
  }

  private void deleteStored(byte[] from, byte[] to, WriteBatch batch) throws RocksDBException {
    List<byte[]> keys = fewKeys(from, to);
    if (keys == null) {
      batch.deleteRange(from, to);
      return;
    }
    for (byte[] key : keys) {
      batch.delete(key);
    }
  }

  /** The keys of a range; null if they are many, or damaged. */
  private @Nullable List<byte[]> fewKeys(byte[] from, byte[] to) {
    List<byte[]> keys = new ArrayList<>();
    try {
      scan(from, to, (key, _) -> keys.add(key) && keys.size() <= POINT_DELETIONS_MAX);
    } catch (IOException | Outcome _) {
      return null;
    }
    return keys.size() <= POINT_DELETIONS_MAX ? keys : null;
  }

  @Override
  public Batch newBatch() {
    return new RocksBatch();
  }

  @Override
  public void write(Batch batch, boolean sync) throws IOException {
    lock.readLock().lock();
    try (WriteBatch changes = new WriteBatch()) {
      checkOpen();
      for (Change change : ((RocksBatch) batch).changes) {
        change.addTo(changes);
      }
      // Asked before the write: afterwards it may count changes of others that are not synced.
      long before = db.getLatestSequenceNumber();
      db.write(sync ? durable : relaxed, changes);
      if (sync) {
        synced.onSynced(before + changes.count());
      }
    } catch (RocksDBException e) {
      IOException failure = DamagedDatabase.orOther("the database cannot be written", e);
      if (failure.getMessage().contains(".sst") || DamagedDatabase.isCorruption(e)) {
        // A compaction may have met damage. The run ends now, and must know whether that was so.
        watch.confirm(failure.getMessage());
      }
      throw failure;
    } finally {
      lock.readLock().unlock();
    }
  }

  @Override
  public byte @Nullable [] get(byte[] key) throws IOException {
    lock.readLock().lock();
    try {
      checkOpen();
      return db.get(key);
    } catch (RocksDBException e) {
      throw onFailedRead(e);
    } finally {
      lock.readLock().unlock();
    }
  }

  @Override
  public void scan(byte[] from, byte[] to, Visitor visitor) throws IOException, Outcome {
    lock.readLock().lock();
    try (Slice end = new Slice(to);
        ReadOptions read = new ReadOptions().setIterateUpperBound(end)) {
      checkOpen();
      try (RocksIterator rows = db.newIterator(read)) {
        boolean more = true;
        for (rows.seek(from); more && rows.isValid(); rows.next()) {
          more = visitor.onRow(rows.key(), rows.value());
        }
        rows.status();
      }
    } catch (RocksDBException e) {
      throw onFailedRead(e);
    } finally {
      lock.readLock().unlock();
    }
  }

  private IOException onFailedRead(RocksDBException cause) {
    IOException failure = DamagedDatabase.orOther("the database cannot be read", cause);
    if (failure instanceof DamagedDatabase) {
      watch.suspect(failure.getMessage());
    }
    return failure;
  }

  @Override
  public String damage() {
    return watch.damage();
  }

  @Override
  public boolean isTakenAsItIs() {
    return synced.wasDeleted();
  }

  @Override
  public void scrub() {
    watch.suspect("");
  }

  @GuardedBy("lock")
  private void checkOpen() throws IOException {
    if (closed) {
      throw new IOException("the database is closed");
    }
  }

  @Override
  public void close() {
    watch.close();
    lock.writeLock().lock();
    try {
      if (!closed) {
        closed = true;
        db.close();
        closeOptions();
        synced.sync();
        synced.close();
      }
    } finally {
      lock.writeLock().unlock();
    }
  }

  private void closeOptions() {
    durable.close();
    relaxed.close();
    options.close();
    bloom.close();
    cache.close();
  }
}
