package io.lockstep.replication.client;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import com.google.protobuf.ByteString;
import io.lockstep.core.Outcome;
import io.lockstep.core.Range;
import io.lockstep.core.Token;
import io.lockstep.replication.members.FileId;
import io.lockstep.replication.reads.ReceivedBytes;
import io.lockstep.replication.writes.Descriptor;
import io.lockstep.replication.writes.FileWrites;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.Caller;
import io.lockstep.wire.message.Durability;
import io.lockstep.wire.message.SetAttributes;
import java.nio.ByteBuffer;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * A file as long as it has descriptors. It passes their calls to its {@link InodeContent}, which
 * takes several KiB. So when memory is scarce, an idle file <em>rests</em>: it drops that object,
 * and the next call makes a new one. A resting file has no lease, no unsynced write, and no page in
 * the kernel, so the mount forgets no more than it does of a closed file.
 *
 * <p>Guarded by its monitor, under which it only changes the {@link FileTable}.
 */
final class OpenContent implements FileContent {
  /** All files that have descriptors. */
  interface Owner {
    FileTable table();

    void awaitRoom();

    void close(long inode);
  }

  private final Owner all;
  private final FileId file;

  /** Null while the file rests, and before its first call. It counts as one user of the table. */
  private volatile @Nullable InodeContent active;

  /** What the file knew when it last began to rest; null before that. */
  private volatile FileWrites.Remains remains;

  private volatile long restingSize;
  private volatile boolean openToWrite;

  @GuardedBy("this")
  private int descriptors;

  @GuardedBy("this")
  private int calls;

  /** Whether a call has ended since the last {@link #tryRest}. Its tasks may still be queued. */
  @GuardedBy("this")
  private boolean used;

  OpenContent(Owner all, FileId file) {
    this.all = all;
    this.file = file;
  }

  /** The file becomes active here, so that no other thread finds it without any state. */
  synchronized void addDescriptor() {
    descriptors++;
    enter();
    leave();
  }

  /** Returns how many are left. */
  synchronized int removeDescriptor() {
    descriptors--;
    if (descriptors == 0 && active != null) {
      all.table().release(file.inode());
    }
    return descriptors;
  }

  synchronized int descriptors() {
    return descriptors;
  }

  /** A call begins. The file is active until {@link #leave}. */
  synchronized InodeContent enter() {
    calls++;
    if (active == null) {
      active = wake();
    }
    return active;
  }

  @GuardedBy("this")
  private InodeContent wake() {
    InodeContent content = all.table().open(file, false);
    if (descriptors == 0) {
      // The call has raced with the last close.
      all.table().release(file.inode());
      return content;
    }
    if (remains != null) {
      content.file().resume(remains);
    }
    if (openToWrite) {
      content.onOpenedToWrite();
    }
    return content;
  }

  private InodeContent enterWhenRoom() {
    if (active == null) {
      all.awaitRoom();
    }
    return enter();
  }

  synchronized void leave() {
    calls--;
    used = true;
  }

  /** On the agent, for an idle file. It rests unless it was used since the previous try. */
  boolean tryRest() {
    InodeContent content = active;
    if (content == null
        || content.hasUnsentWrites()
        || content.file().buffer().timesNeedMaster()
        || content.file().owner().isVacant()
        || !content.file().pages().tryEmpty()) {
      return false;
    }
    synchronized (this) {
      boolean quiet = calls == 0 && !used && descriptors > 0;
      used = false;
      if (!quiet || !all.table().tryEvict(content.file().lease())) {
        return false;
      }
      remains = content.file().remains();
      restingSize = content.knownSize();
      active = null;
      return true;
    }
  }

  boolean isOpenToWrite() {
    return openToWrite;
  }

  boolean hasHadLoss() {
    InodeContent content = active;
    return content == null ? remains.hadLoss() : content.file().losses().isAny();
  }

  /**
   * Whether the file rests, and has no loss to report. A program that ends flushes all its files.
   */
  private boolean hasNothingFor(Descriptor descriptor) {
    return active == null && !descriptor.owesLoss(losses());
  }

