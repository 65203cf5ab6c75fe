package io.lockstep.storage.store;

import io.lockstep.core.Check;
import io.lockstep.core.DurableFiles;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.IoReason;
import io.lockstep.core.Limits;
import io.lockstep.core.Outcome;
import io.lockstep.core.Range;
import io.lockstep.core.coverage.RareBranch;
import io.lockstep.storage.files.BadSector;
import io.lockstep.storage.files.BufferPool;
import io.lockstep.storage.files.CachedReads;
import io.lockstep.storage.files.Holes;
import io.lockstep.storage.files.ObjectBytes;
import io.lockstep.storage.files.ObjectFile;
import io.lockstep.storage.files.StoreFailure;
import io.lockstep.storage.rows.DbBatch;
import io.lockstep.storage.rows.LostLayer;
import io.lockstep.storage.rows.MapFormat;
import io.lockstep.storage.rows.ObjectKey;
import io.lockstep.storage.store.BlockMap.Run;
import io.lockstep.wire.Convert;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Where the bytes of one object are on the disk. Its {@link UnsyncedChanges} count what is not
 * durable yet. Knows nothing of marks and checksums.
 *
 * <p>An object is one plain file until it donates or reuses blocks ({@link SharedRange}). From then
 * on it has a {@link BlockMap}, and its file is only its head layer. A new small object may begin
 * without a file, as {@link InlineBytes}.
 *
 * <p>Confined to the disk agent of the object.
 */
final class ObjectBacking implements BlockSource {
  private static final int BLOCK = Limits.BLOCK_BYTES;

  /** The object whose bytes these are. */
  interface Owner {
    /** Whether the object has a tombstone now. */
    boolean isDeleted();

    /** The file was opened. The owner may close other files now. */
    void onOpened();

    void onUsed();

    void onClosed();

    void onLayerLost();

    void onUnreadable(long block);

    BufferPool buffers();

    void onFailed(IOException failure);

    void onStopped();

    /** The object needs no repair for a stop any more. */
    void onResumed();
  }

  private final ObjectKey key;
  private final Path path;
  private final Layers layers;
  private final Owner owner;
  private final BadBlocks badBlocks = new BadBlocks();
  private final UnsyncedChanges unsynced;

  private @Nullable ObjectFile file;
  private @Nullable BlockMap map;
  private @Nullable InlineBytes inline;
  private @Nullable LostLayer lostLayer;
  private long size;
  private boolean exists;
  private @Nullable String failure;

  private long readOffset;

  /**
   * @param map null for a plain object
   */
  ObjectBacking(ObjectKey key, Path path, Layers layers, @Nullable BlockMap map, Owner owner)
      throws IOException {
    this.key = key;
    this.path = path;
    this.layers = layers;
    this.map = map;
    this.owner = owner;
    findRow();
    this.exists = isOnDisk();
    this.size = exists ? sizeOnDisk() : 0;
    this.unsynced = new UnsyncedChanges(size);
  }

  ObjectKey key() {
    return key;
  }

  @Override
  public Path path() {
    Check.that(inline == null, "object %s is inline, so its file means nothing", key);
    return path;
  }

  @Override
  public boolean exists() {
    return exists;
  }

  @Override
  public long size() {
    return size;
  }

  void setSize(long now) {
    unsynced.onSize(size, now);
    size = now;
  }

  @Override
  public @Nullable BlockMap map() {
    return map;
  }

  void setMap(BlockMap now) {
    map = now;
  }

  /** Why the object is stopped, or null. */
  @Nullable String failure() {
    return failure;
  }

  /** Whether the file and all layers are there, as far as is known, and the size is this one. */
  boolean isWhole(long expectedSize) {
    return exists && size == expectedSize && lostLayer == null;
  }

  long modifiedNs() {
    if (inline != null) {
      return inline.modifiedNs();
    }
    try {
      return exists ? Files.getLastModifiedTime(path).to(TimeUnit.NANOSECONDS) : 0;
    } catch (IOException _) {
      // Times are informative. A failure of the disk is found when the bytes are used.
      return 0;
    }
  }

  // ---- holes

  void punch(long from, long to) throws Outcome {
    if (!exists) {
      return;
    }
    writeOut();
    long end = to >= size ? Convert.wholeBlocks(size) : to - to % BLOCK;
    if (map != null) {
      try {
        unsynced.onChanged();
        map.put(new Run(BlockMap.HOLE, BlockSums.blocks(from), end / BLOCK));
      } catch (IOException e) {
        throw stop(e);
      }
    }
    Holes.punch(path, Convert.wholeBlocks(from), end);
    badBlocks.onReplaced(new Range(Convert.wholeBlocks(from), end));
  }

  long seek(long offset, boolean hole) throws Outcome {
    return seek(offset, hole, size);
  }

