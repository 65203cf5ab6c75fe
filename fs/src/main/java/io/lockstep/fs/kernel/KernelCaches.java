package io.lockstep.fs.kernel;

import com.google.protobuf.ByteString;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.core.Range;
import io.lockstep.fs.calls.OperationLog.Kind;
import io.lockstep.fs.snapshots.ShownInodes;
import io.lockstep.fs.vfs.AttributeChange;
import io.lockstep.fs.vfs.Files;
import io.lockstep.fs.vfs.InlineXattr;
import io.lockstep.fs.vfs.KernelCacheTimeouts;
import io.lockstep.fs.vfs.LockOut;
import io.lockstep.fs.vfs.OpenFile;
import io.lockstep.fs.vfs.OpenMode;
import io.lockstep.fs.vfs.RenameMode;
import io.lockstep.fs.vfs.Vfs;
import io.lockstep.replication.pages.KernelCache;
import io.lockstep.replication.pages.KernelCache.WriteBack;
import io.lockstep.replication.reads.ReceivedBytes;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.Caller;
import io.lockstep.wire.message.FileType;
import io.lockstep.wire.message.RenameEntryReply;
import java.nio.ByteBuffer;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.function.LongPredicate;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * The operations of the vfs whose answers change what the kernel caches. Each method does what has
 * to happen before the kernel gets that answer. Files and directories are named by the kernel's
 * nodes. A {@code thread} is the one that waits for the answer; 0 = the kernel does not say which.
 * Immutable.
 */
public final class KernelCaches {
  private static final ByteString SELF = ByteString.copyFromUtf8(".");
  private static final ByteString PARENT = ByteString.copyFromUtf8("..");
  private static final int PLACES_MAX = 1 << 15;

  /** How long an operation waits for the kernel to write back pages before it fails. */
  private static final long MAPPED_NS = TimeUnit.SECONDS.toNanos(10);

  /** What the kernel is told of a node, and how long it may keep the name and the attributes. */
  public record Answer(
      long node, Attributes attributes, double nameSeconds, double attributeSeconds) {}

  /** The answer to a create, and the handle that is open on the file. */
  public record NewFile(Answer answer, long handle) {}

  /** A name in a directory. */
  public record Name(long parent, ByteString name) {}

  private final Vfs vfs;
  private final KernelCache kernel;
  private final double looseSeconds;
  private final Nodes nodes;
  private final ShownInodes shownInodes = new ShownInodes();
  private final BypassedPages bypassed;
  private final OvertakenWrites overtaken;
  private final SizeNotices sizes;
  private final MovedDirectories moved;
  private final KernelAcls acls;
  private final KernelOwners owners;
  private final Timeouts timeouts;
  private final ReadBacks readBacks;
  private final CrashedWriters crashed;
  private final SharedMappings mappings;
  private final FailedWrites failed = new FailedWrites(Sender::of);

  /**
   * @param looseSeconds how long the kernel may keep everything, without a lease; usually 0
   * @param mountsBelow whether other filesystems are mounted inside this mount
   * @param known whether the kernel has a node
   */
  public KernelCaches(
      Vfs vfs,
      KernelCache kernel,
      double looseSeconds,
      BooleanSupplier mountsBelow,
      LongPredicate known) {
    this.vfs = vfs;
    this.kernel = kernel;
    this.looseSeconds = looseSeconds;
    this.nodes = new Nodes(vfs.options().root());
    this.bypassed = new BypassedPages(vfs, kernel, nodes);
    this.overtaken =
        new OvertakenWrites(
            kernel,
            node -> vfs.files().mayBeOpen(inode(node)),
            node -> vfs.files().isOpenToReadAndWrite(inode(node)));
    this.sizes = new SizeNotices(vfs, kernel, nodes, bypassed, overtaken);
    this.moved = new MovedDirectories(PLACES_MAX, mountsBelow);
    this.owners = KernelOwners.of(vfs, kernel, nodes, known);
    this.acls = new KernelAcls(owners::dropAttributes);
    this.timeouts = new Timeouts(vfs, nodes, moved, acls, known, looseSeconds);
    this.readBacks = new ReadBacks(vfs.files());
    this.crashed = new CrashedWriters(vfs.files(), vfs.locks());
    this.mappings = new SharedMappings(vfs, inode -> fetchStores(node(inode)));
    // Reads of a descriptor that lost a lock must fail, so the kernel may not answer them from its
    // pages.
    vfs.locks().onLost(inode -> kernel.drop(node(inode)));
    vfs.cacheTimeouts().onOutdated(inode -> owners.dropAttributes(node(inode)));
  }