  @Override
  public long inode() {
    return file.inode();
  }

  @Override
  public void close(Descriptor descriptor) {
    all.close(file.inode());
  }

  // ---- calls that make the file active

  @Override
  public void onOpenedToWrite() {
    InodeContent content = enter();
    content.onOpenedToWrite();
    openToWrite = true;
    leave();
  }

  @Override
  public void setSparesLaterOpens(boolean spares) {
    if (spares != sparesLaterOpens()) {
      enter().setSparesLaterOpens(spares);
      leave();
    }
  }

  @Override
  public Runnable beginPagedAppend(Range pages) {
    return thenLeave(enterWhenRoom().beginPagedAppend(pages));
  }

  @Override
  public Runnable beginStorableFill() {
    return thenLeave(enterWhenRoom().beginStorableFill());
  }

  @Override
  public Token storableBasis() {
    InodeContent content = active;
    return content == null ? Token.NONE : content.storableBasis();
  }

  @Override
  public Runnable inheritStores(Token basis) {
    return thenLeave(enter().inheritStores(basis));
  }

  private Runnable thenLeave(Runnable end) {
    return () -> {
      end.run();
      leave();
    };
  }

  @Override
  public Descriptor newDescriptor(boolean direct) {
    InodeContent content = enter();
    try {
      return content.newDescriptor(direct);
    } finally {
      leave();
    }
  }

  @Override
  public boolean tryKeepPages(Descriptor descriptor) {
    InodeContent content = enter();
    try {
      return content.tryKeepPages(descriptor);
    } finally {
      leave();
    }
  }

  @Override
  public int read(long offset, ByteBuffer target) throws Outcome {
    InodeContent content = enterWhenRoom();
    try {
      return content.read(offset, target);
    } finally {
      leave();
    }
  }

  @Override
  public int read(long offset, ByteBuffer target, ReceivedBytes received) throws Outcome {
    InodeContent content = enterWhenRoom();
    try {
      return content.read(offset, target, received);
    } finally {
      leave();
    }
  }

  @Override
  public long seek(long offset, boolean hole) throws Outcome {
    InodeContent content = enterWhenRoom();
    try {
      return content.seek(offset, hole);
    } finally {
      leave();
    }
  }

  @Override
  public long write(long offset, ByteBuffer source, Durability durability, Descriptor descriptor)
      throws Outcome {
    InodeContent content = enterWhenRoom();
    try {
      return content.write(offset, source, durability, descriptor);
    } finally {
      leave();
    }
  }

  @Override
  public long writeAtEnd(
      long offset, ByteBuffer source, Durability durability, Descriptor descriptor) throws Outcome {
    InodeContent content = enterWhenRoom();
    try {
      return content.writeAtEnd(offset, source, durability, descriptor);
    } finally {
      leave();
    }
  }

  @Override
  public long writeMapped(long offset, ByteBuffer source, boolean sync, Descriptor descriptor)
      throws Outcome {
    InodeContent content = enterWhenRoom();
    try {
      return content.writeMapped(offset, source, sync, descriptor);
    } finally {
      leave();
    }
  }

  @Override
  public long dropPages(Range written) {
    InodeContent content = enter();
    try {
      return content.dropPages(written);
    } finally {
      leave();
    }
  }

  @Override
  public Attributes truncate(long size, Caller caller) throws Outcome {
    InodeContent content = enterWhenRoom();
    try {
      return content.truncate(size, caller);
    } finally {
      leave();
    }
  }

  @Override
  public Attributes setAttributes(SetAttributes request, Descriptor descriptor) throws Outcome {
    InodeContent content = enterWhenRoom();
    try {
      return content.setAttributes(request, descriptor);
    } finally {
      leave();
    }
  }

  @Override
  public boolean trySetTimes(SetAttributes request) {
    InodeContent content = enter();
    try {
      return content.trySetTimes(request);
    } finally {
      leave();
    }
  }

