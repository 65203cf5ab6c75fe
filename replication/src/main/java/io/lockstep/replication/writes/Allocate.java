package io.lockstep.replication.writes;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Range;
import io.lockstep.replication.buffer.BlockCount;
import io.lockstep.replication.eagerlock.Kind;
import io.lockstep.replication.eagerlock.LockEffect;
import io.lockstep.replication.eagerlock.Result;
import io.lockstep.replication.leases.LockOp;
import io.lockstep.replication.session.MountSession;
import io.lockstep.wire.Payload;
import io.lockstep.wire.message.AllocateObject;
import io.lockstep.wire.message.Request;

/** Executes fallocate(2) on all members. Confined to the replication agent. */
public final class Allocate extends LockOp<Void> {
  private final MountSession session;
  private final FileWrites file;
  private final AllocateObject what;
  private final Descriptor.Begun begun;
  private volatile long reservedBytes;

  /**
   * @param what the request, without its context
   */
  public Allocate(FileWrites file, AllocateObject what, Descriptor.Begun begun) {
    super(Kind.WRITE, Range.ALL, file.shared().session().operationDeadlineNs());
    this.session = file.shared().session();
    this.file = file;
    this.what = what;
    this.begun = begun;
  }

  @Override
  public void start(LockEffect.Start start) {
    long end =
        what.getPunchHole()
            ? 0
            : Math.max(what.getOffset() + what.getLength(), what.getReserveEnd());
    ErrorCode admitted = begun.checkReshape(end, file.buffer().size());
    if (!admitted.isOk()) {
      fail(admitted);
      file.lease().finish(this, Result.OK);
      return;
    }
    file.beforeAllocation();
    long size = file.buffer().size();
    boolean keeps = what.getKeepSize() || what.getPunchHole();
    long sizeAfter = keeps ? size : Math.max(size, what.getOffset() + what.getLength());
    Range range = new Range(what.getOffset(), what.getOffset() + what.getLength());
    BlockCount count =
        BlockCount.of(what.getPunchHole() ? range.punchedBlocks(size) : range.blocks());
    file.cycles()
        .transact(
            start,
            count,
            context ->
                Request.newBuilder()
                    .setAllocateObject(what.toBuilder().setContext(context))
                    .build(),
            Payload.EMPTY,
            done -> {
              if (done.code().isOk()) {
                file.cycles().wrote(start.cycle(), done);
                onCounted(count);
                file.buffer().reshaped(sizeAfter, session.wallTimeNs());
                result.complete(null);
              } else {
                fail(done.code());
              }
              file.lease().finish(this, WriteCycles.result(done));
            });
  }

  private void onCounted(BlockCount count) {
    if (what.getPunchHole()) {
      file.buffer().onFreed(count, Long.MAX_VALUE);
    } else if (count.isAnswered()) {
      file.buffer().onFilled(count);
      reservedBytes = count.vacantBytes();
    }
  }

  /** By any thread, when it is done. The bytes that it has added to the file's blocks. */
  public long reservedBytes() {
    return reservedBytes;
  }
}
