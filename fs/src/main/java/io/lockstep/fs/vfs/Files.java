package io.lockstep.fs.vfs;

import com.google.protobuf.ByteString;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Limits;
import io.lockstep.core.Outcome;
import io.lockstep.core.Pool;
import io.lockstep.core.Range;
import io.lockstep.fs.calls.Contents;
import io.lockstep.fs.calls.MasterCalls;
import io.lockstep.fs.calls.OperationLog;
import io.lockstep.fs.handles.HandleTable;
import io.lockstep.fs.handles.OpenInodes;
import io.lockstep.replication.client.FileContent;
import io.lockstep.replication.losses.LostWrites;
import io.lockstep.replication.reads.ReceivedBytes;
import io.lockstep.replication.writes.Descriptor;
import io.lockstep.replication.writes.DirectWrite;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.Caller;
import io.lockstep.wire.message.CreateInode;
import io.lockstep.wire.message.Durability;
import io.lockstep.wire.message.FileType;
import io.lockstep.wire.message.KeptHandle;
import io.lockstep.wire.message.ProgramUses;
import java.nio.ByteBuffer;
import java.util.Collection;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Opens, reads and writes regular files, by handle. A handle stays valid when the file loses its
 * name. Immutable.
 */
public final class Files {
  private static final Logger LOG = LoggerFactory.getLogger(Files.class);

  /** As an offset: at the end of the file, wherever that is when the write happens. */
  public static final long APPEND = -1;

  /** In place of a handle: the caller names the file by its inode, not through an open file. */
  public static final long NO_HANDLE = 0;

  /** The file that {@link #create} made or found, and the handle that is open on it. */
  public record Created(Attributes attributes, long handle) {}

  private final MasterCalls master;
  private final Contents contents;
  private final Names names;
  private final WriteBehind behind;
  private final Opener opener;
  private final OpenInodes openInodes;
  private final VfsOptions options;

  private final HandleTable<OpenFile> handles;
  private final HandlesByInode byInode = new HandlesByInode();
  private final LockOut lockOut;

  Files(
      MasterCalls master,
      Contents contents,
      Names names,
      WriteBehind behind,
      Opener opener,
      OpenInodes openInodes,
      VfsOptions options) {
    this.master = master;
    this.contents = contents;
    this.names = names;
    this.openInodes = openInodes;
    this.behind = behind;
    this.opener = opener;
    this.options = options;
    this.handles = new HandleTable<>(options.process(), options.handlesMax(), Pool.OPEN_FILES);
    this.lockOut = new LockOut(contents.lostWrites(), handles, byInode);
  }

  public LockOut lockOut() {
    return lockOut;
  }

  public LostWrites lostWrites() {
    return contents.lostWrites();
  }

  /** Opens an existing file; the handle is good until {@link #release}. */
  public long open(Caller caller, long inode, OpenMode mode) throws Outcome {
    return open(caller, inode, mode, caller.getUid());
  }

  /** The same, and the handle counts in the share of this uid. */
  public long open(Caller caller, long inode, OpenMode mode, int user) throws Outcome {
    if (mode.write() || mode.truncate()) {
      options.checkWritable(inode);
    }
    handles.reserve(user);
    try {
      contents.awaitRoom();
      return add(opener.open(caller, inode, mode), user);
    } catch (Throwable e) {
      handles.cancel(user);
      throw e;
    }
  }

  private long add(OpenFile file, int user) {
    byInode.add(file);
    return handles.add(file, user);
  }

  /**
   * Creates a file, or opens an existing one unless the mode is exclusive. Checks the caller's
   * permission on an existing file, because the kernel did not know of that file and could not
   * check it.
   */
  public Created create(Caller caller, long parent, ByteString name, int permissions, OpenMode mode)
      throws Outcome {
    return create(caller, parent, name, permissions, mode, _ -> false);
  }

  /**
   * The same, but fails with STALE_HANDLE on an existing file that only the kernel can check. The
   * kernel then looks the name up again.
   */
  public Created create(
      Caller caller,
      long parent,
      ByteString name,
      int permissions,
      OpenMode mode,
      Predicate<Attributes> needsKernel)
      throws Outcome {
    return create(
        CreateInode.newBuilder()
            .setParent(parent)
            .setName(name)
            .setMode(permissions)
            .setCaller(caller),
        mode,
        needsKernel);
  }

  /** O_TMPFILE: creates a file without a name. {@link Vfs#link} can give it one. */
  public Created createTemporary(Caller caller, long parent, int permissions, OpenMode mode)
      throws Outcome {
    return create(
        CreateInode.newBuilder()
            .setParent(parent)
            .setTemporary(true)
            .setMode(permissions)
            .setCaller(caller),
        mode,
        _ -> false);
  }