  @Override
  public void maybeBeginWriting() throws Outcome {
    InodeContent content = enterWhenRoom();
    try {
      content.maybeBeginWriting();
    } finally {
      leave();
    }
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
    InodeContent content = enterWhenRoom();
    try {
      content.allocate(offset, length, keepSize, punch, zero, descriptor);
    } finally {
      leave();
    }
  }

  @Override
  public void flush(Descriptor descriptor) throws Outcome {
    if (hasNothingFor(descriptor)) {
      return;
    }
    InodeContent content = enterWhenRoom();
    try {
      content.flush(descriptor);
    } finally {
      leave();
    }
  }

  @Override
  public CompletableFuture<Flushed> beginFlush(Descriptor descriptor) throws Outcome {
    InodeContent content = enterWhenRoom();
    try {
      return content.beginFlush(descriptor);
    } finally {
      leave();
    }
  }

  @Override
  public void fsync(Descriptor descriptor, boolean times) throws Outcome {
    InodeContent content = enterWhenRoom();
    try {
      content.fsync(descriptor, times);
    } finally {
      leave();
    }
  }

  @Override
  public void syncOwn(Descriptor descriptor) throws Outcome {
    if (hasNothingFor(descriptor)) {
      return;
    }
    InodeContent content = enterWhenRoom();
    try {
      content.syncOwn(descriptor);
    } finally {
      leave();
    }
  }

  @Override
  public void inheritUnsynced(long epoch) throws Outcome {
    InodeContent content = enterWhenRoom();
    try {
      content.inheritUnsynced(epoch);
    } finally {
      leave();
    }
  }

  @Override
  public void onStoresLost() {
    InodeContent content = enter();
    try {
      content.onStoresLost();
    } finally {
      leave();
    }
  }

  // ---- calls that let it rest

  @Override
  public void atLeaseEnd(Runnable task) {
    InodeContent content = active;
    if (content == null) {
      task.run();
    } else {
      content.atLeaseEnd(task);
    }
  }

  @Override
  public void beforeRead(Descriptor descriptor) {
    InodeContent content = active;
    if (content != null) {
      content.beforeRead(descriptor);
    }
  }

  @Override
  public void onFileLock(boolean toWrite) {
    InodeContent content = active;
    if (content != null) {
      content.onFileLock(toWrite);
    }
  }

  @Override
  public boolean mayHaveSetuid() {
    InodeContent content = active;
    return content == null || content.mayHaveSetuid();
  }

  @Override
  public boolean hadCapability() {
    InodeContent content = active;
    return content == null ? remains.hadCapability() : content.hadCapability();
  }

  @Override
  public long knownSize() {
    InodeContent content = active;
    return content == null ? restingSize : content.knownSize();
  }

  @Override
  public long sizeMax() {
    InodeContent content = active;
    return content == null ? Long.MAX_VALUE : content.sizeMax();
  }

  @Override
  public boolean ownsSize() {
    InodeContent content = active;
    return content != null && content.ownsSize();
  }

  @Override
  public @Nullable ByteString copyBuffered() {
    InodeContent content = active;
    return content == null ? null : content.copyBuffered();
  }

  @Override
  public boolean isUnleased() {
    InodeContent content = active;
    return content != null && content.isUnleased();
  }

  @Override
  public Attributes withHeldValues(Attributes fromMaster) {
    InodeContent content = active;
    return content == null ? fromMaster : content.withHeldValues(fromMaster);
  }

  @Override
  public boolean hasUnsentWrites() {
    InodeContent content = active;
    return content != null && content.hasUnsentWrites();
  }

  @Override
  public long unsyncedEpoch() {
    InodeContent content = active;
    return content == null ? 0 : content.unsyncedEpoch();
  }

  @Override
  public boolean sparesLaterOpens() {
    InodeContent content = active;
    return content == null ? remains.sparesLaterOpens() : content.sparesLaterOpens();
  }

  @Override
  public long losses() {
    InodeContent content = active;
    return content == null ? remains.loss().count() : content.losses();
  }
}
