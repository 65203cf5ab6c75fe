package io.lockstep.storage.store;

import io.lockstep.core.Check;
import io.lockstep.core.DurableFiles;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.IoReason;
import io.lockstep.core.Limits;
import io.lockstep.core.Outcome;
import io.lockstep.core.Range;
import io.lockstep.storage.marks.Copy;
import io.lockstep.storage.marks.ObjectMarks;
import io.lockstep.storage.store.BlockMap.Run;
import io.lockstep.wire.Convert;
import io.lockstep.wire.Payload;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * One object in memory: its marks, its file, its checksums, and which changes are not durable yet.
 *
 * <p>An object is plain until it lends or borrows blocks ({@link Loan}). From then on it has a
 * {@link BlockMap}, and its file is only its head layer.
 *
 * <p>After the first failed write or sync, except on a full disk, the content of the disk is
 * unknown. Every later use then fails with IO_ERROR, until a heal begins the object anew.
 *
 * <p>Confined to the disk agent of the object.
 */
public final class StoredObject {
  private static final int BLOCK = Limits.BLOCK_BYTES;
  private static final int ZERO_CHUNK = 1 << 20;
  private static final ByteBuffer ZEROS = ByteBuffer.allocateDirect(ZERO_CHUNK);

  /** A sync in progress. It runs outside the agent and then returns to {@link #onSynced}. */
  public static final class Sync {
    private final @Nullable ObjectFile file;
    private final Path directory;
    private final boolean times;
    private final boolean entry;
    private final long changes;

    /** The map to store afterwards; null if there is none, or it has not changed. */
    private final @Nullable BlockMap map;

    private Sync(
        @Nullable ObjectFile file,
        @Nullable BlockMap map,
        Path directory,
        boolean times,
        boolean entry,
        long changes) {
      this.map = map;
      this.file = file;
      this.directory = directory;
      this.times = times;
      this.entry = entry;
      this.changes = changes;
    }

    /** Releases the file. A sync that never ran needs no other end. */
    public void release() {
      if (file != null) {
        file.letGo();
      }
    }

    /** Blocks; runs on any thread. */
    public void run() throws IOException {
      if (file != null) {
        file.sync(times);
      }
      if (entry) {
        DurableFiles.sync(directory);
      }
    }
  }

  private final ObjectTable table;
  private final ObjectKey key;
  private final BlockSums sums;
  private final BlockChecks checks;
  private final RepairState repair;

  private ObjectMarks marks;
  private @Nullable ObjectFile file;
  private @Nullable BlockMap map;
  private @Nullable LostLayer lostLayer;
  private long size;
  private boolean exists;
  private boolean entryUnsynced;
  private @Nullable String failure;

  /** Changes of bytes or size so far; how many are durable; how many with their times. */
  private long changes;

  private long durableChanges;
  private long durableTimes;
  private int admitted;

  StoredObject(ObjectTable table, ObjectKey key, ObjectMarks marks, Path path) throws IOException {
    this.table = table;
    this.key = key;
    this.marks = marks;
    // If an earlier run left a mark, bytes may not be durable, and checksums may be outdated.
    boolean residue = !marks.isSettled();
    this.sums = new BlockSums(table.db(), key, residue, table::onGroups);
    this.checks =
        new BlockChecks(
            key, sums, table.buffers(), table.blockBuffer(), block -> table.onCorrupt(key, block));
    this.repair = new RepairState(table::countTaken);
    this.map = marks.equals(ObjectMarks.NONE) ? null : table.layers().load(key);
    this.exists = Files.exists(path);
    this.size = exists ? Files.size(path) : 0;
    // A tombstone is durable before its file is deleted, so the file may still exist.
    if ((residue && exists) || marks.tombstone()) {
      changes = 1;
      entryUnsynced = true;
    }
  }

  public ObjectKey key() {
    return key;
  }

  public ObjectMarks marks() {
    return marks;
  }

