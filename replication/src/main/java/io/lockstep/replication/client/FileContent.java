package io.lockstep.replication.client;

import com.google.protobuf.ByteString;
import io.lockstep.core.Outcome;
import io.lockstep.core.Range;
import io.lockstep.core.Token;
import io.lockstep.replication.reads.ReceivedBytes;
import io.lockstep.replication.writes.Descriptor;
import io.lockstep.replication.writes.DirectWrite;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.Caller;
import io.lockstep.wire.message.Durability;
import io.lockstep.wire.message.SetAttributes;
import java.nio.ByteBuffer;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * The bytes, size and times of one regular file as this mount sees them. Any thread may call the
 * methods. Most of them block, and throw TIMED_OUT or LEASE_TIMEOUT at the deadline of the
 * operation.
 *
 * <p>Accepted writes can be lost: the lease ended, or no replica took them. Each descriptor that
 * was open at that time reports this from its next write or flush, and from its next fsync. Until
 * an fsync has done so, later descriptors report it from their fsync, too (P45).
 *
 * <p>If a descriptor loses a file lock while its write, allocate or resize waits, that operation
 * fails with IO_ERROR.
 */
public interface FileContent {
  long inode();

  /**
   * Makes a descriptor of this file, one for each open(2).
   *
   * @param direct O_DIRECT: its writes return when every RW member has received them
   */
  Descriptor newDescriptor(boolean direct);

  /**
   * Whether the kernel may keep its pages at the open of this descriptor (P20). If not, it must
   * empty them before it reads through the descriptor. Never blocks.
   */
  default boolean tryKeepPages(Descriptor descriptor) {
    return false;
  }

  /** Announces a {@link #read} through this descriptor. */
  default void beforeRead(Descriptor descriptor) {}

  /** Announces a descriptor that may write, also through a mapping. */
  default void onOpenedToWrite() {}

  /**
   * A read or write fills pages that programs may store into (P60). Until the result is run, reads
   * need the exclusive lease.
   */
  default Runnable beginStorableFill() {
    return () -> {};
  }

  /** Such pages have all changes up to this token; NONE = there are none. Never blocks. */
  default Token storableBasis() {
    return Token.NONE;
  }

  /**
   * Takes over stores that the kernel has made under the {@link #storableBasis} of an earlier
   * process (P17). The result is to be run once the kernel can be asked to drop pages.
   */
  default Runnable inheritStores(Token basis) {
    return () -> {};
  }

  /**
   * A program locks or unlocks the file.
   *
   * @param toWrite whether the lock is exclusive, and its descriptor may write
   */
  default void onFileLock(boolean toWrite) {}

  /**
   * Runs a task, which must not block, when the present lease ends. Runs it at once if there is no
   * lease, or if another task waits for that already.
   */
  default void atLeaseEnd(Runnable task) {
    task.run();
  }

  /**
   * Reads at {@code offset} into the remaining bytes of {@code target}. Sees everything that any
   * mount wrote before. Returns the number of bytes: fewer than asked only at the end of the file,
   * 0 behind it.
   */
  int read(long offset, ByteBuffer target) throws Outcome;

  /** The same, but the bytes may be in {@code received} instead. */
  default int read(long offset, ByteBuffer target, ReceivedBytes received) throws Outcome {
    return read(offset, target);
  }

  /**
   * Returns the first offset, from {@code offset} on, at which there is data, or a hole. Sees
   * everything that any mount wrote before. The end of the file counts as a hole. Throws
   * NO_SUCH_DEVICE_OR_ADDRESS if there is no such offset, or if {@code offset} is not before the
   * end of the file.
   */
  long seek(long offset, boolean hole) throws Outcome;

  /**
   * Writes all remaining bytes of {@code source}. Throws FILE_TOO_BIG if they would end behind the
   * maximum size of a file.
   *
   * @param offset where, or -1 to append
   * @param durability what is durable on every RW member before this returns. {@code
   *     DATA_AND_TIMES} is O_SYNC. {@code DATA} is O_DSYNC, which leaves the times to a later
   *     fsync.
   * @return the offset written at
   */
  long write(long offset, ByteBuffer source, Durability durability, Descriptor descriptor)
      throws Outcome;

  /** The same, but fails with CONFLICT, and writes nothing, unless the file ends there. */
  default long writeAtEnd(
      long offset, ByteBuffer source, Durability durability, Descriptor descriptor) throws Outcome {
    return write(offset, source, durability, descriptor);
  }

  /**
   * As {@link #write}, for pages of a shared mapping. No quota refuses them, because the stores
   * have succeeded already.
   */
  default long writeMapped(long offset, ByteBuffer source, boolean sync, Descriptor descriptor)
      throws Outcome {
    return write(offset, source, DirectWrite.durability(sync), descriptor);
  }

  /**
   * Makes the kernel drop its pages of the file, while the request that wrote these bytes waits for
   * its answer. Gives up after a second. Returns the size of the file as this mount knows it.
   */
  default long dropPages(Range written) {
    return written.end();
  }

