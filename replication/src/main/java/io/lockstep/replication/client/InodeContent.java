package io.lockstep.replication.client;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Limits;
import io.lockstep.core.Outcome;
import io.lockstep.core.Range;
import io.lockstep.replication.buffer.BufferBudget;
import io.lockstep.replication.buffer.Written;
import io.lockstep.replication.eagerlock.EagerLock;
import io.lockstep.replication.eagerlock.LockEffect;
import io.lockstep.replication.leases.EagerLockHooks;
import io.lockstep.replication.leases.LockOp;
import io.lockstep.replication.pages.WritesUnderWay;
import io.lockstep.replication.reads.FileReads;
import io.lockstep.replication.session.Counters;
import io.lockstep.replication.session.MountSession;
import io.lockstep.replication.writes.BufferedWrite;
import io.lockstep.replication.writes.Descriptor;
import io.lockstep.replication.writes.DirectWrite;
import io.lockstep.replication.writes.FileWrites;
import io.lockstep.replication.writes.Losses;
import io.lockstep.replication.writes.Resize;
import io.lockstep.replication.writes.SetTimes;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.AllocateObject;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.Caller;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.SetAttributes;
import io.lockstep.wire.posix.Inodes;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;

/**
 * Executes the operations of callers on one file, and blocks their threads. Writes into an open
 * buffer run on the caller's thread, and {@link FileReads} reads. Everything else runs on the
 * agent, with private copies, because the caller may give up while it runs. Immutable.
 */
final class InodeContent implements FileContent, Allocation.Content {
  private static final int NANOS = 1_000_000_000;
  private static final int SYNC_TRIES_MAX = 100;

  /** Direct writes of this size need no budget, even if every thread of the mount has one. */
  private static final int SMALL_BYTES = 64 << 10;

  /** Longer than {@code KernelPages} tries. */
  private static final long DROP_NS = TimeUnit.SECONDS.toNanos(2);

  private static final long RENEWAL_POLL_NS = TimeUnit.MILLISECONDS.toNanos(50);

  private final MountSession session;
  private final FileWrites file;
  private final FileReads reads;
  private final BufferBudget budget;
  private final BufferBudget directBudget;
  private final QuotaBudget quota;
  private final EagerLockHooks hooks;
  private final Runnable onClose;

  InodeContent(
      FileWrites file,
      FileReads reads,
      QuotaBudget quota,
      BufferBudget directBudget,
      EagerLockHooks hooks,
      Runnable onClose) {
    this.quota = quota;
    this.directBudget = directBudget;
    this.session = file.shared().session();
    this.file = file;
    this.reads = reads;
    this.budget = file.shared().budget();
    this.hooks = hooks;
    this.onClose = onClose;
  }

  @Override
  public FileWrites file() {
    return file;
  }

  FileReads reads() {
    return reads;
  }

  @Override
  public long inode() {
    return file.buffer().inode();
  }

  @Override
  public Descriptor newDescriptor(boolean direct) {
    return new Descriptor(direct, file.losses().soFar().count());
  }

  @Override
  public boolean tryKeepPages(Descriptor descriptor) {
    boolean keeps =
        file.pages().kept().tryKeep(descriptor)
            && file.lease().isSetUnbroken()
            && session.isLeaseValid();
    if (keeps) {
      file.lease().onRead();
      session.counters().add(Counters.Phase.OPENS_WITH_PAGES);
    }
    return keeps;
  }

  @Override
  public void beforeRead(Descriptor descriptor) {
    file.pages().kept().onRead(descriptor);
  }

  @Override
  public void onOpenedToWrite() {
    file.pages().kept().onOpenedToWrite();
  }

  @Override
  public void atLeaseEnd(Runnable task) {
    file.lease().atEnd(task);
  }

  @Override
  public int read(long offset, ByteBuffer target) throws Outcome {
    file.awaitFirstLease();
    return reads.read(offset, target);
  }

  @Override
  public long seek(long offset, boolean hole) throws Outcome {
    file.awaitFirstLease();
    flushBuffer();
    return reads.seek(offset, hole);
  }

  @Override
  public long write(long offset, ByteBuffer source, boolean sync, Descriptor descriptor)
      throws Outcome {
    return accept(offset, source, sync, descriptor, /* mapped= */ false);
  }

  @Override
  public long writeMapped(long offset, ByteBuffer source, boolean sync, Descriptor descriptor)
      throws Outcome {
    return accept(offset, source, sync, descriptor, /* mapped= */ true);
  }

