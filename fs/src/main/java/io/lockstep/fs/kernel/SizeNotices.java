package io.lockstep.fs.kernel;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.core.Range;
import io.lockstep.fs.kernel.Write.Route;
import io.lockstep.fs.kernel.Write.Store;
import io.lockstep.fs.vfs.OpenFile;
import io.lockstep.fs.vfs.Vfs;
import io.lockstep.replication.pages.KernelCache;
import io.lockstep.replication.pages.KernelSizes;
import io.lockstep.replication.pages.PageSize;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.FileType;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Keeps a size that the kernel knows from doing harm after another mount has changed the file.
 * {@link KernelSizes} says what can go wrong and decides; this class makes the calls into the
 * kernel, each before the answer to a request. Immutable.
 */
final class SizeNotices {
  /** How long an answer waits for the reads that hold the file's pages. */
  private static final long DROP_NS = TimeUnit.SECONDS.toNanos(1);

  /** How long an answer waits for drops that wait for nothing but a processor. */
  private static final long SLOW_DROP_NS = TimeUnit.SECONDS.toNanos(10);

  private final Vfs vfs;
  private final KernelCache kernel;
  private final KernelSizes sizes;
  private final BypassedPages bypassed;
  private final OvertakenWrites overtaken;
  private final Truncations truncations = new Truncations();

  SizeNotices(
      Vfs vfs, KernelCache kernel, Nodes nodes, BypassedPages bypassed, OvertakenWrites overtaken) {
    this.overtaken = overtaken;
    this.bypassed = bypassed;
    this.vfs = vfs;
    this.kernel = kernel;
    this.sizes =
        new KernelSizes(
            vfs.clock(),
            () -> vfs.files().inodesInUse().map(nodes::node).collect(Collectors.toSet()));
  }

  /**
   * Returns the attributes with which to answer a lookup or a stat.
   *
   * <p>A write may be on its way through the kernel, and clear the other mount's bytes behind the
   * old size. Programs can read there as soon as the kernel has the new size, so the pages are
   * dropped first. The drop also waits for reads, behind which such a write may be waiting.
   */
  Attributes beforeShowing(long node, Attributes found) {
    if (found.getType() != FileType.REGULAR) {
      return found;
    }
    overtaken.awaitRepair(node, found.getSize());
    if (!sizes.hasGrownElsewhere(node, found.getSize())
        || !vfs.files().isOpenToWrite(found.getInode())) {
      return bypassed.maybeDropOldEnd(node) ? raiseAfterDrop(node, found) : found;
    }
    kernel.dropAndWait(node, DROP_NS);
    Attributes shown;
    try (Truncations.Notice notice = truncations.beginNotice(node)) {
      shown = newest(found);
      bypassed.maybeDropOldEnd(node);
      // After a drop, the kernel ignores the size in the answer.
      notice.unlessOutdated(() -> raise(node, shown.getSize()));
    }
    // A write may have begun between the first drop and the new size.
    kernel.dropAndWait(node, DROP_NS);
    return shown;
  }

  /** The file may have been cut during the drop. A larger size would need another drop. */
  private Attributes raiseAfterDrop(long node, Attributes found) {
    try (Truncations.Notice notice = truncations.beginNotice(node)) {
      Attributes now = newest(found);
      Attributes shown = now.getSize() < found.getSize() ? now : found;
      notice.unlessOutdated(() -> raise(node, shown.getSize()));
      return shown;
    }
  }

  private Attributes newest(Attributes found) {
    try {
      return vfs.attributes(found.getInode());
    } catch (Outcome _) {
      // The request may have made a link, and must not fail now.
      return found;
    }
  }

  /**
   * As {@link #beforeShowing}, for a stat. A write of this mount can make the kernel ignore the
   * size in the answer, but mappings and splice(2) must reach the end that fstat has shown.
   *
   * @param readsOn whether a program reads behind the end that the kernel knows
   */
  Attributes beforeStat(long node, long inode, boolean readsOn) throws Outcome {
    long askedNs = vfs.clock().nowNs();
    try (Truncations.Notice notice = truncations.beginNotice(node)) {
      Attributes shown = beforeShowing(node, vfs.attributes(inode));
      if (shown.getType() == FileType.REGULAR
          && sizes.mayIgnore(node, shown.getSize(), askedNs)
          && (readsOn || vfs.files().isOpenToWrite(inode))) {
        notice.unlessOutdated(() -> raise(node, shown.getSize()));
      }
      return shown;
    }
  }

  /** An answer tells the kernel this size. */
  void onTold(long node, long size) {
    sizes.told(node, size);
  }

