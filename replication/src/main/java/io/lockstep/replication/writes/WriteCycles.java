package io.lockstep.replication.writes;

import io.lockstep.core.SizeRules;
import io.lockstep.core.Token;
import io.lockstep.replication.buffer.BlockCount;
import io.lockstep.replication.buffer.WriteBuffer;
import io.lockstep.replication.eagerlock.LockEffect;
import io.lockstep.replication.eagerlock.Result;
import io.lockstep.replication.leases.FileLease;
import io.lockstep.replication.leases.SuspendableLease;
import io.lockstep.replication.members.FileId;
import io.lockstep.replication.members.Pausable;
import io.lockstep.replication.members.Staging;
import io.lockstep.replication.members.TransactionRunner;
import io.lockstep.replication.members.Transactions;
import io.lockstep.replication.session.MountSession;
import io.lockstep.replication.transaction.TransactionEffect;
import io.lockstep.wire.Convert;
import io.lockstep.wire.Payload;
import io.lockstep.wire.message.ObjectContext;
import io.lockstep.wire.message.PieceLabel;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.SyncObjectsReply;
import java.util.List;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * The transactions that change one file, in cycles: the first of a cycle sets a dirty mark on the
 * members, and a post-op clears it after the last (I5). Knows which marks are left, and which
 * writes are durable.
 *
 * <p>Confined to the replication agent.
 */
final class WriteCycles {
  private final MountSession session;
  private final Transactions transactions;
  private final FileLease lease;
  private final WriteBuffer buffer;
  private final HeldAccounts accounts = new HeldAccounts();
  private final DurableWrites durable = new DurableWrites();
  private final BeginOrder order = new BeginOrder();
  private volatile PieceEvents piece = PieceEvents.NONE;

  /**
   * For each cycle whose marks are not cleared: the oldest epoch at which one of its transactions
   * was done.
   */
  private final TreeMap<Long, Long> firstEpochs = new TreeMap<>();

  /** How many transactions are under way. */
  private int underWay;

  /** Whether a write has begun since the last post-op was requested. */
  private boolean open;

  /** Whether a post-op was ever requested. */
  private boolean cycled;

  private long openedNs;
  private long lastWriteNs;

  WriteCycles(
      MountSession session, Transactions transactions, FileLease lease, WriteBuffer buffer) {
    this.session = session;
    this.transactions = transactions;
    this.lease = lease;
    this.buffer = buffer;
  }

  FileId file() {
    return lease.file();
  }

  HeldAccounts accounts() {
    return accounts;
  }

  WriteBuffer buffer() {
    return buffer;
  }

  SuspendableLease suspension() {
    return lease.suspension();
  }

  DurableWrites durable() {
    return durable;
  }

  PieceEvents piece() {
    return piece;
  }

  void listen(PieceEvents listener) {
    piece = listener;
  }

  SizeRules rules() {
    return lease.coherence().sizes();
  }

  /** A size or time that was sent to the master may arrive at any time, or never. */
  void onReportUnanswered() {
    if (rules().endsLeaseWithoutAnswer()) {
      lease.abandon();
    }
  }

  // ---- writes

  /** A write begins. Returns whether it is the first of its cycle. */
  boolean begin() {
    if (open) {
      return false;
    }
    open = true;
    openedNs = session.nowNs();
    lastWriteNs = openedNs;
    return true;
  }

  /**
   * Runs a transaction on the file.
   *
   * @param start the operation that it belongs to
   * @param request makes the request to a member
   * @param payload the caller keeps it until the transaction is done
   */
  void transact(
      LockEffect.Start start,
      BlockCount count,
      Function<ObjectContext, Request> request,
      Payload payload,
      Consumer<TransactionEffect.Done> onDone) {
    transact(start, count, request, payload, null, onDone);
  }

  /**
   * The same for a write.
   *
   * @param staging from {@link #maybeStage}
   */
  void transact(
      LockEffect.Start start,
      BlockCount count,
      Function<ObjectContext, Request> request,
      Payload payload,
      @Nullable Staging staging,
      Consumer<TransactionEffect.Done> onDone) {
    underWay++;
    Change change = new Change(start, count, request, staging);
    boolean writes = payload.sizeBytes() > 0;
    Consumer<TransactionEffect.Done> onEnded =
        done -> {
          underWay--;
          if (change.nearlyFull) {
            session.fullSets().add(file().set());
          } else if (done.code().isOk() && writes) {
            session.fullSets().onRoom(file().set());
          }
          onDone.accept(done);
        };
    order.add(staging, () -> transactions.run(file().set(), change, payload, onEnded));
  }

  /** Lets the members pass a payload along. Null if it is better sent directly (P44). */
  @Nullable Staging maybeStage(Payload payload) {
    return transactions.maybeStage(file().set(), payload, order::beginReady);
  }

  /** The requests of one transaction, under the lease with which its operation has started. */
  private final class Change implements TransactionRunner.Message {
    private final LockEffect.Start start;
    private final BlockCount count;
    private final Function<ObjectContext, Request> request;
    private final @Nullable Staging staging;

