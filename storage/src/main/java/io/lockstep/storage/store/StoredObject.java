package io.lockstep.storage.store;

import io.lockstep.core.Check;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Limits;
import io.lockstep.core.Outcome;
import io.lockstep.core.Range;
import io.lockstep.core.Token;
import io.lockstep.storage.files.BadSector;
import io.lockstep.storage.files.BufferPool;
import io.lockstep.storage.files.ObjectBytes;
import io.lockstep.storage.marks.ObjectMarks;
import io.lockstep.storage.marks.Regions;
import io.lockstep.storage.repair.CopyState;
import io.lockstep.storage.repair.Repair;
import io.lockstep.storage.rows.DbBatch;
import io.lockstep.storage.rows.LostLayer;
import io.lockstep.storage.rows.ObjectKey;
import io.lockstep.storage.rows.ReplicaDb;
import io.lockstep.wire.Payload;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * One object in memory: its marks, and the reads and changes that keep its bytes and checksums in
 * step. {@link ObjectBacking} knows where the bytes are, and {@link ObjectAudit} looks for wrong
 * ones.
 *
 * <p>After the first failed write or sync, except on a full disk, the content of the disk is
 * unknown. Every later use then fails with IO_ERROR, until the object is {@link #reopen reopened}.
 *
 * <p>Confined to the disk agent of the object.
 */
public final class StoredObject {
  private static final int BLOCK = Limits.BLOCK_BYTES;
  private static final int ZERO_CHUNK = 1 << 20;
  private static final ByteBuffer ZEROS = ByteBuffer.allocateDirect(ZERO_CHUNK);

  private final ObjectTable table;
  private final ObjectKey key;
  private final ObjectBacking backing;
  private final BlockSums sums;
  private final BlockChecks checks;
  private final RepairState repair;
  private final ReservedSpace reservation;

  private ObjectMarks marks;
  private int admitted;

  StoredObject(ObjectTable table, ObjectKey key, ObjectMarks marks) throws IOException {
    this.table = table;
    this.key = key;
    this.marks = marks;
    // If an earlier run left a mark, bytes may not be durable, and checksums may be outdated.
    boolean residue = !marks.isSettled();
    this.sums = new BlockSums(table.db(), key, table::onGroups);
    if (residue) {
      sums.distrust(marks.regions().intent());
    }
    this.checks =
        new BlockChecks(
            key, sums, table.buffers(), table.blockBuffer(), block -> table.onCorrupt(key, block));
    this.repair = new RepairState(residue, table::countTaken);
    BlockMap map = marks.equals(ObjectMarks.NONE) ? null : table.layers().load(key);
    this.backing = new ObjectBacking(key, table.path(key), table.layers(), map, new Events());
    this.reservation = new ReservedSpace(key, backing, table.layers());
    // A tombstone is durable before its file is deleted, so the file may still exist.
    if (residue || marks.tombstone()) {
      backing.unsynced().assumeUnsynced();
    }
    if (!marks.equals(ObjectMarks.NONE) && !marks.tombstone()) {
      backing.tryRedoRepair();
    }
  }

  /** Connects the backing with the marks, the repair and the table. */
  private final class Events implements ObjectBacking.Owner {
    @Override
    public boolean isDeleted() {
      return marks.tombstone();
    }

    @Override
    public void onOpened() {
      table.onOpened(backing);
    }

    @Override
    public void onUsed() {
      table.openFiles().onUsed(backing);
    }

    @Override
    public void onClosed() {
      table.onClosed(backing);
    }

    @Override
    public void onLayerLost() {
      table.onCorrupt(key, 0);
    }

    @Override
    public void onUnreadable(long block) {
      table.onCorrupt(key, block);
    }

    @Override
    public BufferPool buffers() {
      return table.buffers();
    }

    @Override
    public void onFailed(IOException failure) {
      table.onFailed(failure);
    }

    @Override
    public void onStopped() {
      repair.onStopped(/* dirty= */ marks.dirty() != null);
      table.onStopped(key);
      table.openFiles().maybeClose(backing);
    }

    @Override
    public void onResumed() {
      table.onResumed(key);
    }
  }

  public ObjectKey key() {
    return key;
  }

  public ObjectMarks marks() {
    return marks;
  }

  /** Sets new marks. What must be stored of them is in the batch that is committed next. */
  public void setMarks(ObjectMarks now) {
    marks = now;
  }

  public boolean exists() {
    return backing.exists();
  }

  public long sizeBytes() {
    return backing.size();
  }

  /** The file's modification time in nanoseconds since 1970; 0 if there is no file. */
  public long modifiedNs() {
    return backing.modifiedNs();
  }

  /** Why this object is stopped, or null. */
  public @Nullable String failure() {
    return backing.failure();
  }

  /**
   * Whether the file's bytes must not be trusted, because the object stopped, or a sync failed in
   * an earlier run. A {@link #rewriteSome rewrite} ends that.
   */
  public boolean isLost() {
    return backing.failure() != null
        || (marks.copy().isUntrusted() && repair.rewritten() < Long.MAX_VALUE);
  }

  /** Whether a file of a settled record is missing or has another size: damage (P15). */
  public boolean isDamaged() {
    boolean settled = marks.isSettled() && !marks.tombstone() && !isUnsynced() && admitted == 0;
    return settled && marks.present() && !backing.isWhole(marks.size());
  }

  /** Notes a change that was admitted and will be executed after the commit. */
  public void admit() {
    admitted++;
  }

  public void onExecuted() {
    Check.that(admitted > 0, "object %s executes what it did not admit", key);
    admitted--;
    repair.onClientChange();
  }

  /** Whether admitted changes are not executed yet. */
  public boolean hasAdmitted() {
    return admitted > 0;
  }

  public boolean isUnsynced() {
    return backing.unsynced().isUnsynced();
  }

  /** Whether a power cut may give the object another length. */
  public boolean isSizeUnsynced() {
    return backing.unsynced().isSizeUnsynced();
  }

  /** How much longer the object has become since its last sync began. */
  public long grownBytes() {
    return backing.unsynced().grownBytes(backing.size());
  }

  /** How much was written since its last sync began. */
  public long writtenBytes() {
    return backing.unsynced().writtenBytes();
  }

  /** Releases everything that the object holds, because it leaves the memory. */
  void drop() {
    backing.drop();
    repair.forgetTaken();
    sums.distrust();
  }

  // ---- repair

  public RepairState repair() {
    return repair;
  }

  /** Gives the object to this repair, and forgets the checksums of the bytes that it replaces. */
  public void beginRepair(Repair owner, Regions scope) {
    repair.begin(owner);
    sums.distrust(scope);
  }

  public void beginRepair(long task, Regions scope) {
    beginRepair(new Repair(Repair.Kind.HEAL, task, 0, Token.NONE), scope);
  }

  public CopyState.Bytes bytesState() {
    if (isLost()) {
      return failure() == null ? CopyState.Bytes.STALE : CopyState.Bytes.STOPPED;
    }
    return isUnsynced() ? CopyState.Bytes.UNSYNCED : CopyState.Bytes.SYNCED;
  }

  /** Whether no repair in place is possible: the file cannot be opened, or a layer is lost. */
  public boolean isUnusable() {
    return backing.isUnusable();
  }

  /** Lets a stopped object go on as a new run would find it. Its marks must call it lost. */
  public void reopen() throws Outcome {
    backing.reopen();
    // Not the wider intent: the repair restores only the checksums of what it compares.
    sums.distrust(marks.regions().unsettled());
    repair.onRenewed();
  }

  /** Begins a {@link #isLost lost} object anew, without any bytes. */
  public void renew() throws Outcome {
    Check.that(isLost(), "object %s is renewed, but not lost", key);
    deleteFile();
    sums.distrust();
    backing.resume();
    repair.onRenewed();
    repair.onRewritten(Long.MAX_VALUE);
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
      open = backing.bytesToChange(offset, end);
      boolean headCut = offset % BLOCK != 0;
      boolean tailCut = end % BLOCK != 0;
      if (headCut) {
        checks.verifyBlock(open, offset / BLOCK, backing.size());
      }
      if (tailCut && end < backing.size() && (!headCut || (end - 1) / BLOCK != offset / BLOCK)) {
        checks.verifyBlock(open, end / BLOCK, backing.size());
      }
      backing.unsynced().onWritten(end - offset);
      long at = offset;
      for (ByteBuffer buffer : buffers) {
        int count = buffer.remaining();
        open.write(buffer.duplicate(), at);
        at += count;
      }
      backing.setSize(Math.max(backing.size(), end));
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

  /** The first bytes were committed with the first marks (P35). */
  void onBornInline(byte[] bytes) throws Outcome {
    backing.onBornInline();
    try {
      for (int at = 0; at < bytes.length; at += BLOCK) {
        checks.learn(at / BLOCK, ByteBuffer.wrap(bytes, at, Math.min(BLOCK, bytes.length - at)));
      }
    } catch (IOException e) {
      throw backing.stop(e);
    }
  }

  /** Gives an inline object its file, so that quarantine can take it. False if there is no file. */
  public boolean tryProvideFile() throws Outcome {
    try {
      backing.writeOut();
    } catch (Outcome e) {
      if (e.code() == ErrorCode.CORRUPT) {
        return false;
      }
      throw e;
    }
    return Files.exists(backing.path());
  }

  /** If the object goes on, the blocks of [from, to) may have changed in part. */
  private Outcome onChangeFailed(IOException e, @Nullable ObjectBytes open, long from, long to)
      throws Outcome {
    Outcome outcome = backing.onChangeFailed(e, open);
    if (outcome.code() != ErrorCode.NO_SPACE) {
      return outcome;
    }
    try {
      for (long block = from / BLOCK; block * BLOCK < to; block++) {
        sums.forget(block);
      }
    } catch (IOException again) {
      return backing.stop(again);
    }
    return outcome;
  }

  /** Whether a truncation to this size is much faster after a sync. */
  public boolean wantsSyncBeforeCut(long newSize) throws IOException {
    return newSize > 0 && isUnsynced() && backing.isSlowToCut(newSize);
  }

  /** Truncates or extends the object. */
  public void truncate(long newSize) throws Outcome {
    boolean shrunk = newSize < backing.size();
    ObjectBytes open = null;
    try {
      // Shrinking needs no file, so it works on a full disk.
      open = newSize > backing.size() ? backing.bytesToChange(newSize, newSize) : backing.bytes();
      if (newSize == backing.size()) {
        return;
      }
      boolean cutsBlock = newSize < backing.size() && newSize % BLOCK != 0;
      if (cutsBlock) {
        checks.verifyBlock(open, newSize / BLOCK, backing.size());
      }

      open = null;
      // A new head would lack the preallocated blocks.
      if (shrunk && !reservation.hasUnwritten(newSize)) {
        backing.prepareCut(newSize);
      }
      if (!backing.exists()) {
        // The bytes are gone, even if the disk has no room for the new file.
        sums.cut(0);
      }
      open = backing.bytes();
      backing.unsynced().onChanged();
      open.truncate(newSize);
      backing.setSize(newSize);
      if (shrunk) {
        sums.cut(BlockSums.blocks(newSize));
      }
      if (cutsBlock) {
        checks.updateFromFile(open, newSize / BLOCK);
      }
    } catch (IOException e) {
      long cut = Math.min(backing.size(), newSize);
      // Growth changes no checksum, and marks no region in which settling would restore one.
      throw shrunk ? onChangeFailed(e, open, cut, cut + 1) : backing.onChangeFailed(e, open);
    }
  }

  /**
   * Makes [from, to) zero, up to the object's end. Bytes that are zero already are not written, so
   * that holes stay holes.
   */
  public void zero(long from, long to) throws Outcome {
    long end = Math.min(to, backing.size());
    ByteBuffer chunk = table.buffers().take(ZERO_CHUNK);
    try {
      ObjectBytes open = backing.bytes();
      long at = from;
      while (at < end) {
        int count = (int) Math.min(end - at, ZERO_CHUNK - at % BLOCK);
        if (!checks.areSoundZeros(open, chunk.clear().limit(count), at)) {
          write(at, new ByteBuffer[] {ZEROS.duplicate().limit(count)});
          if (backing.map() != null) {
            // Zeros in place of shared blocks would need new space.
            backing.punch(at, at + count);
          }
        }
        at += count;
      }
    } catch (IOException e) {
      throw backing.onChangeFailed(e, /* open= */ null);
    } finally {
      table.buffers().give(chunk);
    }
  }

  /** Makes [from, to) zero, and returns its whole blocks to the disk without reading them. */
  public void punch(long from, long to) throws Outcome {
    long end = Math.min(to, backing.size());
    backing.writeOut();
    try {
      backing.bytes();
      backing.unsynced().onChanged();
    } catch (IOException e) {
      throw backing.onChangeFailed(e, /* open= */ null);
    }
    forgetSums(from, end);
    if (from < end - end % BLOCK) {
      backing.punch(from, end - end % BLOCK);
    }
    // The blocks at both ends are left, and all of them on a disk without holes.
    zero(from, to);
    backing.punch(from, to);
  }

  /** Forgets the checksums of the whole blocks in [from, to), which are about to become zero. */
  public void forgetSums(long from, long to) throws Outcome {
    try {
      for (long block = BlockSums.blocks(from); block < to / BLOCK; block++) {
        if (sums.isKnown(block)) {
          sums.forget(block);
        }
      }
    } catch (IOException e) {
      throw backing.onChangeFailed(e, /* open= */ null);
    }
  }

  /** The size of the blocks that hold data; that of all blocks if the disk does not tell. */
  public long allocatedBytes() {
    return occupied().total().bytes();
  }

  public OccupiedBlocks occupied() {
    return reservation.occupied();
  }

  public ReservedSpace reservation() {
    return reservation;
  }

  /**
   * The next data, or hole, from {@code offset} on; {@link io.lockstep.storage.files.Holes#NONE} if
   * no data follows.
   */
  public long seek(long offset, boolean hole) throws Outcome {
    checkReadable();
    return backing.seek(offset, hole);
  }

  /**
   * Writes a part of a lost copy again. The copy {@link #isLost is lost} until all parts are done.
   */
  public void rewriteSome() throws Outcome {
    repair.onRewritten(rewriting().step(marks.regions().unsettled(), repair.rewritten()));
  }

  private Rewriting rewriting() {
    return new Rewriting(backing, checks, table.buffers());
  }

  /** Reads from {@code offset}, fewer bytes at the object's end. CORRUPT if a block is bad. */
  public Payload read(long offset, int length) throws Outcome {
    return read(offset, length, /* waits= */ true);
  }

  /**
   * The same. Unless it {@code waits} for the disk, it returns null for bytes that are not cached.
   */
  public @Nullable Payload read(long offset, int length, boolean waits) throws Outcome {
    return read(offset, length, (target, from) -> tryRead(target, from, waits));
  }

  /** Whether {@link #readAtOnce} may be called: it would neither open nor load anything. */
  public boolean isReadableAtOnce(Range bytes) {
    return backing.isReadableAtOnce(bytes, table.cachedReads())
        && sums.isLoaded(bytes.offset() / BLOCK)
        && sums.isLoaded((bytes.end() - 1) / BLOCK);
  }

  /** As {@link #read}, with one question to the kernel. Null if the disk would be needed. */
  public @Nullable Payload readAtOnce(long offset, int length) throws Outcome {
    return read(
        offset, length, (target, from) -> backing.tryReadAtOnce(target, from, table.cachedReads()));
  }

  private interface Source {
    boolean tryFill(ByteBuffer target, long offset) throws IOException, Outcome;
  }

  private @Nullable Payload read(long offset, int length, Source source) throws Outcome {
    checkReadable();
    long end = Math.min(offset + length, backing.size());
    if (offset >= end) {
      return Payload.EMPTY;
    }
    long from = offset - offset % BLOCK;
    int whole = (int) (BlockSums.blocks(end) * BLOCK - from);
    ByteBuffer buffer = table.buffers().take(whole);
    boolean given = false;
    try {
      buffer.limit((int) (Math.min(backing.size(), from + whole) - from));
      if (!source.tryFill(buffer, from)) {
        return null;
      }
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
      throw backing.onLost(e);
    } catch (IOException e) {
      throw backing.failed(e);
    } finally {
      if (!given) {
        table.buffers().give(buffer);
      }
    }
  }

  private boolean tryRead(ByteBuffer target, long offset, boolean waits)
      throws IOException, Outcome {
    if (waits) {
      backing.bytes().read(target, offset);
    }
    return waits || backing.bytes().tryReadCached(target, offset, table.cachedReads());
  }

  /** Looks at a block of a file. Damage of other kinds is left to the next read or change. */
  public BlockState blockState(long block, boolean waits) {
    long length = Math.min(BLOCK, backing.size() - block * BLOCK);
    if (length <= 0 || backing.inline() != null) {
      return BlockState.SOUND;
    }
    ByteBuffer bytes = table.blockBuffer().clear().limit((int) length);
    try {
      if (!tryRead(bytes, block * BLOCK, waits)) {
        return BlockState.NOT_CACHED;
      }
      return checks.isWrong(block, bytes.flip()) ? BlockState.WRONG : BlockState.SOUND;
    } catch (IOException | Outcome e) {
      return e instanceof BadSector ? BlockState.UNREADABLE : BlockState.SOUND;
    }
  }

  private Outcome cutOff(long end) {
    table.onCorrupt(key, 0);
    return new Outcome(
        ErrorCode.CORRUPT,
        "object " + key + " ends at " + end + ", expected " + backing.size() + " bytes");
  }

  // ---- damage

  public ObjectAudit audit() {
    return new ObjectAudit(key, backing, checks, this::isDamaged);
  }

  /**
   * Puts another file in the place of a missing or cut one. The checksums stay, so that what is
   * wrong in it is found.
   */
  public void replaceFile(Path other) throws Outcome {
    Check.that(isDamaged(), "object %s is whole", key);
    backing.replaceFile(other);
    refresh();
  }

  void checkReadable() throws Outcome {
    backing.checkUsable();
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
              + (backing.exists() ? backing.size() + " bytes" : "no file")
              + ", its record says "
              + marks.size());
    }
  }

  /**
   * Looks at the file again, to find changes that another process made. Does nothing while changes
   * of this daemon are under way.
   */
  public void refresh() throws Outcome {
    if (!isUnsynced() && admitted == 0 && backing.failure() == null) {
      backing.refresh();
    }
  }

  // ---- durability

  /** Begins a sync of all changes, with {@code times} of times too. Null if all is durable. */
  public @Nullable ObjectSync beginSync(boolean times) throws Outcome {
    return backing.beginSync(times);
  }

  /**
   * Stores where the blocks are that a sync has made durable (I12). Returns true if the batch must
   * be committed before {@link #onSynced}.
   */
  public boolean storeMap(ObjectSync sync, DbBatch batch) throws IOException {
    boolean reserved = reservation.maybeSync(batch);
    return backing.storeMap(sync, batch) || reserved;
  }

  /** Ends a sync. {@code problem} is its failure, or null. */
  public void onSynced(ObjectSync sync, @Nullable IOException problem) {
    backing.onSynced(sync, problem);
    table.openFiles().maybeClose(backing);
  }

  /** Puts the checksums into the batch that clears the last mark. */
  public void flushSums(DbBatch batch) {
    sums.flush(batch);
  }

  /** Stores the checksums at once, without a sync, because regions are about to leave the marks. */
  public void storeSums() throws IOException {
    try (DbBatch batch = table.db().batch()) {
      sums.flush(batch);
      table.db().commit(batch);
    }
  }

  /**
   * As {@link ObjectAudit#wrongBlocks(long, int)}. An object at rest also gets back the checksums
   * that a restart has voided.
   */
  public List<Long> scrub(long offset, int blocks) throws IOException, Outcome {
    if (!marks.isSettled() || isUnsynced() || hasAdmitted()) {
      return audit().wrongBlocks(offset, blocks);
    }
    List<Long> wrong = audit().wrongBlocks(offset, blocks, checks::learn);
    if (sums.isModified()) {
      storeSums();
    }
    return wrong;
  }

  /** Removes the checksums in the batch that records the deletion of the bytes. */
  public void clearSums(DbBatch batch) throws Outcome {
    try {
      sums.cut(0);
      sums.flush(batch);
    } catch (IOException e) {
      throw backing.stop(e);
    }
  }

  /**
   * Deletes the file; its record says so already, durably. A sync must follow, or the file could
   * come back after a power failure.
   */
  public void deleteFile() throws Outcome {
    backing.deleteFile();
    if (marks.tombstone()) {
      // No bytes are left to distrust, and a stopped object could never be forgotten.
      backing.resume();
    }
    repair.forgetTaken();
  }

  ObjectBacking backing() {
    return backing;
  }

  ReplicaDb db() {
    return table.db();
  }

  BlockSums sums() {
    return sums;
  }
}
