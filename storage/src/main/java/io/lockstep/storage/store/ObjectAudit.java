package io.lockstep.storage.store;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Limits;
import io.lockstep.core.Outcome;
import io.lockstep.core.Range;
import io.lockstep.storage.files.Holes;
import io.lockstep.storage.files.ObjectBytes;
import io.lockstep.storage.files.ObjectFile;
import io.lockstep.storage.marks.Regions;
import io.lockstep.storage.rows.LostLayer;
import io.lockstep.storage.rows.ObjectKey;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.NoSuchFileException;
import java.nio.file.StandardOpenOption;
import java.util.Arrays;
import java.util.List;
import java.util.NavigableMap;
import java.util.TreeMap;
import java.util.function.BooleanSupplier;
import java.util.function.IntConsumer;
import org.jspecify.annotations.Nullable;

/**
 * Looks at the blocks of one object for scrub, heal and {@code volume check}: finds the wrong ones,
 * restores them, and computes the hashes that members compare. Confined to the disk agent of the
 * object.
 */
public final class ObjectAudit {
  private static final int BLOCK = Limits.BLOCK_BYTES;

  /** More would hold up the disk agent. A scrub does the rest. */
  private static final int LEARNED_BLOCKS_MAX = 1024;

  /** Limit of the groups of checksums that one step of a scrub looks up: those of 1 GiB. */
  private static final int SKIPPED_GROUPS_MAX = 1024;

  private final ObjectKey key;
  private final ObjectBacking backing;
  private final BlockChecks checks;
  private final BooleanSupplier damaged;

  ObjectAudit(ObjectKey key, ObjectBacking backing, BlockChecks checks, BooleanSupplier damaged) {
    this.key = key;
    this.backing = backing;
    this.checks = checks;
    this.damaged = damaged;
  }

  /**
   * Compares whole blocks from {@code offset} on with their checksums. Returns the wrong ones. May
   * also find that the object {@link StoredObject#isDamaged is damaged}.
   */
  public List<Long> wrongBlocks(long offset, int blocks) throws Outcome {
    return wrongBlocks(offset, blocks, (_, _) -> {});
  }

  List<Long> wrongBlocks(long offset, int blocks, BlockChecks.Visitor unchecked) throws Outcome {
    backing.checkUsable();
    if (offset >= backing.size()) {
      return List.of();
    }
    int length = (int) Math.min((long) blocks * BLOCK, backing.size() - offset);
    try {
      return checks.wrong(backing.bytes(), offset, length, unchecked);
    } catch (LostLayer e) {
      backing.noteLost(e);
      if (damaged.getAsBoolean()) {
        return List.of();
      }
      throw new Outcome(ErrorCode.CORRUPT, "object " + key + ": " + e.getMessage());
    } catch (IOException e) {
      throw backing.failed(e);
    }
  }

  /**
   * Writes the bytes of another copy over a wrong block, unless the block was changed meanwhile.
   * Does nothing and returns false if they are not what the checksum of this copy says: the other
   * copy has received a write that comes here later, or the other way round.
   */
  public boolean restoreBlock(long block, ByteBuffer bytes) throws Outcome {
    long at = block * BLOCK;
    if (at >= backing.size()) {
      return true;
    }
    ObjectBytes open = null;
    ByteBuffer whole = ByteBuffer.allocate(BLOCK);
    whole.put(bytes.duplicate()).clear();
    try {
      if (!checks.sums().isKnown(block)) {
        return !backing.badBlocks().all().contains(block);
      }
      if (checks.isWrong(block, whole)) {
        return false;
      }
      open = backing.bytes();
      if (open instanceof BadSectorAvoidingFile file && file.tryMendLayer(block, whole.clear())) {
        return true;
      }
      writeBlock(open, whole, at);
      return true;
    } catch (IOException e) {
      throw backing.onChangeFailed(e, open);
    }
  }

  /** The same, and no failure leaves a hole in the block's place. */
  public boolean restoreBlockSafely(long block, ByteBuffer bytes) throws IOException, Outcome {
    FreedBlock freed = backing.freedBlock();
    ByteBuffer whole = ByteBuffer.allocate(BLOCK).put(bytes.duplicate()).clear();
    if (!backing.badBlocks().all().contains(block)
        || !freed.endsAFile(block)
        || !checks.sums().isKnown(block)
        || checks.isWrong(block, whole)) {
      return restoreBlock(block, bytes);
    }
    backing.checkUsable();
    try {
      freed.keep(block, whole);
      boolean restored = restoreBlock(block, bytes);
      freed.forget();
      return restored;
    } catch (IOException | Outcome e) {
      throw backing.failure() != null && e instanceof Outcome stopped
          ? stopped
          : backing.stop(new IOException(e.getMessage(), e));
    }
  }