    /** Whether a member has said that its disk has little room left. */
    private boolean nearlyFull;

    Change(
        LockEffect.Start start,
        BlockCount count,
        Function<ObjectContext, Request> request,
        @Nullable Staging staging) {
      this.start = start;
      this.count = count;
      this.request = request;
      this.staging = staging;
    }

    @Override
    public Request request(long epoch, List<Integer> absent) {
      return request.apply(
          count.ask(
              guarded(context(suspension().token(start.token()), start.cycle(), epoch, absent))));
    }

    @Override
    public void onReply(Reply reply) {
      count.onReply(reply);
      nearlyFull |= reply.getNearlyFull();
    }

    @Override
    public boolean hasLostItsLease() {
      return !lease.mayFinishWrite(start.lease());
    }

    @Override
    public Pausable lease() {
      return suspension();
    }

    @Override
    public boolean asksHealingLast() {
      return rules().asksHealingLast();
    }

    @Override
    public long epochMin() {
      return start.epoch();
    }

    @Override
    public boolean waitsForRoom() {
      return piece.isPiece() && session.growth().getHasRoom();
    }

    @Override
    public @Nullable Staging staging() {
      return staging;
    }
  }

  /** Adds what this mount relies on, so that the members can check it (I15, P5). */
  private ObjectContext guarded(ObjectContext context) {
    ObjectContext.Builder guarded = context.toBuilder();
    PieceLabel label = piece.label();
    if (label != null) {
      guarded.setLabel(label);
    }
    return guarded
        .setTerm(Math.max(context.getToken().getTerm(), session.reportedTerm()))
        .setSize(buffer.receivedSize())
        .build();
  }

  ObjectContext context(Token token, long cycle, long epoch, List<Integer> absent) {
    return ObjectContext.newBuilder()
        .setSet(file().set())
        .setInode(file().inode())
        .setEpoch(epoch)
        .setToken(Convert.message(token))
        .setCycle(cycle)
        .addAllAbsent(absent)
        .build();
  }

  /** All members have received a transaction of that cycle. It may not be durable yet. */
  void wrote(long cycle, TransactionEffect.Done done) {
    durable.onWritten(done.epoch());
    note(cycle, done);
  }

  /**
   * All members have received and synced a transaction of that cycle.
   *
   * @param doneBefore how many writes were done when it was sent
   * @param times whether the time of the write is durable, too
   */
  void wroteDurably(long cycle, TransactionEffect.Done done, long doneBefore, boolean times) {
    durable.onWrittenDurably(doneBefore, times);
    note(cycle, done);
  }

  /** All members have the mark of that cycle. */
  void note(long cycle, TransactionEffect.Done done) {
    firstEpochs.merge(cycle, done.epoch(), Math::min);
    lastWriteNs = session.nowNs();
  }

  /** How an operation that ran this transaction ends. */
  static Result result(TransactionEffect.Done done) {
    if (done.leaseLost()) {
      return Result.LEASE_LOST;
    }
    return done.code().isOk() || !done.sent() ? Result.OK : Result.FAILED;
  }

  // ---- post-ops

  /** Whether the file was not written for a while, or its mark is old. */
  boolean isPostOpDue(long nowNs) {
    return nowNs - lastWriteNs >= session.options().postOpQuietNs()
        || nowNs - openedNs >= session.options().postOpAgeMaxNs();
  }

  /**
   * Whether the file looks saved: its first cycle has been quiet for a tenth of the usual time. Its
   * post-op may then come early. A file in constant use would need a new mark after each early
   * post-op, so no later cycle counts.
   */
  boolean looksSaved(long nowNs) {
    return !cycled
        && nowNs - lastWriteNs >= session.options().postOpQuietNs() / 10
        && underWay == 0
        && buffer.isEmpty();
  }

  void requestPostOp() {
    open = false;
    cycled = true;
    lease.requestPostOp();
  }

  /**
   * The oldest epoch at which a transaction of that cycle was done. Null if the members received
   * nothing: then no mark of this cycle has replaced an older one.
   */
  @Nullable Long firstEpoch(long cycle) {
    return firstEpochs.get(cycle);
  }

  void onPostOpDone(long cycle) {
    firstEpochs.headMap(cycle, true).clear();
    lease.onPostOpDone(cycle);
  }

  /**
   * The members have this many bytes of data. Ignored while the lease is being released: the master
   * has to know the number before other sessions may keep the attributes.
   *
   * @param state of the buffer when they were asked
   */
  void learnAllocated(long state, SyncObjectsReply.Allocated told) {
    boolean better = !told.getAtMost() || told.getBytes() < buffer.allocated();
    // The total may include a change that is under way, and will be counted when it is done.
    if (better && underWay == 0 && lease.readable() != null) {
      buffer.learnAllocated(state, told.getBytes());
    }
  }
}