  /** As if the object ended at {@code end}, which is its size at most. */
  long seek(long offset, boolean hole, long end) throws Outcome {
    if (inline != null) {
      return hole ? Math.max(offset, end) : offset < end ? offset : Holes.NONE;
    }
    try {
      if (map != null) {
        return new LayeredHoles(map, layers, path, end).next(offset, hole);
      }
      return exists ? Holes.next(path, end, offset, hole) : hole ? offset : Holes.NONE;
    } catch (IOException e) {
      throw failed(e);
    }
  }

  // ---- durability

  UnsyncedChanges unsynced() {
    return unsynced;
  }

  @Nullable ObjectSync beginSync(boolean times) throws Outcome {
    checkUsable();
    unsynced.onSyncBegun(size);
    if (!unsynced.needsSync(times)) {
      return null;
    }
    Path directory = path.getParent();
    if (inline != null) {
      return new ObjectSync(layers.db(), directory, unsynced.changes());
    }
    try {
      if (!exists) {
        // A crash in a truncation to 0 may have left the map without its head.
        removeMap();
        return new ObjectSync(null, null, directory, times, true, unsynced.changes());
      }
      if (map != null && unsynced.isUnsynced()) {
        new LayeredFile(file(), map, layers).fit();
      }
      BlockMap changed = map != null && map.seal() ? map : null;
      return new ObjectSync(
          file().hold(), changed, directory, times, unsynced.hasEntry(), unsynced.changes());
    } catch (IOException e) {
      throw stop(e);
    }
  }

  boolean storeMap(ObjectSync sync, DbBatch batch) throws IOException {
    if (map == null || sync.map != map || failure != null) {
      return false;
    }
    // Not through the batch: a later operation of the same batch may remove the map.
    layers.store(map);
    if (layers.rules().syncsMap()) {
      batch.requireSync();
    }
    return true;
  }

  void onSynced(ObjectSync sync, @Nullable IOException problem) {
    sync.release();
    if (problem != null) {
      stop(problem);
      return;
    }
    unsynced.onSynced(sync);
  }

  // ---- inline objects (P35)

  private void findRow() {
    inline = layers.inline().stat(key) == null ? null : new InlineBytes(layers.inline(), key);
  }

  private boolean isOnDisk() {
    return inline != null || Files.exists(path);
  }

  private long sizeOnDisk() throws IOException {
    return inline != null ? inline.size() : Files.size(path);
  }

  @Override
  public @Nullable ObjectBytes inline() {
    return inline;
  }

  void onBornInline() {
    findRow();
    exists = true;
    size = inline.size();
  }

  /** Null unless the object is inline. A failure leaves the object as it was. */
  @Nullable InlineDraft newDraft() throws Outcome {
    if (inline == null) {
      return null;
    }
    unsynced.onEntryChanged();
    try {
      return inline.newDraft(path);
    } catch (LostLayer e) {
      throw onLost(e);
    } catch (IOException e) {
      throw failed(e);
    }
  }

  boolean isIn(InlineDraft draft) {
    return inline != null && inline.isIn(draft);
  }

  /** The durable file is the object now. */
  void onRowRemoved() {
    inline = null;
    unsynced.onEntrySynced();
  }

  /** Makes an inline object a file at once. The disk agent waits for three syncs. */
  void writeOut() throws Outcome {
    try (InlineDraft draft = newDraft()) {
      if (draft != null) {
        RareBranch.INLINE_WRITTEN_OUT_AT_ONCE.reach();
        draft.sync();
        removeRow();
      }
    } catch (IOException e) {
      throw failed(e);
    }
  }

  private void removeRow() throws IOException {
    if (inline != null) {
      layers.inline().remove(List.of(key), /* durably= */ !owner.isDeleted());
      onRowRemoved();
      lostLayer = null;
    }
  }

  /**
   * A draft goes first. Without the row it would pass for the object, unless that has a tombstone.
   */
  private void deleteInline() throws IOException {
    if (Files.deleteIfExists(path) || unsynced.hasEntry()) {
      unsynced.onChanged();
      if (!owner.isDeleted()) {
        DurableFiles.sync(path.getParent());
      }
    }
    removeRow();
  }

  // ---- the file and its map

  /** Opens the object to read or overwrite its bytes, and creates its file if it has no bytes. */
  ObjectBytes bytes() throws IOException, Outcome {
    checkUsable();
    return inline != null ? inline : withLayers(file());
  }

  /** The same for a change of this range, which may lie behind the end. */
  ObjectBytes bytesToChange(long offset, long end) throws IOException, Outcome {
    checkUsable();
    if (inline != null && !inline.takes(offset, end)) {
      writeOut();
    }
    return bytes();
  }