  /**
   * Writes a block over itself, so that the disk has what a read shows after the next sync. Does
   * nothing and returns false if the block is wrong.
   */
  public boolean rewriteBlock(long block) throws IOException, Outcome {
    long at = block * BLOCK;
    if (at >= backing.size()) {
      return true;
    }
    ObjectBytes open = backing.bytes();
    ByteBuffer whole = ByteBuffer.allocate(BLOCK);
    open.read(whole, at);
    if (checks.isWrong(block, whole.clear())) {
      return false;
    }
    try {
      if (!(open instanceof BadSectorAvoidingFile file
          && file.tryRewriteLayer(block, whole.clear()))) {
        writeBlock(open, whole, at);
      }
      return true;
    } catch (IOException e) {
      throw backing.onChangeFailed(e, open);
    }
  }

  private void writeBlock(ObjectBytes open, ByteBuffer whole, long at) throws IOException {
    backing.unsynced().onChanged();
    open.write(whole.clear().limit((int) Math.min(BLOCK, backing.size() - at)), at);
  }

  /**
   * Gives an unreadable block without a checksum that of these bytes. They must include each synced
   * write.
   */
  public void learnIfUnreadable(long block, ByteBuffer bytes) throws IOException, Outcome {
    if (backing.badBlocks().all().contains(block)
        && bytes.remaining() == Math.min(BLOCK, backing.size() - block * BLOCK)) {
      checks.learn(block, bytes);
    }
  }

  /** Lets the disk try the blocks again that it could not read a while ago. */
  public void maybeForgetBadBlocks(long nowNs) {
    backing.badBlocks().maybeForget(nowNs);
  }

  /**
   * Hashes each block of the file that is on the disk now, whatever is in memory. The last block is
   * not filled up. Empty if there is no file.
   */
  public BlockHashes hashesOnDisk(long offset, int blocks) throws Outcome {
    return hashes(offset, blocks, (_, _) -> {});
  }

  /** The same, and passes on the checksum of each block. */
  public BlockHashes hashesOnDisk(long offset, int blocks, IntConsumer onSum) throws Outcome {
    return hashes(
        offset, blocks, (_, bytes) -> onSum.accept(BlockChecks.paddedSum(bytes.duplicate())));
  }

  /**
   * The same for the source of a repair: CORRUPT if a block is bad. Else a block that the disk has
   * zeroed would equal the hole of a new copy, and pass for right there.
   */
  public BlockHashes verifiedHashes(long offset, int blocks) throws Outcome {
    return hashes(offset, blocks, (block, bytes) -> checks.verify(bytes.slice(), block * BLOCK));
  }

  /** The same, and keeps the checksums that were not known. */
  public BlockHashes verifyAndLearn(long offset, int blocks) throws Outcome {
    return hashes(
        offset,
        blocks,
        (block, bytes) -> {
          checks.verify(bytes.slice(), block * BLOCK);
          checks.learn(block, bytes);
        });
  }

  /** Computes the unknown checksums in the first 4 MiB of these regions. */
  public void learnSome(Regions regions) throws IOException, Outcome {
    int left = LEARNED_BLOCKS_MAX;
    for (Range range : regions.narrowedTo(Regions.of(0, backing.size())).ranges()) {
      for (long block = range.offset() / BLOCK; block * BLOCK < range.end() && left > 0; block++) {
        left--;
        if (!checks.sums().isKnown(block)) {
          learnHashes(block * BLOCK, 1);
        }
      }
    }
  }

  private BlockHashes hashes(long offset, int blocks, BlockChecks.Visitor visitor) throws Outcome {
    if (backing.map() != null) {
      // A freeze that failed may have left no head. A heal must not take that for an empty object.
      backing.checkUsable();
    }
    try {
      return onDisk(found -> checks.hash(found::readSome, found.size(), offset, blocks, visitor));
    } catch (LostLayer e) {
      throw backing.onLost(e);
    } catch (NoSuchFileException _) {
      return new BlockHashes(0);
    } catch (IOException e) {
      throw backing.failed(e);
    }
  }

