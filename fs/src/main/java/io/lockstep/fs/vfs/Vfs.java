package io.lockstep.fs.vfs;

import com.google.protobuf.ByteString;
import io.lockstep.core.Clock;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Limits;
import io.lockstep.core.Outcome;
import io.lockstep.fs.behind.Backlog;
import io.lockstep.fs.behind.ClosedCopies;
import io.lockstep.fs.calls.Contents;
import io.lockstep.fs.calls.LastKnown;
import io.lockstep.fs.calls.MasterCalls;
import io.lockstep.fs.calls.MasterPort;
import io.lockstep.fs.calls.OperationLog;
import io.lockstep.fs.calls.Shortcuts;
import io.lockstep.fs.calls.Threads;
import io.lockstep.fs.handles.OpenInodeCloser;
import io.lockstep.fs.handles.OpenInodes;
import io.lockstep.fs.locks.FileLocks;
import io.lockstep.fs.snapshots.SnapshotTree;
import io.lockstep.replication.session.Waits;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.Caller;
import io.lockstep.wire.message.CreateInode;
import io.lockstep.wire.message.FileType;
import io.lockstep.wire.message.LinkInode;
import io.lockstep.wire.message.ReadLink;
import io.lockstep.wire.message.RemoveEntry;
import io.lockstep.wire.message.RenameEntry;
import io.lockstep.wire.message.RenameEntryReply;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.SetXattr;
import io.lockstep.wire.message.StatFilesystem;
import io.lockstep.wire.message.StatFilesystemReply;
import io.lockstep.wire.message.Walk;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.LongAdder;
import org.jspecify.annotations.Nullable;

/**
 * The operations on names, attributes and extended attributes of one volume. {@link #files} and
 * {@link #directories} work on what is open. Any thread may call any method; each blocks until its
 * answer or its deadline. Names are bytes.
 *
 * <p>The caller checks permission bits; for a mount, the kernel does. The master checks what only
 * it can see.
 *
 * <p>Immutable.
 */
public final class Vfs implements AutoCloseable {

  private final VfsOptions options;
  private final MasterCalls master;
  private final HeldInodes held;
  private final InodeAttributes inodes;
  private final OpenInodeCloser closer;
  private final Files files;
  private final Directories directories;
  private final Names names;
  private final Lookups lookups;
  private final NameChanges changes;
  private final WriteBehind behind;
  private final Renames renames;
  private final LostAndFound lostAndFound;
  private final MountSync rootSync;

  /** Reports losses on its own, because sync(2) comes this way, too, and ignores errors. */
  private final MountSync filesystemSync;

  private final AttributeCalls attributeCalls;
  private final XattrCalls xattrs;
  private final PrivilegeRemoval privileges;
  private final AccessTimes accessTimes;
  private final Locks locks;
  private final KernelCacheTimeouts cacheTimeouts;
  private final LastKnown<StatFilesystemReply> space;
  private final OperationLog operations = new OperationLog();
  private final LongAdder binaryLinks = new LongAdder();

  /** A vfs without a cache of names: every answer comes from the master. */
  public Vfs(
      MasterPort master, Contents contents, FileLocks fileLocks, VfsOptions options, Clock clock) {
    this(master, contents, fileLocks, options, Threads.of(clock), Names.none(clock));
  }

