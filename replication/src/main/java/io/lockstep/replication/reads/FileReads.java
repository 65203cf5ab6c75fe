package io.lockstep.replication.reads;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Limits;
import io.lockstep.core.Outcome;
import io.lockstep.core.Range;
import io.lockstep.replication.leases.LockOp;
import io.lockstep.replication.pages.CoherenceRules;
import io.lockstep.replication.pages.KernelPages;
import io.lockstep.replication.pages.WritesUnderWay;
import io.lockstep.replication.session.Counters;
import io.lockstep.replication.session.MountSession;
import java.nio.ByteBuffer;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.Supplier;

/**
 * Reads one file for callers, and blocks their threads. Reads of buffered bytes and {@link
 * QuickRead} run on the caller's thread. Everything else runs on the agent, because the caller may
 * give up while it runs. Immutable.
 */
public final class FileReads {
  /** Reads at most one payload. The position of the target may move or not. */
  public interface Step {
    int read(long offset, ByteBuffer target, int length, long deadlineNs) throws Outcome;
  }

  private final ReadSource source;
  private final MountSession session;
  private final KernelPages pages;
  private final CoherenceRules rules;
  private final QuickRead quick;
  private final Consumer<LockOp<?>> arrival;

  public FileReads(ReadSource source, KernelPages pages, CoherenceRules rules) {
    this(source, pages, rules, new QuickRead(source, rules), source.lease()::arrive);
  }

  /** The same reads as parts of an operation that owns the lease, and starts them on the agent. */
  public FileReads under(Consumer<LockOp<?>> owner) {
    return new FileReads(source, pages, rules, quick, owner);
  }

  private FileReads(
      ReadSource source,
      KernelPages pages,
      CoherenceRules rules,
      QuickRead quick,
      Consumer<LockOp<?>> arrival) {
    this.source = source;
    this.session = source.session();
    this.pages = pages;
    this.rules = rules;
    this.quick = quick;
    this.arrival = arrival;
  }

  /**
   * Reads at {@code offset} into the remaining bytes of {@code target}. The file's bytes need not
   * all be in its own object. Returns the number of bytes: fewer than asked only at the end of the
   * file.
   */
  public int read(long offset, ByteBuffer target, Step step) throws Outcome {
    return read(offset, target, ReceivedBytes.UNWANTED, step);
  }

  /** The same for a step that may leave its bytes in {@code received}. */
  public int read(long offset, ByteBuffer target, ReceivedBytes received, Step step)
      throws Outcome {
    int total = 0;
    while (target.hasRemaining()) {
      int wanted = Math.min(target.remaining(), Limits.PAYLOAD_BYTES_MAX);
      int count = readOnce(offset + total, target, received, wanted, step);
      total += count;
      if (count < wanted) {
        break;
      }
    }
    return total;
  }

  /** How many bytes {@link WholeFiles} would fetch. */
  public int fetchableBytes() {
    return quick.fetchableBytes();
  }

  ReadSource source() {
    return source;
  }

  /** On the agent. The members have these bytes, which are the whole file at this version. */
  public void onWrittenWhole(long version, byte[] bytes) {
    quick.onWrittenWhole(version, bytes);
  }

  /**
   * Reads. If writes of the same pages were under way meanwhile, waits for them and reads again:
   * else the kernel would keep outdated pages.
   */
  private int readOnce(
      long offset, ByteBuffer target, ReceivedBytes received, int length, Step step)
      throws Outcome {
    long deadlineNs = session.operationDeadlineNs();
    WritesUnderWay.Watch watch = pages.writes().watch(offset, length);
    int count;
    CompletableFuture<Void> writes;
    try {
      count = step.read(offset, target.duplicate(), length, deadlineNs);
    } finally {
      writes = pages.writes().unwatch(watch);
    }
    if (writes != null && rules.mustWaitForWrites()) {
      received.discard();
      Object reader = new Object();
      pages.waiters().addRead(reader, new Range(offset, offset + length));
      try {
        if (!session.waits().awaitCluster(writes, Math.max(1, deadlineNs - session.nowNs()))) {
          throw new Outcome(ErrorCode.TIMED_OUT, "a write of the same bytes does not end");
        }
      } finally {
        pages.waiters().remove(reader);
      }
      count = step.read(offset, target.duplicate(), length, deadlineNs);
    }
    target.position(target.position() + count);
    return count;
  }

  /**
   * As {@link #readNow}, but changes nothing, and returns -1 if it would need the agent or a
   * member.
   */
  public int peek(long offset, ByteBuffer target) {
    int count = session.isLeaseValid() ? source.buffer().tryRead(offset, target) : -1;
    return count >= 0 ? count : quick.peek(offset, target);
  }

  /** The {@link Step} that reads the object. */
  public int readNow(long offset, ByteBuffer target, int length, long deadlineNs) throws Outcome {
    return readNow(offset, target, ReceivedBytes.UNWANTED, length, deadlineNs);
  }

  /** The same, but the bytes may be in {@code received} instead. */
  public int readNow(
      long offset, ByteBuffer target, ReceivedBytes received, int length, long deadlineNs)
      throws Outcome {
    int count = tryReadQuickly(offset, target, received, length);
    if (count != QuickRead.NOT_READ) {
      return count;
    }
    Range range = new Range(offset, offset + target.remaining());
    Read.Bytes bytes =
        perform(
            deadlineNs,
            () -> {
              Read read = new Read(source, offset, length, deadlineNs);
              pages.waiters().addRead(read, range);
              return read;
            });
    try {
      bytes.copyTo(target);
    } finally {
      bytes.release();
    }
    return bytes.length();
  }

  /** As {@link #readNow}, but returns -1 where that would wait for the agent or a lease. */
  public int tryReadQuickly(long offset, ByteBuffer target, ReceivedBytes received, int length) {
    pages.countUse();
    if (!session.isLeaseValid() || !pages.storable().admitsRead()) {
      return QuickRead.NOT_READ;
    }
    ByteBuffer window = target.duplicate().limit(target.position() + length);
    int count = source.buffer().tryRead(offset, window);
    if (count < 0) {
      return quick.read(offset, window, received);
    }
    session.counters().add(Counters.Phase.READS_FROM_BUFFER);
    return count;
  }

  /**
   * Returns the first offset, from {@code offset} on, at which there is data, or a hole. The
   * members must have received what is buffered.
   */
  public long seek(long offset, boolean hole) throws Outcome {
    long deadlineNs = session.operationDeadlineNs();
    return perform(deadlineNs, () -> new Seek(source, offset, hole, deadlineNs));
  }

  /**
   * How many bytes a write would add to the blocks that the members have. An offset of -1 is the
   * end of the file.
   */
  public long vacantBytes(long offset, long length) throws Outcome {
    long deadlineNs = session.operationDeadlineNs();
    return perform(deadlineNs, () -> new CountVacant(source, offset, length, deadlineNs));
  }

  /**
   * Runs an operation under a lease, and once more if that lease was lost meanwhile, or no member
   * has answered.
   */
  private <T> T perform(long deadlineNs, Supplier<LockOp<T>> newOp) throws Outcome {
    while (true) {
      try {
        LockOp<T> op = newOp.get();
        session.run(() -> arrival.accept(op));
        return session.await(op.result);
      } catch (Outcome e) {
        boolean stale = e.code() == ErrorCode.STALE_LEASE && deadlineNs - session.nowNs() > 0;
        if (!stale && !session.tryAwaitRepeat(e.code(), deadlineNs)) {
          throw e;
        }
      }
    }
  }
}
