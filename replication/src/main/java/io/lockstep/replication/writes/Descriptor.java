package io.lockstep.replication.writes;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Limits;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongConsumer;

/**
 * One open(2) of a file. It remembers which lost writes it has reported, and whether file locks
 * that were taken through it were lost.
 *
 * <p>It reports each loss twice (P45): early, from a write or flush, and from fsync. An early
 * report may reach nobody, because the kernel also flushes when a child starts or ends, and drops
 * the result.
 *
 * <p>The kernel splits a long write(2) into several requests. If a later one fails, write(2)
 * returns the number of bytes before it, and the application never sees the error. So if a request
 * may be such a later part, an error that it returns does not count as reported: the next call
 * returns it again.
 *
 * <p>Guarded by its own atomic counters.
 */
public final class Descriptor {
  /**
   * An operation through a descriptor, which may wait for a lease. Immutable.
   *
   * @param locksLost how many losses of locks were reported when it began
   */
  public record Begun(Descriptor descriptor, long locksLost, Scope scope) {
    public Begun(Descriptor descriptor, long locksLost) {
      this(descriptor, locksLost, Scope.ANY);
    }

    public Begun within(Scope narrower) {
      return new Begun(descriptor, locksLost, narrower);
    }

    /** Whether the operation still has its locks, and the lease of its file. */
    public boolean mayGoOn() {
      return hasItsLocks() && scope.isValid();
    }

    /** See {@link Scope#place}. Tells the descriptor where an append goes. */
    public long place(long offset, long length, long size) {
      long at = scope.place(offset, length, size);
      if ((offset < 0 || scope.isAtEnd()) && at >= 0) {
        descriptor.appendsAt(scope.base() + at);
      }
      return at;
    }

    /** OK if a truncation or allocation up to {@code end} may begin in an object of this size. */
    ErrorCode checkReshape(long end, long size) {
      if (!mayGoOn()) {
        return ErrorCode.IO_ERROR;
      }
      return scope.mayReshape(end, size) ? ErrorCode.OK : Scope.ELSEWHERE;
    }

    /**
     * Whether all locks on which the operation may rely are still held. If not, the operation must
     * fail, even if the application has taken new locks meanwhile.
     */
    public boolean hasItsLocks() {
      return descriptor.locksLost.get() == locksLost;
    }
  }

  /** The kernel splits writes at page boundaries, and at the maximum size of a request. */
  private static final int PAGE_BYTES = 4096;

  private static final long NOWHERE = -1;
  private static final long ANYWHERE = -2;

  /** See {@link #writer}. */
  public static final int NO_WRITER = -1;

  private final boolean direct;
  private final long lossesAtOpen;

  /** How many losses any call has reported. The next field: how many fsync has. */
  private final AtomicLong lossesSeen;

  private final AtomicLong lossesSynced;

  /** How many losses fstat has reported. */
  private final AtomicLong lossesStatted;

  /** The thread of a program that has last written or synced through it. */
  private volatile int writer = NO_WRITER;

  private volatile boolean inheritedLoss;

  /** Where the next part of the last write would begin, if the kernel has split it. */
  private final AtomicLong nextPiece = new AtomicLong(NOWHERE);

  /** How often locks were lost. The next field counts how many of these losses were reported. */
  private final AtomicLong locksLost = new AtomicLong();

  private final AtomicLong locksLostKnown = new AtomicLong();

  /** It has written all bytes before this offset. */
  private final AtomicLong writtenFromStart = new AtomicLong();

  private final ExpectedSync expectedSync = new ExpectedSync();

  private volatile LongConsumer appendListener = _ -> {};

  public Descriptor(boolean direct, long lossesAtOpen) {
    this.direct = direct;
    this.lossesAtOpen = lossesAtOpen;
    this.lossesSeen = new AtomicLong(lossesAtOpen);
    this.lossesSynced = new AtomicLong(lossesAtOpen);
    this.lossesStatted = new AtomicLong(lossesAtOpen);
  }

  public boolean direct() {
    return direct;
  }

  public ExpectedSync expectedSync() {
    return expectedSync;
  }

