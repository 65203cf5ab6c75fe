package io.lockstep.metadata.store;

import io.lockstep.core.Check;
import io.lockstep.core.DurableFiles;
import io.lockstep.core.IoReason;
import io.lockstep.core.Life;
import io.lockstep.metadata.kv.KvOverlay;
import io.lockstep.metadata.kv.KvReader;
import io.lockstep.metadata.kv.KvStore;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.rocksdb.BlockBasedTableConfig;
import org.rocksdb.BloomFilter;
import org.rocksdb.Cache;
import org.rocksdb.Checkpoint;
import org.rocksdb.CompressionType;
import org.rocksdb.FlushOptions;
import org.rocksdb.IndexType;
import org.rocksdb.InfoLogLevel;
import org.rocksdb.LRUCache;
import org.rocksdb.Options;
import org.rocksdb.ReadOptions;
import org.rocksdb.RocksDB;
import org.rocksdb.RocksDBException;
import org.rocksdb.RocksIterator;
import org.rocksdb.Slice;
import org.rocksdb.TablePropertiesCollectorFactory;
import org.rocksdb.WriteBatch;
import org.rocksdb.WriteOptions;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * An ordered key-value store in RocksDB, with one writer and many readers.
 *
 * <p>The open batch and each snapshot are users of its {@link Life}. The native handles are closed
 * when the owner has closed the store and the last user has left, so no reader ever uses a closed
 * handle (I8, I9). RocksDB's write-ahead log is not synced: after a crash of the machine, the
 * entries that it lost are replayed from the Raft log, which is synced.
 *
 * <p>If RocksDB fails to read or write, the store throws {@link StoreFailure}. The state on this
 * disk can then no longer be trusted, and the process stops.
 *
 * <p>Guarded by its life.
 */
public final class RocksKvStore implements KvStore {
  private static final Logger LOG = LoggerFactory.getLogger(RocksKvStore.class);
  private static final long CACHE_BYTES = 32L << 20;
  private static final long MEMTABLE_BYTES = 8L << 20;
  private static final int OPEN_FILES_MAX = 256;
  private static final int BLOOM_BITS_PER_KEY = 10;
  private static final double MEMTABLE_BLOOM_SHARE = 0.02;

  /**
   * A file with so many tombstones among twice as many keys is compacted at once. Otherwise each
   * scan of an emptied queue or directory would step over them, for as long as nothing else is
   * written.
   */
  private static final long TOMBSTONES_MAX = 16_384;

  /** The directories of the stores whose native handles are open in this process. */
  private static final Set<Path> OPEN = ConcurrentHashMap.newKeySet();

  static {
    RocksDB.loadLibrary();
  }

  /** RocksDB failed to read or write, because of the disk or a file on it. */
  public static final class StoreFailure extends RuntimeException {
    private static final long serialVersionUID = 1;

    StoreFailure(String what, RocksDBException cause) {
      super(what + ": " + cause.getMessage(), cause);
    }
  }

  private final Path directory;
  private final RocksDB db;
  private final WriteOptions writeOptions;
  private final ReadOptions latest;
  private final List<AutoCloseable> natives;
  private final Life life;
  private final RecentRows recent = new RecentRows();
  private boolean batchOpen;
  private volatile boolean deletedWhenClosed;

  private RocksKvStore(Path directory, RocksDB db, List<AutoCloseable> natives) {
    this.directory = directory;
    this.db = db;
    this.natives = natives;
    this.writeOptions = new WriteOptions().setSync(false);
    this.latest = new ReadOptions();
    this.life = new Life("the store " + directory, this::tearDown);
    OPEN.add(directory);
  }

  /** Opens the store in {@code directory}, which is created if it does not exist. */
  public static RocksKvStore open(Path directory) throws IOException {
    Files.createDirectories(directory);
    List<AutoCloseable> natives = new ArrayList<>();
    try {
      RocksDB db = RocksDB.open(options(natives), directory.toString());
      return new RocksKvStore(directory, db, natives);
    } catch (RocksDBException e) {
      closeAll(natives);
      throw new IOException(
          "cannot open the metadata store " + directory + ": " + e.getMessage(), e);
    }
  }

