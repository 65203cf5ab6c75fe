package io.lockstep.storage.store;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Limits;
import io.lockstep.core.Range;
import io.lockstep.linux.LibC;
import io.lockstep.storage.files.BadSector;
import io.lockstep.storage.files.BufferPool;
import io.lockstep.storage.files.CachedReads;
import io.lockstep.storage.files.FilePart;
import io.lockstep.storage.files.ObjectBytes;
import io.lockstep.storage.files.ObjectFile;
import io.lockstep.storage.files.StoreFailure;
import io.lockstep.storage.marks.Regions;
import io.lockstep.storage.rows.LayerRules;
import io.lockstep.storage.rows.LostLayer;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.List;

/**
 * The files of an object, read and written so that the disk does not try a known bad sector again.
 *
 * <p>The page cache fails in whole folios. So after a failed read, each block around it is tried
 * once with O_DIRECT. From then on, a bad block fails at once with {@link BadSector}, and its
 * neighbours are read past the cache. Writing all of a bad block mends it.
 *
 * <p>Confined to the disk agent of the object.
 */
final class BadSectorAvoidingFile implements ObjectBytes {
  private static final int BLOCK = Limits.BLOCK_BYTES;
  private static final byte[] ZEROS = new byte[BLOCK];

  private final ObjectBytes plain;
  private final ObjectFiles files;
  private final BadBlocks bad;
  private final BufferPool buffers;

  BadSectorAvoidingFile(ObjectBytes plain, ObjectFiles files, BadBlocks bad, BufferPool buffers) {
    this.plain = plain;
    this.files = files;
    this.bad = bad;
    this.buffers = buffers;
  }

  @Override
  public long size() throws IOException {
    return plain.size();
  }

  @Override
  public void read(ByteBuffer target, long offset) throws IOException {
    int start = target.position();
    Range bytes = new Range(offset, offset + target.remaining());
    try {
      readKnown(target, bytes);
    } catch (LostLayer | BadSector e) {
      throw e;
    } catch (IOException e) {
      // Usually a prefetch has done this, on another thread.
      if (!tryLocate(bytes)) {
        throw e;
      }
      readKnown(target.position(start), bytes);
    }
  }

  private boolean tryLocate(Range bytes) throws IOException {
    List<FilePart> found = new ArrayList<>();
    for (Path file : files.parts(bytes).stream().map(FilePart::file).distinct().toList()) {
      found.addAll(new FilePart(file, bytes).findBadBlocks(bad.all()));
    }
    for (FilePart block : found) {
      bad.add(block, files.uses(block), files.isFrozen(block));
    }
    return !found.isEmpty();
  }

  private void readKnown(ByteBuffer target, Range asked) throws IOException {
    if (!bad.areNear(asked)) {
      plain.read(target, asked.offset());
      return;
    }
    Range bytes = asked.narrowedTo(0, size());
    refuseBad(bytes);
    int start = target.position();
    for (FilePart part : files.parts(bytes)) {
      zeroTo(target, start + part.bytes().offset() - bytes.offset());
      files.checkLayer(part);
      part.readDirect(target, buffers);
    }
    zeroTo(target, start + bytes.length());
  }

  private void refuseBad(Range bytes) throws BadSector {
    if (!bytes.isEmpty() && !bad.in(bytes).isEmpty()) {
      throw new BadSector(bad.in(bytes).first());
    }
  }

  @Override
  public boolean tryReadCached(ByteBuffer target, long offset, CachedReads cache)
      throws IOException {
    int start = target.position();
    Range bytes = new Range(offset, offset + target.remaining());
    if (bad.areNear(bytes)) {
      return false;
    }
    boolean whole = true;
    for (FilePart part : files.parts(bytes)) {
      zeroTo(target, start + part.bytes().offset() - offset);
      int length = (int) part.bytes().length();
      CachedReads.Result result = readCached(part, target.slice(target.position(), length), cache);
      if (result == CachedReads.Result.NOT_CACHED) {
        return false;
      }
      whole &= result == CachedReads.Result.READ;
      target.position(target.position() + length);
    }
    zeroTo(target, target.limit());
    if (!whole) {
      read(target.position(start), offset);
    }
    return true;
  }

  private CachedReads.Result readCached(FilePart part, ByteBuffer target, CachedReads cache) {
    if (!LibC.reaches(part.file())) {
      return files.isCached(part) ? CachedReads.Result.UNKNOWN : CachedReads.Result.NOT_CACHED;
    }
    CachedReads.Result result = cache.read(part.file(), target, part.bytes().offset());
    if (files.isFrozen(part)) {
      // An open layer would keep its space after its deletion.
      cache.close(part.file());
    }
    return result;
  }