  ObjectBytes withLayers(ObjectFile head) {
    ObjectBytes plain = map == null ? head : new LayeredFile(head, map, layers);
    return new BadSectorAvoidingFile(plain, files(), badBlocks, owner.buffers());
  }

  ObjectFiles files() {
    return new ObjectFiles(path, map, layers);
  }

  FreedBlock freedBlock() {
    return new FreedBlock(key, files());
  }

  /** Comes before any use of a loaded or reopened object. False if it is stopped now. */
  boolean tryRedoRepair() {
    try {
      if (inline == null) {
        freedBlock().redo();
      }
      return true;
    } catch (IOException | Outcome e) {
      var _ = stop(new IOException("an interrupted repair fails: " + e.getMessage(), e));
      return false;
    }
  }

  BadBlocks badBlocks() {
    return badBlocks;
  }

  private ObjectFile file() throws IOException, Outcome {
    checkUsable();
    if (file == null) {
      if (!exists) {
        removeMap();
      }
      file = ObjectFile.open(path);
      if (!exists) {
        exists = true;
        unsynced.onCreated();
      }
      owner.onOpened();
    } else {
      owner.onUsed();
    }
    return file;
  }

  /** Whether these bytes lie in one open file, which has no bad block near them. */
  boolean isReadableAtOnce(Range bytes, CachedReads cache) {
    return file != null
        && failure == null
        && map == null
        && inline == null
        && !badBlocks.areNear(bytes)
        && (cache.isReady(path) || layers.rules().readsAtOnce(path));
  }

  /** Fills the buffer from such a file. False if the disk would be needed. */
  boolean tryReadAtOnce(ByteBuffer target, long offset, CachedReads cache)
      throws IOException, Outcome {
    ObjectFile head = file();
    if (cache.isReady(path)) {
      return cache.read(path, target, offset) == CachedReads.Result.READ;
    }
    boolean cached =
        layers.rules().findsAtOnce(path, new Range(offset, offset + target.remaining()));
    if (cached) {
      head.read(target, offset);
    }
    return cached;
  }

  /** Notes where a client reads, and returns the offset that was noted before. */
  long swapReadOffset(long offset) {
    long before = readOffset;
    readOffset = offset;
    return before;
  }

  boolean isOpen() {
    return file != null;
  }

  void closeFile() {
    if (file != null) {
      file.letGo();
      file = null;
      owner.onClosed();
    }
  }

  /** The map; for a plain object a new one, which is neither set nor stored. */
  BlockMap mapOrNew(long family) throws IOException, Outcome {
    writeOut();
    return map != null
        ? map
        : BlockMap.create(
            layers.db(), key, MapFormat.Header.ofPlain(family, layers.newNumber(), size));
  }

  /**
   * Makes the head a frozen layer. All its changes are durable, and its family has an open shared
   * range.
   *
   * @param own the result of {@link #mapOrNew}
   * @throws IOException if nothing has changed
   */
  void freeze(BlockMap own) throws IOException, Outcome {
    long next = layers.prepareFreeze(key, own.family());
    closeFile();
    map = own;
    map.setHeader(map.header().withHead(next));
    try {
      layers.commit(map);
      layers.finishFreeze(key, map);
    } catch (IOException e) {
      throw stop(e);
    }
  }

  boolean isSlowToCut(long newSize) throws IOException {
    return inline == null
        && size - newSize > layers.rules().freedAtOnceBytesMax()
        && layers.isSlowToFree(path, newSize);
  }

  /**
   * Gives the object an empty head if cutting the present one would take long. That one goes to the
   * trash, or becomes a layer whose end a sweep frees.
   */
  void prepareCut(long newSize) throws IOException, Outcome {
    if (!isSlowToCut(newSize)) {
      return;
    }
    if (newSize == 0) {
      deleteFile();
    } else if (!unsynced.isUnsynced() || !layers.rules().freezesOnlySynced()) {
      BlockMap own = mapOrNew(layers.newNumber());
      layers.sharedRanges().begin(own.family());
      try {
        freeze(own);
      } catch (IOException e) {
        // Cutting the head itself is slow, but needs no space.
        owner.onFailed(e);
      } finally {
        layers.sharedRanges().end(own.family());
        layers.onReleased(own.family());
      }
    }
  }

  void deleteFile() throws Outcome {
    closeFile();
    badBlocks.onReplaced(Range.ALL);
    boolean hadFile = inline == null;
    try {
      if (!hadFile) {
        deleteInline();
      } else if (isSlowToCut(0)) {
        layers.trash().take(path, layers.newNumber());
      } else {
        Files.deleteIfExists(path);
      }
      removeMap();
      if (failure != null) {
        freedBlock().forget();
      }
    } catch (IOException e) {
      throw stop(e);
    }
    exists = false;
    size = 0;
    if (hadFile) {
      unsynced.onDeleted();
    }
  }