  /**
   * Starts the loop that tells the master what was closed; {@link #close} ends it.
   *
   * @param names the owner of the session passes the events of the session to it
   */
  public Vfs(
      MasterPort master,
      Contents contents,
      FileLocks fileLocks,
      VfsOptions options,
      Threads threads,
      Names names) {
    this.options = options;
    this.master = new MasterCalls(master, threads, options.operationNs(), names.queue());
    OpenInodes openInodes = new OpenInodes(threads);
    this.closer = new OpenInodeCloser(openInodes, this.master);
    this.names = names;
    if (options.hasHandover()) {
      // Until they can be noted for a successor.
      names.allow(Shortcuts.NONE);
    }
    this.lookups = new Lookups(this.master, contents, names, options.root());
    this.inodes = lookups.inodes();
    this.changes = new NameChanges(this.master, names, contents::onUnlinked);
    this.behind = new WriteBehind(this.master, contents, names, inodes, changes);
    this.renames = new Renames(this.master.clock(), contents, lookups, changes);
    this.rootSync = new MountSync(behind, contents, options.root());
    this.filesystemSync = new MountSync(behind, contents, options.root());
    Opener opener = new Opener(this.master, contents, lookups, names, changes, behind, openInodes);
    this.files = new Files(this.master, contents, names, behind, opener, openInodes, options);
    HolderAttributes holder = new HolderAttributes(this.master, contents, names, opener, files);
    AttributesBehind updates = new AttributesBehind(this.master, contents, behind);
    this.attributeCalls = new AttributeCalls(lookups, names, changes, updates, holder);
    this.lostAndFound = new LostAndFound(this.master, lookups, changes, opener, openInodes);
    this.held = new HeldInodes(this.master, openInodes);
    this.directories = new Directories(lookups, options);
    this.xattrs =
        new XattrCalls(this.master, lookups, changes, updates, attributeCalls, options.acls());
    this.privileges = new PrivilegeRemoval(lookups, names, changes);
    this.locks = new Locks(fileLocks, files, this.master);
    this.cacheTimeouts = new KernelCacheTimeouts(names, lookups, threads);
    this.accessTimes = new AccessTimes(this.master, lookups, names, changes, options);

    this.space = new LastKnown<>(this.master);
    closer.start();
  }

  public VfsOptions options() {
    return options;
  }

  /** Stores a closed file that has lost its name or bytes (P58). Returns at once. */
  public CompletableFuture<Void> rescue(ClosedCopies.Copy copy, long volumeRoot) {
    return lostAndFound.begin(copy, volumeRoot);
  }

  /** Whether such a copy waits for room, and would end with this process. */
  public boolean hasWaitingRescues() {
    return lostAndFound.awaitsRoom();
  }

  public HeldInodes held() {
    return held;
  }

  public Files files() {
    return files;
  }

  public Directories directories() {
    return directories;
  }

  public Locks locks() {
    return locks;
  }

  public PrivilegeRemoval privileges() {
    return privileges;
  }

  public KernelCacheTimeouts cacheTimeouts() {
    return cacheTimeouts;
  }

  public CachedAnswers cached() {
    return new CachedAnswers(lookups, names);
  }

  public OperationLog operations() {
    return operations;
  }

  /** How many changes this mount has answered itself, and what it holds for that (P18), by name. */
  public Map<String, Long> counters() {
    return names.queue() == null ? Map.of() : names.queue().counters();
  }

  /** The feature level of the cluster, as far as it is known (P19). */
  public int level() {
    return master.level();
  }

  public Waits waits() {
    return master.threads().waits();
  }

  public Clock clock() {
    return master.clock();
  }

  /** The inodes that this mount has open, as the master should know them. */
  public Collection<Long> openInodes() {
    return closer.openInodes();
  }

  // ---- queries

  public Attributes lookup(long parent, ByteString name) throws Outcome {
    Lookups.checkName(name);
    return lookups.lookup(parent, name);
  }

  /** As {@link #lookup}, without a message. Null if the name is absent, or not cached. */
  public @Nullable Attributes peek(long parent, ByteString name) {
    return lookups.peek(parent, name);
  }

  /** Looks up one name after another in one message; symbolic links are not followed. */
  public List<Attributes> resolve(long from, List<ByteString> names) throws Outcome {
    if (names.size() > Limits.WALK_NAMES_MAX) {
      throw new Outcome(ErrorCode.NAME_TOO_LONG, names.size() + " names in one path");
    }
    for (ByteString name : names) {
      Lookups.checkName(name);
    }
    Walk.Builder walk = Walk.newBuilder().setInode(from).addAllNames(names);
    InodeAttributes.Moment asked = inodes.now();
    Reply reply = master.ask(Request.newBuilder().setWalk(walk).build());
    List<Attributes> found = new ArrayList<>(names.size());
    for (Attributes answer : reply.getWalk().getFoundList()) {
      Attributes shown = asked.tryShow(answer);
      found.add(shown == null ? inodes.get(answer.getInode()) : shown);
    }
    return found;
  }