  private long accept(
      long offset, ByteBuffer source, boolean sync, Descriptor descriptor, boolean mapped)
      throws Outcome {
    Losses.Loss loss = file.losses().soFar();
    if (descriptor.takeLossBeforeWrite(loss.count(), offset)) {
      throw lost(loss);
    }
    Descriptor.Begun begun = descriptor.begin();
    file.pages().countUse();
    if (offset > Limits.FILE_BYTES_MAX - source.remaining()) {
      throw new Outcome(ErrorCode.FILE_TOO_BIG, "");
    }
    if (file.shared().transactions().areMembersTooFew(file.lease().file().set())) {
      // Many programs ignore the error of close, so a write that cannot be sent must not return.
      throw new Outcome(ErrorCode.NOT_ENOUGH_REPLICAS, "");
    }
    // Appends bypass the kernel's pages, or have announced theirs.
    WritesUnderWay.Write underWay =
        offset < 0 ? null : file.pages().writes().begin(offset, source.remaining());
    try {
      if (!mapped) {
        awaitRenewal(offset, source.remaining());
        charge(offset, source.remaining());
      }
      return writeAll(offset, source, sync, begun);
    } finally {
      if (underWay != null) {
        file.pages().writes().end(underWay);
      }
    }
  }

  /** Waits while the leases are about to end. If they do end, the write asks for a new one. */
  private void awaitRenewal(long offset, int length) {
    if (!isLeaseEnding()) {
      return;
    }
    CompletableFuture<Void> decided = new CompletableFuture<>();
    addWaitingWrite(decided, offset, length);
    try {
      completeAtRenewal(decided);
      session.waits().await(decided, session.operationLeftNs());
    } finally {
      decided.complete(null);
      file.pages().countUse();
      file.pages().waiters().remove(decided);
    }
  }

  private void completeAtRenewal(CompletableFuture<Void> decided) {
    if (isLeaseEnding() && !decided.isDone()) {
      session.schedule(RENEWAL_POLL_NS, () -> completeAtRenewal(decided));
    } else {
      decided.complete(null);
    }
  }

  private boolean isLeaseEnding() {
    return hooks.coherence().holdsWriteBack(session.leaseLeftNs(), session.times());
  }

  /**
   * Takes the blocks that a range adds to the file from the quota, or throws QUOTA_EXCEEDED.
   *
   * @param offset -1 = at the end of the file
   */
  private void charge(long offset, int length) throws Outcome {
    if (!quota.isLimited()) {
      return;
    }
    long added = file.buffer().addedAtMost(offset, length);
    if (added <= 0) {
      return;
    }
    Object waiter = new Object();
    addWaitingWrite(waiter, offset, length);
    try {
      if (quota.tryTake(added)) {
        return;
      }
      long vacant = quota.rules().charged(added, vacantBytes(offset, length));
      if (vacant > 0 && !quota.tryTakeExactly(vacant)) {
        throw new Outcome(ErrorCode.QUOTA_EXCEEDED, "");
      }
    } finally {
      file.pages().waiters().remove(waiter);
    }
  }

  /** How many bytes a write of this range would add to the blocks of the file. */
  @Override
  public long vacantBytes(long offset, long length) throws Outcome {
    file.awaitFirstLease();
    flushBuffer();
    return reads.vacantBytes(offset, length);
  }

  private long writeAll(long at, ByteBuffer source, boolean sync, Descriptor.Begun begun)
      throws Outcome {
    Descriptor descriptor = begun.descriptor();
    boolean buffered =
        !sync && !descriptor.direct() && session.options().writeback() && !file.isWrittenThrough();
    long offset = at;
    long first = -1;
    do {
      ByteBuffer piece =
          source.slice().limit(Math.min(source.remaining(), Limits.PAYLOAD_BYTES_MAX));
      int length = piece.remaining();
      // The later pieces of an append follow its first one. If another writer appends meanwhile,
      // they are not at the end of the file. One piece is always whole.
      long put =
          buffered
              ? writeBuffered(offset, piece, begun)
              : writeDirectly(offset, piece, sync, begun);
      first = first < 0 ? put : first;
      offset = put + length;
      descriptor.wrote(offset, length);
      source.position(source.position() + length);
    } while (source.hasRemaining());
    return first;
  }