  /** The end of the hole at this offset; the offset itself if there is none. */
  public long holeEnd(long offset) {
    if (offset >= backing.size()) {
      return offset;
    }
    try {
      long data = backing.seek(offset, /* hole= */ false);
      return data == Holes.NONE ? backing.size() : data;
    } catch (Outcome _) {
      // The read of these blocks finds out what is damaged.
      return offset;
    }
  }

  /**
   * Where a scrub goes on that has come to this offset. It skips a hole by whole MiB, but not its
   * last one, and not where a checksum shows that the disk has lost data.
   */
  public long nextToScrub(long offset) throws IOException, Outcome {
    long groupBytes = (long) BlockSums.GROUP_BLOCKS * BLOCK;
    long end = Math.min(holeEnd(offset), offset + SKIPPED_GROUPS_MAX * groupBytes);
    long at = offset;
    while (at % groupBytes == 0
        && at + groupBytes < end
        && checks.expectsZerosInGroup(at / BLOCK)) {
      at += groupBytes;
    }
    return at;
  }

  /** The blocks of a damaged object that still match their checksums, by offset. */
  public NavigableMap<Long, byte[]> soundBlocks(long offset, long end) {
    NavigableMap<Long, byte[]> sound = new TreeMap<>();
    for (long at = offset; at < Math.min(end, backing.size()); at += BLOCK) {
      byte[] block = soundBlock(at);
      if (block != null) {
        sound.put(at, block);
      }
    }
    return sound;
  }

  private byte @Nullable [] soundBlock(long offset) {
    try {
      if (!checks.sums().isKnown(offset / BLOCK)) {
        return null;
      }
      byte[] block = uncheckedBlock(offset);
      return checks.isWrong(offset / BLOCK, ByteBuffer.wrap(block)) ? null : block;
    } catch (IOException | Outcome _) {
      return null;
    }
  }

  /** One block as it is on the disk, whatever the state of the copy. Nothing verifies it. */
  public byte[] uncheckedBlock(long offset) throws IOException {
    ByteBuffer block = ByteBuffer.allocate(BLOCK);
    return onDisk(found -> {
      found.read(block, offset);
      return Arrays.copyOf(block.array(), block.position());
    });
  }

  /** Returns whether the object is inline, and has lost its bytes. It is stopped then. */
  public boolean stopIfRowIsDamaged() {
    try {
      if (backing.inline() != null) {
        uncheckedBlock(0);
      }
    } catch (LostLayer e) {
      backing.stop(e);
      return true;
    } catch (IOException _) {
      // The row may be whole. The step that needs its bytes reports the failure.
    }
    return false;
  }

  private interface Look<T, E extends Exception> {
    T at(ObjectBytes found) throws IOException, E;
  }

  private <T, E extends Exception> T onDisk(Look<T, E> look) throws IOException, E {
    if (backing.inline() != null) {
      return look.at(backing.inline());
    }
    try (FileChannel channel = FileChannel.open(backing.path(), StandardOpenOption.READ)) {
      return look.at(backing.withLayers(ObjectFile.of(channel)));
    }
  }

  /**
   * Hashes blocks of the open file, and keeps the checksums that were not known. Empty if the disk
   * cannot read them: a repair then overwrites them, which mends bad sectors.
   */
  public BlockHashes learnHashes(long offset, int blocks) throws Outcome {
    return learnHashes(offset, blocks, 0);
  }

  /** The same, as if a shorter file had been extended to {@code sizeMin}. */
  public BlockHashes learnHashes(long offset, int blocks, long sizeMin) throws Outcome {
    backing.checkUsable();
    long size = Math.max(backing.size(), sizeMin);
    if (offset >= size) {
      return new BlockHashes(0);
    }
    ObjectBytes open = null;
    try {
      open = backing.bytes();
      return checks.hash(withZerosBehind(open), size, offset, blocks, checks::learn);
    } catch (LostLayer e) {
      // The next heal begins the object anew.
      throw backing.stop(e);
    } catch (IOException e) {
      Outcome failure = backing.failed(e);
      if (open == null) {
        throw failure;
      }
      return new BlockHashes(0);
    }
  }

  private BlockChecks.Source withZerosBehind(ObjectBytes open) {
    return (target, offset) -> {
      if (offset < backing.size()) {
        return open.readSome(target, offset);
      }
      int count = target.remaining();
      target.put(new byte[count]);
      return count;
    };
  }
}
