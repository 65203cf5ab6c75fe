package io.lockstep.replication.segments;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.core.Range;
import io.lockstep.replication.leases.AwaitLease;
import io.lockstep.replication.leases.FileLease;
import io.lockstep.replication.reads.FileReads;
import io.lockstep.replication.reads.ReceivedBytes;
import io.lockstep.replication.writes.Descriptor;
import io.lockstep.replication.writes.FileWrites;
import io.lockstep.replication.writes.Resize;
import io.lockstep.replication.writes.SetLayout;
import io.lockstep.replication.writes.SetTimes;
import io.lockstep.wire.Gather;
import io.lockstep.wire.message.AllocateObject;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.Durability;
import io.lockstep.wire.message.FileLayout;
import io.lockstep.wire.message.SetAttributes;
import io.lockstep.wire.posix.InodeFlags;
import java.nio.ByteBuffer;
import java.util.function.Consumer;
import java.util.function.LongFunction;
import org.jspecify.annotations.Nullable;

/**
 * Passes the calls on a file to its pieces (P26). A call is first tried on the head alone, which is
 * all that a file of one piece needs. The head refuses it if, under its lease, the call turns out
 * to concern others. Any thread may call; each part guards itself.
 */
public final class SegmentedFile {
  private final FileParts parts;
  private final Piece head;
  private final HeldLayout layout;
  private final InheritedWrites inherited;

  public SegmentedFile(Piece head, Piece.Table table) {
    this.parts = FileParts.of(head, table);
    this.head = head;
    this.layout = parts.layout();
    this.inherited = new InheritedWrites(head.file(), table);
    head.file().listen(parts);
  }

  public void onOpened(Attributes attributes) {
    if (attributes.hasLayout()) {
      layout.expect();
    }
  }

  private boolean isLarge() {
    return layout.isExpected();
  }

  // ---- reading

  /** As {@link FileReads#readNow}. The bytes of a large file always go into the target. */
  public int read(
      long offset, ByteBuffer target, ReceivedBytes received, int length, long deadlineNs)
      throws Outcome {
    int count =
        isLarge()
            ? 0
            : head.reads().readNow(offset, target.duplicate(), received, length, deadlineNs);
    if (!isLarge()) {
      return count;
    }
    received.discard();
    head.file().pages().countUse();
    return HeldCall.run(
        parts,
        Holds.Access.READ,
        new Range(offset, offset + target.remaining()),
        call -> call.reader().read(offset, target.slice().limit(length)));
  }

  /**
   * On the agent. As {@link FileReads#peek}, for a range within one piece.
   *
   * @param segments finds the reads of a segment that this mount has in memory
   */
  public int peek(long offset, ByteBuffer target, LongFunction<@Nullable FileReads> segments) {
    return isLarge()
        ? new CachedPieces(parts, segments).peek(offset, target)
        : head.reads().peek(offset, target);
  }

  public long seek(long offset, boolean hole) throws Outcome {
    try {
      long found = isLarge() ? 0 : head.seek(offset, hole);
      if (!isLarge()) {
        return found;
      }
    } catch (Outcome e) {
      if (!isLarge()) {
        throw e;
      }
    }
    PieceReader.Sought sought = new PieceReader.Sought(offset, false);
    while (!sought.found()) {
      long from = sought.offset();
      sought =
          HeldCall.run(
              parts, Holds.Access.READ, Range.NONE, call -> call.reader().seek(from, hole));
      parts.session().onProgress();
    }
    return sought.offset();
  }

  /** Under the latest lease. Never blocks. */
  public long size() {
    return layout.size();
  }

  /** Returns {@code fromMaster} with what only this mount knows. Never blocks. */
  public Attributes withHeldValues(Attributes fromMaster) {
    return head.file().owner().outranks(fromMaster)
        ? withSegments(head.file().buffer().withHeldValues(fromMaster))
        : fromMaster;
  }

  private Attributes withSegments(Attributes own) {
    return !layout.isLogged()
        ? own
        : own.toBuilder()
            .setSize(layout.size())
            .setAllocated(own.getAllocated() + parts.written().allocated())
            .build();
  }

  // ---- changing

  /** Whether a write will probably go to the head alone. An offset of -1 appends. */
  public boolean fitsHead(long offset, int length) {
    boolean unknown = !isLarge() && head.file().lease().readable() == null;
    return unknown || layout.place(offset, length, head.file().buffer().size()) >= 0;
  }

  /**
   * Writes at most one payload, and returns where.
   *
   * @param charged whether the quota has nothing more to say
   * @param mapped whether the kernel writes back pages of a mapping
   */
  public long write(
      long offset,
      ByteBuffer bytes,
      Durability durability,
      boolean charged,
      boolean mapped,
      Descriptor.Begun begun)
      throws Outcome {
    HeldFlags.Guard guard = parts.flags().forWrite(offset, mapped, begun.scope().isAtEnd());
    try {
      if (!layout.isLogged() || fitsHead(offset, bytes.remaining())) {
        return head.write(offset, bytes.slice(), durability, begun.within(guard));
      }
    } catch (Outcome e) {
      guard.throwUnlessElsewhere(e);
    }
    if (!bytes.hasRemaining()) {
      return offset < 0 ? size() : offset;
    }
    return new SegmentedWrite(parts, offset, bytes, durability, charged, begun).run(guard);
  }