  public Attributes attributes(long inode) throws Outcome {
    return lookups.attributes(inode);
  }

  /**
   * The attributes of an inode that the caller knows only by its number, as an NFS client does.
   *
   * @throws Outcome STALE_HANDLE if it has no name any more, or is of another volume
   */
  public Attributes byHandle(long inode) throws Outcome {
    Attributes attributes = attributes(inode);
    if (attributes.getNlink() == 0 || attributes.getVolume() != options.volume()) {
      throw new Outcome(ErrorCode.STALE_HANDLE, "inode " + inode + " is not here any more");
    }
    return attributes;
  }

  public ByteString readLink(long inode) throws Outcome {
    if (SnapshotTree.isLatest(inode)) {
      return lookups.snapshots().readLatest(inode);
    }
    Attributes known = names.attributes(inode);
    ByteString target = known == null ? ByteString.EMPTY : known.getSymlinkTarget();
    if (target.isEmpty()) {
      ReadLink read = ReadLink.newBuilder().setInode(SnapshotTree.plain(inode)).build();
      Request.Builder query = SnapshotTree.query(inode).setReadLink(read);
      target = master.ask(query.build()).getReadLink().getTarget();
    }
    if (!target.isValidUtf8()) {
      binaryLinks.increment();
    }
    return target;
  }

  /** How often a link's target was read that is not UTF-8. Old versions of restic garble those. */
  public long binaryLinks() {
    return binaryLinks.sum();
  }

  public StatFilesystemReply statFilesystem() throws Outcome {
    StatFilesystem stat = StatFilesystem.newBuilder().setVolume(options.volume()).build();
    return space.ask(
        () -> master.ask(Request.newBuilder().setStatFilesystem(stat).build()).getStatFilesystem());
  }

  /** Whether users, groups or directories have limits (P50). */
  public boolean hasAccounts() {
    return files.hasAccounts();
  }

  /**
   * The same with the tightest limit that a new file of this caller would meet there (P50). While
   * no master answers, it shows the volume, which is right for every caller.
   */
  public StatFilesystemReply statFilesystem(Caller caller, long inode) throws Outcome {
    StatFilesystem.Builder stat =
        StatFilesystem.newBuilder().setVolume(options.volume()).setCaller(caller).setInode(inode);
    StatFilesystemReply[] own = {null};
    StatFilesystemReply volume =
        space.ask(() -> {
          StatFilesystemReply all =
              master.ask(Request.newBuilder().setStatFilesystem(stat).build()).getStatFilesystem();
          own[0] = all.hasForCaller() ? all.getForCaller() : null;
          return all.toBuilder().clearForCaller().build();
        });
    return own[0] == null ? volume : own[0];
  }

  /** Reads an extended attribute. The caller checks who may read {@code trusted.}. */
  public ByteString getXattr(long inode, ByteString name) throws Outcome {
    return xattrs.get(inode, name);
  }

  /** The names that the caller may read: those in {@code trusted.} are for root. */
  public List<ByteString> listXattr(Caller caller, long inode) throws Outcome {
    return xattrs.list(caller, inode);
  }

  /**
   * Like access(2), by the permission bits.
   *
   * @param wanted 4 to read, 2 to write, 1 to execute or search
   */
  public void access(Caller caller, long inode, int wanted) throws Outcome {
    Attributes attributes = attributes(inode);
    if ((wanted & 2) != 0) {
      options.checkWritable(inode);
    }
    PermissionBits.check(caller, attributes, wanted);
  }

  // ---- changes

  /** A program reads this file or directory. With relatime, its access time moves. */
  public void markRead(long inode) {
    accessTimes.onRead(inode);
  }

  /** The same for an open, after which the kernel may serve the reads itself. */
  public void markOpened(long inode) {
    accessTimes.onOpened(inode);
  }

  /** From now on, the access time shows an earlier open. */
  public void markClosed(long inode) {
    names.reads().tryShow(inode);
  }