  /** Sets new marks. The caller has put them into the batch that is committed next. */
  public void setMarks(ObjectMarks now) {
    marks = now;
  }

  public boolean exists() {
    return exists;
  }

  public long sizeBytes() {
    return size;
  }

  /** The file's modification time in nanoseconds since 1970; 0 if there is no file. */
  public long modifiedNs() {
    try {
      return exists ? Files.getLastModifiedTime(table.path(key)).to(TimeUnit.NANOSECONDS) : 0;
    } catch (IOException e) {
      // Times are informative. A failure of the disk is found when the bytes are used.
      return 0;
    }
  }

  /** Why this object is stopped, or null. */
  public @Nullable String failure() {
    return failure;
  }

  /**
   * Whether the file's bytes must not be trusted, because the object stopped, or a sync failed in
   * an earlier run. The object is {@link #renew renewed} before anything is added to it.
   */
  public boolean isLost() {
    return failure != null || (marks.copy() == Copy.LOST && !repair.isRenewed());
  }

  /** Whether a file of a settled record is missing or has another size: damage (P15). */
  public boolean isDamaged() {
    boolean settled = marks.isSettled() && !marks.tombstone() && !isUnsynced() && admitted == 0;
    return settled && marks.present() && (!exists || size != marks.size() || lostLayer != null);
  }

  /** Notes a change that was admitted and will be executed after the commit. */
  public void admit() {
    admitted++;
  }

  public void onExecuted() {
    Check.that(admitted > 0, "object %s executes what it did not admit", key);
    admitted--;
  }

  /** Whether admitted changes are not executed yet. */
  public boolean hasAdmitted() {
    return admitted > 0;
  }

  public boolean isUnsynced() {
    return durableChanges < changes;
  }

  /** Releases everything that the object holds, because it leaves the memory. */
  void drop() {
    if (map != null) {
      // A sync under way must not store rows for a replica that is gone.
      failure = "it was deleted";
    }
    closeFile();
    repair.forgetTaken();
    sums.distrust();
  }

  /** Drops checksums that can be read again. */
  void trimSums() {
    sums.trim();
  }

  // ---- repair

  public RepairState repair() {
    return repair;
  }

  /**
   * Begins a repair by this task, which replaces an earlier one. Forgets all checksums, since the
   * bytes are about to be replaced.
   */
  public void beginRepair(long task) {
    repair.begin(task);
    sums.distrust();
  }

  /** The same for a later range of a copy. The checksums of the earlier ranges stay. */
  public void continueRepair(long task) {
    repair.begin(task);
  }

  /**
   * Deletes the bytes of a {@link #isLost lost} object, so that a heal copies all of them. A file
   * with a failed sync is useless, and the members in step have a whole copy. Must run only once: a
   * second time would delete newer writes. Ends a repair under way, since it compared bytes that
   * are gone.
   */
  public void renew() throws Outcome {
    Check.that(isLost(), "object %s is renewed, but not lost", key);
    deleteFile();
    sums.distrust();
    failure = null;
    repair.onRenewed();
  }

  /** The task that repairs the object; 0 = none. */
  public long repairTask() {
    return repair.task();
  }

  // ---- bytes

  /** Writes the buffers one after another at {@code offset}. */
  public void write(long offset, ByteBuffer[] buffers) throws Outcome {
    long length = 0;
    for (ByteBuffer buffer : buffers) {
      length += buffer.remaining();
    }
    if (length == 0) {
      return;
    }
    long end = offset + length;
    ObjectBytes open = null;
    try {
      open = bytes();
      boolean headCut = offset % BLOCK != 0;
      boolean tailCut = end % BLOCK != 0;
      if (headCut) {
        checks.verifyBlock(open, offset / BLOCK, size);
      }
      if (tailCut && end < size && (!headCut || (end - 1) / BLOCK != offset / BLOCK)) {
        checks.verifyBlock(open, end / BLOCK, size);
      }
      changes++;
      long at = offset;
      for (ByteBuffer buffer : buffers) {
        int count = buffer.remaining();
        open.write(buffer.duplicate(), at);
        at += count;
      }
      size = Math.max(size, end);
      checks.update(offset, buffers);
      if (headCut) {
        checks.updateFromFile(open, offset / BLOCK);
      }
      if (tailCut && !(headCut && (end - 1) / BLOCK == offset / BLOCK)) {
        checks.updateFromFile(open, end / BLOCK);
      }
    } catch (IOException e) {
      throw onChangeFailed(e, open, offset, end);
    }
  }

