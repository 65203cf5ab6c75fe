package io.lockstep.replication.writes;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Limits;
import io.lockstep.core.Range;
import io.lockstep.replication.buffer.BlockCount;
import io.lockstep.replication.eagerlock.Kind;
import io.lockstep.replication.eagerlock.LockEffect;
import io.lockstep.replication.eagerlock.Result;
import io.lockstep.replication.leases.LockOp;
import io.lockstep.replication.pages.Waiters;
import io.lockstep.replication.session.Counters;
import io.lockstep.replication.session.MountSession;
import io.lockstep.wire.Payload;
import io.lockstep.wire.message.Durability;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.WriteObject;
import java.util.List;

/**
 * A write that bypasses the buffer: O_SYNC, O_DSYNC, O_DIRECT or writeback=off. Its result is the
 * offset at which it wrote. Confined to the replication agent.
 */
public final class DirectWrite extends LockOp<Long> {
  private final MountSession session;
  private final FileWrites file;
  private final long offset;
  private final byte[] bytes;
  private final Durability durability;
  private final Descriptor.Begun begun;

  /**
   * @param offset -1 = append
   * @param durability what must be durable before it is done
   */
  public DirectWrite(
      FileWrites file, long offset, byte[] bytes, Durability durability, Descriptor.Begun begun) {
    super(
        Kind.WRITE,
        offset < 0 ? Range.ALL : new Range(offset, offset + bytes.length),
        file.shared().session().operationDeadlineNs());
    this.session = file.shared().session();
    this.file = file;
    this.offset = offset;
    this.bytes = bytes;
    this.durability = durability;
    this.begun = begun;
  }

  /** What a write with or without O_SYNC waits for. */
  public static Durability durability(boolean sync) {
    return sync ? Durability.DATA_AND_TIMES : Durability.RECEIVED;
  }

  @Override
  public void start(LockEffect.Start start) {
    if (!begun.mayGoOn()) {
      refuse(ErrorCode.IO_ERROR);
      return;
    }
    long at = begun.place(offset, bytes.length, file.buffer().size());
    if (at < 0 || at + bytes.length > Limits.FILE_BYTES_MAX) {
      refuse(at < 0 ? Scope.ELSEWHERE : ErrorCode.FILE_TOO_BIG);
      return;
    }
    session.counters().add(Counters.Phase.DIRECT_WRITES);
    long doneBefore = file.cycles().durable().done();
    BlockCount count =
        file.buffer().beforeWrite(List.of(new Range(at, at + bytes.length)), /* buffered= */ false);
    file.cycles()
        .transact(
            start,
            count,
            context ->
                Request.newBuilder()
                    .setWriteObject(
                        WriteObject.newBuilder()
                            .setContext(context)
                            .setOffset(at)
                            .setDurability(durability))
                    .build(),
            Payload.of(bytes),
            done -> {
              if (!done.code().isOk()) {
                fail(done.code());
                file.lease().finish(this, WriteCycles.result(done));
                return;
              }
              boolean times = durability == Durability.DATA_AND_TIMES;
              if (durability == Durability.RECEIVED) {
                file.cycles().wrote(start.cycle(), done);
              } else {
                file.cycles().wroteDurably(start.cycle(), done, doneBefore, times);
              }
              file.buffer().written(at, at + bytes.length, session.wallTimeNs());
              file.buffer().onFilled(count);
              if (times && file.buffer().timesNeedMaster()) {
                file.tellMaster(told -> end(at, told));
              } else {
                end(at, true);
              }
            });
  }

  @Override
  protected void onSuspended(Waiters waiters) {
    if (offset >= 0) {
      waiters.addWrite(this, new Range(offset, offset + bytes.length));
    }
  }

  private void end(long at, boolean done) {
    if (done) {
      result.complete(at);
    } else {
      fail(session.doubt());
    }
    file.lease().finish(this, Result.OK);
  }

  private void refuse(ErrorCode code) {
    fail(code);
    file.lease().finish(this, Result.OK);
  }
}
