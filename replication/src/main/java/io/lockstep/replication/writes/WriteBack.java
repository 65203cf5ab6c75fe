package io.lockstep.replication.writes;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Range;
import io.lockstep.replication.buffer.BlockCount;
import io.lockstep.replication.buffer.BufferBudget;
import io.lockstep.replication.buffer.ExtentBatch;
import io.lockstep.replication.buffer.WriteBuffer;
import io.lockstep.replication.buffer.WriteWindow;
import io.lockstep.replication.buffer.Written;
import io.lockstep.replication.eagerlock.Kind;
import io.lockstep.replication.eagerlock.LockEffect;
import io.lockstep.replication.eagerlock.Result;
import io.lockstep.replication.leases.FileLease;
import io.lockstep.replication.leases.LockOp;
import io.lockstep.replication.pages.KernelPages;
import io.lockstep.replication.session.Counters;
import io.lockstep.replication.session.MountSession;
import io.lockstep.replication.transaction.TransactionEffect;
import io.lockstep.wire.Payload;
import io.lockstep.wire.WrittenRanges;
import io.lockstep.wire.message.Durability;
import io.lockstep.wire.message.Request;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Sends the buffered writes of one file to the members. The buffer is open while a {@link
 * BufferOwnership} owns the lease. That hold ends when the buffer has stayed empty, or when the
 * lease is needed elsewhere.
 *
 * <p>Confined to the replication agent, but for what says otherwise.
 */
public final class WriteBack {
  /** Hears of a small file that was sent in one piece. Called on the agent. */
  public interface WholeFileListener {
    /**
     * @param version see {@link WriteBuffer#bytesVersion}
     */
    void onWrittenWhole(long version, byte[] bytes);
  }

  private record Barrier(long write, Runnable then) {}

  /** Who waits for the first hold of a new file, and until when. */
  private record FirstHold(Consumer<Boolean> then, long deadlineNs) {}

  private final MountSession session;
  private final BufferBudget budget;
  private final FlushSlots slots;
  private final FileLease lease;
  private final KernelPages pages;
  private final WriteCycles cycles;
  private final Losses losses;
  private final WriteBuffer buffer;
  private final WriteWindow window = new WriteWindow();
  private final ArrayDeque<BufferedWrite> pending = new ArrayDeque<>(0);
  private final List<Barrier> barriers = new ArrayList<>();
  private final AtomicBoolean pumpAsked = new AtomicBoolean();
  private final Runnable pump = this::pump;

  /** Owns the lease; null = none. */
  private BufferOwnership hold;

  /** Waits for the lease; null = none. */
  private BufferOwnership next;

  private @Nullable FirstHold first;
  private boolean pumpPaused;
  private WholeFileListener listener = (_, _) -> {};

  /** The hold ends as soon as the buffer is empty; the buffer is closed. */
  private boolean ending;

  /** Whether a write was refused after {@link #maybeKeep} had answered it. */
  private boolean storesLost;

  /** Everything up to this write is ripe: it may be sent. */
  private long ripe;

  /**
   * A caller waits until everything up to this write is durable. The next field: with its times.
   */
  private long wantedDurable;

  private long wantedTimes;

  WriteBack(
      SharedWrites shared, FileLease lease, KernelPages pages, WriteCycles cycles, Losses losses) {
    this.session = shared.session();
    this.budget = shared.budget();
    this.slots = shared.flushSlots().apply(lease.file().set());
    this.lease = lease;
    this.pages = pages;
    this.cycles = cycles;
    this.losses = losses;
    this.buffer = cycles.buffer();
  }

  /** Called once, before the first write. */
  public void listen(WholeFileListener newListener) {
    listener = newListener;
  }

  /** By any thread. The buffer has a full request, which can be sent. */
  public void notePending() {
    if (pumpAsked.compareAndSet(false, true)) {
      session.run(() -> {
        pumpAsked.set(false);
        pump();
      });
    }
  }

  /** By any thread. */
  public WriteWindow window() {
    return window;
  }