  public Attributes makeDirectory(Caller caller, long parent, ByteString name, int mode)
      throws Outcome {
    return make(caller, parent, name, FileType.DIRECTORY, CreateInode.newBuilder().setMode(mode));
  }

  /** Makes a fifo, a socket, a device, or an empty regular file without opening it. */
  public Attributes makeNode(
      Caller caller, long parent, ByteString name, FileType type, int mode, long rdev)
      throws Outcome {
    CreateInode.Builder create = CreateInode.newBuilder().setMode(mode).setRdev(rdev);
    return make(caller, parent, name, type, create);
  }

  /**
   * The same if the caller is known to have the right. The master lets only root make devices, so
   * root makes one for a user with CAP_MKNOD, and then gives it away.
   */
  public Attributes makeCheckedNode(
      Caller caller, long parent, ByteString name, FileType type, int mode, long rdev)
      throws Outcome {
    boolean device =
        type == FileType.BLOCK_DEVICE || (type == FileType.CHARACTER_DEVICE && rdev != 0);
    if (caller.getUid() == 0 || !device) {
      return makeNode(caller, parent, name, type, mode, rdev);
    }
    Caller root = caller.toBuilder().setUid(0).build();
    Attributes made = makeNode(root, parent, name, type, mode, rdev);
    return setAttributes(root, made.getInode(), new AttributeChange().uid(caller.getUid()));
  }

  public Attributes symlink(Caller caller, long parent, ByteString name, ByteString target)
      throws Outcome {
    if (target.isEmpty()) {
      throw new Outcome(ErrorCode.NOT_FOUND, "a symbolic link needs a target");
    }
    if (target.size() > Limits.PATH_BYTES_MAX) {
      throw new Outcome(ErrorCode.NAME_TOO_LONG, "target of " + target.size() + " bytes");
    }
    CreateInode.Builder create = CreateInode.newBuilder().setMode(0777).setSymlinkTarget(target);
    return make(caller, parent, name, FileType.SYMLINK, create);
  }

  private Attributes make(
      Caller caller, long parent, ByteString name, FileType type, CreateInode.Builder create)
      throws Outcome {
    checkEntry(parent, name);
    create.setCaller(caller).setParent(parent).setName(name).setType(type);
    Attributes answered = behind.tryMake(create.build());
    if (answered != null) {
      return answered;
    }
    return changes
        .send(Request.newBuilder().setCreateInode(create))
        .getCreateInode()
        .getAttributes();
  }

  public void unlink(Caller caller, long parent, ByteString name) throws Outcome {
    remove(caller, parent, name, false);
  }

  public void removeDirectory(Caller caller, long parent, ByteString name) throws Outcome {
    remove(caller, parent, name, true);
  }

  private void remove(Caller caller, long parent, ByteString name, boolean directory)
      throws Outcome {
    Backlog earlier = master.backlog();
    behind.checkMayRemove();
    checkEntry(parent, name);
    RemoveEntry.Builder remove =
        RemoveEntry.newBuilder()
            .setParent(parent)
            .setName(name)
            .setDirectory(directory)
            .setCaller(caller);
    if (!behind.tryRemove(remove.build())) {
      changes.send(Request.newBuilder().setRemoveEntry(remove), earlier);
    }
  }

  public void rename(
      Caller caller, long parent, ByteString name, long newParent, ByteString newName)
      throws Outcome {
    rename(caller, parent, name, newParent, newName, RenameMode.PLAIN);
  }

  public RenameEntryReply rename(
      Caller caller,
      long parent,
      ByteString name,
      long newParent,
      ByteString newName,
      RenameMode mode)
      throws Outcome {
    Backlog earlier = master.backlog();
    RenameEntry rename =
        RenameEntry.newBuilder()
            .setParent(parent)
            .setName(name)
            .setNewParent(newParent)
            .setNewName(newName)
            .setNoReplace(mode.noReplace())
            .setExchange(mode.exchange())
            .setWhiteout(mode.whiteout())
            .setCaller(caller)
            .build();
    renames.announce(rename);
    // A file that replaces another one must have its bytes.
    behind.awaitAll();
    checkEntry(parent, name);
    checkEntry(newParent, newName);
    if (behind.hasLosses()) {
      behind.checkNotLost(lookup(parent, name).getInode());
    }
    return renames.run(rename, earlier);
  }

