package io.lockstep.replication.writes;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Range;
import io.lockstep.replication.buffer.BlockCount;
import io.lockstep.replication.eagerlock.Kind;
import io.lockstep.replication.eagerlock.LockEffect;
import io.lockstep.replication.eagerlock.Result;
import io.lockstep.replication.leases.LockOp;
import io.lockstep.replication.session.MountSession;
import io.lockstep.wire.Convert;
import io.lockstep.wire.Payload;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.SetAttributes;
import io.lockstep.wire.message.TruncateObject;

/**
 * Sets attributes that include a size. First the members shorten or extend the object, then the
 * master takes size, times and all other attributes. Its result are the new attributes. Confined to
 * the replication agent.
 */
public final class Resize extends LockOp<Attributes> {
  private final MountSession session;
  private final FileWrites file;
  private final SetAttributes request;
  private final Descriptor.Begun begun;

  public Resize(FileWrites file, SetAttributes request, Descriptor.Begun begun) {
    super(Kind.WRITE, Range.ALL, file.shared().session().operationDeadlineNs());
    this.session = file.shared().session();
    this.file = file;
    this.request = request;
    this.begun = begun;
  }

  @Override
  public void start(LockEffect.Start start) {
    if (!begun.hasItsLocks()) {
      fail(ErrorCode.IO_ERROR);
      file.lease().finish(this, Result.OK);
      return;
    }
    long end =
        request.getSize() > file.buffer().size()
            ? Long.MAX_VALUE
            : Convert.wholeBlocks(request.getSize());
    BlockCount cut = BlockCount.of(end == 0 ? Range.NONE : new Range(end, Long.MAX_VALUE));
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
                file.finishAtMaster(
                    this,
                    start.token(),
                    request.toBuilder().setAllocated(file.buffer().allocated()).build());
              } else {
                fail(done.code());
                file.lease().finish(this, WriteCycles.result(done));
              }
            });
  }
}
