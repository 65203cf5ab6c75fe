package io.lockstep.replication.client;

import com.google.protobuf.ByteString;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Limits;
import io.lockstep.core.Outcome;
import io.lockstep.core.Range;
import io.lockstep.core.Token;
import io.lockstep.replication.eagerlock.EagerLock;
import io.lockstep.replication.eagerlock.LockEffect;
import io.lockstep.replication.leases.EagerLockHooks;
import io.lockstep.replication.losses.LossRecord;
import io.lockstep.replication.pages.LateStores;
import io.lockstep.replication.pages.ReadGate;
import io.lockstep.replication.reads.FileReads;
import io.lockstep.replication.reads.ReceivedBytes;
import io.lockstep.replication.segments.Piece;
import io.lockstep.replication.segments.SegmentedFile;
import io.lockstep.replication.session.Counters;
import io.lockstep.replication.session.MountSession;
import io.lockstep.replication.writes.Descriptor;
import io.lockstep.replication.writes.DirectWrite;
import io.lockstep.replication.writes.FileWrites;
import io.lockstep.replication.writes.Losses;
import io.lockstep.replication.writes.Scope;
import io.lockstep.replication.writes.SetTimes;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.AllocateObject;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.Caller;
import io.lockstep.wire.message.Durability;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.SetAttributes;
import io.lockstep.wire.posix.Inodes;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * One file as its descriptors and the kernel see it: reports losses, and keeps track of pages.
 * Writes go through {@link InodeWrites}, and syncs through {@link InodeSyncs}. {@link
 * SegmentedFile} passes each call on to the objects that it concerns. Immutable.
 */
final class InodeContent implements FileContent {
  private static final int NANOS = 1_000_000_000;

  private final MountSession session;
  private final FileWrites file;
  private final FileReads reads;
  private final ObjectContent head;
  private final SegmentedFile pieces;
  private final EagerLockHooks hooks;
  private final Runnable onClose;
  private final InodeWrites writes;
  private final InodeSyncs syncs;

  InodeContent(ObjectContent head, Piece.Table segments, EagerLockHooks hooks, Runnable onClose) {
    this.head = head;
    this.pieces = new SegmentedFile(head, segments);
    this.file = head.file();
    this.session = file.shared().session();
    this.reads = head.reads();
    this.hooks = hooks;
    this.onClose = onClose;
    this.writes = new InodeWrites(head, pieces, hooks);
    this.syncs = new InodeSyncs(file, pieces);
  }

  ObjectContent object() {
    return head;
  }

  void onOpened(Attributes attributes) {
    pieces.onOpened(attributes);
    file.accounts().take(attributes);
  }

  void countBlocks() throws Outcome {
    if (pieces.hasUncountedBlocks()) {
      head.flushBuffer();
      pieces.flush();
    }
  }

  FileWrites file() {
    return file;
  }

  SegmentedFile pieces() {
    return pieces;
  }