  private long writeBuffered(long offset, ByteBuffer piece, Descriptor.Begun begun) throws Outcome {
    int length = piece.remaining();
    long deadlineNs = session.operationDeadlineNs();
    budget.take(file.lease().file().set(), length, deadlineNs - session.nowNs());
    // Waiting for the budget may have taken a while.
    if (session.isLeaseValid() && begun.hasItsLocks()) {
      Written written =
          offset < 0
              ? file.buffer().tryAppend(piece, session.wallTimeNs(), begun.descriptor()::appendsAt)
              : file.buffer().tryWrite(offset, piece, session.wallTimeNs());
      if (written != null) {
        session.counters().add(Counters.Phase.BUFFERED_WRITES);
        budget.give(file.lease().file().set(), length - written.grownBytes());
        if (written.requestReady()) {
          file.onRequestReady();
        }
        return written.offset();
      }
    }
    try {
      file.awaitFirstLease();
    } catch (Outcome e) {
      budget.give(file.lease().file().set(), length);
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
  private long writeDirectly(long offset, ByteBuffer piece, boolean sync, Descriptor.Begun begun)
      throws Outcome {
    int length = piece.remaining();
    if (length <= SMALL_BYTES) {
      return perform(directWrite(offset, piece, sync, begun));
    }
    long set = file.lease().file().set();
    addWaitingWrite(piece, offset, length);
    try {
      directBudget.take(set, length, session.operationLeftNs());
    } finally {
      file.pages().waiters().remove(piece);
    }
    try {
      return perform(directWrite(offset, piece, sync, begun));
    } finally {
      directBudget.give(set, length);
    }
  }

  private DirectWrite directWrite(
      long offset, ByteBuffer piece, boolean sync, Descriptor.Begun begun) throws Outcome {
    // Before the write counts as waiting: nothing would remove it if this fails.
    file.awaitFirstLease();
    byte[] bytes = new byte[piece.remaining()];
    piece.get(bytes);
    DirectWrite write = new DirectWrite(file, offset, bytes, sync, begun);
    addWaitingWrite(write, offset, bytes.length);
    return write;
  }

  /** Appends bypass the kernel's pages, so they lock none. */
  private void addWaitingWrite(Object write, long offset, int length) {
    if (offset >= 0) {
      file.pages().waiters().addWrite(write, new Range(offset, offset + length));
    }
  }

  @Override
  public long dropPages(Range written) {
    CompletableFuture<Void> dropped = new CompletableFuture<>();
    file.pages().waiters().addWrite(dropped, written);
    try {
      session.run(() -> file.pages().dropMeanwhile(() -> dropped.complete(null)));
      // The bytes are written, so the request must not fail, whatever its deadline.
      session.waits().await(dropped, DROP_NS);
    } finally {
      file.pages().waiters().remove(dropped);
    }
    return file.buffer().size();
  }

  @Override
  public Runnable beginPagedAppend(Range pages) {
    WritesUnderWay.Write underWay =
        file.pages().writes().begin(pages.offset(), pages.end() - pages.offset());
    file.pages().waiters().addWrite(underWay, pages);
    return () -> {
      file.pages().countUse();
      file.pages().waiters().remove(underWay);
      file.pages().writes().end(underWay);
    };
  }

  @Override
  public boolean mayHaveSetuid() {
    return file.mayHaveSetuid();
  }

  @Override
  public boolean hadCapability() {
    return file.hadCapability();
  }

  @Override
  public long knownSize() {
    return file.buffer().size();
  }

  @Override
  public Attributes truncate(long size, Caller caller) throws Outcome {
    return setAttributes(
        SetAttributes.newBuilder().setInode(inode()).setCaller(caller).setSize(size).build(),
        newDescriptor(false));
  }

  @Override
  public Attributes setAttributes(SetAttributes request, Descriptor descriptor) throws Outcome {
    if (request.hasSize()) {
      if (request.getSize() < 0 || request.getSize() > Limits.FILE_BYTES_MAX) {
        throw new Outcome(ErrorCode.FILE_TOO_BIG, "");
      }
      return perform(new Resize(file, request, descriptor.begin()));
    }
    boolean times =
        request.hasMtime() || request.hasAtime() || request.getMtimeNow() || request.getAtimeNow();
    if (times || Inodes.maySetPrivileges(request)) {
      return perform(new SetTimes(file, request));
    }
    file.awaitFirstLease();
    CompletableFuture<Reply> reply = new CompletableFuture<>();
    session.ask(
        Request.newBuilder().setSetAttributes(request).build(),
        session.operationLeftNs(),
        reply::complete);
    return attributes(Replies.orThrow(session.await(reply)).getAttributes().getAttributes());
  }

  @Override
  public boolean trySetTimes(SetAttributes request) {
    boolean more =
        request.hasSize()
            || request.hasMode()
            || request.hasUid()
            || request.hasGid()
            || Inodes.maySetPrivileges(request);
    boolean valid = request.getAtime().getNanos() < NANOS && request.getMtime().getNanos() < NANOS;
    boolean set =
        !more
            && valid
            && session.isLeaseValid()
            && file.buffer().trySetTimes(request, session.wallTimeNs());
    if (set && !file.isUnleased()) {
      // Programs do this after their last write. The bytes can travel while chmod waits for the
      // log.
      session.run(file.writeBack()::flushAll);
    }
    return set;
  }

  @Override
  public void allocate(
      long offset,
      long length,
      boolean keepSize,
      boolean punch,
      boolean zero,
      Descriptor descriptor)
      throws Outcome {
    if (offset < 0 || length <= 0) {
      throw new Outcome(ErrorCode.INVALID_ARGUMENT, "offset " + offset + ", length " + length);
    }
    if (offset > Limits.FILE_BYTES_MAX - length) {
      throw new Outcome(ErrorCode.FILE_TOO_BIG, "");
    }
    AllocateObject what =
        AllocateObject.newBuilder()
            .setOffset(offset)
            .setLength(length)
            .setKeepSize(keepSize)
            .setPunchHole(punch)
            .setZeroRange(zero)
            .build();
    new Allocation(this, quota, what, descriptor.begin()).run();
  }

  @Override
  public void flush(Descriptor descriptor) throws Outcome {
    flushBuffer();
    hooks.onFlush(inode(), this::runEvent);
    throwLoss(descriptor);
  }

  @Override
  public CompletableFuture<Boolean> beginFlush(Descriptor descriptor) throws Outcome {
    long losses = losses();
    throwLoss(descriptor);
    long upTo = file.buffer().lastWrite();
    CompletableFuture<Boolean> received = new CompletableFuture<>();
    session.run(() -> file.writeBack().flush(upTo, () -> received.complete(losses() == losses)));
    return received;
  }

  private void runEvent(Function<EagerLock, List<LockEffect>> event) throws Outcome {
    CompletableFuture<Void> executed = new CompletableFuture<>();
    session.run(() -> file.lease().event(event, () -> executed.complete(null)));
    session.await(executed);
  }

  @Override
  public void fsync(Descriptor descriptor, boolean times) throws Outcome {
    file.awaitFirstLease();
    long upTo = file.buffer().lastWrite();
    CompletableFuture<ErrorCode> synced = new CompletableFuture<>();
    session.run(() -> file.sync(upTo, times, synced::complete));
    ErrorCode code = session.await(synced);
    throwLoss(descriptor);
    if (!code.isOk()) {
      throw new Outcome(code, "");
    }
  }

  private void flushBuffer() throws Outcome {
    long upTo = file.buffer().lastWrite();
    if (!file.buffer().isReceived(upTo)) {
      file.awaitFirstLease();
      CompletableFuture<Void> received = new CompletableFuture<>();
      session.run(() -> file.writeBack().flush(upTo, () -> received.complete(null)));
      session.await(received);
    }
  }

  @Override
  public Attributes attributes(Attributes fromMaster) {
    return file.buffer().overlay(fromMaster);
  }

  @Override
  public boolean hasUnsentWrites() {
    return !file.buffer().isEmpty();
  }

  @Override
  public long unsyncedEpoch() {
    return file.unsyncedEpoch();
  }

  @Override
  public void inheritUnsynced(long epoch) throws Outcome {
    CompletableFuture<Void> taken = new CompletableFuture<>();
    session.run(
        () -> {
          file.inheritUnsynced(epoch);
          file.onConfigChanged(file.shared().transactions().config(file.lease().file().set()));
          taken.complete(null);
          syncInherited(SYNC_TRIES_MAX);
        });
    session.await(taken);
  }

  /** After the last try, the writes count as unsynced until a program syncs them. */
  private void syncInherited(int triesLeft) {
    if (triesLeft > 0 && file.unsyncedEpoch() != 0) {
      file.sync(
          0,
          false,
          code -> {
            if (!code.isOk()) {
              session.schedule(session.times().memberCallNs(), () -> syncInherited(triesLeft - 1));
            }
          });
    }
  }

  @Override
  public long losses() {
    return file.losses().soFar().count();
  }

  @Override
  public void close(Descriptor descriptor) {
    onClose.run();
  }

  private void throwLoss(Descriptor descriptor) throws Outcome {
    Losses.Loss loss = file.losses().soFar();
    if (descriptor.takeLoss(loss.count())) {
      throw lost(loss);
    }
  }

  private Outcome lost(Losses.Loss loss) {
    return new Outcome(
        loss.code(), "writes to inode " + Long.toUnsignedString(inode()) + " were lost");
  }

  @Override
  public <T> T perform(LockOp<T> op) throws Outcome {
    file.awaitFirstLease();
    session.run(() -> file.lease().arrive(op));
    return session.await(op.result);
  }
}
