package io.lockstep.replication.writes;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.SetConfig;
import io.lockstep.core.Token;
import io.lockstep.core.coverage.RareBranch;
import io.lockstep.replication.buffer.WriteBuffer;
import io.lockstep.replication.eagerlock.Mode;
import io.lockstep.replication.eagerlock.Result;
import io.lockstep.replication.leases.FileLease;
import io.lockstep.replication.leases.LeaseUser;
import io.lockstep.replication.leases.LockOp;
import io.lockstep.replication.leases.SuspendableWork;
import io.lockstep.replication.losses.LossRecord;
import io.lockstep.replication.pages.KernelPages;
import io.lockstep.wire.Convert;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.SetAttributes;
import io.lockstep.wire.posix.AccountIds;
import io.lockstep.wire.posix.Inodes;
import io.lockstep.wire.posix.Layouts;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;

/**
 * What this mount writes to one file: puts together the buffer, its write-back, the dirty marks and
 * the losses, and tells them what happens to the lease.
 *
 * <p>Confined to the replication agent, but for {@link #buffer} and {@link #losses}, which guard
 * themselves, and what says otherwise.
 */
public final class FileWrites implements LeaseUser {
  /** So long after a recall for a snapshot, at least: longer than the pause between two tries. */
  private static final long THROUGH_NS = TimeUnit.SECONDS.toNanos(5);

  private static final long UNTRIMMED = -1;

  /** What the descriptors of an idle file still need of it. Immutable. */
  public record Remains(
      Losses.Loss loss,
      boolean hadLoss,
      boolean sparesLaterOpens,
      boolean hadCapability,
      AccountIds accounts) {}

  private final SharedWrites shared;
  private final FileLease lease;
  private final KernelPages pages;
  private final Set<FileWrites> busy;
  private final WriteBuffer buffer;
  private final SizeOwner owner;
  private final Losses losses;
  private final WriteCycles cycles;
  private final WriteBack writeBack;
  private final FirstLease firstLease;
  private final FileSyncs syncs;
  private volatile long throughUntilNs;
  private volatile boolean sparesLaterOpens;
  private volatile Consumer<FileWrites> beforeChanges = _ -> {};

  /** Whether the file may have had setuid or setgid under its latest lease. */
  private volatile boolean setuid;

  /** The same for capabilities. */
  private volatile boolean capability;

  /** Whether a session has ended, and with it the delegation that hid a new file from others. */
  private volatile boolean exposed;

  private boolean deletedInOutage;

  /** The length of the object when the latest lease began. */
  private long grantedSize;

  /** Whether a program has set the size since then. */
  private boolean truncated;

  /** The size that it has set last, while the members can have nothing behind that. */
  private volatile long trimmedSize = UNTRIMMED;

  /**
   * @param busy the files that have operations: this one adds itself
   */
  public FileWrites(SharedWrites shared, FileLease lease, KernelPages pages, Set<FileWrites> busy) {
    this.shared = shared;
    this.lease = lease;
    this.pages = pages;
    this.busy = busy;
    this.buffer = new WriteBuffer(lease.file().inode(), shared.session()::isCtimeReplaced);

    this.owner = new SizeOwner(shared, buffer, lease.suspension());
    this.cycles = new WriteCycles(shared.session(), shared.transactions(), lease, buffer);
    this.losses =
        new Losses(
            shared.session().counters(),
            buffer,
            shared.attributesListener(),
            this::recordLoss,
            code -> piece().onLoss(code));
    this.writeBack = new WriteBack(shared, lease, pages, cycles, losses);
    this.firstLease = new FirstLease(shared.session());
    this.syncs = new FileSyncs(shared, lease, cycles, writeBack, firstLease);
    this.throughUntilNs = shared.session().nowNs();
    lease.protect(this);
    lease.suspension().keep(new Kept());
  }

  public SharedWrites shared() {
    return shared;
  }

  public FileLease lease() {
    return lease;
  }

  public KernelPages pages() {
    return pages;
  }

  /** By any thread. */
  public WriteBuffer buffer() {
    return buffer;
  }

  /** By any thread. */
  public Losses losses() {
    return losses;
  }

  /** By any thread. */
  public SizeOwner owner() {
    return owner;
  }

  /** By any thread. */
  public HeldAccounts accounts() {
    return cycles.accounts();
  }

  WriteCycles cycles() {
    return cycles;
  }

  public WriteBack writeBack() {
    return writeBack;
  }

  /** By any thread. */
  public FirstLease firstLease() {
    return firstLease;
  }