  /** Puts a whole file in the place of head and layers. {@link #refresh} must follow. */
  void replaceFile(Path other) throws Outcome {
    closeFile();
    try {
      Files.createDirectories(path.getParent());
      DurableFiles.move(other, path);
      badBlocks.onReplaced(Range.ALL);
      removeMap();
      removeRow();
    } catch (IOException e) {
      throw failed(e);
    }
  }

  /** Makes the object plain, after its head was deleted or replaced by a whole file. */
  private void removeMap() throws IOException {
    if (map != null) {
      layers.remove(key, map, owner.isDeleted());
      map = null;
      lostLayer = null;
    }
  }

  /** Reads size and map from the disk again. No change may be under way. */
  void refresh() throws Outcome {
    try {
      boolean there = isOnDisk();
      long found = there ? sizeOnDisk() : 0;
      if (there != exists || found != size) {
        closeFile();
        exists = there;
        size = found;
      }
      if (map != null) {
        refreshMap();
      }
    } catch (IOException e) {
      throw failed(e);
    }
  }

  private void refreshMap() throws IOException {
    BlockMap stored = BlockMap.load(layers.db(), key);
    if (stored == null || !stored.header().equals(map.header())) {
      closeFile();
      map = stored;
    }
    if (lostLayer != null && lostLayer.isBack()) {
      lostLayer = null;
    }
  }

  /** Releases the file, because the object leaves the memory. */
  void drop() {
    if (map != null || inline != null) {
      // A sync under way must not store rows for a replica that is gone.
      failure = "it was deleted";
    }
    owner.onResumed();
    closeFile();
  }

  // ---- failures

  void checkUsable() throws Outcome {
    if (failure != null) {
      throw new Outcome(ErrorCode.IO_ERROR, "object " + key + " stopped: " + failure);
    }
  }

  /** Stops the object: the content of the disk is unknown. */
  Outcome stop(IOException e) {
    failure = IoReason.of(e);
    if (e instanceof LostLayer layer) {
      lostLayer = layer;
    }
    owner.onFailed(e);
    owner.onStopped();
    return new Outcome(ErrorCode.IO_ERROR, "object " + key + " stopped: " + failure);
  }

  /**
   * A full disk may have taken a part of the change, and a file that could not be made has taken
   * none. Any other failure stops the object.
   */
  Outcome onChangeFailed(IOException e, @Nullable ObjectBytes open) {
    if (!exists) {
      return failed(e);
    }
    if (open == null || StoreFailure.code(e) != ErrorCode.NO_SPACE) {
      return stop(e);
    }
    try {
      size = open.size();
    } catch (IOException again) {
      return stop(again);
    }
    return failed(e);
  }

  boolean isUnusable() {
    try {
      if (inline == null && Files.exists(path)) {
        ObjectFile.open(path).letGo();
      }
      return lostLayer != null;
    } catch (IOException e) {
      return !IoReason.of(e).contains("many open files");
    }
  }

  /** Ends a stop. As in a crash, the changes of the map that were not stored are lost. */
  void reopen() throws Outcome {
    badBlocks.onReplaced(Range.ALL);
    closeFile();
    try {
      map = layers.load(key);
      exists = isOnDisk();
      setSize(exists ? sizeOnDisk() : 0);
    } catch (IOException e) {
      throw failed(e);
    }
    unsynced.onChanged();
    unsynced.onEntryChanged();
    if (tryRedoRepair()) {
      resume();
    }
    checkUsable();
  }

  /** Lets a stopped object be used again, after its bytes were deleted. */
  void resume() {
    failure = null;
    owner.onResumed();
  }

  /** The outcome of a failure that has changed nothing, and so does not stop the object. */
  Outcome failed(IOException e) {
    report(e);
    return new Outcome(StoreFailure.code(e), "object " + key + ": " + IoReason.of(e));
  }

  /** Reports a failure of the disk, and bad blocks for repair. A repair looks at a whole group. */
  void report(IOException e) {
    owner.onFailed(e);
    Long block = e instanceof BadSector ? badBlocks.all().ceiling(0L) : null;
    for (; block != null; block = badBlocks.all().ceiling(block + BlockSums.GROUP_BLOCKS)) {
      owner.onUnreadable(block);
    }
  }

  void noteLost(LostLayer layer) {
    lostLayer = layer;
  }

  /** Notes a lost layer, and reports the object for repair. */
  Outcome onLost(LostLayer layer) {
    lostLayer = layer;
    owner.onLayerLost();
    return new Outcome(ErrorCode.CORRUPT, "object " + key + ": " + layer.getMessage());
  }
}