  /** The answer to a change of attributes tells the kernel this size, which it always takes. */
  void onSet(long node, long size) {
    sizes.settled(node, size);
    sizes.imposed(node, size);
  }

  /** An open has truncated the file. */
  void onEmptied(long node) {
    sizes.told(node, 0);
    sizes.imposed(node, 0);
  }

  boolean mayEndAt(long node, long offset) {
    return sizes.mayEndAt(node, offset);
  }

  void onAnswered(int thread) {
    truncations.onAnswered(thread);
  }

  void onRequest(int thread) {
    truncations.onRequest(thread);
  }

  /** A thread sets the size, unless that is null. The result is to be run before the answer. */
  Runnable beforeResizing(int thread, long node, @Nullable Long size) {
    return size != null && sizes.mayKnowMore(node, size)
        ? truncations.begin(thread, node, size)
        : () -> {};
  }

  void beforePagedRead(long node) {
    sizes.readBegins(node);
  }

  /** A read through the pages has met the end of the file. */
  void beforeShortAnswer(long node, OpenFile file) {
    truncations.awaitKernel(node, file.content().knownSize(), file.content()::ownsSize);
  }

  void onChangeAnnounced(long node) {
    sizes.changeBegins(node);
  }

  boolean mayBeOwn(long node, long size, long realSize) {
    return sizes.mayBeOwn(node, size, realSize);
  }

  /** A read-ahead has met the end of the file. Fails if the kernel must ask again. */
  void checkShortReadAhead(long node, Range asked, long end) throws Outcome {
    if (sizes.refusesReadAhead(node, asked, end)) {
      throw new Outcome(ErrorCode.IO_ERROR, "the file is shorter than the kernel knows");
    }
  }

  /**
   * An answer brings the kernel these bytes. splice(2) and asynchronous reads end at the size that
   * the kernel knows, and never ask for it. So the kernel is told if the file has grown, unless
   * that needs the drops of {@link #beforeShowing}: they would wait for this read.
   */
  void onRead(long node, OpenFile file, Range bytes, boolean endOfFile) {
    long size = file.content().knownSize();
    if (sizes.mayHaveGrownElsewhere(node, size)
        && !file.mode().write()
        && !vfs.files().isOpenToWrite(file.inode())) {
      try (Truncations.Notice notice = truncations.beginNotice(node)) {
        long now = file.content().knownSize();
        notice.unlessOutdated(() -> {
          raise(node, now);
          sizes.told(node, now);
        });
      }
    }
    sizes.read(node, bytes, endOfFile);
  }

  /**
   * A fallocate has made the file at least this long. After the answer, the kernel would clear its
   * pages from the size that it knows to there.
   */
  void beforeExtending(long node, long size) {
    sizes.writeBegins(node, size);
    raise(node, size);
    sizes.writeEnded(node, size);
  }

  /** Runs a write, and then answers it. */
  void write(Write write, Store store, Runnable answer) throws Outcome {
    long node = write.node();
    Range bytes = write.bytes();
    OpenFile file = vfs.files().get(write.handle());
    long formerSizeMax = file.content().sizeMax();
    sizes.writeBegins(node, bytes.end());
    long end = KernelSizes.FAILED;
    try {
      storeAndRepair(write, file, store);
      answer.run();
      end = bytes.end();
    } finally {
      sizes.writeEnded(node, end, formerSizeMax);
    }
  }

  private void storeAndRepair(Write write, OpenFile file, Store store) throws Outcome {
    boolean paged = write.route() == Route.PAGES;
    boolean repair = paged && sizes.takeDoubt(write.node());
    long size;
    try {
      // An append through the pages may have gone elsewhere. A drop after the answer would make the
      // kernel ignore the end that the next read finds, and show zeros behind it.
      boolean moved = store.run() != write.bytes().offset();
      repair |= paged && moved && mayShowWrongPlace(write);
    } finally {
      size = repair ? file.content().dropPages(write.bytes()) : 0;
    }
    if (repair) {
      // On a busy machine, that drop may have been repeated, or not be over.
      kernel.awaitDrops(write.node(), SLOW_DROP_NS);
      // The answer raises the size to the end of the write. A notice would leave an empty page,
      // which splits a read-ahead into parts too small to be refused.
      if (size > write.bytes().end()) {
        raise(write.node(), size);
      }
      sizes.settled(write.node(), size);
    }
  }

  /** Programs can read a page only if a read or a write has filled it. */
  private boolean mayShowWrongPlace(Write append) {
    return sizes.takeReads(append.node()) || append.bytes().length() >= PageSize.BYTES;
  }

  private void raise(long node, long size) {
    if (size > 0 && kernel.raiseSize(node, size)) {
      sizes.raised(node, size);
    }
  }
}