  /** A full disk may have taken a part of the change. Any other failure stops the object. */
  private Outcome onChangeFailed(IOException e, @Nullable ObjectBytes open, long from, long to)
      throws Outcome {
    if (open == null || StoreFailure.code(e) != ErrorCode.NO_SPACE) {
      return stop(e);
    }
    try {
      size = open.size();
      for (long block = from / BLOCK; block * BLOCK < to; block++) {
        sums.forget(block);
      }
    } catch (IOException again) {
      return stop(again);
    }
    return new Outcome(ErrorCode.NO_SPACE, "object " + key + ": " + IoReason.of(e));
  }

  /** Truncates or extends the object. */
  public void truncate(long newSize) throws Outcome {
    ObjectBytes open = null;
    try {
      open = bytes();
      if (newSize == size) {
        return;
      }
      boolean cutsBlock = newSize < size && newSize % BLOCK != 0;
      if (cutsBlock) {
        checks.verifyBlock(open, newSize / BLOCK, size);
      }
      changes++;
      open.truncate(newSize);
      boolean shrunk = newSize < size;
      size = newSize;
      if (shrunk) {
        sums.cut(BlockSums.blocks(newSize));
      }
      if (cutsBlock) {
        checks.updateFromFile(open, newSize / BLOCK);
      }
    } catch (IOException e) {
      throw onChangeFailed(e, open, Math.min(size, newSize), Math.min(size, newSize) + 1);
    }
  }

  /**
   * Makes [from, to) zero, up to the object's end. Bytes that are zero already are not written, so
   * that holes stay holes.
   */
  public void zero(long from, long to) throws Outcome {
    long end = Math.min(to, size);
    ByteBuffer chunk = table.buffers().take(ZERO_CHUNK);
    try {
      ObjectBytes open = bytes();
      long at = from;
      while (at < end) {
        int count = (int) Math.min(end - at, ZERO_CHUNK - at % BLOCK);
        chunk.clear().limit(count);
        open.read(chunk, at);
        chunk.flip();
        if (chunk.mismatch(ZEROS.duplicate().limit(chunk.remaining())) >= 0) {
          write(at, new ByteBuffer[] {ZEROS.duplicate().limit(count)});
          if (map != null) {
            // Zeros in place of shared blocks would need new space.
            punch(at, at + count);
          }
        }
        at += count;
      }
    } catch (IOException e) {
      throw stop(e);
    } finally {
      table.buffers().give(chunk);
    }
  }

  /**
   * Returns the whole blocks of [from, to) to the disk, after {@link #zero} has zeroed them. Bytes
   * and checksums do not change.
   */
  public void punch(long from, long to) throws Outcome {
    if (!exists) {
      return;
    }
    long end = to >= size ? Convert.wholeBlocks(size) : to - to % BLOCK;
    if (map != null) {
      try {
        changes++;
        map.put(new Run(BlockMap.HOLE, BlockSums.blocks(from), end / BLOCK));
      } catch (IOException e) {
        throw stop(e);
      }
    }
    Holes.punch(table.path(key), Convert.wholeBlocks(from), end);
  }

  /** The size of the blocks that hold data; that of all blocks if the disk does not tell. */
  public long allocatedBytes() {
    try {
      if (map != null) {
        return new LayeredHoles(map, table.layers(), path(), size).dataBytes();
      }
      return exists ? Holes.dataBytes(table.path(key), size) : 0;
    } catch (IOException e) {
      return Convert.wholeBlocks(size);
    }
  }