  public KernelOwners owners() {
    return owners;
  }

  public SharedMappings mappings() {
    return mappings;
  }

  public long node(long inode) {
    return nodes.node(inode);
  }

  public long inode(long node) {
    return nodes.inode(node);
  }

  /** The number that programs see of an inode. An {@link Answer} has it already. */
  public long shown(long inode) {
    return vfs.options().isSnapshot() ? ShownInodes.plain(inode) : shownInodes.of(inode);
  }

  /** To be called at the start of every request. */
  public void onRequest(int thread, Kind kind, long node) {
    moved.onRequest(thread, kind, node);
    failed.onRequest(thread, kind, node);
    sizes.onRequest(thread);
  }

  /** To be called after the answer to a request that may have truncated a file. */
  public void onAnswered(int thread) {
    sizes.onAnswered(thread);
  }

  /** The kernel asks for the capabilities of a file, as it does before a program changes it. */
  public void onChangeAnnounced(int thread, long node) {
    failed.onAnnounced(thread, node);
    sizes.onChangeAnnounced(node);
  }

  /** Whether /proc shows that this thread waits in a form of chown(2). */
  public boolean isInChown(int thread) {
    return Sender.isInChown(thread);
  }

  // ---- names and attributes

  public Answer lookup(int thread, long parent, ByteString name) throws Outcome {
    vfs.cacheTimeouts().onQuestion(thread);
    if (name.equals(SELF)) {
      // The kernel has a file handle of a node that it has forgotten.
      return entry(parent, vfs.byHandle(inode(parent)));
    }
    vfs.cacheTimeouts().onPassed(inode(parent));
    Attributes found = vfs.lookup(inode(parent), name);
    if (name.equals(PARENT)) {
      return entry(node(found.getInode()), found);
    }
    readBacks.onLookedUp(thread, found.getInode());
    mappings.onFound(inode(parent), name, found.getInode(), 0);
    long node = nodeIn(thread, parent, found);
    if (found.getType() == FileType.DIRECTORY && node == node(found.getInode())) {
      vfs.cacheTimeouts().onFound(inode(parent), name, found.getInode());
    }
    if (moved.isWatched(parent)) {
      owners.dropAttributes(parent);
    }
    Attributes shown = sizes.beforeShowing(node, found);
    Timeouts.Entry keep = timeouts.ofLookup(thread, parent, name, node, shown);
    // Without attributes, an open asks a second time, which a later fchmod needs. The kernel then
    // also forgets an ACL that it has from an earlier process, whose nodes are all in doubt (P17).
    double seconds = owners.onAsked(thread, node, shown) ? keep.attributeSeconds() : 0;
    return answer(node, shown, keep.nameSeconds(), seconds);
  }

  /**
   * @param readsOn whether a program reads behind the end that the kernel knows
   */
  public Answer attributes(int thread, long node, boolean readsOn) throws Outcome {
    vfs.cacheTimeouts().onQuestion(thread);
    vfs.cacheTimeouts().awaitRightNames(lender(node));
    if (!readsOn) {
      vfs.files().countBlocks(inode(node));
    }
    Attributes shown = sizes.beforeStat(node, inode(node), readsOn);
    if (!readsOn) {
      readBacks.checkStat(thread, inode(node));
    }
    owners.onAsked(thread, node, shown);
    return answer(node, shown, 0, timeouts.ofStat(node, shown));
  }

  /** With {@code dropPrivileges}, the file first loses setuid and setgid. */
  public Answer setAttributes(
      int thread,
      Caller caller,
      long node,
      long handle,
      AttributeChange change,
      boolean dropPrivileges)
      throws Outcome {
    if (dropPrivileges) {
      vfs.privileges().drop(inode(node));
    }
    Long size = change.newSize();
    // Earlier stores would move the chosen time when they arrive. The kernel writes none back
    // during a truncation.
    if (size == null && change.choosesMtime() && bypassed.mayHavePages(node)) {
      fetchStores(node);
    }
    boolean execute =
        size == null || handle == Files.NO_HANDLE || checkTruncation(thread, node, handle, size);
    Runnable resized = sizes.beforeResizing(thread, node, size);
    Attributes after;
    try {
      after =
          execute
              ? vfs.setAttributes(caller, inode(node), handle, change)
              : vfs.attributes(inode(node));
    } finally {
      resized.run();
    }
    sizes.onSet(node, after.getSize());
    owners.onSet(node, after);
    acls.onChanged(node);
    return answer(node, after, 0, looseSeconds);
  }