  private Created create(
      CreateInode.Builder asked, OpenMode mode, Predicate<Attributes> needsKernel) throws Outcome {
    options.checkWritable();
    CreateInode create = asked.setType(FileType.REGULAR).setOpen(true).build();
    int user = create.getCaller().getUid();
    handles.reserve(user);
    try {
      contents.awaitRoom();
      Opener.Opened opened = opener.create(create, mode, needsKernel);
      return new Created(opened.attributes(), add(opened.file(), user));
    } catch (Throwable e) {
      handles.cancel(user);
      throw e;
    }
  }

  /**
   * Opens a file for this uid, under the handle that an earlier process of the mount gave it (P17).
   * No limit refuses it. The master learns of it with the session's list of open inodes.
   */
  public void inherit(long handle, long inode, long set, OpenMode mode, int user) throws Outcome {
    contents.awaitRoom();
    OpenFile file = opener.inherit(inode, set, mode);
    byInode.add(file);
    handles.inherit(handle, file, user);
  }

  /** The uid in whose share the handle counts, and the locks taken through it. */
  public int user(long handle) {
    return handles.user(handle);
  }

  /** See {@link Opener#inheritClosed}. */
  public FileContent inheritClosed(KeptHandle noted) throws Outcome {
    contents.awaitRoom();
    return opener.inheritClosed(noted);
  }

  public OpenFile get(long handle) throws Outcome {
    return handles.get(handle);
  }

  /** Whether the kernel may keep the file's pages at the open of this new handle (P20). */
  public boolean tryKeepPages(long handle) throws Outcome {
    OpenFile file = handles.get(handle);
    return !lockOut.holds(file.inode()) && file.content().tryKeepPages(file.descriptor());
  }

  /** The inode that the handle is open on. */
  public long inode(long handle) throws Outcome {
    return handles.get(handle).inode();
  }

  /**
   * Reads from {@code offset} into {@code target} until it is full or the file ends.
   *
   * @return bytes read; 0 at the end of the file. The rest of {@code target} may have changed, too
   */
  public int read(long handle, long offset, ByteBuffer target) throws Outcome {
    return read(handle, offset, target, ReceivedBytes.UNWANTED);
  }

  /** The same, but the bytes may be in {@code received} instead. */
  public int read(long handle, long offset, ByteBuffer target, ReceivedBytes received)
      throws Outcome {
    OpenFile file = handles.get(handle);
    OperationLog.phase("content");
    file.content().beforeRead(file.descriptor());
    if (offset == 0 && !file.mode().write() && !file.mode().direct()) {
      opener.ahead().beforeRead(file.inode());
    }
    // Asks once, even if the answer is short. A second question for the rest might wait for the
    // next lease. The kernel would keep the pages of the first answer locked until then, which
    // holds up other mounts, and would keep their old bytes afterwards.
    int count = file.underLocks(() -> file.content().read(offset, target, received));
    lockOut.checkRead(file);
    return count;
  }

  /** Before a stat: waits until the count of blocks has all earlier writes. */
  public void countBlocks(long inode) throws Outcome {
    contents.countBlocks(inode);
  }

  /** False if no program of this mount has the file open. */
  public boolean mayBeOpen(long inode) {
    return openInodes.contains(inode);
  }

  /** The same, but also false for a file that the mount only keeps (P20). */
  public boolean mayHaveDescriptor(long inode) {
    return contents.isOpen(inode) && mayBeOpen(inode);
  }

  /** The inodes that have an open handle. */
  public Stream<Long> inodesInUse() {
    return byInode.inodes().stream();
  }

  /** How many files are open at the master, but in no program (P20). */
  public int keptInodes() {
    return Math.max(0, openInodes.count() - byInode.countOutsideSnapshots());
  }

  /** The files that this mount runs, and the executable ones that it writes (P60). */
  public ProgramUses programs() {
    return opener.programs().list();
  }

  /** Whether any handle of this mount may write the file. */
  public boolean isOpenToWrite(long inode) {
    return !byInode.writers(inode).isEmpty();
  }

  /**
   * Whether the file is open to write, has lost its lease, and had no capabilities under it. The
   * kernel's question before a write then need not wait for the master: the write fetches a lease,
   * and removes the capabilities that it shows.
   */
  public boolean awaitsLeaseWithoutCapability(long inode) {
    return contents.mayHaveSetuid(inode)
        && names.attributes(inode) == null
        && byInode.writers(inode).stream().anyMatch(file -> !file.content().hadCapability());
  }

  /** Whether any handle of this mount may both read and write the file. */
  public boolean isOpenToReadAndWrite(long inode) {
    return byInode.writers(inode).stream().anyMatch(file -> file.mode().read());
  }