  /**
   * Announces an append that the kernel has put into these pages, as it does after fcntl(2) has set
   * O_APPEND. The caller runs the result when {@link #write} has returned.
   */
  default Runnable beginPagedAppend(Range pages) {
    return () -> {};
  }

  /**
   * False if the file has no setuid, setgid or capabilities that a write removes. The holder of a
   * lease knows that, because {@link #setAttributes} sets them only under the exclusive lease.
   * Never blocks.
   */
  default boolean mayHaveSetuid() {
    return true;
  }

  /** False if the file had no capabilities under its latest lease, which may have ended. */
  default boolean hadCapability() {
    return true;
  }

  /** The size under the latest lease of this mount; 0 if it is not known. Never blocks. */
  default long knownSize() {
    return 0;
  }

  /** The size, or {@link Long#MAX_VALUE} if another mount may have changed it. Never blocks. */
  default long sizeMax() {
    return knownSize();
  }

  /** Shortens or extends the file. Returns as {@link #setAttributes} does. */
  Attributes truncate(long size, Caller caller) throws Outcome;

  /**
   * Sets any attributes of the file, also size and times. The next stat shows them. Returns the new
   * attributes. After a truncation that the master has yet to learn, those have no file type, but
   * only size, blocks and times.
   */
  Attributes setAttributes(SetAttributes request, Descriptor descriptor) throws Outcome;

  /**
   * Sets times without a message to the master. This works while the mount is writing the file,
   * because it then keeps size and times itself. For a new file, the request may also name the
   * present size. Never blocks. If it returns false, the caller must use {@link #setAttributes}.
   */
  default boolean trySetTimes(SetAttributes request) {
    return false;
  }

  /** Lets {@link #trySetTimes} work before the first write, if this mount has the file's lease. */
  default void maybeBeginWriting() throws Outcome {}

  /** fallocate(2). */
  void allocate(
      long offset,
      long length,
      boolean keepSize,
      boolean punch,
      boolean zero,
      Descriptor descriptor)
      throws Outcome;

  /**
   * Waits until every RW member has received what was written through this mount. Called at
   * close(2), unless that uses {@link #beginFlush}.
   */
  void flush(Descriptor descriptor) throws Outcome;

  /** Whether this is a new file whose bytes wait for its first lease (P18). */
  default boolean isUnleased() {
    return false;
  }

  /** What has become of a file after {@link #beginFlush}. */
  enum Flushed {
    /** The log has the file, and the members have its bytes. */
    RECEIVED,
    LOST,
    /** It has lost its last name while its bytes waited through an outage. */
    DELETED
  }

  /** As {@link #flush}, but need not wait. */
  default CompletableFuture<Flushed> beginFlush(Descriptor descriptor) throws Outcome {
    flush(descriptor);
    return CompletableFuture.completedFuture(Flushed.RECEIVED);
  }

  /** A copy of a small file, if its write buffer knows every byte of it; else null. */
  default @Nullable ByteString copyBuffered() {
    return null;
  }

  /**
   * Waits until what was written through any mount is durable on every RW member, with its size.
   *
   * @param times whether the times of the writes must be durable, too: true for fsync(2), false for
   *     fdatasync(2)
   */
  void fsync(Descriptor descriptor, boolean times) throws Outcome;

  /**
   * As {@link #fsync} with times, for the writes of this mount alone. It waits for no new lease. No
   * program gets its result, so a loss that it throws does not count as reported.
   */
  default void syncOwn(Descriptor descriptor) throws Outcome {
    fsync(descriptor, true);
  }

  /**
   * Returns {@code fromMaster} with the size and times that result from writes of this mount. Never
   * blocks.
   */
  default Attributes withHeldValues(Attributes fromMaster) {
    return fromMaster;
  }

  /**
   * Whether writes were accepted that are neither on all members nor counted in {@link #losses}.
   * Never blocks.
   */
  default boolean hasUnsentWrites() {
    return false;
  }

  /**
   * The epoch of the oldest write that all members have received, and that is neither durable nor
   * counted in {@link #losses}; 0 = none. A negative number stands for writes in several sets.
   * Never blocks.
   */
  default long unsyncedEpoch() {
    return 0;
  }

  /**
   * Takes over the {@link #unsyncedEpoch} of an earlier process of the mount (P17), and syncs in
   * the background. If the replica set reopens before that, or has done so, it counts as a loss.
   */
  default void inheritUnsynced(long epoch) throws Outcome {}

  /**
   * Whether descriptors that are opened after a loss of the last writes may read the old bytes,
   * because those writes had O_DIRECT or their program has crashed (P45). Never blocks.
   */
  default boolean sparesLaterOpens() {
    return false;
  }

  default void setSparesLaterOpens(boolean spares) {}

  /** A write-back of a mapping has failed, and the kernel will not repeat it. */
  default void onStoresLost() {}

  /** How often accepted writes were lost. Never blocks. */
  default long losses() {
    return 0;
  }

  /** Ends the descriptor. Neither flushes nor waits. */
  void close(Descriptor descriptor);

  /** Whether this mount has the exclusive lease, and so decides the size. */
  default boolean ownsSize() {
    return true;
  }
}
