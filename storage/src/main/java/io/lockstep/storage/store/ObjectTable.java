package io.lockstep.storage.store;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.IoReason;
import io.lockstep.core.Limits;
import io.lockstep.core.Outcome;
import io.lockstep.storage.directory.ReplicaDirectory;
import io.lockstep.storage.files.BufferPool;
import io.lockstep.storage.files.CachedReads;
import io.lockstep.storage.files.StoreFailure;
import io.lockstep.storage.marks.ObjectMarks;
import io.lockstep.storage.marks.Regions;
import io.lockstep.storage.rows.DbBatch;
import io.lockstep.storage.rows.LostLayer;
import io.lockstep.storage.rows.ObjectKey;
import io.lockstep.storage.rows.ReplicaDb;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.AccessDeniedException;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicReference;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.ObjLongConsumer;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Keeps the objects of one disk agent in memory, and a limited number of their files open. The
 * least recently used are dropped first. An object that is not settled stays in memory. Confined to
 * one disk agent.
 */
public final class ObjectTable {
  private static final int OBJECTS_MAX = 8192;

  /** Limit of client-written ranges that a daemon remembers. Reaching it means heal is stuck. */
  private static final int TAKEN_RANGES_MAX = 1_000_000;

  /** Limit of objects that such ranges keep in one table. */
  private static final int TAKEN_OBJECTS_MAX = 4 * OBJECTS_MAX;

  /** Limit of removed objects that are remembered: more than late requests can name. */
  private static final int FORGOTTEN_MAX = 8192;

  /** Limit of objects that one eviction checks, so that the work of one request stays bounded. */
  private static final int EVICT_LOOKS_MAX = 64;

  /** Limit of checksum groups in memory, about 1.2 KiB each. */
  static final int SUM_GROUPS_MAX = 16_384;

  /** The counters of all tables of a daemon. Guarded by its concurrent fields. */
  public static final class Counters {
    public final LongAdder corruptBlocks = new LongAdder();
    public final LongAdder stoppedObjects = new LongAdder();
    public final LongAdder openFiles = new LongAdder();
    public final LongAdder takenRanges = new LongAdder();
    private final AtomicReference<String> diskError = new AtomicReference<>("");

    private final AtomicReference<String> failure = new AtomicReference<>("");

    private final Set<ObjectKey> stopped = ConcurrentHashMap.newKeySet();

    /** The objects of this replica set that are stopped now. */
    public Stream<Long> stoppedInodes(long set) {
      return stopped.stream().filter(key -> key.set() == set).map(ObjectKey::inode).sorted();
    }

    /** The last failure of any kind since the call before; empty if there was none. */
    public String takeFailure() {
      return failure.getAndSet("");
    }

    /** The last error of the disk since the call before; empty if there was none. */
    public String takeDiskError() {
      return diskError.getAndSet("");
    }
  }

  /** Takes away the file of an object that has no record, or cannot use it. */
  public interface ForeignFiles {
    void putAside(ObjectKey key) throws IOException;
  }

  private final ReplicaDb db;
  private final ReplicaDirectory directories;
  private final Layers layers;
  private final BufferPool buffers;

  private final Counters counters;
  private final ByteBuffer blockBuffer = ByteBuffer.allocateDirect(Limits.BLOCK_BYTES);
  private final LinkedHashMap<ObjectKey, StoredObject> objects =
      new LinkedHashMap<>(256, 0.75f, true);
  private final OpenFiles open;
  private final CachedReads cachedReads = new CachedReads();
  private final LinkedHashSet<ObjectKey> forgotten = new LinkedHashSet<>();
  private int sumGroups;
  private ForeignFiles whenForeign = _ -> {};
  private ForeignFiles whenUnusable = _ -> {};
  private ObjLongConsumer<ObjectKey> whenCorrupt = (_, _) -> {};

  public ObjectTable(
      ReplicaDb db,
      ReplicaDirectory directories,
      Layers layers,
      BufferPool buffers,
      int filesMax,
      Counters counters) {
    this.db = db;
    this.directories = directories;
    this.layers = layers;
    this.buffers = buffers;
    this.open = new OpenFiles(filesMax);
    this.counters = counters;
  }