  /**
   * By any thread. Other mounts will wait for all that is buffered during a delayed recall, so the
   * writer must not get far ahead of the members (P42).
   */
  public void onBuffered(Written written) {
    window.onBuffered(written);
    if (lease.busy().isRecallDelayed() && window.fillsRequest()) {
      session.run(this::end);
    }
  }

  boolean isIdle() {
    return hold == null && next == null && pending.isEmpty() && barriers.isEmpty();
  }

  // ---- writes come in

  public void write(BufferedWrite write) {
    if (!session.isLeaseValid()) {
      lease.onExpired();
    }
    if (hold != null && !ending) {
      accept(write);
      return;
    }
    pending.add(write);
    maybeKeep(write);
    askForHold();
  }

  /** Opens the buffer before its first write, if the lease allows that now. */
  public void maybeOpen() {
    if (hold == null) {
      askForHold();
    }
  }

  private void askForHold() {
    if (next == null) {
      next = new BufferOwnership();
      lease.arrive(next);
    }
  }

  /** The kernel drops no further page until this write-back is answered (P33). */
  private void maybeKeep(BufferedWrite write) {
    if (pages.lateStores().doubted() != null
        && write.begun().scope().isMapped()
        && !write.writtenAt().isDone()
        && !cycles.piece().isPiece()
        && write.begun().mayGoOn()) {
      pages.lateStores().onKept();
      pages.waiters().remove(write);
      write.writtenAt().complete(write.offset());
    }
  }

  /** The stores through mappings that are in doubt must never be sent. */
  void refuseStores() {
    if (pages.lateStores().doubted() == null) {
      return;
    }
    pages.lateStores().refuse();
    List<BufferedWrite> mapped =
        pending.stream().filter(write -> write.begun().scope().isMapped()).toList();
    pending.removeIf(write -> write.begun().scope().isMapped());
    mapped.forEach(write -> refuse(write, ErrorCode.IO_ERROR));
    afterPending();
  }

  /** No write that was answered waits for the lease any more. */
  private void afterPending() {
    if (storesLost) {
      storesLost = false;
      losses.add(ErrorCode.IO_ERROR);
      session.reclaimRight().onWorkLost(buffer.inode());
      lease.abandon();
    }
    pages.lateStores().onPlaced();
  }

  /**
   * Asks for the lease of a new file, whose buffer has been open without one (P18).
   *
   * @param then gets whether the buffer owns the lease
   */
  void holdFirst(Consumer<Boolean> then) {
    first = new FirstHold(then, session.nowNs() + session.patienceNs());
    next = new BufferOwnership();
    lease.arrive(next);
  }

  void giveUpFirst() {
    if (first != null) {
      lease.giveUp(next);
    }
  }

  private void maybeTellFirst(boolean held) {
    FirstHold waiting = first;
    first = null;
    if (waiting != null) {
      waiting.then.accept(held);
    }
  }

  private void onHold(BufferOwnership started) {
    hold = started;
    next = null;
    ending = false;
    ripe = barriers.stream().mapToLong(Barrier::write).max().orElse(0);
    buffer.open();
    while (!pending.isEmpty()) {
      accept(pending.poll());
    }
    afterPending();
    armFlush(started);
    pump();
    maybeTellFirst(true);
    if (lease.isBufferInTheWay()) {
      end();
    }
  }

  private void onNoHold(ErrorCode code) {
    next = null;
    while (!pending.isEmpty()) {
      refuse(pending.poll(), code);
    }
    afterPending();
    maybeTellFirst(false);
  }

  void onTick(long nowNs) {
    for (Iterator<BufferedWrite> i = pending.iterator(); i.hasNext(); ) {
      BufferedWrite write = i.next();
      if ((write.deadlineNs() - nowNs <= 0 && !write.writtenAt().isDone())
          || write.writtenAt().isCancelled()) {
        i.remove();
        refuse(write, ErrorCode.LEASE_TIMEOUT);
      } else {
        maybeKeep(write);
      }
    }
    if (pending.isEmpty() && next != null && (first == null || first.deadlineNs - nowNs <= 0)) {
      lease.giveUp(next);
    }
  }