  public FileSyncs syncs() {
    return syncs;
  }

  /** Sets who hears that the file may change from now on. Called before the first operation. */
  public void beforeChanges(Consumer<FileWrites> listener) {
    beforeChanges = listener;
  }

  /** By any thread. Sets who hears of this inode as a piece of a large file. */
  public void listen(PieceEvents listener) {
    cycles.listen(listener);
  }

  /** By any thread. */
  public PieceEvents piece() {
    return cycles.piece();
  }

  /** By any thread. Whether a loss would lock no later descriptor out (P45). */
  public boolean sparesLaterOpens() {
    return sparesLaterOpens;
  }

  /** By any thread. */
  public void setSparesLaterOpens(boolean spares) {
    sparesLaterOpens = spares;
  }

  /** A segment needs no record: its file gets one. */
  private void recordLoss(ErrorCode code) {
    if (!lease.isSegment()) {
      boolean knowsSize = buffer.wasOwned() || firstLease.isAwaited();
      long sizeBytes = knowsSize ? piece().fileSize(buffer.size()) : LossRecord.UNKNOWN_SIZE;
      LossRecord record = LossRecord.ofBytes(buffer.inode(), code, sizeBytes);
      shared.session().lostWrites().add(sparesLaterOpens ? record.withoutLockOut() : record);
    }
  }

  /** Writes to a segment of this file are lost, so its size and its pages here are outdated. */
  public void onSegmentLoss(ErrorCode code) {
    losses.add(code);
    lease.abandon();
  }

  /** No lease, no operation, and no post-op to come. */
  public boolean isIdle() {
    return (!cycles.durable().awaitsPostOp() || shared.session().hasEnded())
        && !firstLease.isAwaited()
        && lease.isIdle()
        && writeBack.isIdle();
  }

  public Remains remains() {
    return new Remains(
        losses.soFar(), losses.isAny(), sparesLaterOpens, capability, accounts().get());
  }

  /** By any thread, before the first operation. */
  public void resume(Remains before) {
    losses.resume(before.loss, before.hadLoss);
    sparesLaterOpens = before.sparesLaterOpens;
    capability = before.hadCapability;
    accounts().set(before.accounts);
  }

  public boolean isBusy() {
    return lease.hasOperations() || lease.isRestless() || !writeBack.isIdle();
  }

  public void onTick(long nowNs) {
    writeBack.onTick(nowNs);
    lease.onTick(nowNs);
  }

  // ---- a new file (P18)

  /** By any thread. Opens the buffer of a file that the master does not know yet. */
  public void onCreated(NewFile created) {
    setuid = Inodes.hasSetId(created.attributes().getMode());
    firstLease.expect(created);
    beforeChanges.accept(this);
    buffer.granted(created.attributes(), Token.NONE, true);
    owner.begin(Token.NONE);
    buffer.open();
  }

  /** By any thread. Whether this is a new file without a lease, which no other mount has seen. */
  public boolean isHidden() {
    return firstLease.isAwaited() && !exposed;
  }

  /** By any thread. The buffer has a full request, so a new file needs its lease now. */
  public void onRequestReady() {
    firstLease.hurry();
    writeBack.notePending();
  }

  /** By any thread. As {@link FileLease#atEnd}, where a new file first gets its lease. */
  public void atLeaseEnd(Runnable task) {
    firstLease.after(() -> lease.atEnd(task));
  }

  /** Whether the file had no name left when this mount returned with work for it. */
  public boolean wasDeletedInOutage() {
    return deletedInOutage;
  }

  /** The log has the new file. */
  public void onLogged() {
    writeBack.holdFirst(this::onFirstHold);
  }

  /** The log will never have the new file. */
  public void onNotLogged() {
    onFirstHold(false);
  }

  private void onFirstHold(boolean held) {
    if (!held) {
      losses.add(ErrorCode.IO_ERROR);
      writeBack.drop();
      owner.end();
      owner.onReleased();
      pages.drop(() -> {});
    }
    firstLease.end();
  }

  /** The session has ended: its lease is lost, and a new file will never get its first. */
  public void onSessionEnded() {
    lease.onLost();
    writeBack.giveUpFirst();
    writeBack.refuseStores();
  }

  /**
   * The mount cannot rely on its session (P13). A new file keeps its bytes until that has ended.
   */
  public void onExpired() {
    exposed |= shared.session().hasEnded() && shared.session().keepsWork();
    lease.onExpired();
    if (pages.lateStores().doubted() != null) {
      beforeChanges.accept(this);
    }
    if (firstLease.isAwaited() && pages.mayBeThere()) {
      pages.drop(() -> {});
    }
  }