  /** The handles for which that holds. */
  public List<OpenFile> openToReadAndWrite(long inode) {
    return byInode.writers(inode).stream().filter(file -> file.mode().read()).toList();
  }

  /** Whether one of those uses the kernel's pages. */
  public boolean isOpenToReadAndWritePages(long inode) {
    return byInode.writers(inode).stream()
        .map(OpenFile::mode)
        .anyMatch(mode -> mode.read() && !mode.direct() && !mode.append());
  }

  /** The handles of a file that has lost writes; none for any other file. */
  public List<OpenFile> openAfterLoss(long inode) {
    return contents.hasHadLoss(inode) ? byInode.all(inode) : List.of();
  }

  /** See {@link HandleTable#newest}. */
  public long newestHandle() {
    return handles.newest();
  }

  /**
   * lseek(2) with SEEK_DATA, or with SEEK_HOLE: the first offset from {@code offset} on where data
   * is, or a hole. NO_SUCH_DEVICE_OR_ADDRESS if there is none in the file.
   */
  public long seek(long handle, long offset, boolean hole) throws Outcome {
    OpenFile file = handles.get(handle);
    if (offset < 0) {
      throw new Outcome(ErrorCode.NO_SUCH_DEVICE_OR_ADDRESS, "offset " + offset);
    }
    OperationLog.phase("content");
    try {
      return file.underLocks(() -> file.content().seek(offset, hole));
    } finally {
      // That no data follows is an old answer, too.
      lockOut.checkRead(file);
    }
  }

  /**
   * Writes all of {@code source}.
   *
   * @param offset in the file, or {@link #APPEND}
   * @param sync return when the bytes are durable
   * @return where the first byte went
   */
  public long write(long handle, long offset, ByteBuffer source, boolean sync) throws Outcome {
    return write(handle, offset, source, DirectWrite.durability(sync), /* mapped= */ false);
  }

  /**
   * The same, and tells O_DSYNC from O_SYNC.
   *
   * @param mapped whether the bytes are pages of a shared mapping
   */
  public long write(
      long handle, long offset, ByteBuffer source, Durability durability, boolean mapped)
      throws Outcome {
    OpenFile file = handles.get(handle);
    FileContent content = file.content();
    Descriptor descriptor = file.descriptor();
    boolean sync = durability != Durability.RECEIVED;
    Growth write =
        mapped
            ? () -> content.writeMapped(offset, source, sync, descriptor)
            : () -> withRoom(file, () -> content.write(offset, source, durability, descriptor));
    return write(file, offset, source, sync, write);
  }

  /** The same, but writes nothing and returns false unless the file ends at the offset. */
  public boolean tryWriteAtEnd(long handle, long offset, ByteBuffer source, Durability durability)
      throws Outcome {
    OpenFile file = handles.get(handle);
    Growth write = () -> file.content().writeAtEnd(offset, source, durability, file.descriptor());
    try {
      write(file, offset, source, durability != Durability.RECEIVED, () -> withRoom(file, write));
      return true;
    } catch (Outcome e) {
      if (e.code() != ErrorCode.CONFLICT) {
        throw e;
      }
      return false;
    }
  }

  private long write(OpenFile file, long offset, ByteBuffer source, boolean sync, Growth write)
      throws Outcome {
    if (!file.mode().write()) {
      throw new Outcome(ErrorCode.BAD_HANDLE, "handle is not open for writing");
    }
    file.checkLocks();
    checkEnd(offset, source.remaining());
    if (sync) {
      master.awaitChanges(true);
    }
    OperationLog.phase("content");
    long start = write.run();
    if (sync) {
      behind.onSynced(file.inode());
    }
    return start;
  }

  /**
   * Appends bytes that the kernel has put into these pages, and returns where the first one went.
   */
  public long appendPaged(long handle, Range pages, ByteBuffer source, Durability durability)
      throws Outcome {
    Runnable end = handles.get(handle).content().beginPagedAppend(pages);
    try {
      return write(handle, APPEND, source, durability, /* mapped= */ false);
    } finally {
      end.run();
    }
  }

  /**
   * Fails once if locks that were taken through this handle are lost. After that the handle works
   * again.
   */
  void checkLocks(long handle) throws Outcome {
    OpenFile file = handles.get(handle);
    if (file.descriptor().takeLostLocks()) {
      throw new Outcome(ErrorCode.IO_ERROR, "a lock of this descriptor was lost");
    }
  }

  boolean hasLostLocks(long handle) {
    OpenFile file = handles.find(handle);
    return file != null && !file.descriptor().begin().hasItsLocks();
  }