  /** The next data, or hole, from {@code offset} on; {@link Holes#NONE} if no data follows. */
  public long seek(long offset, boolean hole) throws Outcome {
    checkReadable();
    try {
      if (map != null) {
        return new LayeredHoles(map, table.layers(), path(), size).next(offset, hole);
      }
      return exists ? Holes.next(table.path(key), size, offset, hole) : hole ? offset : Holes.NONE;
    } catch (IOException e) {
      throw failed(e);
    }
  }

  /**
   * Reads and writes the bytes of the head again, so that the next sync brings them to the disk.
   */
  public void rewrite() throws Outcome {
    ByteBuffer chunk = table.buffers().take(ZERO_CHUNK);
    try {
      for (long at = 0; at < size; at += ZERO_CHUNK) {
        Range whole = new Range(at, Math.min(size, at + ZERO_CHUNK));
        for (Range part : map == null ? List.of(whole) : map.inHead(whole)) {
          bytes().read(chunk.clear().limit((int) part.length()), part.offset());
          write(part.offset(), new ByteBuffer[] {chunk.flip()});
        }
      }
    } catch (IOException e) {
      throw stop(e);
    } finally {
      table.buffers().give(chunk);
    }
  }

  /** Reads from {@code offset}, fewer bytes at the object's end. CORRUPT if a block is bad. */
  public Payload read(long offset, int length) throws Outcome {
    checkReadable();
    long end = Math.min(offset + length, size);
    if (offset >= end) {
      return Payload.EMPTY;
    }
    long from = offset - offset % BLOCK;
    int whole = (int) (BlockSums.blocks(end) * BLOCK - from);
    ByteBuffer buffer = table.buffers().take(whole);
    boolean given = false;
    try {
      buffer.limit((int) (Math.min(size, from + whole) - from));
      bytes().read(buffer, from);
      if (buffer.hasRemaining()) {
        throw cutOff(from + buffer.position());
      }
      buffer.flip();
      checks.verify(buffer, from);
      buffer.position((int) (offset - from));
      buffer.limit((int) Math.min(buffer.limit(), end - from));
      given = true;
      return table.buffers().payload(buffer, buffer);
    } catch (LostLayer e) {
      throw onLost(e);
    } catch (IOException e) {
      throw failed(e);
    } finally {
      if (!given) {
        table.buffers().give(buffer);
      }
    }
  }

  private Outcome onLost(LostLayer layer) {
    lostLayer = layer;
    table.onCorrupt(key, 0);
    return new Outcome(ErrorCode.CORRUPT, "object " + key + ": " + layer.getMessage());
  }

  private Outcome cutOff(long end) {
    table.onCorrupt(key, 0);
    return new Outcome(
        ErrorCode.CORRUPT, "object " + key + " ends at " + end + ", expected " + size + " bytes");
  }

  // ---- scrub

  /**
   * Compares whole blocks from {@code offset} on with their checksums. Returns the wrong ones. May
   * also find that the object {@link #isDamaged is damaged}.
   */
  public List<Long> wrongBlocks(long offset, int blocks) throws Outcome {
    checkUsable();
    if (offset >= size) {
      return List.of();
    }
    int length = (int) Math.min((long) blocks * BLOCK, size - offset);
    try {
      return checks.wrong(bytes(), offset, length);
    } catch (LostLayer e) {
      lostLayer = e;
      if (isDamaged()) {
        return List.of();
      }
      throw new Outcome(ErrorCode.CORRUPT, "object " + key + ": " + e.getMessage());
    } catch (IOException e) {
      throw failed(e);
    }
  }