  /** Executes a request with a size. */
  public Attributes truncate(SetAttributes request, Descriptor.Begun begun) throws Outcome {
    HeldFlags.Guard guard = parts.flags().forTruncation();
    try {
      if (!layout.isLogged()) {
        return head.perform(
            new Resize(head.file(), request, begun.within(guard), head.quotaRoomBytes()));
      }
    } catch (Outcome e) {
      guard.throwUnlessElsewhere(e);
    }
    Attributes cut =
        HeldCall.run(
            parts,
            Holds.Access.ALONE,
            Range.NONE,
            call -> {
              guard.check();
              return Reshape.begin(call, begun).truncate(request);
            });
    while (cut.getLayout().getDropping() && !cut.getLayout().hasRest()) {
      parts.session().onProgress();
      cut =
          HeldCall.run(
              parts,
              Holds.Access.ALONE,
              Range.NONE,
              call -> Reshape.begin(call, begun).dropSome(request));
    }
    return cut;
  }

  public void allocate(AllocateObject what, Descriptor.Begun begun) throws Outcome {
    HeldFlags.Guard guard = parts.flags().forAllocation(what);
    try {
      if (!isLarge()) {
        head.allocate(what, begun.within(guard));
        return;
      }
    } catch (Outcome e) {
      guard.throwUnlessElsewhere(e);
    }
    new SegmentedAllocation(parts, what, begun).run();
  }

  /** Under the latest lease. Never blocks. */
  public InodeFlags flags() {
    return parts.flags().get();
  }

  /** Executes a request with flags, after all writes that any mount has accepted. */
  public Attributes setFlags(SetAttributes request) throws Outcome {
    boolean protects = request.getFlags() != 0;
    Attributes after = logFlags(request, protects);
    if (protects) {
      letEarlierStoresIn();
    }
    return after;
  }

  /** Lets the mounts go first that wait to write back their mappings, and then recalls them. */
  private void letEarlierStoresIn() {
    FileLease lease = head.file().lease();
    try {
      parts.await(done -> lease.letGo(() -> done.accept(ErrorCode.OK)));
      head.perform(new AwaitLease(lease, parts.session().operationDeadlineNs()));
    } catch (Outcome _) {
      // The flags are set, so the call must not fail. The stores arrive without this wait, too.
    }
  }

  private Attributes logFlags(SetAttributes request, boolean protects) throws Outcome {
    return HeldCall.run(
        parts,
        Holds.Access.ALONE,
        Range.NONE,
        call -> {
          parts.await(done -> parts.written().report(0, done));
          // After a dirty mark, settling keeps a late request from taking effect (I15).
          // Removing all flags needs no member, so that a damaged file can be deleted.
          Attributes after =
              call.head()
                  .perform(
                      protects
                          ? new SetLayout(head.file(), request, null)
                          : new SetTimes(head.file(), request));
          parts.flags().take(after);
          return after;
        });
  }

  // ---- the segments' part of flush and fsync

  public boolean hasUnsentWrites() {
    return parts.written().any(segment -> !segment.buffer().isEmpty());
  }

  /** Whether only the members can tell if the buffered writes have filled holes. */
  public boolean hasUncountedBlocks() {
    return head.file().buffer().doubtfulBytes() > 0
        || parts.written().any(segment -> segment.buffer().doubtfulBytes() > 0);
  }

  public void flush() throws Outcome {
    if (hasUnsentWrites()) {
      parts.await(parts.written()::flush);
    }
  }

  /** On the agent. */
  public void flush(Runnable then) {
    parts.written().flush(_ -> then.run());
  }

  /**
   * For close(2). If this mount dies, the fsync of another one does not wait for segments whose set
   * is away.
   */
  public void syncInnerSegments() throws Outcome {
    if (parts.written().any(segment -> segment.unsyncedEpoch() != 0)) {
      FileLayout now = layout.get();
      Range inner = now.hasTail() ? new Range(0, now.getTail()) : Range.ALL;
      parts.await(done -> parts.written().sync(inner, false, done));
    }
  }

  /** Has another mount that writes the file send its buffer and sync its segments. */
  public void recallWriter() throws Outcome {
    FileLease lease = head.file().lease();
    boolean held = lease.readable() != null && parts.session().isLeaseValid();
    if (!held && lease.coherence().syncsUnderLease()) {
      head.perform(new AwaitLease(lease, parts.session().operationDeadlineNs()));
    }
  }

  /** On the agent. Syncs all pieces at once, the head up to this write. */
  public void sync(long write, boolean times, Consumer<ErrorCode> then) {
    if (!isLarge()) {
      head.file().syncs().sync(write, times, then);
      return;
    }
    Gather<ErrorCode> all =
        new Gather<>(3, codes -> then.accept(WrittenSegments.firstFailure(codes)));
    parts.written().sync(Range.ALL, times, all.part(0));
    inherited.sync(all.part(1));
    head.file().syncs().sync(write, times, all.part(2));
  }

  /** What a successor needs to judge the unsynced writes (P17): negative if segments have some. */
  public long unsyncedEpoch() {
    long stamp = inherited.stamp();
    if (stamp != 0) {
      return stamp;
    }
    return parts.written().any(segment -> segment.unsyncedEpoch() != 0)
        ? InheritedWrites.presentStamp(parts.table())
        : head.file().unsyncedEpoch();
  }

  /** On the agent. Takes over the {@link #unsyncedEpoch} of an earlier process. */
  public void inheritUnsynced(long epoch) {
    FileWrites file = head.file();
    if (epoch < 0) {
      layout.expect();
      inherited.inherit(epoch);
    } else {
      file.inheritUnsynced(epoch);
      file.onConfigChanged(file.shared().transactions().config(file.lease().file().set()));
    }
  }
}