  /** Marks these handles, whose locks are lost. Returns the inodes of those that are still open. */
  Set<Long> onLocksLost(Collection<Long> lost) {
    Set<Long> inodes = new HashSet<>();
    for (long handle : lost) {
      OpenFile file = handles.find(handle);
      if (file != null) {
        LOG.warn("locks of inode {} are lost: its descriptor is told", file.inode());
        file.descriptor().loseLocks();
        inodes.add(file.inode());
      }
    }
    return inodes;
  }

  public void flush(long handle) throws Outcome {
    OpenFile file = handles.get(handle);
    OperationLog.phase("content");
    // rsync reopens each new file for its chmod. Waiting for the bytes would cost a log entry.
    boolean readsNewFile = !file.mode().write() && file.content().isUnleased();
    if (!readsNewFile && !behind.tryCloseEarly(file)) {
      file.content().flush(file.descriptor());
    }
  }

  /** Waits until the members have what was written through the open handles of a file. */
  void flushAll(long inode) throws Outcome {
    for (OpenFile file : byInode.all(inode)) {
      file.content().flush(file.descriptor());
    }
  }

  /** fsync(2), or without {@code times} fdatasync(2). */
  public void fsync(long handle, boolean times) throws Outcome {
    OpenFile file = handles.get(handle);
    master.awaitChanges(true);
    OperationLog.phase("content");
    try {
      file.content().fsync(file.descriptor(), times);
    } catch (Outcome e) {
      behind.onFsyncFailed(file.inode());
      throw e;
    }
    behind.onSynced(file.inode());
    behind.checkNotLostAtFsync(file.inode());
  }

  public void release(long handle) throws Outcome {
    leave(handles.remove(handle));
  }

  private void leave(OpenFile file) {
    byInode.remove(file);
    opener.leave(file);
  }

  /** fallocate(2): {@code punch} and {@code zero} make zeros, {@code keepSize} never grows. */
  public void allocate(
      long handle, long offset, long length, boolean keepSize, boolean punch, boolean zero)
      throws Outcome {
    OpenFile file = handles.get(handle);
    if (!file.mode().write()) {
      throw new Outcome(ErrorCode.BAD_HANDLE, "handle is not open for writing");
    }
    if (offset < 0 || length <= 0) {
      throw new Outcome(ErrorCode.INVALID_ARGUMENT, "allocate " + length + " at " + offset);
    }
    file.checkLocks();
    checkEnd(offset, length);
    OperationLog.phase("content");
    withRoom(
        file,
        () -> {
          file.content().allocate(offset, length, keepSize, punch, zero, file.descriptor());
          return offset;
        });
  }

  /** Writes back what every open file holds and makes it durable. Begins no file too late. */
  void fsyncAll(long deadlineNs) {
    behind.awaitAllBriefly();
    for (OpenFile file : handles.all()) {
      if (master.clock().nowNs() - deadlineNs >= 0) {
        LOG.warn("gave up writing back: the time is over");
        return;
      }
      try {
        file.content().syncOwn(file.descriptor());
      } catch (Outcome e) {
        LOG.warn("inode {} could not be written back: {}", file.inode(), e.code());
      }
    }
  }

  /** After the last operation: writes back and releases every handle that is left. */
  void releaseAll(long deadlineNs) {
    fsyncAll(deadlineNs);
    handles.removeAll().forEach(this::leave);
  }

  /** A change that the quota may refuse before it begins. Returns its offset. */
  private interface Growth {
    long run() throws Outcome;
  }

  /**
   * Tries again after a refusal, because deletions of this mount may not have reached the master,
   * or another mount may have given the file to a user with more room.
   */
  private long withRoom(OpenFile file, Growth growth) throws Outcome {
    boolean backlog = contents.hasQuota() && master.hasBacklog();
    try {
      return growth.run();
    } catch (Outcome e) {
      if (e.code() != ErrorCode.QUOTA_EXCEEDED) {
        throw e;
      }
      if (backlog) {
        master.awaitChanges(false);
      }
      boolean moved =
          contents.hasAccounts() && contents.tryMoveAccounts(opener.attributes(file.inode()));
      if (!backlog && !moved) {
        throw e;
      }
      return growth.run();
    }
  }

  boolean hasAccounts() {
    return contents.hasAccounts();
  }

  static void checkEnd(long offset, long length) throws Outcome {
    if (length < 0
        || length > Limits.LARGE_FILE_BYTES_MAX
        || offset > Limits.LARGE_FILE_BYTES_MAX - length) {
      throw new Outcome(
          ErrorCode.FILE_TOO_BIG, "files end at " + Limits.LARGE_FILE_BYTES_MAX + " bytes");
    }
  }
}