  // ---- the lease

  @Override
  public void onArrived() {
    busy.add(this);
  }

  @Override
  public void onGranted(Attributes whole, Token token, boolean exclusive) {
    piece().onGranted(whole, exclusive);
    Attributes attributes = Layouts.ofObject(whole);
    setuid = Inodes.hasSetId(attributes.getMode());
    capability = !attributes.getCapability().isEmpty();
    if (!firstLease.isAwaited()) {
      accounts().take(whole);
    } else {
      // A chown of the new file may still be on its way to the master.
      accounts().set(accounts().get().withTag(whole.getTag()));
    }
    truncated = false;
    trimmedSize = UNTRIMMED;
    grantedSize = attributes.getSize();
    cycles.durable().onGranted();
    if (!firstLease.isAwaited() || buffer.isSizeLeftToMembers()) {
      buffer.granted(attributes, token, exclusive);
    } else {
      buffer.grantedFirst(attributes, token);
    }
    if (exclusive) {
      beforeChanges.accept(this);
      owner.begin(token);
    }
  }

  /**
   * Has the master make a change under the present lease, and ends the operation with its answer.
   *
   * @param again see {@link Refresher#set}
   */
  void finishAtMaster(LockOp<Attributes> op, Token token, SetAttributes change, Runnable again) {
    truncated |= change.hasSize();
    if (change.hasLayout()) {
      trimmedSize = UNTRIMMED;
    }
    if (Inodes.maySetPrivileges(change)) {
      setuid = true;
    }
    if (!change.getCapability().isEmpty()) {
      capability = true;
    }
    shared
        .refresher()
        .set(
            cycles,
            change.toBuilder().setToken(Convert.message(token)).build(),
            reply -> {
              ErrorCode code = Replies.code(reply);
              if (code.isOk()) {
                Attributes after = reply.getAttributes().getAttributes();
                owner.onSetByMaster(change, Layouts.ofObject(after));
                op.result.complete(after);
              } else {
                op.fail(code, reply.getMessage());
              }
              lease.finish(op, code == ErrorCode.STALE_TOKEN ? Result.LEASE_LOST : Result.OK);
            },
            again);
  }

  /** The members have nothing behind this size, not even reserved space. */
  void onTrimmed(long size) {
    truncated = true;
    trimmedSize = size;
  }

  void beforeAllocation() {
    trimmedSize = UNTRIMMED;
  }

  /** By any thread. Whether a truncation to this size could free nothing. */
  public boolean isTrimmedTo(long size) {
    return trimmedSize == size && !losses.isAny();
  }

  /** By any thread. False if the file had no capabilities under its latest lease. */
  public boolean hadCapability() {
    return capability;
  }

  /** By any thread. Whether this mount has the exclusive lease, or is still creating the file. */
  public boolean isWriter() {
    return firstLease.isAwaited() || (buffer().isOwned() && lease.readable() != null);
  }

  /** By any thread. False if a valid lease says that a write has no privileges to remove. */
  public boolean mayHaveSetuid() {
    boolean leased = firstLease.isAwaited() || lease.readable() != null;
    return !leased || !shared.session().isLeaseValid() || setuid || capability;
  }

  @Override
  public void onWriteBegins() {
    if (cycles.begin()) {
      shared.postOps().written(cycles);
    }
  }

  @Override
  public void onCycleEnded(Token token, long cycle) {
    Long firstEpoch = cycles.firstEpoch(cycle);
    if (firstEpoch == null) {
      cycles.onPostOpDone(cycle);
    } else {
      shared.postOps().ready(new SetPostOps.Item(cycles, token, cycle, firstEpoch, false));
    }
  }

  @Override
  public void endBuffering() {
    writeBack.end();
    piece().onWanted();
  }

  @Override
  public void writeThrough() {
    throughUntilNs = shared.session().nowNs() + THROUGH_NS;
  }

  /** By any thread. Whether writes go straight to the members. */
  public boolean isWrittenThrough() {
    return shared.session().nowNs() - throughUntilNs < 0;
  }

  @Override
  public void onLost() {
    writeBack.drop();
    piece().onLost();
  }

  @Override
  public void onUncleanEnd() {
    cycles.durable().onUncleanEnd();
    if (buffer.hasUntoldMtime()) {
      losses.add(ErrorCode.IO_ERROR);
    }
    buffer.leaveSizeToMembers();
    piece().onUncleanEnd();
  }