  public Attributes link(Caller caller, long inode, long newParent, ByteString newName)
      throws Outcome {
    options.checkWritable(inode);
    behind.awaitAll();
    behind.checkNotLost(inode);
    checkEntry(newParent, newName);
    if (files.isOpenToWrite(inode) && attributes(inode).getNlink() == 0) {
      // A temporary file is linked before it is closed, and must be whole under its name.
      files.flushAll(inode);
    }
    LinkInode.Builder link =
        LinkInode.newBuilder()
            .setInode(inode)
            .setNewParent(newParent)
            .setNewName(newName)
            .setCaller(caller);
    return changes.sendAndShow(Request.newBuilder().setLinkInode(link), inodes.now());
  }

  /** chmod, chown, utimens and truncate, in one call. */
  public Attributes setAttributes(Caller caller, long inode, AttributeChange change)
      throws Outcome {
    return setAttributes(caller, inode, Files.NO_HANDLE, change);
  }

  /**
   * The same through an open file. Does not truncate if a lock that was taken through that file is
   * lost.
   *
   * @param handle of this inode, or {@link Files#NO_HANDLE}
   */
  public Attributes setAttributes(Caller caller, long inode, long handle, AttributeChange change)
      throws Outcome {
    options.checkWritable(inode);
    return attributeCalls.set(caller, inode, handle, change);
  }

  public void setXattr(
      Caller caller, long inode, ByteString name, ByteString value, boolean create, boolean replace)
      throws Outcome {
    options.checkWritable(inode);
    SetXattr.Builder set =
        SetXattr.newBuilder()
            .setInode(inode)
            .setName(name)
            .setValue(value)
            .setCreate(create)
            .setReplace(replace)
            .setCaller(caller);
    xattrs.set(set.build());
  }

  public void removeXattr(Caller caller, long inode, ByteString name) throws Outcome {
    options.checkWritable(inode);
    xattrs.remove(caller, inode, name);
  }

  /**
   * fsync(2) of a directory: all changes of names that this mount has answered are durable. For the
   * root, so are all its writes.
   */
  public void fsyncDirectory(long inode) throws Outcome {
    if (inode == options.root()) {
      rootSync.run();
      return;
    }
    behind.awaitAll();
    behind.onSynced(inode);
    behind.checkNotLostAtFsync(inode);
  }

  /** Whether an fsync of the root has reported all losses, if the files have had so many. */
  public boolean hasRootReported(long fileLosses) {
    return rootSync.hasReported(fileLosses);
  }

  /** syncfs(2): as fsync(2) of the root. */
  public void syncFilesystem() throws Outcome {
    filesystemSync.run();
  }

  /** The same for sync(2) and the kernel's own write-back, which hide a failure. */
  public void syncForKernel() throws Outcome {
    filesystemSync.runForKernel();
  }

  /**
   * Writes back what every open file holds and makes it durable. Returns false after the timeout.
   * Another thread does the work, because one file alone may take the whole time of an operation.
   */
  public boolean awaitWriteBack(long timeoutNs) {
    long deadlineNs = clock().nowNs() + timeoutNs;
    CompletableFuture<Void> done = new CompletableFuture<>();
    Runnable writeBack =
        () -> {
          files.fsyncAll(deadlineNs);
          done.complete(null);
        };
    master.threads().starter().accept("lockstep-write-back", writeBack);
    return master.threads().waits().await(done, timeoutNs);
  }

  /** Writes back and releases all open files, and tells the master. Ends within a limited time. */
  @Override
  public void close() {
    files.releaseAll(master.deadlineNs());
    accessTimes.close();
    closer.close();
  }

  // ---- checks

  /** Checks that an entry of a directory may be made, changed or removed. */
  private void checkEntry(long parent, ByteString name) throws Outcome {
    options.checkWritable(parent);
    Lookups.checkName(name);
    lookups.snapshots().checkName(parent, name);
    behind.checkNotLost(parent);
  }
}