  InodeSyncs syncs() {
    return syncs;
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
    Descriptor descriptor = new Descriptor(direct, losses());
    if (session.lostWrites().find(inode()) != null) {
      descriptor.oweEarlierLoss();
      file.losses().onEarlierLoss();
    }
    return descriptor;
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
  public void onFileLock(boolean toWrite) {
    file.lease().onFileLock(toWrite);
  }

  @Override
  public void onOpenedToWrite() {
    file.pages().kept().onOpenedToWrite();
  }

  @Override
  public Runnable beginStorableFill() {
    return file.pages().storable().beginFill();
  }

  @Override
  public Token storableBasis() {
    return file.pages().storable().mayExist() ? file.lease().suspension().pagesBasis() : Token.NONE;
  }

  @Override
  public Runnable inheritStores(Token basis) {
    Runnable mounted = file.pages().inheritStores();
    CompletableFuture<Void> doubted = new CompletableFuture<>();
    session.run(() -> {
      file.maybeDoubtStores(basis);
      doubted.complete(null);
    });
    return () -> doubted.thenRun(mounted);
  }

  @Override
  public boolean isUnleased() {
    return file.firstLease().isAwaited();
  }

  @Override
  public void atLeaseEnd(Runnable task) {
    file.atLeaseEnd(task);
  }

  @Override
  public int read(long offset, ByteBuffer target) throws Outcome {
    return read(offset, target, ReceivedBytes.UNWANTED);
  }

  @Override
  public int read(long offset, ByteBuffer target, ReceivedBytes received) throws Outcome {
    ReadGate gate = file.pages().gate();
    gate.pass(offset, target.remaining());
    try {
      return readPassed(offset, target, received);
    } finally {
      gate.leave();
    }
  }

  private int readPassed(long offset, ByteBuffer target, ReceivedBytes received) throws Outcome {
    LateStores stores = file.pages().lateStores();
    int length = target.remaining();
    if (stores.areKept()) {
      awaitLateStores(offset, length);
    }
    FileReads.Step step =
        (at, into, wanted, deadlineNs) -> readStep(at, into, received, wanted, deadlineNs);
    int count = reads.read(offset, target, received, step);
    if (!stores.areRefused()) {
      return count;
    }
    // A store into this fresh page would be refused with the old ones.
    received.discard();
    awaitLateStores(offset, length);
    return reads.read(offset, target.position(target.position() - count), received, step);
  }

  private int readStep(
      long offset, ByteBuffer target, ReceivedBytes received, int length, long deadlineNs)
      throws Outcome {
    int count = file.isHidden() ? reads.tryReadQuickly(offset, target, received, length) : -1;
    if (count >= 0) {
      return count;
    }
    file.firstLease().await();
    return pieces.read(offset, target, received, length, deadlineNs);
  }

  private void awaitLateStores(long offset, int length) throws Outcome {
    Range read = new Range(offset, offset + length);
    file.pages().waiters().addRead(read, read);
    try {
      file.pages().lateStores().awaitPlaced();
      file.pages().lateStores().awaitAdmission();
    } finally {
      file.pages().waiters().remove(read);
    }
  }

  @Override
  public long seek(long offset, boolean hole) throws Outcome {
    return pieces.seek(offset, hole);
  }

  @Override
  public long write(long offset, ByteBuffer source, Durability durability, Descriptor descriptor)
      throws Outcome {
    return write(offset, source, durability, descriptor.begin());
  }

  @Override
  public long writeAtEnd(
      long offset, ByteBuffer source, Durability durability, Descriptor descriptor) throws Outcome {
    return write(offset, source, durability, descriptor.begin().within(Scope.AT_END));
  }

  private long write(long offset, ByteBuffer source, Durability durability, Descriptor.Begun begun)
      throws Outcome {
    Descriptor descriptor = begun.descriptor();
    Durability sent =
        descriptor.direct() && durability == Durability.RECEIVED
            ? descriptor.expectedSync().onWrite(source.remaining())
            : durability;
    return accept(offset, source, sent, begun, /* mapped= */ false);
  }

  @Override
  public long writeMapped(long offset, ByteBuffer source, boolean sync, Descriptor descriptor)
      throws Outcome {
    file.pages().stores().onWriteBackBegun();
    try {
      return accept(
          offset, source, DirectWrite.durability(sync), descriptor.begin(), /* mapped= */ true);
    } finally {
      if (file.pages().lateStores().areRefused()) {
        session.run(() -> session.reclaimRight().onWorkLost(inode()));
      }
      file.pages().stores().onWriteBackEnded();
    }
  }

  private long accept(
      long offset, ByteBuffer source, Durability durability, Descriptor.Begun begun, boolean mapped)
      throws Outcome {
    Descriptor descriptor = begun.descriptor();
    Losses.Loss loss = file.losses().soFar();
    if (descriptor.takeLossBeforeWrite(loss.count(), offset)) {
      throw lost(loss.code());
    }
    return writes.write(offset, source, durability, begun, mapped);
  }

  @Override
  public long dropPages(Range written) {
    return writes.dropPages(written);
  }

  @Override
  public Runnable beginPagedAppend(Range pages) {
    return writes.beginPagedAppend(pages);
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
    return pieces.size();
  }

  @Override
  public long sizeMax() {
    return file.owner().isMount() && !file.lease().suspension().isSuspended()
        ? knownSize()
        : Long.MAX_VALUE;
  }

  @Override
  public boolean ownsSize() {
    return file.buffer().isOwned() && file.lease().readable() != null;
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
      if (request.getSize() < 0 || request.getSize() > Limits.LARGE_FILE_BYTES_MAX) {
        throw new Outcome(ErrorCode.FILE_TOO_BIG, "");
      }
      return truncate(request, descriptor);
    }
    if (request.hasFlags()) {
      return pieces.setFlags(request);
    }
    boolean times =
        request.hasMtime() || request.hasAtime() || request.getMtimeNow() || request.getAtimeNow();
    if (times || Inodes.maySetPrivileges(request)) {
      return head.perform(new SetTimes(file, request));
    }
    file.firstLease().await();
    CompletableFuture<Reply> reply = new CompletableFuture<>();
    session.ask(
        Request.newBuilder().setSetAttributes(request).build(),
        session.operationLeftNs(),
        reply::complete);
    return withHeldValues(Replies.orThrow(session.await(reply)).getAttributes().getAttributes());
  }

