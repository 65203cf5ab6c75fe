package io.lockstep.mirror;

import static io.lockstep.mirror.VolumeTree.ROOT;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Limits;
import io.lockstep.core.Outcome;
import io.lockstep.core.Range;
import io.lockstep.fs.snapshots.SnapshotChanges;
import io.lockstep.fs.vfs.AttributeChange;
import io.lockstep.fs.vfs.Files;
import io.lockstep.fs.vfs.OpenMode;
import io.lockstep.wire.message.Attributes;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.SortedSet;
import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;

/**
 * Gives one file of the live tree the bytes of its original, but not yet its full size. It writes
 * only bytes of the target, so any part can be repeated. Confined to the thread that drives it; its
 * pieces may run on any.
 */
final class FileCopy {
  /** Runs the pieces of a file, in the order of their offsets. */
  interface Flow {
    /** Everything before this offset has been started. */
    void mark(long offset) throws Outcome;

    void start(long sizeBytes, TaskGroup.Task piece) throws Outcome;
  }

  static final int MIB = 1 << 20;

  private static final ByteBuffer ZEROS =
      ByteBuffer.allocate(Limits.BLOCK_BYTES).asReadOnlyBuffer();

  private final VolumeTree target;
  private final VolumeTree live;
  private final LinkPacer link;
  private final LongConsumer counter;
  private final Attributes original;
  private final long inode;
  private long input = Files.NO_HANDLE;
  private long output = Files.NO_HANDLE;

  /**
   * @param counter gets the bytes that are done
   */
  FileCopy(
      VolumeTree target,
      VolumeTree live,
      LinkPacer link,
      LongConsumer counter,
      Attributes original,
      long inode) {
    this.target = target;
    this.live = live;
    this.link = link;
    this.counter = counter;
    this.original = original;
    this.inode = inode;
  }

  /** For a file that has nothing behind the offset. */
  void fill(long offset, Flow flow) throws Outcome {
    long size = original.getSize();
    boolean dense = !original.hasAllocated() || original.getAllocated() >= size;
    if (size <= MIB && dense) {
      // To ask for its holes would take as long as to read it.
      copy(new Range(offset, size), flow);
    } else {
      copyChanges(0, offset, flow);
    }
  }

  /**
   * For a file that had the bytes of this file of the source's base when the round began.
   *
   * @param base as the source's vfs numbers it
   */
  void update(long base, long baseSize, long offset, Flow flow) throws Outcome {
    if (baseSize > original.getSize()) {
      truncate(original.getSize());
    }
    copyChanges(base, offset, flow);
  }

  /** For a file with unknown bytes behind the offset: compares hashes as far as it reaches. */
  void mend(long foundSize, long offset, Flow flow) throws Outcome {
    long size = original.getSize();
    if (foundSize > size) {
      truncate(size);
    }
    long end = foundSize >= size ? size : foundSize - foundSize % MIB;
    long at = offset;
    while (at < end) {
      at -= at % MIB;
      flow.mark(at);
      SnapshotChanges.Digests wanted = target.digests(original.getInode(), at, end);
      SortedSet<Long> differing = differing(at, wanted);
      if (differing == null) {
        break;
      }
      long copiedBytes = 0;
      for (long each : differing) {
        Range range = new Range(each, Math.min(each + MIB, size));
        flow.mark(each);
        punch(range);
        if (wanted.byOffset().containsKey(each)) {
          copy(range, true, flow);
          copiedBytes += range.length();
        }
      }
      counter.accept(wanted.end() - at - copiedBytes);
      at = wanted.end();
    }
    if (at < size) {
      truncate(at);
      fill(at, flow);
    }
  }

  /** Null if the mirror cannot read its own file there. */
  private @Nullable SortedSet<Long> differing(long offset, SnapshotChanges.Digests wanted)
      throws Outcome {
    try {
      return live.differing(inode, offset, wanted);
    } catch (Outcome e) {
      if (e.code() != ErrorCode.CORRUPT && e.code() != ErrorCode.IO_ERROR) {
        throw e;
      }
      return null;
    }
  }

  private void copyChanges(long base, long offset, Flow flow) throws Outcome {
    for (long at = offset; at < original.getSize(); ) {
      flow.mark(at);
      SnapshotChanges.Difference step =
          target.changes().diff(base, target.number(original.getInode()), at);
      for (Range hole : base == 0 ? List.<Range>of() : step.holes()) {
        punch(hole);
      }
      for (Range range : step.data()) {
        copy(range, flow);
      }
      at = step.end();
    }
  }

  private void copy(Range range, Flow flow) throws Outcome {
    copy(range, false, flow);
  }

  /**
   * @param punched whether blocks of zeros are left out. A mark in between could not tell that the
   *     rest is still to be compared.
   */
  private void copy(Range range, boolean punched, Flow flow) throws Outcome {
    for (long at = range.offset(); at < range.end(); ) {
      if (input == Files.NO_HANDLE) {
        input = target.vfs().files().open(ROOT, target.number(original.getInode()), OpenMode.READ);
      }
      long from = input;
      long to = output();
      long offset = at;
      int length = (int) Math.min(range.end() - at, link.pieceBytes());
      if (!punched) {
        flow.mark(offset);
      }
      flow.start(length, () -> copyPiece(from, to, offset, length, punched));
      at += length;
    }
  }

  private void copyPiece(long from, long to, long offset, int length, boolean punched)
      throws Outcome {
    ByteBuffer bytes = ByteBuffer.allocate(length);
    link.fetch(
        length,
        () -> {
          if (target.vfs().files().read(from, offset, bytes.duplicate()) != length) {
            throw new Outcome(ErrorCode.IO_ERROR, "the source's file is shorter than its size");
          }
        });
    int first = 0;
    for (int at = 0; punched && at < length; at += Limits.BLOCK_BYTES) {
      int count = Math.min(Limits.BLOCK_BYTES, length - at);
      if (bytes.slice(at, count).equals(ZEROS.slice(0, count))) {
        write(to, offset + first, bytes.slice(first, at - first));
        first = at + count;
      }
    }
    write(to, offset + first, bytes.slice(first, length - first));
    counter.accept(length);
  }

  private void write(long handle, long offset, ByteBuffer bytes) throws Outcome {
    if (bytes.hasRemaining()) {
      live.vfs().files().write(handle, offset, bytes, /* sync= */ false);
    }
  }

  private void punch(Range range) throws Outcome {
    live.vfs().files().allocate(output(), range.offset(), range.length(), true, true, false);
  }

  private void truncate(long size) throws Outcome {
    live.vfs().setAttributes(ROOT, inode, output(), new AttributeChange().size(size));
  }

  private long output() throws Outcome {
    if (output == Files.NO_HANDLE) {
      output = live.vfs().files().open(ROOT, inode, OpenMode.READ_WRITE);
    }
    return output;
  }

  /** Call this when all pieces have succeeded. After a failure, the whole client is closed. */
  void close() throws Outcome {
    if (input != Files.NO_HANDLE) {
      target.vfs().files().release(input);
    }
    if (output != Files.NO_HANDLE) {
      live.vfs().files().flush(output);
      live.vfs().files().release(output);
    }
  }
}