  /**
   * Refuses the kernel's rollback of a failed write. If the sender is unknown, the size decides: a
   * rollback goes to the very size that the kernel knows.
   *
   * @return false if the file has that size already; another mount may be about to append
   */
  private boolean checkTruncation(int thread, long node, long handle, long size) throws Outcome {
    Sender sender = failed.onTruncation(thread, node, handle);
    if (sender == Sender.PROGRAM) {
      return true;
    }
    if (sender == Sender.UNKNOWN) {
      OpenMode mode = vfs.files().get(handle).mode();
      if (!mode.direct() && !mode.append()) {
        return true;
      }
      long realSize = vfs.attributes(inode(node)).getSize();
      if (!sizes.mayBeOwn(node, size, realSize)) {
        return true;
      }
      if (size == realSize) {
        return false;
      }
    }
    sizes.onTold(node, size);
    // After its next stat, the kernel announces truncations again.
    owners.dropAttributes(node);
    // The kernel ignores this error. A program that was mistaken for the kernel gets it.
    throw new Outcome(ErrorCode.IO_ERROR, "a failed write is not rolled back");
  }

  /** The access control list of a node; empty if it has none. */
  public ByteString accessAcl(long node) throws Outcome {
    Attributes found = vfs.attributes(inode(node));
    acls.onGiven(node, found.getAccessAcl());
    if (vfs.cacheTimeouts().hasOtherAcl(found)) {
      owners.dropAttributes(node);
    }
    return found.getAccessAcl();
  }

  /** A program has set or removed this extended attribute. */
  public void onXattrChanged(long node, ByteString name) {
    if (InlineXattr.named(name) == InlineXattr.ACCESS_ACL) {
      acls.onChanged(node);
    }
  }

  /**
   * What a listing tells the kernel of an entry; null = nothing. It lends nothing (P14). But the
   * kernel then knows the inode, so the next lookup may lend its attributes ({@link Timeouts}),
   * which spares a request.
   */
  public @Nullable Answer listed(long parent, ByteString name, long inode) {
    Attributes found = vfs.peek(inode(parent), name);
    if (found == null || found.getInode() != inode) {
      return null;
    }
    // A directory may have moved, and a new size of an open file may have to wait for its pages.
    boolean needsLookup =
        found.getType() == FileType.DIRECTORY || vfs.files().mayHaveDescriptor(inode);
    if (needsLookup && !vfs.options().isSnapshot()) {
      return null;
    }
    double seconds = timeouts.ofListing();
    return answer(node(inode), found, seconds, seconds);
  }

  /** The answer to a request that has made a name in a directory. */
  public Answer made(int thread, long parent, Attributes made) {
    return entry(nodeIn(thread, parent, made), made);
  }

  /**
   * The answer to a create. The file may have existed, and another mount may be writing it: the
   * kernel must not keep its size.
   */
  Answer created(Attributes file) {
    return answer(node(file.getInode()), file, looseSeconds, 0);
  }

  public void removeDirectory(Caller caller, long parent, ByteString name) throws Outcome {
    vfs.removeDirectory(caller, inode(parent), name);
    vfs.cacheTimeouts().onRemoved(lender(parent), name);
  }

  public void rename(int thread, Caller caller, Name from, Name to, RenameMode mode)
      throws Outcome {
    vfs.cacheTimeouts().onQuestion(thread);
    KernelCacheTimeouts.Rename lent =
        vfs.cacheTimeouts()
            .beginRename(lender(from.parent), from.name, lender(to.parent), to.name, mode);
    RenameEntryReply done = null;
    try {
      done = vfs.rename(caller, inode(from.parent), from.name, inode(to.parent), to.name, mode);
    } finally {
      lent.end(done != null);
    }
    if (done.getMoved().getType() == FileType.DIRECTORY) {
      moved.onRenamed(from.parent, to.parent, node(done.getMoved().getInode()));
    }
    if (mode.exchange() && done.getReplaced().getType() == FileType.DIRECTORY) {
      moved.onRenamed(to.parent, from.parent, node(done.getReplaced().getInode()));
    }
  }

  /** The node of what is, or was made, in a directory. */
  private long nodeIn(int thread, long parent, Attributes attributes) {
    long node = node(attributes.getInode());
    return attributes.getType() == FileType.DIRECTORY ? moved.onFound(thread, parent, node) : node;
  }

  /** An answer that lends nothing. */
  private Answer entry(long node, Attributes found) {
    return answer(node, sizes.beforeShowing(node, found), looseSeconds, looseSeconds);
  }

