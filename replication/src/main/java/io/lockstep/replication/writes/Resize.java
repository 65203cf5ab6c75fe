package io.lockstep.replication.writes;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.FeatureLevel;
import io.lockstep.core.Range;
import io.lockstep.replication.buffer.BlockCount;
import io.lockstep.replication.buffer.WriteBuffer;
import io.lockstep.replication.eagerlock.Kind;
import io.lockstep.replication.eagerlock.LockEffect;
import io.lockstep.replication.eagerlock.Result;
import io.lockstep.replication.leases.LockOp;
import io.lockstep.replication.session.MountSession;
import io.lockstep.wire.Convert;
import io.lockstep.wire.Payload;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.RefreshInodes;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.SetAttributes;
import io.lockstep.wire.message.TruncateObject;

/**
 * Sets attributes that include a size. The members shorten or extend the object. As a rule that is
 * all, and the master learns size and times as after a write (I15). The result then has only size,
 * blocks and times. Otherwise the master makes the whole change, and the result is its answer.
 * Confined to the replication agent.
 */
public final class Resize extends LockOp<Attributes> {
  /** The master hears at once of freed blocks that exceed the room of a quota divided by this. */
  private static final int ROOM_PARTS = 1024;

  private final MountSession session;
  private final FileWrites file;
  private final SetAttributes request;
  private final Descriptor.Begun begun;
  private final long roomBytes;
  private final boolean objectOnly;

  /**
   * @param roomBytes what is left of the file's tightest quota
   */
  public Resize(FileWrites file, SetAttributes request, Descriptor.Begun begun, long roomBytes) {
    this(file, request, begun, roomBytes, false);
  }

  /** Resizes a piece of a large file, and never waits for the master. */
  public static Resize ofPiece(FileWrites piece, long size, Descriptor.Begun begun) {
    SetAttributes request = SetAttributes.newBuilder().setSize(size).build();
    return new Resize(piece, request, begun, Long.MAX_VALUE, true);
  }

  /** Whether the request is a truncation, and changes nothing else. */
  public static boolean isPlain(SetAttributes request) {
    SetAttributes rest =
        request.toBuilder().clearInode().clearCaller().clearSize().clearMtimeNow().build();
    return request.hasSize() && rest.equals(SetAttributes.getDefaultInstance());
  }

  private Resize(
      FileWrites file,
      SetAttributes request,
      Descriptor.Begun begun,
      long roomBytes,
      boolean objectOnly) {
    super(Kind.WRITE, Range.ALL, file.shared().session().operationDeadlineNs());
    this.session = file.shared().session();
    this.file = file;
    this.request = request;
    this.begun = begun;
    this.roomBytes = roomBytes;
    this.objectOnly = objectOnly;
  }

  @Override
  public void start(LockEffect.Start start) {
    ErrorCode admitted = begun.checkReshape(request.getSize(), file.buffer().size());
    if (!admitted.isOk()) {
      fail(admitted);
      file.lease().finish(this, Result.OK);
      return;
    }
    long end =
        request.getSize() > file.buffer().size()
            ? Long.MAX_VALUE
            : Convert.wholeBlocks(request.getSize());
    BlockCount cut = BlockCount.of(end == 0 ? Range.NONE : new Range(end, Long.MAX_VALUE));
    file.buffer().resizes().step();
    // Also if the size stays: it may be that of a truncation which a power cut has undone.
    file.cycles()
        .transact(
            start,
            cut,
            context ->
                Request.newBuilder()
                    .setTruncateObject(
                        TruncateObject.newBuilder().setContext(context).setSize(request.getSize()))
                    .build(),
            Payload.EMPTY,
            done -> {
              if (done.code().isOk()) {
                file.cycles().wrote(start.cycle(), done);
                file.buffer().onFreed(cut, end);
                file.buffer().reshaped(request.getSize(), session.wallTimeNs());
                file.buffer().resizes().step();
                onResized(start);
              } else {
                file.buffer().resizes().step();
                fail(done.code());
                file.lease().finish(this, WriteCycles.result(done));
              }
            });
  }

  private void onResized(LockEffect.Start start) {
    if (!objectOnly) {
      file.onTrimmed(request.getSize());
    }
    if (objectOnly || !needsEntry()) {
      result.complete(file.buffer().withHeldValues(Attributes.getDefaultInstance()));
      file.lease().finish(this, Result.OK);
    } else {
      file.finishAtMaster(
          this,
          file.lease().suspension().token(start.token()),
          withHeldValues(),
          () -> onResized(start));
    }
  }

  /** Whether a later report, or settling, could not do all that the log does now (I15). */
  private boolean needsEntry() {
    WriteBuffer buffer = file.buffer();
    return !isPlain(request)
        || file.mayHaveSetuid()
        || buffer.isSizeLeftToMembers()
        || buffer.timesNeedMaster()
        || -buffer.unreportedBytes() > roomBytes / ROOM_PARTS
        || session.fullSets().contains(file.lease().file().set())
        || session.level() < FeatureLevel.SEVENTH;
  }

  /**
   * The master's answer replaces all that the buffer holds, and no report precedes this request.
   */
  private SetAttributes withHeldValues() {
    SetAttributes.Builder change = request.toBuilder().setAllocated(file.buffer().allocated());
    RefreshInodes.Update held = file.buffer().untold();
    if (held != null && held.hasAtime() && !request.hasAtime() && !request.getAtimeNow()) {
      change.setAtime(held.getAtime());
    }
    return change.build();
  }
}