  /**
   * Reads one value of a store that is not open, and changes nothing in its directory. Fails if
   * RocksDB could not open the store.
   *
   * @return the value, or null
   */
  public static byte[] peek(Path directory, byte[] key) throws IOException {
    List<AutoCloseable> natives = new ArrayList<>();
    try (RocksDB db = RocksDB.openReadOnly(options(natives), directory.toString())) {
      return db.get(key);
    } catch (RocksDBException e) {
      throw new IOException(
          "cannot read the metadata store " + directory + ": " + e.getMessage(), e);
    } finally {
      closeAll(natives);
    }
  }

  /** The number of stores below {@code top} whose native handles are open in this process. */
  public static int openCount(Path top) {
    return (int) OPEN.stream().filter(directory -> directory.startsWith(top)).count();
  }

  private static Options options(List<AutoCloseable> natives) {
    Cache cache = new LRUCache(CACHE_BYTES);
    BloomFilter bloom = new BloomFilter(BLOOM_BITS_PER_KEY);
    BlockBasedTableConfig table =
        new BlockBasedTableConfig()
            .setBlockCache(cache)
            .setCacheIndexAndFilterBlocks(true)
            .setPinL0FilterAndIndexBlocksInCache(true)
            // Whole filters and indexes have megabytes each, and would evict each other.
            .setIndexType(IndexType.kTwoLevelIndexSearch)
            .setPartitionFilters(true)
            .setFilterPolicy(bloom);
    Options options =
        new Options()
            .setCreateIfMissing(true)
            .setTableFormatConfig(table)
            .setCompressionType(CompressionType.NO_COMPRESSION)
            .setWriteBufferSize(MEMTABLE_BYTES)
            // Most changes look for absent keys: a new name, and an earlier answer (P11).
            .setMemtableWholeKeyFiltering(true)
            .setMemtablePrefixBloomSizeRatio(MEMTABLE_BLOOM_SHARE)
            .setMaxWriteBufferNumber(3)
            .setDbWriteBufferSize(3 * MEMTABLE_BYTES)
            .setMaxTotalWalSize(4 * MEMTABLE_BYTES)
            .setMaxOpenFiles(OPEN_FILES_MAX)
            .setMaxBackgroundJobs(2)
            .setKeepLogFileNum(2)
            .setMaxLogFileSize(1L << 20)
            .setInfoLogLevel(InfoLogLevel.WARN_LEVEL)
            .setStatsDumpPeriodSec(0);
    TablePropertiesCollectorFactory tombstones =
        TablePropertiesCollectorFactory.NewCompactOnDeletionCollectorFactory(
            2 * TOMBSTONES_MAX, TOMBSTONES_MAX, 0);
    options.setTablePropertiesCollectorFactory(List.of(tombstones));
    natives.add(options);
    natives.add(tombstones);
    natives.add(bloom);
    natives.add(cache);
    return options;
  }

  /** The directory of the store. */
  public Path directory() {
    return directory;
  }

  @Override
  public Batch begin() {
    Check.that(!batchOpen, "a batch of %s is open already", directory);
    OpenBatch batch = new OpenBatch(enter("batch"));
    batchOpen = true;
    return batch;
  }

  @Override
  public Snapshot snapshot() {
    return new PinnedSnapshot(enter("snapshot"));
  }

  /**
   * Writes a complete copy of the state to {@code target}, which must not exist. The copy uses hard
   * links, so it must be on the same filesystem. It is durable when this method returns.
   */
  public void checkpoint(Path target) throws IOException {
    Life.Use use = enter("checkpoint");
    try (FlushOptions flush = new FlushOptions().setWaitForFlush(true);
        Checkpoint checkpoint = Checkpoint.create(db)) {
      db.flush(flush);
      checkpoint.createCheckpoint(target.toString());
      DurableFiles.syncTree(target);
    } catch (RocksDBException e) {
      throw new IOException("cannot write the checkpoint " + target + ": " + e.getMessage(), e);
    } finally {
      use.close();
    }
  }

  /** Nobody can begin to read or write. Open snapshots stay readable. */
  @Override
  public void close() {
    life.close();
  }

  /**
   * From now on, the directory is deleted as soon as the last user has left. If that fails, the
   * next start of the master deletes it.
   */
  public void deleteWhenClosed() {
    deletedWhenClosed = true;
  }

  private Life.Use enter(String who) {
    Life.Use use = life.tryEnter(who).orElse(null);
    Check.that(use != null, "the store %s is closed", directory);
    return use;
  }