  private static void zeroTo(ByteBuffer target, long position) {
    while (target.position() < position) {
      target.put(ZEROS, 0, (int) Math.min(BLOCK, position - target.position()));
    }
  }

  @Override
  public void write(ByteBuffer source, long offset) throws IOException {
    Range bytes = new Range(offset, offset + source.remaining());
    if (!bytes.isEmpty() && bad.areNear(bytes)) {
      refuseBad(new Range(bytes.blocks().offset(), offset));
      refuseBad(new Range(bytes.end(), Math.min(size(), bytes.blocks().end())));
      if (endsInBadBlock(bytes)) {
        replaceLastBlock(source, bytes);
      } else {
        writeNearBad(source, bytes);
      }
    } else {
      plain.write(source, offset);
    }
    bad.onReplaced(bytes);
  }

  /**
   * The bad block is freed first, so its synced bytes are a hole until the write is durable. Any
   * failure must stop the object, even a full disk, which it would otherwise survive.
   */
  private void replaceLastBlock(ByteBuffer source, Range bytes) throws IOException {
    try (FileChannel head = FileChannel.open(files.head(), StandardOpenOption.WRITE)) {
      writeNearBad(source, bytes);
      head.force(false);
    } catch (IOException e) {
      throw StoreFailure.code(e) == ErrorCode.NO_SPACE
          ? new IOException("the disk has no room to replace an unreadable last block", e)
          : e;
    }
  }

  private void writeNearBad(ByteBuffer source, Range bytes) throws IOException {
    prepare(files.head(), bytes);
    copyFrozenBlockAt(bytes.offset());
    if (bytes.end() < size()) {
      copyFrozenBlockAt(bytes.end());
    }
    plain.write(source, bytes.offset());
  }

  private boolean endsInBadBlock(Range bytes) {
    return bytes.end() % BLOCK != 0 && bad.all().contains(bytes.end() / BLOCK);
  }

  /** Keeps the kernel from reading a bad sector before it writes these bytes. */
  private void prepare(Path file, Range bytes) throws IOException {
    LayerRules rules = files.layers().rules();
    // Btrfs would read the rest of a large folio that a failed read has left.
    rules.dropCleanPages(file, Regions.of(bytes.offset(), bytes.end()));
    long last = bytes.end() / BLOCK;
    if (endsInBadBlock(bytes)) {
      // The file ends in this block, so no write can cover it.
      rules.free(file, List.of(FilePart.ofBlock(file, last).bytes()));
    }
  }

  /** {@link LayeredFile} would move a block that this offset cuts through the cache. */
  private void copyFrozenBlockAt(long offset) throws IOException {
    long start = offset - offset % BLOCK;
    if (files.parts(new Range(start, offset)).stream().anyMatch(files::isFrozen)) {
      ByteBuffer block = ByteBuffer.allocate(BLOCK);
      read(block, start);
      plain.write(block.flip(), start);
    }
  }

  @Override
  public void truncate(long size) throws IOException {
    if (bad.areNear(new Range(size, size + 1)) && size < size()) {
      copyFrozenBlockAt(size);
    }
    plain.truncate(size);
    bad.onReplaced(new Range(BlockSums.blocks(size) * BLOCK, Long.MAX_VALUE));
  }

  /**
   * Writes an unreadable block of a layer again, durably, which mends it for all objects that share
   * it. False if the block is none of that kind. The bytes must match the block's checksum.
   */
  boolean tryMendLayer(long block, ByteBuffer whole) throws IOException {
    if (!bad.all().contains(block)) {
      return false;
    }
    return tryRewriteLayer(block, whole);
  }

  /** The same for a block of a layer that shows these bytes already. */
  boolean tryRewriteLayer(long block, ByteBuffer whole) throws IOException {
    List<FilePart> parts = files.parts(new Range(block * BLOCK, (block + 1) * BLOCK));
    if (parts.stream().noneMatch(files::isFrozen)) {
      return false;
    }
    FilePart part = parts.getFirst();
    boolean written = false;
    try (FileChannel layer = FileChannel.open(part.file(), StandardOpenOption.WRITE)) {
      Range bytes = part.bytes().narrowedTo(0, layer.size());
      prepare(part.file(), bytes);
      ObjectFile.of(layer).write(whole.slice(0, (int) bytes.length()), bytes.offset());
      written = true;
      layer.force(false);
    } catch (IOException e) {
      if (written) {
        // The page cache hides the failure from those who share the layer, so this must be
        // repeated.
        throw e;
      }
      // The head can take the block instead.
      return false;
    }
    bad.onReplaced(part.bytes());
    return true;
  }

  @Override
  public void rewriteUnmappedEnd() throws IOException {
    plain.rewriteUnmappedEnd();
  }
}
