package io.lockstep.storage.server.objects;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Limits;
import io.lockstep.core.Outcome;
import io.lockstep.core.Range;
import io.lockstep.storage.server.disk.DaemonContext;
import io.lockstep.storage.server.disk.DiskAgent;
import io.lockstep.storage.server.objects.RequestOperation.Call;
import io.lockstep.storage.store.BlockPlaces;
import io.lockstep.storage.store.StoredObject;
import io.lockstep.wire.Payload;
import io.lockstep.wire.message.ObjectContext;
import io.lockstep.wire.message.Reply;
import java.nio.ByteBuffer;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;

/**
 * A client's request that reads much and answers little. It works in steps of 1 MiB at most. Each
 * queues at a disk agent like a read, and has the rules of one (I4, I16, P37). After a short time,
 * the request answers with what it has, and the client asks for the rest.
 *
 * <p>Confined to the disk agent of its present step.
 */
abstract class SteppedRead {
  /** Well below the time after which a client also asks another member. */
  private static final long WORK_NS = TimeUnit.MILLISECONDS.toNanos(100);

  private static final int READS_MAX = 2048;

  /** One object of the request. Behind {@code sizeBytes}, it has zeros. Immutable. */
  record Source(long inode, long sizeBytes) {}

  /** A step that reads no bytes. */
  interface Look {
    void at(BlockPlaces places) throws Outcome;
  }

  private final DaemonContext context;
  private final Call call;
  private final ObjectContext where;
  private final DoubtedReads votes;
  private final long beginNs;
  private int reads;

  SteppedRead(DaemonContext context, Call call, ObjectContext where, DoubtedReads votes) {
    this.context = context;
    this.call = call;
    this.where = where;
    this.votes = votes;
    this.beginNs = context.nowNs();
  }

  /** Releases what the steps hold. Called once, before the answer. */
  void onEnded() {}

  /** False if the request was refused. */
  final boolean tryBegin(Range range, long sizeBytes) {
    if (range.offset() < 0
        || range.offset() % Limits.BLOCK_BYTES != 0
        || range.isEmpty()
        || range.end() > Limits.LARGE_FILE_BYTES_MAX
        || sizeBytes < 0) {
      fail(ErrorCode.BAD_REQUEST, "%s of an object of %d bytes".formatted(range, sizeBytes));
      return false;
    }
    return true;
  }

  /** Whether it is time to answer. Never before the first read, so each request gets further. */
  final boolean isSpent() {
    return reads >= READS_MAX || (reads > 0 && context.nowNs() - beginNs >= WORK_NS);
  }

  final void look(Source source, Look look) {
    new Step(source) {
      @Override
      void run(DiskAgent agent, StoredObject object) throws Outcome {
        look.at(new BlockPlaces(object, source.sizeBytes));
      }
    }.submit();
  }

  /** Reads and verifies all bytes of the range. */
  final void read(Source source, Range range, Consumer<byte[]> then) {
    reads++;
    long offset = range.offset();
    int length = (int) range.narrowedTo(0, source.sizeBytes).length();
    new Step(source) {
      @Override
      void run(DiskAgent agent, StoredObject object) throws Outcome {
        if (votes.holds(this, object, offset, length)
            || awaitsBytes(agent, object, offset, length)) {
          return;
        }
        Payload stored = object.read(offset, length);
        ByteBuffer bytes = ByteBuffer.allocate((int) range.length());
        for (ByteBuffer part : stored.buffers()) {
          bytes.put(part);
        }
        stored.release();
        then.accept(bytes.array());
      }
    }.submit();
  }

  final void finish(Reply reply) {
    onEnded();
    call.payload().release();
    call.responder().reply(reply);
  }

  final void fail(ErrorCode code, String message) {
    finish(RequestOperation.failure(call.replica(), code, message));
  }

  private abstract class Step extends ClientRead {
    private final Source source;

    Step(Source source) {
      super(SteppedRead.this.call, where.toBuilder().setInode(source.inode).build());
      this.source = source;
    }

    abstract void run(DiskAgent agent, StoredObject object) throws Outcome;

    final void submit() {
      context.disk(source.inode).submit(this, call.party());
    }

    @Override
    final void answer(DiskAgent agent, StoredObject object) throws Outcome {
      // What a copy lacks is no hole (I15).
      if (object.sizeBytes() < source.sizeBytes) {
        throw new Outcome(
            ErrorCode.CORRUPT,
            "object %s has %d bytes, expected %d"
                .formatted(object.key(), object.sizeBytes(), source.sizeBytes));
      }
      run(agent, object);
    }

    @Override
    public final void onFailed(ErrorCode code, String message) {
      fail(code, message);
    }
  }
}