  private Attributes truncate(SetAttributes request, Descriptor descriptor) throws Outcome {
    LossRecord before = session.lostWrites().find(inode());
    Attributes after = pieces.truncate(request, descriptor.begin());
    if (before != null) {
      session.lostWrites().onTruncated(inode(), request.getSize(), before);
    }
    if (request.getSize() == 0) {
      descriptor.dropEarlierLoss();
    }
    return after;
  }

  @Override
  public void maybeBeginWriting() throws Outcome {
    CompletableFuture<Void> asked = new CompletableFuture<>();
    session.run(() -> {
      if (session.options().writeback()
          && session.isLeaseValid()
          && file.owner().isMount()
          && !file.firstLease().isAwaited()) {
        file.writeBack().maybeOpen();
      }
      asked.complete(null);
    });
    session.await(asked);
  }

  @Override
  public boolean trySetTimes(SetAttributes request) {
    boolean more =
        (request.hasSize() && !isSameSizeATouch(request.getSize()))
            || request.hasMode()
            || request.hasUid()
            || request.hasGid()
            || request.hasFlags()
            || Inodes.maySetPrivileges(request);
    boolean valid = request.getAtime().getNanos() < NANOS && request.getMtime().getNanos() < NANOS;
    boolean set =
        !more
            && valid
            && pieces.flags().allowChange()
            && session.isLeaseValid()
            && file.buffer().trySetTimes(request, session.wallTimeNs());
    if (set && !file.firstLease().isAwaited() && !file.buffer().isEmpty()) {
      // Programs do this after their last write. The bytes can travel while chmod waits for the
      // log.
      session.run(file.writeBack()::flushAll);
    }
    return set;
  }

  /**
   * Whether a truncation to the present size changes only the times (P18). Until a real one, the
   * members may have reserved space behind the end, or bytes that a power cut has brought back.
   */
  private boolean isSameSizeATouch(long size) {
    return (file.firstLease().isAwaited() || file.isTrimmedTo(size)) && !file.mayHaveSetuid();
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
    if (offset > Limits.LARGE_FILE_BYTES_MAX - length) {
      throw new Outcome(ErrorCode.FILE_TOO_BIG, "");
    }
    file.shared().closed().onGrowing(file.buffer().inode());
    AllocateObject what =
        AllocateObject.newBuilder()
            .setOffset(offset)
            .setLength(length)
            .setKeepSize(keepSize)
            .setPunchHole(punch)
            .setZeroRange(zero)
            .build();
    pieces.allocate(what, descriptor.begin());
  }