  /**
   * Writes the bytes of another copy over a wrong block, unless the block was changed meanwhile.
   * Does nothing and returns false if they are not what the checksum of this copy says: the other
   * copy has received a write that comes here later, or the other way round.
   */
  public boolean restoreBlock(long block, ByteBuffer bytes) throws Outcome {
    long at = block * BLOCK;
    if (at >= size) {
      return true;
    }
    ObjectBytes open = null;
    ByteBuffer whole = ByteBuffer.allocate(BLOCK);
    whole.put(bytes.duplicate()).clear();
    try {
      if (!sums.isKnown(block)) {
        return true;
      }
      if (checks.isWrong(block, whole)) {
        return false;
      }
      open = bytes();
      changes++;
      open.write(whole.clear().limit((int) Math.min(BLOCK, size - at)), at);
      return true;
    } catch (IOException e) {
      throw onChangeFailed(e, open, at, at);
    }
  }

  /**
   * Puts another file in the place of a missing or cut one. The checksums stay, so that what is
   * wrong in it is found.
   */
  public void replaceFile(Path other) throws Outcome {
    Check.that(isDamaged(), "object %s is whole", key);
    closeFile();
    try {
      Files.createDirectories(table.path(key).getParent());
      DurableFiles.move(other, table.path(key));
      removeMap();
    } catch (IOException e) {
      throw failed(e);
    }
    refresh();
  }

  private void checkReadable() throws Outcome {
    checkUsable();
    if (marks.healing()) {
      throw new Outcome(ErrorCode.CORRUPT, "object " + key + " is being repaired");
    }
    if (isDamaged()) {
      table.onCorrupt(key, 0);
      throw new Outcome(
          ErrorCode.CORRUPT,
          "object "
              + key
              + " has "
              + (exists ? size + " bytes" : "no file")
              + ", its record says "
              + marks.size());
    }
  }

