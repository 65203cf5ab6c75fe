package io.lockstep.storage.files;

import io.lockstep.core.DurableFiles;
import io.lockstep.core.Limits;
import io.lockstep.core.Range;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.FileSystems;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;

/**
 * Some bytes of an object, in its head or in a layer. They have the same offset there. Immutable.
 */
public record FilePart(Path file, Range bytes) {
  private static final int BLOCK = Limits.BLOCK_BYTES;

  public static FilePart ofBlock(Path file, long block) {
    return new FilePart(file, new Range(block * BLOCK, (block + 1) * BLOCK));
  }

  public long firstBlock() {
    return bytes.offset() / BLOCK;
  }

  /** The same bytes, cut at each multiple of {@code unitBytes}. */
  public List<FilePart> split(long unitBytes) {
    List<FilePart> pieces = new ArrayList<>();
    for (long at = bytes.offset() / unitBytes * unitBytes; at < bytes.end(); at += unitBytes) {
      pieces.add(new FilePart(file, bytes.narrowedTo(at, at + unitBytes)));
    }
    return pieces;
  }

  /**
   * Returns the unreadable blocks among those that may share a folio with these bytes. Tries each
   * block once, except the {@code known} ones.
   */
  public List<FilePart> findBadBlocks(Set<Long> known) throws IOException {
    List<FilePart> bad = new ArrayList<>();
    ByteBuffer buffer = ByteBuffer.allocateDirect(2 * BLOCK).alignedSlice(BLOCK).limit(BLOCK);
    try (FileChannel channel = openDirect()) {
      Range around = PageCache.folios(bytes).narrowedTo(0, channel.size());
      for (long block = around.offset() / BLOCK; block * BLOCK < around.end(); block++) {
        try {
          if (!known.contains(block)) {
            channel.read(buffer.rewind(), block * BLOCK);
          }
        } catch (IOException _) {
          bad.add(ofBlock(file, block));
        }
      }
    }
    return bad;
  }

  /** Reads these bytes, and touches no other block of the disk. Fewer at the end of the file. */
  public void readDirect(ByteBuffer target, BufferPool buffers) throws IOException {
    Range blocks = bytes.blocks();
    ByteBuffer room = buffers.take((int) blocks.length() + BLOCK);
    ByteBuffer buffer = room.alignedSlice(BLOCK).limit((int) blocks.length());
    try (FileChannel channel = openDirect()) {
      channel.read(buffer, blocks.offset());
      long end = Math.min(bytes.end(), blocks.offset() + buffer.position());
      if (end < Math.min(bytes.end(), channel.size())) {
        throw new IOException("Input/output error: a read of " + file + " has ended at " + end);
      }
      int length = (int) Math.max(0, end - bytes.offset());
      target.put(buffer.slice((int) (bytes.offset() - blocks.offset()), length));
    } finally {
      buffers.give(room);
    }
  }

  private FileChannel openDirect() throws IOException {
    try {
      // Java refuses direct reads of less than a block of the filesystem.
      if (file.getFileSystem().equals(FileSystems.getDefault())
          && BLOCK % Files.getFileStore(file).getBlockSize() == 0) {
        return FileChannel.open(file, StandardOpenOption.READ, DurableFiles.directOption());
      }
    } catch (IOException | UnsupportedOperationException _) {
      // Without O_DIRECT, the neighbours of a bad block may count as bad, too.
    }
    return FileChannel.open(file, StandardOpenOption.READ);
  }
}