  private void accept(BufferedWrite write) {
    if (!write.begun().mayGoOn() || write.writtenAt().isCancelled()) {
      refuse(write, ErrorCode.IO_ERROR);
      return;
    }
    Written written =
        buffer.tryPlace(
            size -> write.begun().place(write.offset(), write.length(), size),
            write.bytes(),
            session.wallTimeNs());
    if (written == null) {
      refuse(write, Scope.ELSEWHERE);
      return;
    }
    session.counters().add(Counters.Phase.BUFFERED_WRITES);
    pages.begins(write);
    onBuffered(written);
    budget.give(lease.budgetShare(), write.length() - written.grownBytes());
    write.writtenAt().complete(written.offset());
  }

  private void refuse(BufferedWrite write, ErrorCode code) {
    budget.give(lease.budgetShare(), write.length());
    pages.waiters().remove(write);
    storesLost |= write.writtenAt().isDone() && !write.writtenAt().isCompletedExceptionally();
    write.fail(code);
  }

  // ---- writes go out

  /**
   * {@code then} runs when the members have received everything up to that write, or it is lost.
   */
  public void flush(long write, Runnable then) {
    if (buffer.isReceived(write)) {
      then.run();
      return;
    }
    barriers.add(new Barrier(write, then));
    ripe = Math.max(ripe, write);
    pump();
  }

  /**
   * As {@link #flush}, for a caller that then asks for durability. If everything fits into one
   * request, the members sync it before they answer, which saves a round trip.
   */
  void flushDurably(long write, boolean times, Runnable then) {
    wantedDurable = Math.max(wantedDurable, write);
    wantedTimes = times ? Math.max(wantedTimes, write) : wantedTimes;
    flush(write, then);
  }

  /**
   * Sends everything, then ends the hold: the lease has to be released, or an operation bypasses
   * the buffer.
   */
  void end() {
    if (hold != null && !ending) {
      ending = true;
      buffer.close();
      ripe = Long.MAX_VALUE;
      pump();
      maybeEnd();
    }
  }

  /** Sends everything that is in the buffer now. */
  public void flushAll() {
    ripe = Math.max(ripe, buffer.lastWrite());
    pump();
  }

  /** The lease is lost, and with it all bytes that were not sent. */
  public void drop() {
    buffer.close();
    // The loss first: a thread that finds the buffer empty and no loss takes all for received.
    if (buffer.hasRipe(Long.MAX_VALUE)) {
      losses.add(ErrorCode.IO_ERROR);
    }
    free(buffer.drop());
    if (hold != null) {
      ending = true;
    }
    passBarriers();
    maybeEnd();
  }

  private void free(long bytes) {
    budget.give(lease.budgetShare(), bytes);
    window.onFreed(bytes, session.nowNs());
  }

  void pump() {
    if (lease.suspension().isPaused()) {
      // A paused flush would take a slot from the other files.
      if (!pumpPaused) {
        pumpPaused = true;
        lease
            .suspension()
            .afterPause(() -> {
              pumpPaused = false;
              pump();
            });
      }
      return;
    }
    while (hold != null
        && buffer.hasRipe(ripe)
        && (slots.mayPass(window.bufferedBytes()) || slots.hasRoom(pump))) {
      ExtentBatch batch = buffer.takeNext(ripe);
      if (batch == null) {
        return;
      }
      slots.take(batch);
      lease.arriveUnder(hold, new Flush(batch, durability(batch)));
    }
  }

  private Durability durability(ExtentBatch batch) {
    if (batch.firstWrite() > wantedDurable || !buffer.isAlone(batch)) {
      return Durability.RECEIVED;
    }
    return batch.firstWrite() > wantedTimes ? Durability.DATA : Durability.DATA_AND_TIMES;
  }

  private void armFlush(BufferOwnership of) {
    session.schedule(session.options().flushAgeNs(), () -> onFlushTimer(of));
  }

  private void onFlushTimer(BufferOwnership of) {
    if (of != hold || ending) {
      return;
    }
    if (buffer.closeIfEmpty()) {
      ending = true;
      maybeEnd();
    } else {
      flushAll();
      armFlush(of);
    }
  }

