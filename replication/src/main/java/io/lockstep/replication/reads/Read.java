package io.lockstep.replication.reads;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Range;
import io.lockstep.replication.buffer.Gaps;
import io.lockstep.replication.eagerlock.Kind;
import io.lockstep.replication.eagerlock.LockEffect;
import io.lockstep.replication.eagerlock.Result;
import io.lockstep.replication.leases.LockOp;
import io.lockstep.replication.session.Counters;
import io.lockstep.wire.Payload;
import io.lockstep.wire.message.ReadObject;
import io.lockstep.wire.message.Request;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.concurrent.TimeUnit;

/**
 * A read under a lease. It first copies the buffered bytes, so that none can be sent and dropped in
 * between. Then it reads the rest from one member. Confined to the replication agent.
 */
final class Read extends LockOp<Read.Bytes> {
  /** The bytes that were read. The caller's thread copies, then releases them. Immutable. */
  static final class Bytes {
    private final long offset;

    /** The number of bytes, up to the end of the file. */
    private final int length;

    /** The whole range, complete but for the gaps; null = nothing is buffered. */
    private final byte[] buffered;

    private final List<Range> gaps;

    /** The bytes of the member, from the beginning of the first gap on. */
    private final Payload payload;

    Bytes(long offset, int length, byte[] buffered, List<Range> gaps, Payload payload) {
      this.offset = offset;
      this.length = length;
      this.buffered = buffered;
      this.gaps = gaps;
      this.payload = payload;
    }

    int length() {
      return length;
    }

    void release() {
      payload.release();
    }

    /** Copies all bytes to {@code target}. Those that the member does not have are a hole. */
    void copyTo(ByteBuffer target) {
      if (buffered == null) {
        int got = 0;
        for (ByteBuffer part : payload.buffers()) {
          part.limit(Math.min(part.limit(), part.position() + length - got));
          got += part.remaining();
          target.put(part);
        }
        target.put(new byte[length - got]);
        return;
      }
      byte[] fromMember = payload.toByteArray();
      for (Range gap : gaps) {
        int from = (int) (gap.offset() - gaps.getFirst().offset());
        int count = (int) Math.max(0, Math.min(gap.length(), fromMember.length - from));
        if (count > 0) {
          System.arraycopy(fromMember, from, buffered, (int) (gap.offset() - offset), count);
        }
      }
      target.put(buffered, 0, length);
    }
  }

  /** The pause before a read that a truncation has overtaken begins again. */
  private static final long AFTER_CUT_NS = TimeUnit.MILLISECONDS.toNanos(1);

  private final ReadSource source;
  private final long offset;
  private final int length;

  Read(ReadSource source, long offset, int length, long deadlineNs) {
    super(Kind.READ, Range.NONE, deadlineNs);
    this.source = source;
    this.offset = offset;
    this.length = length;
  }

  @Override
  public void start(LockEffect.Start start) {
    source.session().counters().add(Counters.Phase.READS);
    int count = (int) Math.max(0, Math.min(length, source.buffer().size() - offset));
    byte[] buffered = null;
    Gaps gaps = new Gaps(offset, offset + count);
    if (count > 0 && source.buffer().overlaps(offset, offset + count)) {
      buffered = new byte[count];
      gaps = source.buffer().overlay(offset, buffered);
    }
    List<Range> missing = gaps.missing();
    if (missing.isEmpty()) {
      end(new Bytes(offset, count, buffered, missing, Payload.EMPTY));
      return;
    }
    long from = missing.getFirst().offset();
    long to = missing.getLast().end();
    byte[] overlay = buffered;
    long stamp = source.buffer().resizes().stamp();
    boolean stored = from < source.buffer().receivedSize();
    source.ask(
        context ->
            Request.newBuilder()
                .setReadObject(
                    ReadObject.newBuilder()
                        .setContext(context)
                        .setOffset(from)
                        .setLength((int) (to - from)))
                .build(),
        start.epoch(),
        (code, _, payload) -> {
          if (code.isOk()
              && payload.sizeBytes() < to - from
              && source.buffer().resizes().overlap(stamp)) {
            payload.release();
            source.session().schedule(AFTER_CUT_NS, () -> giveUp(ErrorCode.STALE_LEASE));
          } else if (code.isOk() && stored && payload.sizeBytes() == 0) {
            payload.release();
            onLost();
          } else if (code.isOk()) {
            end(new Bytes(offset, count, overlay, missing, payload));
          } else {
            giveUp(code);
          }
        });
  }

  /** After STALE_LEASE, the caller tries again. */
  private void giveUp(ErrorCode code) {
    fail(code);
    source.lease().finish(this, Result.OK);
  }

  /** The member has none of the bytes that it once received. That is no hole (I15). */
  private void onLost() {
    if (!endedByStaleLease()) {
      giveUp(ErrorCode.CORRUPT);
    }
  }

  private void end(Bytes bytes) {
    if (endedByStaleLease()) {
      bytes.release();
      return;
    }
    if (!result.complete(bytes)) {
      bytes.release();
    }
    source.lease().finish(this, Result.OK);
  }

  /** Unless the lease is valid and unbroken, the file may have changed meanwhile. */
  private boolean endedByStaleLease() {
    boolean valid = source.session().isLeaseValid();
    if (valid && !source.lease().isBroken()) {
      return false;
    }
    fail(ErrorCode.STALE_LEASE);
    source.lease().finish(this, valid ? Result.OK : Result.LEASE_LOST);
    return true;
  }
}