  /** The next writer would wait for this sync (I15). Now it runs beside the size report. */
  @Override
  public void onHandingOver() {
    if ((truncated || buffer.receivedSize() != grantedSize) && cycles.durable().hasUnsynced()) {
      RareBranch.LENGTH_SYNCED_AHEAD.reach();
      shared.transactions().syncAhead(lease.file());
    }
  }

  @Override
  public void beforeRelease(Runnable then) {
    piece().beforeRelease(then);
  }

  @Override
  public void tellMaster(Consumer<Boolean> then) {
    piece().beforeReport(() -> syncs.tellOwn(then));
  }

  @Override
  public void onOwnershipEnds() {
    owner.end();
    maybeDoubtStores(lease.suspension().pagesBasis());
  }

  /** Stores that wait for the next lease must not undo what other mounts change before it (P60). */
  public void maybeDoubtStores(Token basis) {
    if (pages.hasWaitingStores() && shared.session().keepsWork()) {
      pages.lateStores().onExpired(basis);
      beforeChanges.accept(this);
    }
  }

  @Override
  public void onReleased() {
    owner.onReleased();
  }

  // ---- the cluster

  /**
   * lockd has ended this lease by force. If it was exclusive, each open descriptor reports a loss
   * once, whatever it wrote.
   *
   * @param then runs when neither this mount nor the kernel can return anything that was read under
   *     the lease: lockd waits for that. It does not run if the grant is still on its way: then
   *     lockd repeats its message
   */
  public void onCleared(long cleared, Runnable then) {
    if (lease.isAsked(cleared)) {
      return;
    }
    Mode mode = lease.modeUpTo(cleared);
    if (mode != null) {
      long before = losses.soFar().count();
      lease.onLost();
      if (mode == Mode.EXCLUSIVE && losses.soFar().count() == before) {
        losses.add(ErrorCode.IO_ERROR);
      }
    }
    pages.drop(() -> beforeRelease(then));
  }

  public void onConfigChanged(SetConfig config) {
    if (cycles.durable().onOpenedAnew(config.lossEpoch())) {
      // The members may have lost those writes: the size and the pages here are outdated.
      losses.add(ErrorCode.IO_ERROR);
      cycles.durable().publish();
      lease.onLost();
    }
    lease.onConfigChanged(config.epoch());
  }

  // ---- durability

  /** By any thread. The epoch of the oldest write that is neither durable nor counted as lost. */
  public long unsyncedEpoch() {
    return cycles.durable().unsyncedEpoch();
  }

  /** The members cannot sync the writes that are left, so those count as lost. */
  void giveUpUnsynced() {
    if (cycles.durable().onOpenedAnew(Long.MAX_VALUE)) {
      losses.add(ErrorCode.IO_ERROR);
      cycles.durable().publish();
    }
  }

  /** An earlier process of the mount has left such a write, for which no post-op follows (P17). */
  public void inheritUnsynced(long epoch) {
    beforeChanges.accept(this);
    cycles.durable().onWritten(epoch);
    cycles.durable().onUncleanEnd();
  }

  /** The buffer and the transactions in an outage. */
  private final class Kept implements SuspendableWork {
    @Override
    public boolean exists() {
      return firstLease.isAwaited() || hasUnsent() || syncs.awaitsMaster();
    }

    private boolean hasUnsent() {
      return !buffer.isEmpty() || buffer.timesNeedMaster();
    }

    @Override
    public boolean isLate() {
      return firstLease.isAwaited() && exposed && hasUnsent();
    }

    @Override
    public boolean isStuck() {
      return shared.transactions().isStuck(lease.file().set());
    }

    @Override
    public void probe(Runnable then) {
      shared.transactions().probe(lease.file(), then);
    }

    @Override
    public void onSuspended() {
      onArrived();
      shared.transactions().onPaused(lease.suspension());
      endBuffering();
    }

    @Override
    public void onRetaken(Attributes settled, Token token) {
      deletedInOutage = settled.getNlink() == 0;
      trimmedSize = UNTRIMMED;
      cycles.durable().onUncleanEnd();
      buffer.onArrivingLate(settled, shared.session().wallTimeNs());
      buffer.retaken(Layouts.ofObject(settled), token);
      owner.begin(token);
    }

    @Override
    public void onDeleted() {
      deletedInOutage = true;
      losses.onDeleted();
    }

    @Override
    public void onForfeited() {
      writeBack.giveUpFirst();
      writeBack.refuseStores();
      onUncleanEnd();
    }
  }
}
