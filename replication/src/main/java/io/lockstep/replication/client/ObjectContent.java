package io.lockstep.replication.client;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.core.Range;
import io.lockstep.replication.buffer.BufferBudget;
import io.lockstep.replication.buffer.WriteWindow;
import io.lockstep.replication.buffer.Written;
import io.lockstep.replication.leases.LockOp;
import io.lockstep.replication.reads.FileReads;
import io.lockstep.replication.segments.Piece;
import io.lockstep.replication.session.Counters;
import io.lockstep.replication.session.MountSession;
import io.lockstep.replication.session.Waits;
import io.lockstep.replication.writes.BufferedWrite;
import io.lockstep.replication.writes.Descriptor;
import io.lockstep.replication.writes.DirectWrite;
import io.lockstep.replication.writes.FileWrites;
import io.lockstep.wire.message.AllocateObject;
import io.lockstep.wire.message.Durability;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.StatFilesystem;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Executes the operations of callers on the object of one inode, and blocks their threads. Writes
 * into an open buffer run on the caller's thread, and {@link FileReads} reads. Everything else runs
 * on the agent, with private copies, because the caller may give up while it runs. Immutable.
 */
final class ObjectContent implements Piece, Allocation.Content {
  /** Direct writes of this size need no budget, even if every thread of the mount has one. */
  private static final int SMALL_BYTES = 64 << 10;

  private final MountSession session;
  private final FileWrites file;
  private final FileReads reads;
  private final BufferBudget budget;
  private final BufferBudget directBudget;
  private final QuotaBudgets quota;
  private final @Nullable Consumer<LockOp<?>> owner;

  /**
   * @param owner see {@link #under}; null = each operation asks for the lease
   */
  ObjectContent(
      FileWrites file,
      FileReads reads,
      QuotaBudgets quota,
      BufferBudget directBudget,
      @Nullable Consumer<LockOp<?>> owner) {
    this.session = file.shared().session();
    this.file = file;
    this.reads = reads;
    this.budget = file.shared().budget();
    this.directBudget = directBudget;
    this.quota = quota;
    this.owner = owner;
  }

  @Override
  public FileWrites file() {
    return file;
  }

  @Override
  public FileReads reads() {
    return reads;
  }

  @Override
  public Piece under(Consumer<LockOp<?>> newOwner) {
    return new ObjectContent(file, reads.under(newOwner), quota, directBudget, newOwner);
  }

  @Override
  public long seek(long offset, boolean hole) throws Outcome {
    file.firstLease().await();
    flushBuffer();
    return reads.seek(offset, hole);
  }

  @Override
  public void allocate(AllocateObject what, Descriptor.Begun begun) throws Outcome {
    new Allocation(this, quota, what, begun).run();
  }

  @Override
  public void checkRoom(long volume, long bytes) throws Outcome {
    if (bytes <= 0) {
      return;
    }
    QuotaClaim.reserve(quota.of(file), bytes).end();
    Reply space =
        session.askAndWait(
            Request.newBuilder().setStatFilesystem(StatFilesystem.newBuilder().setVolume(volume)));
    // A new leader knows no disks yet.
    if (space.getStatFilesystem().getTotalBytes() > 0
        && space.getStatFilesystem().getAvailableBytes() < bytes) {
      throw new Outcome(ErrorCode.NO_SPACE, "");
    }
  }

  @Override
  public long write(long offset, ByteBuffer bytes, Durability durability, Descriptor.Begun begun)
      throws Outcome {
    if (areMembersTooFew()) {
      // Many programs ignore the error of close, so a write that cannot be sent must not return.
      awaitMembers(offset, bytes.remaining(), begun);
    }
    long set = file.lease().file().set();
    // No program waits for the write-back of a mapping, so it could not learn of a refusal.
    boolean mayLackRoom = session.fullSets().contains(set) && !begun.scope().isMapped();
    boolean buffered =
        durability == Durability.RECEIVED
            && owner == null
            && !begun.descriptor().direct()
            && session.options().writeback()
            && !mayLackRoom
            && !file.isWrittenThrough();
    return buffered
        ? writeBuffered(offset, bytes, begun)
        : writeDirectly(offset, bytes, durability, begun);
  }

  private boolean areMembersTooFew() {
    return file.shared().transactions().areMembersTooFew(file.lease().file().set());
  }

  /** Waits without the object's lease, so that other mounts can read meanwhile. */
  private void awaitMembers(long offset, int length, Descriptor.Begun begun) throws Outcome {
    long deadlineNs = session.operationDeadlineNs();
    Object waiter = new Object();
    addWaitingWrite(waiter, offset, length);
    try {
      while (areMembersTooFew()) {
        boolean waits = session.tryAwaitRepeat(ErrorCode.TIMED_OUT, deadlineNs);
        if (session.isHard() && !begun.mayGoOn()) {
          throw new Outcome(ErrorCode.IO_ERROR, "a lock or the lease of the file has ended");
        }
        if (!waits) {
          throw new Outcome(ErrorCode.NOT_ENOUGH_REPLICAS, "");
        }
      }
    } finally {
      file.pages().countUse();
      file.pages().waiters().remove(waiter);
    }
  }