  private Answer answer(long node, Attributes shown, double nameSeconds, double attributeSeconds) {
    sizes.onTold(node, shown.getSize());
    owners.onTold(node, shown);
    long number = shown(shown.getInode());
    Attributes numbered =
        number == shown.getInode() ? shown : shown.toBuilder().setInode(number).build();
    // lseek(2) to the end and fstat(2) must ask, so that they can fail.
    long inode = shown.getInode();
    boolean watched = vfs.files().lockOut().holds(inode) || readBacks.isWatched(inode);
    // Each lookup below .snapshots must arrive, because its answer depends on the caller.
    double keptSeconds = vfs.options().hasLiveRights(inode) ? 0 : nameSeconds;
    return new Answer(node, numbered, keptSeconds, watched ? 0 : attributeSeconds);
  }

  /** The directory under which the names that the kernel keeps in this node are on record. */
  private long lender(long node) {
    // The kernel has other names below an alias than below the directory's own node. No
    // lookup confirms one that is renamed to there, so it is waited out.
    return node == MovedDirectories.withoutAlias(node) ? inode(node) : node;
  }

  // ---- files

  /**
   * Creates and opens a file. The name is null for O_TMPFILE. See {@link Files#create(Caller, long,
   * ByteString, int, OpenMode, Predicate)}.
   */
  public NewFile create(
      Caller caller,
      long parent,
      @Nullable ByteString name,
      int permissions,
      OpenMode mode,
      Predicate<Attributes> needsKernel)
      throws Outcome {
    Files.Created file =
        name == null
            ? vfs.files().createTemporary(caller, inode(parent), permissions, mode)
            : vfs.files().create(caller, inode(parent), name, permissions, mode, needsKernel);
    if (name != null && mode.read() && mode.write()) {
      mappings.onFound(inode(parent), name, file.attributes().getInode(), 1);
    }
    return new NewFile(created(file.attributes()), file.handle());
  }

  /** Returns the handle, which counts in the share of the uid {@code user}. */
  long open(int thread, int user, Caller caller, long node, OpenMode mode) throws Outcome {
    Runnable resized = sizes.beforeResizing(thread, node, mode.truncate() ? 0L : null);
    long handle;
    try {
      handle = vfs.files().open(caller, inode(node), mode, user);
    } finally {
      resized.run();
    }
    if (mode.truncate()) {
      sizes.onEmptied(node);
    }
    if (looseSeconds > 0 && !vfs.options().isSnapshot()) {
      // The size that the kernel keeps may be older than a close on another mount.
      owners.dropAttributes(node);
    }
    return handle;
  }

  /** Whether the kernel may keep the file's pages at the open of this new handle (P20). */
  public boolean tryKeepPages(long handle) throws Outcome {
    return vfs.files().tryKeepPages(handle);
  }

  /**
   * To be called before each {@link #read}.
   *
   * @param direct whether the read bypasses the kernel's pages
   * @return to be run when the read is answered, or has failed
   */
  public Runnable beforeRead(int thread, long node, long handle, Range bytes, boolean direct)
      throws Outcome {
    if (direct) {
      return bypassed.beforeRead(node, handle, bytes, true);
    }
    Runnable filled = mappings.beforeFill(inode(node), handle);
    Runnable ended = bypassed.beforeRead(node, handle, bytes, false);
    sizes.beforePagedRead(node);
    Runnable answered = overtaken.beforeRead(thread, node, bytes);
    return () -> {
      ended.run();
      answered.run();
      filled.run();
    };
  }

  /**
   * Returns the number of bytes: fewer than fit into {@code target} only at the end of the file.
   *
   * @param ahead whether the kernel reads ahead, so that no program sees a failure
   */
  public int read(
      long node, long handle, long offset, ByteBuffer target, ReceivedBytes received, boolean ahead)
      throws Outcome {
    Range asked = new Range(offset, offset + target.remaining());
    int count = vfs.files().read(handle, offset, target, received);
    if (vfs.files().lockOut().coversPages(inode(node)) && bypassed.isPagedRead(node, asked)) {
      throw LockOut.refusal(inode(node));
    }
    boolean endOfFile = offset + count < asked.end();
    if (endOfFile && ahead) {
      sizes.checkShortReadAhead(node, asked, offset + count);
    }
    OpenFile file = vfs.files().get(handle);
    sizes.onRead(node, file, new Range(offset, offset + count), endOfFile);
    if (endOfFile && bypassed.isPagedRead(node, asked)) {
      sizes.beforeShortAnswer(node, file);
    }
    return count;
  }

