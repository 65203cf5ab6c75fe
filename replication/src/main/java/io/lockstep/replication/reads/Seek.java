package io.lockstep.replication.reads;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Range;
import io.lockstep.replication.eagerlock.Kind;
import io.lockstep.replication.eagerlock.LockEffect;
import io.lockstep.replication.eagerlock.Result;
import io.lockstep.replication.leases.LockOp;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.SeekObject;
import io.lockstep.wire.message.SeekObjectReply;

/**
 * Executes lseek(2) for data or a hole. It runs under a lease, like a read, and asks one member in
 * step. The caller has flushed the buffer before. Its result is an offset in the file. If there is
 * none, it fails with NO_SUCH_DEVICE_OR_ADDRESS. Confined to the replication agent.
 */
final class Seek extends LockOp<Long> {
  private final ReadSource source;
  private final long offset;
  private final boolean hole;

  Seek(ReadSource source, long offset, boolean hole, long deadlineNs) {
    super(Kind.READ, Range.NONE, deadlineNs);
    this.source = source;
    this.offset = offset;
    this.hole = hole;
  }

  @Override
  public void start(LockEffect.Start start) {
    long size = source.buffer().size();
    if (offset >= size) {
      end(ErrorCode.NO_SUCH_DEVICE_OR_ADDRESS, 0);
      return;
    }
    source.ask(
        context ->
            Request.newBuilder()
                .setSeekObject(
                    SeekObject.newBuilder().setContext(context).setOffset(offset).setHole(hole))
                .build(),
        start.epoch(),
        (code, reply, payload) -> {
          payload.release();
          if (code.isOk()) {
            onFound(reply.getSeekObject(), size);
          } else {
            end(code, 0);
          }
        });
  }

  /** The end of the file counts as a hole. The object may be shorter than the file. */
  private void onFound(SeekObjectReply found, long size) {
    if (hole) {
      end(ErrorCode.OK, Math.min(found.getOffset(), size));
    } else if (found.hasOffset() && found.getOffset() < size) {
      end(ErrorCode.OK, found.getOffset());
    } else {
      end(ErrorCode.NO_SUCH_DEVICE_OR_ADDRESS, 0);
    }
  }

  /** Succeeds only if the lease is valid and unbroken: else the file may have changed meanwhile. */
  private void end(ErrorCode code, long found) {
    boolean valid = source.session().isLeaseValid();
    if (!valid || source.lease().isBroken()) {
      fail(ErrorCode.STALE_LEASE);
    } else if (code.isOk()) {
      result.complete(found);
    } else {
      fail(code);
    }
    source.lease().finish(this, valid ? Result.OK : Result.LEASE_LOST);
  }
}