  @Override
  public Charge charge(long offset, int length) throws Outcome {
    List<QuotaBudget> budgets = quota.of(file);
    long added = budgets.isEmpty() ? 0 : file.buffer().addedAtMost(offset, length);
    if (added <= 0) {
      return Charge.NONE;
    }
    Object waiter = new Object();
    addWaitingWrite(waiter, offset, length);
    try {
      return QuotaClaim.take(
          budgets, each -> each.tryTake(added) ? added : takeVacant(each, offset, length));
    } finally {
      file.pages().waiters().remove(waiter);
    }
  }

  @Override
  public long quotaRoomBytes() {
    return quota.of(file).stream().mapToLong(QuotaBudget::roomBytes).min().orElse(Long.MAX_VALUE);
  }

  private long takeVacant(QuotaBudget from, long offset, int length) throws Outcome {
    long vacant = vacantBytes(offset, length);
    if (vacant > 0 && !from.tryTakeExactly(vacant)) {
      throw new Outcome(ErrorCode.QUOTA_EXCEEDED, "");
    }
    return Math.max(0, vacant);
  }

  /** How many bytes a write of this range would add to the blocks of the file. */
  @Override
  public long vacantBytes(long offset, long length) throws Outcome {
    file.firstLease().await();
    flushBuffer();
    return reads.vacantBytes(offset, length);
  }

  private long writeBuffered(long offset, ByteBuffer piece, Descriptor.Begun begun) throws Outcome {
    int length = piece.remaining();
    long deadlineNs = session.operationDeadlineNs();
    WriteWindow window = file.writeBack().window();
    // A drop of the kernel's pages waits for the write-backs of mappings (P12).
    if (!window.room().isDone() && !begun.scope().isMapped()) {
      Waits waits = session.waits();
      long waitNs = Math.min(WriteWindow.WAIT_MAX_NS, deadlineNs - session.nowNs());
      if (!waits.awaitCluster(window.room(), waitNs) && waits.isGivenUp()) {
        throw new Outcome(ErrorCode.TIMED_OUT, "the write-back buffer stayed full");
      }
    }
    budget.take(file.lease().budgetShare(), length, deadlineNs - session.nowNs());
    // Waiting for the budget may have taken a while.
    if (session.isLeaseValid() && begun.mayGoOn()) {
      Written written =
          file.buffer()
              .tryPlace(
                  size -> begun.hasItsLocks() ? begun.place(offset, length, size) : -1,
                  piece,
                  session.wallTimeNs());
      if (written != null) {
        session.counters().add(Counters.Phase.BUFFERED_WRITES);
        budget.give(file.lease().budgetShare(), length - written.grownBytes());
        file.writeBack().onBuffered(written);
        if (written.requestReady()) {
          file.onRequestReady();
        }
        return written.offset();
      }
    }
    try {
      file.firstLease().await();
    } catch (Outcome e) {
      budget.give(file.lease().budgetShare(), length);
      throw e;
    }
    byte[] bytes = new byte[length];
    piece.get(bytes);
    BufferedWrite write =
        new BufferedWrite(
            offset, ByteBuffer.wrap(bytes), begun, deadlineNs, new CompletableFuture<>());
    addWaitingWrite(write, offset, length);
    session.run(() -> file.writeBack().write(write));
    return session.await(write.writtenAt());
  }

  /** Each direct write has a copy of its bytes on the heap, so large ones take turns. */
  private long writeDirectly(
      long offset, ByteBuffer piece, Durability durability, Descriptor.Begun begun) throws Outcome {
    int length = piece.remaining();
    if (length <= SMALL_BYTES || owner != null) {
      return perform(directWrite(offset, piece, durability, begun));
    }
    long set = file.lease().budgetShare();
    addWaitingWrite(piece, offset, length);
    try {
      directBudget.take(set, length, session.operationLeftNs());
    } finally {
      file.pages().waiters().remove(piece);
    }
    try {
      return perform(directWrite(offset, piece, durability, begun));
    } finally {
      directBudget.give(set, length);
    }
  }

  private DirectWrite directWrite(
      long offset, ByteBuffer piece, Durability durability, Descriptor.Begun begun) throws Outcome {
    // Before the write counts as waiting: nothing would remove it if this fails.
    file.firstLease().await();
    byte[] bytes = new byte[piece.remaining()];
    piece.get(bytes);
    DirectWrite write = new DirectWrite(file, offset, bytes, durability, begun);
    addWaitingWrite(write, offset, bytes.length);
    return write;
  }

  /** Appends bypass the kernel's pages, so they lock none. */
  void addWaitingWrite(Object write, long offset, int length) {
    if (offset >= 0) {
      file.pages().waiters().addWrite(write, new Range(offset, offset + length));
    }
  }

  void flushBuffer() throws Outcome {
    file.pages().lateStores().awaitPlaced();
    long upTo = file.buffer().lastWrite();
    if (!file.buffer().isReceived(upTo)) {
      file.firstLease().await();
      CompletableFuture<Void> received = new CompletableFuture<>();
      session.run(() -> file.writeBack().flush(upTo, () -> received.complete(null)));
      session.await(received);
    }
  }

  @Override
  public <T> T perform(LockOp<T> op) throws Outcome {
    file.firstLease().await();
    session.run(() -> {
      if (owner == null) {
        file.lease().arrive(op);
      } else {
        owner.accept(op);
      }
    });
    try {
      return session.await(op.result);
    } finally {
      if (op.result.isCancelled()) {
        // The change may still happen. Later calls must follow it, and no page may outlive it.
        session.run(() -> file.lease().letGoAfter(op));
      }
    }
  }
}
