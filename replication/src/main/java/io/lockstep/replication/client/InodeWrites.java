package io.lockstep.replication.client;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Limits;
import io.lockstep.core.Outcome;
import io.lockstep.core.Range;
import io.lockstep.replication.leases.EagerLockHooks;
import io.lockstep.replication.pages.WritesUnderWay;
import io.lockstep.replication.segments.Piece;
import io.lockstep.replication.segments.SegmentedFile;
import io.lockstep.replication.session.MountSession;
import io.lockstep.replication.writes.Descriptor;
import io.lockstep.replication.writes.FileWrites;
import io.lockstep.wire.message.Durability;
import java.nio.ByteBuffer;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;

/**
 * Passes the writes of programs on to the pieces of one file, in parts that fit a request. Holds a
 * write back while the leases are about to end, charges the quota, and notes which of the kernel's
 * pages the write has locked (P12). Blocks the caller's thread. Immutable.
 */
final class InodeWrites {
  /** Longer than {@code KernelPages} tries. */
  private static final long DROP_NS = TimeUnit.SECONDS.toNanos(2);

  private static final long RENEWAL_POLL_NS = TimeUnit.MILLISECONDS.toNanos(50);

  private final MountSession session;
  private final FileWrites file;
  private final ObjectContent head;
  private final SegmentedFile pieces;
  private final EagerLockHooks hooks;

  InodeWrites(ObjectContent head, SegmentedFile pieces, EagerLockHooks hooks) {
    this.head = head;
    this.pieces = pieces;
    this.file = head.file();
    this.session = file.shared().session();
    this.hooks = hooks;
  }

  /**
   * Writes all of {@code source}, and returns where its first byte went.
   *
   * @param offset -1 = at the end of the file
   * @param mapped whether the bytes are pages of a shared mapping
   */
  long write(
      long offset, ByteBuffer source, Durability durability, Descriptor.Begun begun, boolean mapped)
      throws Outcome {
    file.pages().countUse();
    file.shared().closed().onGrowing(file.buffer().inode());
    if (offset > Limits.LARGE_FILE_BYTES_MAX - source.remaining()) {
      throw new Outcome(ErrorCode.FILE_TOO_BIG, "");
    }

    // Appends bypass the kernel's pages, or have announced theirs.
    WritesUnderWay.Write underWay =
        offset < 0 ? null : file.pages().writes().begin(offset, source.remaining());
    try {
      if (mapped) {
        return writeAll(offset, source, durability, /* charged= */ true, mapped, begun);
      }
      awaitRenewal(offset, source.remaining());
      boolean inHead = pieces.fitsHead(offset, source.remaining());
      Piece.Charge charge = inHead ? head.charge(offset, source.remaining()) : Piece.Charge.NONE;
      try {
        return writeAll(offset, source, durability, inHead, mapped, begun);
      } finally {
        charge.end();
      }
    } finally {
      if (underWay != null) {
        file.pages().writes().end(underWay);
      }
    }
  }

  /** Waits while the leases are about to end. If they do end, the write asks for a new one. */
  private void awaitRenewal(long offset, int length) throws Outcome {
    if (!isLeaseEnding()) {
      return;
    }
    CompletableFuture<Void> decided = new CompletableFuture<>();
    head.addWaitingWrite(decided, offset, length);
    try {
      completeAtRenewal(decided);
      session.waits().awaitCluster(decided, session.operationLeftNs());
      if (session.waits().isGivenUp()) {
        throw new Outcome(ErrorCode.TIMED_OUT, "the call was given up");
      }
    } finally {
      decided.complete(null);
      file.pages().countUse();
      file.pages().waiters().remove(decided);
    }
  }

  private void completeAtRenewal(CompletableFuture<Void> decided) {
    if (isLeaseEnding() && !decided.isDone()) {
      session.schedule(RENEWAL_POLL_NS, () -> completeAtRenewal(decided));
    } else {
      decided.complete(null);
    }
  }

  private boolean isLeaseEnding() {
    return hooks.coherence().holdsWriteBack(session.leaseLeftNs(), session.times());
  }

  private long writeAll(
      long at,
      ByteBuffer source,
      Durability durability,
      boolean charged,
      boolean mapped,
      Descriptor.Begun begun)
      throws Outcome {
    Descriptor descriptor = begun.descriptor();

    long offset = at;
    long first = -1;
    do {
      ByteBuffer part =
          source.slice().limit(Math.min(source.remaining(), Limits.PAYLOAD_BYTES_MAX));
      int length = part.remaining();
      // The later parts of an append follow its first one. If another writer appends meanwhile,
      // they are not at the end of the file. One part is always whole.
      long put = pieces.write(offset, part, durability, charged, mapped, begun);
      first = first < 0 ? put : first;
      offset = put + length;
      descriptor.wrote(offset, length);
      source.position(source.position() + length);
    } while (source.hasRemaining());
    return first;
  }

  /** See {@link FileContent#dropPages}. */
  long dropPages(Range written) {
    CompletableFuture<Void> dropped = new CompletableFuture<>();
    file.pages().waiters().addWrite(dropped, written);
    try {
      session.run(() -> file.pages().dropMeanwhile(() -> dropped.complete(null)));
      // The bytes are written, so the request must not fail, whatever its deadline.
      session.waits().await(dropped, DROP_NS);
    } finally {
      file.pages().waiters().remove(dropped);
    }
    return pieces.size();
  }

  /** See {@link FileContent#beginPagedAppend}. */
  Runnable beginPagedAppend(Range pages) {
    WritesUnderWay.Write underWay =
        file.pages().writes().begin(pages.offset(), pages.end() - pages.offset());
    file.pages().waiters().addWrite(underWay, pages);
    return () -> {
      file.pages().countUse();
      file.pages().waiters().remove(underWay);
      file.pages().writes().end(underWay);
    };
  }
}