  private void maybeEnd() {
    if (hold != null && ending && buffer.isEmpty()) {
      BufferOwnership ended = hold;
      hold = null;
      ending = false;
      lease.finish(ended, Result.OK);
    }
  }

  private void passBarriers() {
    for (Barrier barrier : List.copyOf(barriers)) {
      if (buffer.isReceived(barrier.write) && barriers.remove(barrier)) {
        barrier.then.run();
      }
    }
  }

  /**
   * Owns the lease for the buffer: bytes may wait in the buffer as long as this operation runs. It
   * blocks operations that bypass the buffer, whatever their range.
   */
  private final class BufferOwnership extends LockOp<Void> {
    BufferOwnership() {
      super(Kind.HOLD, Range.ALL, Long.MAX_VALUE);
    }

    @Override
    protected boolean bypassesBuffer() {
      return false;
    }

    @Override
    protected boolean isChange() {
      return false;
    }

    @Override
    public void start(LockEffect.Start start) {
      onHold(this);
    }

    @Override
    public void fail(ErrorCode code) {
      onNoHold(code);
    }
  }

  /** Sends buffered bytes to all members in one request. */
  private final class Flush extends LockOp<Void> {
    private final ExtentBatch batch;
    private final Durability durability;

    Flush(ExtentBatch batch, Durability durability) {
      super(Kind.WRITE, Range.NONE, Long.MAX_VALUE);
      this.batch = batch;
      this.durability = durability;
    }

    @Override
    protected boolean bypassesBuffer() {
      return false;
    }

    @Override
    public void start(LockEffect.Start start) {
      session.counters().add(Counters.Phase.FLUSHES);
      // Writes that are done later may reach a member after it has synced this one.
      long doneBefore = cycles.durable().done();
      BlockCount count = buffer.beforeWrite(batch.ranges(), /* buffered= */ true);
      Payload payload = batch.payload();
      cycles.transact(
          start,
          count,
          context ->
              Request.newBuilder()
                  .setWriteObject(
                      WrittenRanges.message(batch.ranges())
                          .setContext(context)
                          .setBuffered(true)
                          .setDurability(durability))
                  .build(),
          payload,
          isOfStream(payload) ? cycles.maybeStage(payload) : null,
          done -> onDone(start.cycle(), doneBefore, count, done));
    }

    /** A relay takes a further round trip, which a caller that waits for one request would feel. */
    private boolean isOfStream(Payload payload) {
      return payload.sizeBytes() >= lease.stagedBytesMin()
          && (barriers.isEmpty() || !buffer.isAlone(batch));
    }

    private void onDone(
        long cycle, long doneBefore, BlockCount count, TransactionEffect.Done done) {
      if (done.code() == ErrorCode.NO_SPACE) {
        session.fullSets().add(lease.file().set());
      }
      if (!done.code().isOk()) {
        // First, as in drop().
        losses.add(done.code());
      } else {
        maybeTellWhole();
        buffer.onFilled(count);
      }
      if (done.code().isOk()) {
        if (durability == Durability.RECEIVED) {
          cycles.wrote(cycle, done);
        } else {
          cycles.wroteDurably(cycle, done, doneBefore, durability == Durability.DATA_AND_TIMES);
        }
      }
      // Only now: the notes for a successor must find these bytes unsent, unsynced or lost (P17).
      free(batch.capacity());
      buffer.flushed(batch);
      slots.give(batch);
      // Even if nothing was sent, the size here counts bytes that no member has: they must settle.
      boolean failed = !done.code().isOk() && !done.leaseLost();
      lease.finish(this, failed ? Result.FAILED : WriteCycles.result(done));
      passBarriers();
      pump();
      maybeEnd();
    }

    private void maybeTellWhole() {
      // First, so that a write from now on outdates the bytes.
      long version = buffer.bytesVersion();
      if (buffer.isAlone(batch) && batch.isSmallFile(buffer.size())) {
        listener.onWrittenWhole(version, batch.payload().toByteArray());
      }
    }
  }
}
