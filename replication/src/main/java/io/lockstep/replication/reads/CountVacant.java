package io.lockstep.replication.reads;

import io.lockstep.core.Range;
import io.lockstep.replication.buffer.BlockCount;
import io.lockstep.replication.eagerlock.Kind;
import io.lockstep.replication.eagerlock.LockEffect;
import io.lockstep.replication.eagerlock.Result;
import io.lockstep.replication.leases.LockOp;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.SeekObject;

/**
 * Asks one member in step how many bytes a write would add to the blocks of a file. The caller has
 * flushed the buffer before. Confined to the replication agent.
 */
final class CountVacant extends LockOp<Long> {
  private final ReadSource source;
  private final long offset;
  private final long length;

  /**
   * @param offset -1 = at the end of the file
   */
  CountVacant(ReadSource source, long offset, long length, long deadlineNs) {
    super(Kind.READ, Range.NONE, deadlineNs);
    this.source = source;
    this.offset = offset;
    this.length = length;
  }

  @Override
  public void start(LockEffect.Start start) {
    long at = offset < 0 ? source.buffer().size() : offset;
    BlockCount count = BlockCount.of(new Range(at, at + length).blocks());
    source.ask(
        context ->
            Request.newBuilder()
                .setSeekObject(
                    SeekObject.newBuilder()
                        .setContext(count.ask(context))
                        .setOffset(at)
                        .setHole(true))
                .build(),
        start.epoch(),
        (code, reply, payload) -> {
          payload.release();
          if (code.isOk()) {
            count.onReply(reply);
            // A daemon that cannot count them tells the next hole instead.
            result.complete(
                reply.getSeekObject().getOffset() >= at + length ? 0 : count.vacantBytes());
          } else {
            fail(code);
          }
          source
              .lease()
              .finish(this, source.session().isLeaseValid() ? Result.OK : Result.LEASE_LOST);
        });
  }
}