  /** Sets who learns of each object in which a wrong block was found. */
  public void whenCorrupt(ObjLongConsumer<ObjectKey> listener) {
    whenCorrupt = listener;
  }

  public void whenForeign(ForeignFiles taker) {
    whenForeign = taker;
  }

  public void whenUnusable(ForeignFiles taker) {
    whenUnusable = taker;
  }

  /** Puts the file of a stopped object aside, and begins the object anew. */
  public void replace(StoredObject object) throws IOException, Outcome {
    if (object.tryProvideFile()) {
      whenUnusable.putAside(object.key());
    }
    object.renew();
  }

  /**
   * Returns the object, even if it was never written. A forgotten object stays deleted (P15).
   * Loading it finishes what a crash has interrupted, so a start need not visit it (I7).
   */
  public StoredObject object(ObjectKey key) throws IOException, Outcome {
    StoredObject object = objects.get(key);
    if (object == null) {
      ObjectMarks marks = forgotten.contains(key) ? ObjectMarks.DEAD : db.marks(key);
      object = new StoredObject(this, key, marks);
      removeLeftovers(object);
      maybeDropPages(object);
      objects.put(key, object);
      evict();
    }
    return object;
  }

  /** Null unless the object is in memory. */
  public @Nullable StoredObject loaded(ObjectKey key) {
    return objects.get(key);
  }

  private void removeLeftovers(StoredObject loaded) throws IOException, Outcome {
    if (loaded.marks().tombstone() && (loaded.exists() || loaded.backing().map() != null)) {
      loaded.deleteFile();
    } else if (loaded.exists() && loaded.marks().equals(ObjectMarks.NONE)) {
      // A file is created only after its record is durable, so this one is foreign.
      whenForeign.putAside(loaded.key());
      loaded.refresh();
    }
  }

  /**
   * I7: an earlier run may have ended between a failed sync and the mark of it. The kernel would
   * show bytes that are on no disk, and a repair would find them equal.
   */
  private void maybeDropPages(StoredObject loaded) {
    ObjectMarks marks = loaded.marks();
    if (marks.isSettled()
        || marks.copy().isUntrusted()
        || !loaded.exists()
        || loaded.backing().inline() != null) {
      return;
    }
    try {
      Regions doubtful = marks.regions().intent().narrowedTo(Regions.of(0, loaded.sizeBytes()));
      layers.rules().dropCleanPages(path(loaded.key()), doubtful);
    } catch (IOException e) {
      // Heal can put an unusable file aside only if its object is loaded.
      onFailed(e);
    }
  }

  /** Drops all objects of a set from memory, because its replica was deleted. */
  public void forgetSet(long set) {
    List<StoredObject> gone = objects.values().stream().filter(o -> o.key().set() == set).toList();
    for (StoredObject object : gone) {
      object.drop();
      objects.remove(object.key());
    }
  }

  /**
   * Drops an object whose record was removed, and remembers that it is deleted. A late pre-op, or a
   * heal that listed an old mark, then creates no new record, which nobody would remove.
   */
  public void forget(ObjectKey key) {
    StoredObject object = objects.remove(key);
    if (object != null) {
      object.drop();
    }
    forgotten.add(key);
    if (forgotten.size() > FORGOTTEN_MAX) {
      Iterator<ObjectKey> oldest = forgotten.iterator();
      oldest.next();
      oldest.remove();
    }
  }

  /** The objects in memory with changes that are not durable. */
  public List<StoredObject> unsynced() {
    return objects.values().stream().filter(StoredObject::isUnsynced).toList();
  }

  /** Whether a copy in memory has failed a write or sync, and is not repaired yet (I14). */
  public boolean hasBadCopies() {
    return objects.values().stream()
        .anyMatch(object -> object.failure() != null || object.marks().copy().isUntrusted());
  }

  public void closeAll() {
    open.closeAll();
  }

  /** The objects to sync now, so that their files can be closed. */
  public List<StoredObject> dueForSync() {
    return open.dueForSync().stream()
        .map(backing -> objects.get(backing.key()))
        .filter(Objects::nonNull)
        .toList();
  }

  public OpenFiles openFiles() {
    return open;
  }