  /**
   * Looks at the file again, to find changes that another process made. Does nothing while changes
   * of this daemon are under way.
   */
  public void refresh() throws Outcome {
    if (isUnsynced() || admitted > 0 || failure != null) {
      return;
    }
    Path path = table.path(key);
    try {
      boolean there = Files.exists(path);
      long found = there ? Files.size(path) : 0;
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
    BlockMap stored = BlockMap.load(table.db(), key);
    if (stored == null || !stored.header().equals(map.header())) {
      closeFile();
      map = stored;
    }
    if (lostLayer != null && lostLayer.isBack()) {
      lostLayer = null;
    }
  }

  /**
   * Returns the CRC32C of each block of the file that is on the disk now, whatever is in memory.
   * The last block is not filled up. Empty if there is no file.
   */
  public byte[] hashDisk(long offset, int blocks) throws Outcome {
    if (map != null) {
      // A freeze that failed may have left no head. A heal must not take that for an empty object.
      checkUsable();
    }
    try (FileChannel channel = FileChannel.open(table.path(key), StandardOpenOption.READ)) {
      ObjectBytes found = withLayers(ObjectFile.of(channel));
      return checks.hash(found::readSome, found.size(), offset, blocks, false);
    } catch (LostLayer e) {
      throw onLost(e);
    } catch (NoSuchFileException e) {
      return new byte[0];
    } catch (IOException e) {
      throw failed(e);
    }
  }

  /** The same for the open file. Also keeps the checksums of blocks for which none was known. */
  public byte[] hashAndLearn(long offset, int blocks) throws Outcome {
    checkUsable();
    if (offset >= size) {
      return new byte[0];
    }
    try {
      return checks.hash(bytes()::readSome, size, offset, blocks, true);
    } catch (LostLayer e) {
      // The next heal begins the object anew.
      throw stop(e);
    } catch (IOException e) {
      throw failed(e);
    }
  }

  // ---- durability

  /** Begins a sync of all changes, with {@code times} of times too. Null if all is durable. */
  public @Nullable Sync beginSync(boolean times) throws Outcome {
    checkUsable();
    if (!isUnsynced() && !(times && durableTimes < changes)) {
      return null;
    }
    Path directory = table.path(key).getParent();
    if (!exists) {
      return new Sync(null, null, directory, times, true, changes);
    }
    try {
      if (map != null && isUnsynced()) {
        new LayeredFile(file(), map, table.layers()).fit();
      }
      BlockMap changed = map != null && map.seal() ? map : null;
      return new Sync(file().hold(), changed, directory, times, entryUnsynced, changes);
    } catch (IOException e) {
      throw stop(e);
    }
  }

  /**
   * Stores where the blocks are that a sync has made durable (I12). Returns true if the batch must
   * be committed before {@link #onSynced}.
   */
  public boolean storeMap(Sync sync, DbBatch batch) throws IOException {
    if (map == null || sync.map != map || failure != null) {
      return false;
    }
    // Not through the batch: a later operation of the same batch may remove the map.
    table.layers().store(map);
    if (table.layers().rules().syncsMap()) {
      batch.requireSync();
    }
    return true;
  }

  /** Ends a sync. {@code problem} is its failure, or null. */
  public void onSynced(Sync sync, @Nullable IOException problem) {
    sync.release();
    if (problem != null) {
      stop(problem);
      return;
    }
    durableChanges = Math.max(durableChanges, sync.changes);
    if (sync.times) {
      durableTimes = Math.max(durableTimes, sync.changes);
    }
    entryUnsynced &= !sync.entry;
  }

  /** Puts the checksums into the batch that clears the last mark. */
  public void flushSums(DbBatch batch) {
    sums.flush(batch);
  }

  /** Removes the checksums in the batch that records the deletion of the bytes. */
  public void clearSums(DbBatch batch) throws Outcome {
    try {
      sums.cut(0);
      sums.flush(batch);
    } catch (IOException e) {
      throw stop(e);
    }
  }

  /**
   * Deletes the file; its record says so already, durably. A sync must follow, or the file could
   * come back after a power failure.
   */
  public void deleteFile() throws Outcome {
    closeFile();
    try {
      Files.deleteIfExists(table.path(key));
      removeMap();
    } catch (IOException e) {
      throw stop(e);
    }
    exists = false;
    size = 0;
    changes++;
    repair.forgetTaken();
  }

  /** Makes the object plain, after its head was deleted or replaced by a whole file. */
  private void removeMap() throws IOException {
    if (map != null) {
      table.layers().remove(key, map, marks.tombstone());
      map = null;
      lostLayer = null;
    }
  }

  /** Null if the object is plain. */
  @Nullable BlockMap map() {
    return map;
  }

  void setMap(BlockMap now) {
    map = now;
  }

  BlockSums sums() {
    return sums;
  }

  Path path() {
    return table.path(key);
  }

  void checkUsable() throws Outcome {
    if (failure != null) {
      throw new Outcome(ErrorCode.IO_ERROR, "object " + key + " stopped: " + failure);
    }
  }

  private ObjectBytes bytes() throws IOException, Outcome {
    return withLayers(file());
  }

  private ObjectBytes withLayers(ObjectFile head) {
    return map == null ? head : new LayeredFile(head, map, table.layers());
  }

  private ObjectFile file() throws IOException, Outcome {
    checkUsable();
    if (file == null) {
      if (!exists) {
        removeMap();
      }
      file = ObjectFile.open(table.path(key));
      if (!exists) {
        exists = true;
        entryUnsynced = true;
        changes++;
      }
      table.onOpened(this);
    } else {
      table.onUsed(this);
    }
    return file;
  }

  void closeFile() {
    if (file != null) {
      file.letGo();
      file = null;
      table.onClosed(this);
    }
  }

  private Outcome failed(IOException e) {
    table.onFailed(e);
    return new Outcome(StoreFailure.code(e), "object " + key + ": " + IoReason.of(e));
  }

  Outcome stop(IOException e) {
    table.onFailed(e);
    failure = IoReason.of(e);
    repair.onStopped();
    table.onStopped();
    return new Outcome(ErrorCode.IO_ERROR, "object " + key + " stopped: " + failure);
  }
}