  /**
   * Whether there is a loss that this descriptor has not reported. It counts as reported from now
   * on, except for fsync.
   */
  public boolean takeLoss(long losses) {
    return lossesSeen.getAndAccumulate(losses, Math::max) < losses;
  }

  /** Whether there is a loss that no fsync of this descriptor has reported. */
  public boolean takeLossAtFsync(long losses) {
    takeLoss(losses);
    return lossesSynced.getAndAccumulate(losses, Math::max) < losses;
  }

  /** Whether it was open at a loss, also in an earlier process of the mount. */
  public boolean wasOpenAtLoss(long losses) {
    return losses > lossesAtOpen || inheritedLoss;
  }

  /** Whether there is a loss that no fstat has reported for this descriptor. */
  public boolean takeLossAtStat(long losses) {
    return lossesStatted.getAndAccumulate(losses, Math::max) < losses;
  }

  /** The thread that has last written or synced through this descriptor. */
  public int writer() {
    return writer;
  }

  public void setWriter(int thread) {
    writer = thread;
  }

  /** The next fsync reports a loss from before the open. */
  public void oweEarlierLoss() {
    lossesSynced.set(lossesAtOpen - 1);
  }

  /** The file was emptied, so losses from before the open no longer matter. */
  public void dropEarlierLoss() {
    lossesSynced.accumulateAndGet(lossesAtOpen, Math::max);
  }

  /**
   * As {@link #takeLoss}, before a write. If that may be a later part of a split write, the loss
   * does not count as reported.
   *
   * @param offset negative = at the end of the file
   */
  public boolean takeLossBeforeWrite(long losses, long offset) {
    long piece = nextPiece.getAndSet(NOWHERE);
    boolean maybePiece = piece != NOWHERE && (offset < 0 || offset == piece || piece == ANYWHERE);
    return maybePiece ? lossesSeen.get() < losses : takeLoss(losses);
  }

  /**
   * File locks that were taken through this descriptor are lost. Operations that have begun will
   * fail.
   */
  public void loseLocks() {
    locksLost.incrementAndGet();
  }

  /** Whether locks were lost that were not reported. They count as reported from now on. */
  public boolean takeLostLocks() {
    long lost = locksLost.get();
    return locksLostKnown.getAndAccumulate(lost, Math::max) < lost;
  }

  public Begun begin() {
    return new Begun(this, locksLostKnown.get());
  }

  /** A write was accepted. */
  public void wrote(long end, int length) {
    boolean maybeCut = end % PAGE_BYTES == 0 || length == Limits.PAYLOAD_BYTES_MAX;
    nextPiece.set(maybeCut ? end : NOWHERE);
    if (end - length <= writtenFromStart.get()) {
      writtenFromStart.accumulateAndGet(end, Math::max);
    }
  }

  /** How many bytes it has written from the start of the file on, without a gap. */
  public long writtenFromStart() {
    return writtenFromStart.get();
  }

  // ---- for a mount that outlives its process (P17)

  /** Whether there is a loss that this descriptor has not reported. */
  public boolean owesLoss(long losses) {
    return lossesSeen.get() < losses;
  }

  /** Whether its next fsync reports a loss. */
  public boolean owesLossAtFsync(long losses) {
    return lossesSynced.get() < losses;
  }

  /** Whether the next write may be a later part of the last one. */
  public boolean mayBeSplit() {
    return nextPiece.get() != NOWHERE;
  }

  /**
   * Writes were lost with an earlier process of the mount.
   *
   * @param split what {@link #mayBeSplit} said there
   */
  public void inheritLoss(boolean split) {
    lossesSeen.decrementAndGet();
    lossesStatted.decrementAndGet();
    inheritedLoss = true;
    oweEarlierLoss();
    inheritSplit(split);
  }

  /** Takes over what {@link #mayBeSplit} said in an earlier process of the mount. */
  public void inheritSplit(boolean split) {
    nextPiece.set(split ? ANYWHERE : NOWHERE);
  }

  /** Sets the listener for the offset of each append. It must neither block nor take a lock. */
  public void onAppend(LongConsumer listener) {
    appendListener = listener;
  }

  /** An append has got its offset. No member has its bytes yet. */
  public void appendsAt(long offset) {
    appendListener.accept(offset);
  }
}