  /** The number of ranges written by clients that the whole daemon remembers. */
  public long takenRanges() {
    return counters.takenRanges.sum();
  }

  /** Whether the ranges that clients wrote during a heal, or their objects, fill the memory. */
  public boolean hasTooMuchTaken() {
    long ranges = takenRanges();
    return ranges > TAKEN_RANGES_MAX || Math.min(ranges, objects.size()) > TAKEN_OBJECTS_MAX;
  }

  private void evict() {
    int over = objects.size() - OBJECTS_MAX;
    if (over <= 0) {
      return;
    }
    List<ObjectKey> busy = new ArrayList<>();
    Iterator<StoredObject> oldest = objects.values().iterator();
    for (int looked = 0; over > 0 && looked < EVICT_LOOKS_MAX && oldest.hasNext(); looked++) {
      StoredObject object = oldest.next();
      if (isIdle(object)) {
        object.backing().closeFile();
        object.sums().distrust();
        oldest.remove();
        over--;
      } else {
        busy.add(object.key());
      }
    }
    // Moves busy objects to the end, so that they cannot hide idle ones.
    busy.forEach(objects::get);
  }

  private static boolean isIdle(StoredObject object) {
    // A tombstone may go: when it is read again, its unsynced deletion is assumed again.
    return object.marks().isSettled()
        && (!object.isUnsynced() || object.marks().tombstone())
        && !object.hasAdmitted()
        && object.failure() == null
        && !object.repair().hasTaken();
  }

  /** Forgets what clients changed under another configuration: it does not count in this one. */
  public void forgetTaken(long set, long epoch) {
    for (StoredObject object : objects.values()) {
      if (object.key().set() == set) {
        object.repair().forgetTaken(epoch);
      }
    }
  }

  void onOpened(ObjectBacking backing) {
    counters.openFiles.increment();
    open.onOpened(backing);
  }

  void onClosed(ObjectBacking backing) {
    open.onClosed(backing);
    cachedReads.close(backing.files().head());
    counters.openFiles.decrement();
  }

  /** A full disk, a missing or forbidden file and a lack of descriptors are no bad disk. */
  void onFailed(IOException e) {
    counters.failure.set(IoReason.withFile(e));
    boolean missing = e instanceof NoSuchFileException || e instanceof LostLayer;
    boolean refused =
        e instanceof AccessDeniedException || IoReason.of(e).contains("many open files");
    if (!missing && !refused && StoreFailure.code(e) != ErrorCode.NO_SPACE) {
      counters.diskError.set(IoReason.of(e));
    }
  }

  void onStopped(ObjectKey key) {
    counters.stoppedObjects.increment();
    counters.stopped.add(key);
  }

  void onResumed(ObjectKey key) {
    counters.stopped.remove(key);
  }

  void onGroups(int more) {
    sumGroups += more;
  }

  /**
   * Drops the checksums of the least recently used objects if too many are in memory. Changed ones
   * are stored first, which is safe under a mark: the next run does not trust them. No batch may be
   * open, because it could hold older versions.
   */
  public void trimSums() throws IOException {
    if (sumGroups <= SUM_GROUPS_MAX) {
      return;
    }
    Iterator<StoredObject> oldest = objects.values().iterator();
    try (DbBatch batch = db.batch()) {
      while (sumGroups > SUM_GROUPS_MAX * 3 / 4 && oldest.hasNext()) {
        StoredObject object = oldest.next();
        if (!object.marks().isSettled()) {
          object.sums().spill(batch);
        }
        object.sums().trim();
      }
      db.commit(batch);
    }
  }

  int sumGroups() {
    return sumGroups;
  }

  void onCorrupt(ObjectKey key, long block) {
    counters.corruptBlocks.increment();
    whenCorrupt.accept(key, block);
  }

  void countTaken(int more) {
    counters.takenRanges.add(more);
  }

  ReplicaDb db() {
    return db;
  }

  Layers layers() {
    return layers;
  }

  CachedReads cachedReads() {
    return cachedReads;
  }

  BufferPool buffers() {
    return buffers;
  }

  ByteBuffer blockBuffer() {
    return blockBuffer;
  }

  Path path(ObjectKey key) {
    return directories.object(key);
  }
}
