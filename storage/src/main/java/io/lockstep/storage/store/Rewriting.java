package io.lockstep.storage.store;

import io.lockstep.core.Limits;
import io.lockstep.core.Outcome;
import io.lockstep.core.Range;
import io.lockstep.storage.files.BufferPool;
import io.lockstep.storage.files.Holes;
import io.lockstep.storage.files.ObjectBytes;
import io.lockstep.storage.marks.Regions;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.List;

/**
 * Writes the bytes of an object over themselves. After a failed sync, the kernel may show pages
 * that are on no disk, and will not write them again. After a rewrite and a sync, the disk has what
 * a read shows, so the copy can be compared like any other. Confined to the disk agent of the
 * object.
 */
final class Rewriting {
  private static final int BLOCK = Limits.BLOCK_BYTES;
  private static final int CHUNK = 1 << 20;
  private static final int STEP_CHUNKS = 8;
  private static final ByteBuffer ZEROS = ByteBuffer.allocate(BLOCK);

  private final ObjectBacking backing;
  private final BlockChecks checks;
  private final BufferPool buffers;

  Rewriting(ObjectBacking backing, BlockChecks checks, BufferPool buffers) {
    this.backing = backing;
    this.checks = checks;
    this.buffers = buffers;
  }

  /** Returns the offset of the next step, or {@code Long.MAX_VALUE} after the last one. */
  long step(Regions marked, long offset) throws Outcome {
    long size = backing.size();
    // The size may reach the disk only with the last block.
    Regions regions = marked.union(Regions.of(Math.max(0, size - 1), size)).alignedTo(BLOCK);
    long at = offset;
    ObjectBytes open = null;
    try {
      for (int i = 0; i < STEP_CHUNKS; i++) {
        Range next = regions.next(at);
        long from = next == null ? size : Math.max(at, next.offset());
        if (from >= size) {
          return Long.MAX_VALUE;
        }
        at = Math.min(from + CHUNK, next.end());
        Range chunk = new Range(from, Math.min(at, size));
        open = backing.bytes();
        for (Range part : backing.map() == null ? List.of(chunk) : backing.map().inHead(chunk)) {
          rewrite(open, part);
        }
        if (chunk.end() == size && backing.map() != null) {
          backing.unsynced().onChanged();
          open.rewriteUnmappedEnd();
        }
      }
      return at;
    } catch (IOException e) {
      throw backing.onChangeFailed(e, open);
    }
  }

  private void rewrite(ObjectBytes open, Range part) throws IOException, Outcome {
    ByteBuffer block = buffers.take(BLOCK);
    try {
      long dataFrom = -1;
      for (long at = part.offset(); at < part.end(); at += BLOCK) {
        if (!tryRead(open, block.clear().limit(BLOCK), at)) {
          // The length that it has given the file may still need a sync.
          backing.unsynced().onChanged();
          continue;
        }
        boolean zero = block.flip().equals(ZEROS.slice(0, block.limit()));
        if (zero && dataFrom < at) {
          long found = backing.seek(at, /* hole= */ false);
          dataFrom = found == Holes.NONE ? Long.MAX_VALUE : found;
        }
        if (!zero || dataFrom < at + BLOCK) {
          backing.unsynced().onChanged();
          open.write(block.duplicate(), at);
          checks.learn(at / BLOCK, block);
        }
      }
    } finally {
      buffers.give(block);
    }
  }

  /** A block that cannot be read is not in memory either, so it hides nothing. */
  private static boolean tryRead(ObjectBytes open, ByteBuffer block, long offset) {
    try {
      open.read(block, offset);
      return true;
    } catch (IOException _) {
      return false;
    }
  }
}
