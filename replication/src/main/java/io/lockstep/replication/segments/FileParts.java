package io.lockstep.replication.segments;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.replication.members.FileId;
import io.lockstep.replication.session.MountSession;
import io.lockstep.replication.writes.FileWrites;
import io.lockstep.replication.writes.PieceEvents;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.FileLayout;
import io.lockstep.wire.message.FindSegments;
import io.lockstep.wire.message.PieceLabel;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.posix.Layouts;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;

/** What the calls on one large file share. It hears the lease of the head. Immutable. */
record FileParts(
    Piece head,
    Piece.Table table,
    HeldLayout layout,
    HeldFlags flags,
    SegmentMap map,
    Holds holds,
    WrittenSegments written,
    AtomicLong volume)
    implements PieceEvents {
  static FileParts of(Piece head, Piece.Table table) {
    FileWrites file = head.file();
    SegmentMap map =
        new SegmentMap(offset ->
            file.shared()
                .session()
                .askAndWait(
                    Request.newBuilder()
                        .setFindSegments(
                            FindSegments.newBuilder()
                                .setInode(file.buffer().inode())
                                .setOffset(offset)))
                .getSegments());
    HeldLayout layout = new HeldLayout(file);
    return new FileParts(
        head,
        table,
        layout,
        new HeldFlags(layout, file),
        map,
        new Holds(file),
        new WrittenSegments(file),
        new AtomicLong());
  }

  MountSession session() {
    return head.file().shared().session();
  }

  PieceLabel label(long offset, FileLayout told) {
    FileId file = head.file().lease().file();
    return Layouts.label(file.inode(), file.set(), offset, told);
  }

  /** Runs a step on the agent, and blocks the caller until it has ended well. */
  void await(Consumer<Consumer<ErrorCode>> step) throws Outcome {
    CompletableFuture<ErrorCode> ended = new CompletableFuture<>();
    session().run(() -> step.accept(ended::complete));
    ErrorCode code = session().await(ended);
    if (!code.isOk()) {
      throw new Outcome(code, "");
    }
  }

  @Override
  public boolean isPiece() {
    return layout.isLogged();
  }

  @Override
  public long fileSize(long pieceBytes) {
    return layout.size();
  }

  @Override
  public void onGranted(Attributes attributes, boolean exclusive) {
    volume.set(attributes.getVolume());
    map.clear();
    written.count(attributes.getLayout());
    layout.take(attributes);
    flags.take(attributes);
  }

  @Override
  public void onWanted() {
    holds.onWanted();
  }

  @Override
  public void onLost() {
    holds.onWanted();
    written.lose();
  }

  /** A failed report ends the lease of the head unclean, too. */
  @Override
  public void beforeReport(Runnable then) {
    written.report(0, _ -> then.run());
  }

  @Override
  public void beforeRelease(Runnable then) {
    written.release(_ -> then.run());
  }

  @Override
  public boolean tryForget() {
    // Its write has given up, but it may get the lease. A later write must find that on record.
    return !written.any(segment -> !segment.lease().isIdle());
  }
}