  @Override
  public void flush(Descriptor descriptor) throws Outcome {
    head.flushBuffer();
    pieces.flush();
    hooks.onFlush(inode(), this::runEvent);
    try {
      pieces.syncInnerSegments();
    } finally {
      if (!session.waits().isGivenUp()) {
        throwLoss(descriptor);
      }
    }
  }

  @Override
  public CompletableFuture<Flushed> beginFlush(Descriptor descriptor) throws Outcome {
    long losses = losses();
    throwLoss(descriptor);
    long upTo = file.buffer().lastWrite();
    CompletableFuture<Flushed> flushed = new CompletableFuture<>();
    Runnable end = () -> file.firstLease().after(() -> flushed.complete(flushedSince(losses)));
    session.run(() -> file.writeBack().flush(upTo, () -> pieces.flush(end)));
    return flushed;
  }

  private Flushed flushedSince(long losses) {
    if (losses() != losses) {
      return Flushed.LOST;
    }
    return file.wasDeletedInOutage() ? Flushed.DELETED : Flushed.RECEIVED;
  }

  @Override
  public @Nullable ByteString copyBuffered() {
    ByteString bytes = file.buffer().copyWhole(Limits.PAYLOAD_BYTES_MAX);
    return bytes != null && bytes.size() == knownSize() ? bytes : null;
  }

  private void runEvent(Function<EagerLock, List<LockEffect>> event) throws Outcome {
    CompletableFuture<Void> executed = new CompletableFuture<>();
    session.run(() -> file.lease().event(event, () -> executed.complete(null)));
    session.await(executed);
  }

  @Override
  public void fsync(Descriptor descriptor, boolean times) throws Outcome {
    descriptor.expectedSync().onSync(times);
    ErrorCode code = syncs.sync(times, /* ofOthers= */ true);
    LossRecord record = session.lostWrites().end(inode());
    Losses.Loss loss = file.losses().soFar();
    if (descriptor.takeLossAtFsync(loss.count()) || record != null) {
      throw lost(record == null ? loss.code() : record.code());
    }
    check(code);
  }

  @Override
  public void syncOwn(Descriptor descriptor) throws Outcome {
    ErrorCode code = syncs.sync(/* times= */ true, /* ofOthers= */ false);
    Losses.Loss loss = file.losses().soFar();
    if (descriptor.owesLoss(loss.count())) {
      throw lost(loss.code());
    }
    check(code);
  }

  /** As fdatasync(2), but it reports no loss. */
  void syncBytes() throws Outcome {
    check(syncs.sync(/* times= */ false, /* ofOthers= */ true));
  }

  private static void check(ErrorCode code) throws Outcome {
    if (!code.isOk()) {
      throw new Outcome(code, "");
    }
  }

  @Override
  public Attributes withHeldValues(Attributes fromMaster) {
    return pieces.withHeldValues(fromMaster);
  }

  @Override
  public boolean hasUnsentWrites() {
    return file.pages().lateStores().areKept()
        || !file.buffer().isEmpty()
        || pieces.hasUnsentWrites();
  }

  @Override
  public long unsyncedEpoch() {
    return pieces.unsyncedEpoch();
  }

  @Override
  public void inheritUnsynced(long epoch) throws Outcome {
    syncs.inheritUnsynced(epoch);
  }

  @Override
  public boolean sparesLaterOpens() {
    return file.sparesLaterOpens();
  }

  @Override
  public void setSparesLaterOpens(boolean spares) {
    file.setSparesLaterOpens(spares);
  }

  /** The kernel tells the open descriptors itself, but forgets the error with the inode. */
  @Override
  public void onStoresLost() {
    session.lostWrites().add(LossRecord.ofBytes(inode(), ErrorCode.IO_ERROR, /* sizeBytes= */ 0));
    session.counters().add(Counters.Phase.LOSSES);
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
      throw lost(loss.code());
    }
  }

  private Outcome lost(ErrorCode code) {
    return new Outcome(code, "writes to inode " + Long.toUnsignedString(inode()) + " were lost");
  }
}
