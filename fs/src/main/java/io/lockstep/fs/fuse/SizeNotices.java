package io.lockstep.fs.fuse;

import io.lockstep.core.Outcome;
import io.lockstep.core.Range;
import io.lockstep.fs.vfs.OpenFile;
import io.lockstep.fs.vfs.Vfs;
import io.lockstep.replication.pages.KernelCache;
import io.lockstep.replication.pages.KernelSizes;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.FileType;
import java.util.concurrent.TimeUnit;

/**
 * Keeps a size that the kernel knows from doing harm after another mount has made the file longer.
 * {@link KernelSizes} says what can go wrong and decides; this class makes the calls into the
 * kernel, each before the answer to a request. Immutable.
 */
final class SizeNotices {
  /** How long an answer waits for the reads that hold the file's pages. */
  private static final long DROP_NS = TimeUnit.SECONDS.toNanos(1);

  /** A write or a fallocate. */
  interface Change {
    void run() throws Outcome;
  }

  private final Vfs vfs;
  private final KernelCache kernel;
  private final KernelSizes sizes;

  SizeNotices(Vfs vfs, KernelCache kernel) {
    this.vfs = vfs;
    this.kernel = kernel;
    this.sizes = new KernelSizes(vfs.clock());
  }

  /**
   * Returns the attributes with which to answer a lookup or a stat.
   *
   * <p>A write may be on its way through the kernel, and clear the other mount's bytes behind the
   * old size. Programs can read there as soon as the kernel has the new size, so the pages are
   * dropped first. The drop also waits for reads, behind which such a write may be waiting.
   */
  Attributes beforeShowing(long node, Attributes found) throws Outcome {
    if (found.getType() != FileType.REGULAR
        || !sizes.hasGrownElsewhere(node, found.getSize())
        || !vfs.files().isOpenToWrite(found.getInode())) {
      return found;
    }
    kernel.dropNow(node, DROP_NS);
    Attributes shown = vfs.attributes(found.getInode());
    // After a drop, the kernel ignores the size in the answer.
    raise(node, shown.getSize());
    // A write may have begun between the first drop and the new size.
    kernel.dropNow(node, DROP_NS);
    return shown;
  }

  /** The same, when a program reads behind the end that the kernel knows. */
  Attributes beforeReadingOn(long node, long inode) throws Outcome {
    long askedNs = vfs.clock().nowNs();
    Attributes shown = beforeShowing(node, vfs.attributes(inode));
    if (sizes.mayIgnore(node, shown.getSize(), askedNs)) {
      raise(node, shown.getSize());
    }
    return shown;
  }

  /** An answer tells the kernel this size. */
  void onTold(long node, long size) {
    sizes.told(node, size);
  }

  /** An answer brings the kernel the bytes up to {@code end}. */
  void onRead(long node, long end, boolean endOfFile) {
    sizes.read(node, end, endOfFile);
  }

  /**
   * Runs a change of the file, and then answers it.
   *
   * @param bytes those that the kernel will count into the size
   * @param clears whether the kernel clears its pages for this change, from the size that it knows
   *     on. It lets no other write into the file meanwhile
   */
  void change(long node, long handle, Range bytes, boolean clears, Change change, Runnable answer)
      throws Outcome {
    sizes.writeBegins(node, bytes.end());
    long end = 0;
    try {
      if (clears && sizes.takeDoubt(node)) {
        changeAndRepair(node, vfs.files().get(handle), bytes, change);
      } else {
        change.run();
      }
      answer.run();
      end = bytes.end();
    } finally {
      sizes.writeEnded(node, end);
    }
  }

  private void changeAndRepair(long node, OpenFile file, Range bytes, Change change)
      throws Outcome {
    long size;
    try {
      change.run();
    } finally {
      size = file.content().dropPages(bytes);
    }
    raise(node, size);
    sizes.repaired(node, size);
  }

  private void raise(long node, long size) {
    if (size > 0 && kernel.raiseSize(node, size)) {
      sizes.raised(node, size);
    }
  }
}