  private void tearDown() {
    latest.close();
    writeOptions.close();
    db.close();
    closeAll(natives);
    OPEN.remove(directory);
    if (deletedWhenClosed) {
      deleteDirectory();
    }
  }

  private void deleteDirectory() {
    try {
      DurableFiles.deleteTree(directory);
    } catch (IOException e) {
      LOG.warn("cannot delete the former store {}: {}", directory, IoReason.withFile(e));
    }
  }

  private static void closeAll(List<AutoCloseable> natives) {
    for (AutoCloseable each : natives) {
      try {
        each.close();
      } catch (Exception e) {
        throw new IllegalStateException("cannot free a native handle", e);
      }
    }
  }

  private byte[] get(ReadOptions options, byte[] key) {
    try {
      return db.get(options, key);
    } catch (RocksDBException e) {
      throw new StoreFailure("cannot read " + directory, e);
    }
  }

  private void scan(ReadOptions base, byte[] from, byte[] to, KvReader.Visitor visitor) {
    try (ReadOptions options = new ReadOptions(base);
        Slice upper = to == null ? null : new Slice(to)) {
      if (upper != null) {
        options.setIterateUpperBound(upper);
      }
      try (RocksIterator iterator = db.newIterator(options)) {
        for (iterator.seek(from); iterator.isValid(); iterator.next()) {
          if (!visitor.onPair(iterator.key(), iterator.value())) {
            return;
          }
        }
        iterator.status();
      }
    } catch (RocksDBException e) {
      throw new StoreFailure("cannot scan " + directory, e);
    }
  }

  /** Keeps changes in memory and commits them as one write. Confined to the writer. */
  private final class OpenBatch implements Batch {
    private final KvOverlay overlay =
        new KvOverlay(
            new KvReader() {
              @Override
              public byte[] get(byte[] key) {
                return recent.get(key, missing -> RocksKvStore.this.get(latest, missing));
              }

              @Override
              public void scan(byte[] from, byte[] to, Visitor visitor) {
                RocksKvStore.this.scan(latest, from, to, visitor);
              }
            });
    private final Life.Use use;
    private boolean ended;

    OpenBatch(Life.Use use) {
      this.use = use;
    }

    @Override
    public byte[] get(byte[] key) {
      return overlay.get(key);
    }

    @Override
    public void scan(byte[] from, byte[] to, Visitor visitor) {
      overlay.scan(from, to, visitor);
    }

    @Override
    public void put(byte[] key, byte[] value) {
      overlay.put(key, value);
    }

    @Override
    public void delete(byte[] key) {
      overlay.delete(key);
    }

    @Override
    public void commit() {
      Check.that(!ended, "the batch has ended");
      try (WriteBatch write = new WriteBatch()) {
        overlay.forEachChange((key, value) -> add(write, key, value));
        db.write(writeOptions, write);
        overlay.forEachChange(recent::note);
      } catch (RocksDBException e) {
        throw new StoreFailure("cannot write " + directory, e);
      } finally {
        close();
      }
    }

    private void add(WriteBatch write, byte[] key, byte[] value) {
      try {
        if (value == null) {
          write.delete(key);
        } else {
          write.put(key, value);
        }
      } catch (RocksDBException e) {
        throw new StoreFailure("cannot write " + directory, e);
      }
    }

    @Override
    public void close() {
      if (!ended) {
        ended = true;
        batchOpen = false;
        use.close();
      }
    }
  }

  /** Confined to one reader at a time. */
  private final class PinnedSnapshot implements Snapshot {
    private final org.rocksdb.Snapshot state = db.getSnapshot();
    private final ReadOptions options = new ReadOptions().setSnapshot(state);
    private final Life.Use use;
    private boolean ended;

    PinnedSnapshot(Life.Use use) {
      this.use = use;
    }

    @Override
    public byte[] get(byte[] key) {
      Check.that(!ended, "read of a snapshot that was closed");
      return RocksKvStore.this.get(options, key);
    }

    @Override
    public void scan(byte[] from, byte[] to, Visitor visitor) {
      Check.that(!ended, "scan of a snapshot that was closed");
      RocksKvStore.this.scan(options, from, to, visitor);
    }

    @Override
    public void close() {
      if (!ended) {
        ended = true;
        options.close();
        db.releaseSnapshot(state);
        state.close();
        use.close();
      }
    }
  }
}