  /** Whether the kernel may have chosen the offset of this write, because of RWF_APPEND. */
  boolean mayBeUnmarkedAppend(Write write) {
    return !write.append()
        && write.thread() != 0
        && write.route() != Write.Route.MAPPING
        && sizes.mayEndAt(write.node(), write.bytes().offset());
  }

  /**
   * Stores the bytes of a write, and then answers it.
   *
   * @param content what {@code store} will write; it may be corrected first
   */
  void write(Write write, @Nullable ByteBuffer content, Write.Store store, Runnable answer)
      throws Outcome {
    try {
      if (write.route() != Write.Route.MAPPING) {
        readBacks.onWrite(write.thread(), write.handle());
      }
      if (write.route() != Write.Route.DIRECT) {
        // The write takes the exclusive lease anyway, but a recall must know of its pages.
        mappings.beforeFill(inode(write.node()), write.handle()).run();
      }
      failed.checkPiece(write);
      sizes.write(
          write, () -> overtaken.store(write, content, () -> bypassed.store(write, store)), answer);
    } catch (Throwable e) {
      ErrorCode code = e instanceof Outcome outcome ? outcome.code() : ErrorCode.IO_ERROR;
      failed.onFailed(write, code);
      if (code == ErrorCode.PROTECTED && write.route() != Write.Route.DIRECT) {
        onWriteRefused(write.node());
      } else if (write.route() == Write.Route.MAPPING) {
        vfs.files().get(write.handle()).content().onStoresLost();
      }
      throw e;
    } finally {
      bypassed.onEnded(write);
    }
  }

  /**
   * A thread closes its copy of a descriptor.
   *
   * @param owner stands for its process, as in a lock
   */
  public void flush(int thread, long owner, long handle) throws Outcome {
    crashed.beforeFlush(thread, owner, handle);
    vfs.files().flush(handle);
  }

  /** The last copy of a descriptor is closed. */
  public void release(long handle) throws Outcome {
    crashed.release(handle);
  }

  /** fsync(2), or without {@code times} fdatasync(2). */
  public void fsync(int thread, long handle, boolean times) throws Outcome {
    readBacks.onWrite(thread, handle);
    vfs.files().fsync(handle, times);
    if (vfs.files().get(handle).hasLostDirectWrites()) {
      throw new Outcome(ErrorCode.IO_ERROR, "direct writes of this descriptor may be lost");
    }
  }

  /** Drops the kernel's pages, which still have the refused bytes. */
  public void onWriteRefused(long node) {
    kernel.drop(node);
  }

  /** fallocate(2): {@code punch} and {@code zero} make zeros, {@code keepSize} never grows. */
  public void allocate(
      long handle, long offset, long length, boolean keepSize, boolean punch, boolean zero)
      throws Outcome {
    vfs.files().allocate(handle, offset, length, keepSize, punch, zero);
    if (!keepSize) {
      sizes.beforeExtending(node(vfs.files().inode(handle)), offset + length);
    }
  }

  /** lseek(2) for data, or for a hole. Stores through mappings count as data. */
  public long seek(long node, long handle, long offset, boolean hole) throws Outcome {
    return fetchStores(node)
        ? vfs.files().seek(handle, offset, hole)
        : seekWithoutHoles(node, offset, hole);
  }

  /**
   * Has the kernel write back what programs of this machine have stored through mappings of a file.
   * Such a mapping needs a descriptor that is open to read and write. Returns false if the kernel
   * may still hold some stores back.
   */
  public boolean fetchStores(long node) throws Outcome {
    if (!vfs.files().isOpenToReadAndWrite(inode(node))) {
      return true;
    }
    WriteBack[] stores = new WriteBack[1];
    BooleanSupplier fetch =
        () -> {
          stores[0] =
              kernel.dropNow(node, MAPPED_NS)
                  ? kernel.awaitWriteBack(node, MAPPED_NS)
                  : WriteBack.LATE;
          return stores[0] != WriteBack.LATE;
        };
    if (!bypassed.tryPatiently(fetch)) {
      throw BypassedPages.lateWriteBack();
    }
    return stores[0] == WriteBack.DONE;
  }

  /** lseek(2) may always call a hole data. */
  private long seekWithoutHoles(long node, long offset, boolean hole) throws Outcome {
    long size = vfs.attributes(inode(node)).getSize();
    if (offset < 0 || offset >= size) {
      throw new Outcome(ErrorCode.NO_SUCH_DEVICE_OR_ADDRESS, "offset " + offset);
    }
    return hole ? size : offset;
  }
}
