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
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicBoolean;
import org.rocksdb.Checkpoint;
import org.rocksdb.FlushOptions;
import org.rocksdb.ReadOptions;
import org.rocksdb.RocksDB;
import org.rocksdb.RocksDBException;
import org.rocksdb.RocksIterator;
import org.rocksdb.Slice;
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
 * disk can then no longer be trusted, and the process stops. If a file is damaged, the cause is a
 * {@link MasterDamage}.
 *
 * <p>Guarded by its life.
 */
public final class RocksKvStore implements KvStore {
  private static final Logger LOG = LoggerFactory.getLogger(RocksKvStore.class);

  /** The directories of the stores whose native handles are open in this process. */
  private static final Set<Path> OPEN = ConcurrentHashMap.newKeySet();

  /** RocksDB failed to read or write, because of the disk or a file on it. */
  public static final class StoreFailure extends RuntimeException {
    private static final long serialVersionUID = 1;

    StoreFailure(IOException cause) {
      super(cause.getMessage(), cause);
    }
  }

  private static volatile long cacheBytes = RocksSettings.CACHE_BYTES;

  private final Path directory;
  private final RocksDB db;
  private final WriteOptions writeOptions;
  private final ReadOptions latest;
  private final RocksSettings settings;
  private final Life life;
  private final RecentRows recent = new RecentRows();
  private final AtomicBoolean deletions = new AtomicBoolean(true);
  private boolean batchOpen;
  private volatile boolean deletedWhenClosed;

  private RocksKvStore(Path directory, RocksDB db, RocksSettings settings) {
    this.directory = directory;
    this.db = db;
    this.settings = settings;
    this.writeOptions = new WriteOptions().setSync(false);
    this.latest = new ReadOptions();
    this.life = new Life("the store " + directory, this::tearDown);
    OPEN.add(directory);
  }

  /**
   * Sets the cache of each store that is opened from now on. Like the heap, it is a setting of the
   * process, which has one store but for the moment in which it replaces it.
   */
  public static void useCacheBytes(long bytes) {
    cacheBytes = bytes;
  }

  /** Opens the store in {@code directory}, which is created if it does not exist. */
  public static RocksKvStore open(Path directory) throws IOException {
    Files.createDirectories(directory);
    if (!StoreChecks.isNew(directory)) {
      StoreChecks.checkStructure(directory);
    }
    RocksSettings settings = new RocksSettings(cacheBytes);
    try {
      RocksDB db = RocksDB.open(settings.options(), directory.toString());
      return new RocksKvStore(directory, db, settings);
    } catch (RocksDBException e) {
      settings.close();
      throw StoreChecks.failed("open", directory, e);
    }
  }

  /**
   * Reads one value of a store that is not open, and changes nothing in its directory. Fails if
   * RocksDB could not open the store.
   *
   * @return the value, or null
   */
  public static byte[] peek(Path directory, byte[] key) throws IOException {
    StoreChecks.checkStructure(directory);
    RocksSettings settings = new RocksSettings();
    try (RocksDB db = RocksDB.openReadOnly(settings.options(), directory.toString())) {
      return db.get(key);
    } catch (RocksDBException e) {
      throw StoreChecks.unreadable(directory, e);
    } finally {
      settings.close();
    }
  }

  /** The number of stores below {@code top} whose native handles are open in this process. */
  public static int openCount(Path top) {
    return (int) OPEN.stream().filter(directory -> directory.startsWith(top)).count();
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
      checkSmallFiles();
      throw StoreChecks.failed("write a checkpoint of", directory, e);
    } finally {
      use.close();
    }
  }

  /** The size of the {@link #tables}. Any thread. */
  public long tableBytes() throws IOException {
    Life.Use use = enterUnlessClosed("size");
    try (use) {
      return db.getLongProperty("rocksdb.live-sst-files-size");
    } catch (RocksDBException e) {
      throw StoreChecks.failed("measure", directory, e);
    }
  }

  /** Whether rows may have been deleted since the last call. Any thread. */
  public boolean takeDeletions() {
    return deletions.getAndSet(false);
  }

  /** Rewrites the tables without the deleted rows, which takes long. Any thread. */
  public void compact() throws IOException {
    Life.Use use = enterUnlessClosed("compaction");
    try (use) {
      db.compactRange();
    } catch (RocksDBException e) {
      throw StoreChecks.failed("compact", directory, e);
    }
  }

  private Life.Use enterUnlessClosed(String who) throws IOException {
    return life.tryEnter(who).orElseThrow(() -> new IOException(directory + " is closed"));
  }

  /** The table files that the store needs now. Any thread. */
  public List<Path> tables() throws IOException {
    return liveFiles().files.stream()
        .map(name -> Path.of(directory + name))
        .filter(StoreChecks::isTable)
        .toList();
  }

  /** Reads the files that only the next start or checkpoint would read. Any thread. */
  public void checkSmallFiles() throws IOException {
    RocksDB.LiveFiles live = liveFiles();
    for (String name : live.files) {
      try {
        StoreChecks.checkLiveFile(Path.of(directory + name), live.manifestFileSize);
      } catch (IOException e) {
        // RocksDB may have replaced the file meanwhile.
        if (liveFiles().files.contains(name)) {
          throw e;
        }
      }
    }
  }

  private RocksDB.LiveFiles liveFiles() throws IOException {
    Life.Use use = enterUnlessClosed("check");
    try (use) {
      return db.getLiveFiles(false);
    } catch (RocksDBException e) {
      throw StoreChecks.failed("list", directory, e);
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
    settings.close();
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

  private byte[] get(ReadOptions options, byte[] key) {
    try {
      return db.get(options, key);
    } catch (RocksDBException e) {
      throw new StoreFailure(StoreChecks.unreadable(directory, e));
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
      throw new StoreFailure(StoreChecks.unreadable(directory, e));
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
        throw new StoreFailure(StoreChecks.failed("write", directory, e));
      } finally {
        close();
      }
    }

    private void add(WriteBatch write, byte[] key, byte[] value) {
      try {
        if (value == null) {
          write.delete(key);
          deletions.set(true);
        } else {
          write.put(key, value);
        }
      } catch (RocksDBException e) {
        throw new StoreFailure(StoreChecks.failed("write", directory, e));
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
