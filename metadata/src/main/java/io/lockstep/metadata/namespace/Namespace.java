package io.lockstep.metadata.namespace;

import com.google.protobuf.ByteString;
import io.lockstep.core.Check;
import io.lockstep.core.ErrorCode;
import io.lockstep.metadata.kv.Keys;
import io.lockstep.metadata.kv.KvReader;
import io.lockstep.metadata.kv.KvTransaction;
import io.lockstep.wire.Convert;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.AdoptObjects;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.CloneRecord;
import io.lockstep.wire.message.FileType;
import io.lockstep.wire.message.KeepObjectReply;
import io.lockstep.wire.message.MarkRead;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.SetAttributes;
import io.lockstep.wire.message.SetXattr;
import io.lockstep.wire.message.SnapshotRecord;
import io.lockstep.wire.message.VolumeSnapshotsRecord;
import io.lockstep.wire.posix.Inodes;
import io.lockstep.wire.posix.Timestamps;
import java.util.Arrays;
import java.util.EnumSet;
import java.util.List;
import java.util.Set;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Executes lookups and changes in the namespace of all volumes: directories, inodes, links and
 * xattrs. It behaves as POSIX says and, where POSIX is silent, as ext4. All state is in the store
 * ({@link KeyLayout}).
 *
 * <p>{@link #query} reads any consistent state. {@link #apply} changes the replicated state. Its
 * result depends only on state, request and stamp, so that every master gets the same one. A bad
 * request is answered with an {@link ErrorCode}. A refused mutation changes nothing.
 *
 * <p>The kernel of the mount checks who may search, read or write a directory
 * (default_permissions). This class checks who may change attributes and create device nodes. The
 * caller checks that a request is for the volume of its session.
 *
 * <p>Immutable.
 */
public final class Namespace {
  /** The namespace uses no key prefixes from this byte on (unsigned). */
  public static final int FIRST_FREE_PREFIX = 0x80;

  private static final int ROOT_MODE = 0755;

  private static final Set<Request.BodyCase> QUERIES =
      EnumSet.of(
          Request.BodyCase.WALK,
          Request.BodyCase.GET_ATTRIBUTES,
          Request.BodyCase.READ_DIRECTORY,
          Request.BodyCase.READ_LINK,
          Request.BodyCase.FIND_SEGMENTS,
          Request.BodyCase.GET_XATTR,
          Request.BodyCase.LIST_XATTR,
          Request.BodyCase.LIST_SET_INODES,
          Request.BodyCase.FIND_PATHS);

  private static final Set<Request.BodyCase> MUTATIONS =
      EnumSet.of(
          Request.BodyCase.CREATE_INODE,
          Request.BodyCase.REMOVE_ENTRY,
          Request.BodyCase.RENAME_ENTRY,
          Request.BodyCase.LINK_INODE,
          Request.BodyCase.SET_ATTRIBUTES,
          Request.BodyCase.REFRESH_INODES,
          Request.BodyCase.MARK_READ,
          Request.BodyCase.ADD_SEGMENT,
          Request.BodyCase.SET_XATTR,
          Request.BodyCase.REMOVE_XATTR);

  /** Whether {@link #query} serves this request. */
  public static boolean isQuery(Request request) {
    return QUERIES.contains(request.getBodyCase());
  }

  /** Whether {@link #apply} serves this request. */
  public static boolean isMutation(Request request) {
    return MUTATIONS.contains(request.getBodyCase());
  }

  public Reply query(KvReader state, Request request) {
    NamespaceQueries queries = new NamespaceQueries(state);
    return switch (request.getBodyCase()) {
      case WALK -> queries.walk(request.getWalk());
      case GET_ATTRIBUTES -> queries.getAttributes(request.getGetAttributes());
      case READ_DIRECTORY -> queries.readDirectory(request.getReadDirectory());
      case READ_LINK -> queries.readLink(request.getReadLink());
      case FIND_SEGMENTS -> new SegmentRows(state).find(request.getFindSegments());
      case GET_XATTR -> Xattrs.get(state, request.getGetXattr());
      case LIST_XATTR -> Xattrs.list(state, request.getListXattr());
      case LIST_SET_INODES -> queries.listSetInodes(request.getListSetInodes());
      case FIND_PATHS -> queries.findPaths(request.getFindPaths());
      default -> notServed(request);
    };
  }

  public Reply apply(KvTransaction transaction, Request request, Stamp stamp) {
    Change change =
        new Change(transaction, Timestamps.ofWall(stamp.wallTimeNs()), stamp.loggedNs());
    Reply reply = mutate(change, request, stamp);
    if (reply.getCode() == ErrorCode.OK.number()) {
      change.save();
    }
    return reply;
  }

  private Reply mutate(Change change, Request request, Stamp stamp) {
    return switch (request.getBodyCase()) {
      case CREATE_INODE -> new Creation(change).create(request.getCreateInode(), stamp);
      case LINK_INODE -> new Creation(change).link(request.getLinkInode());
      case REMOVE_ENTRY -> Removal.remove(change, request.getRemoveEntry());
      case RENAME_ENTRY -> new Renaming(change, request.getRenameEntry()).rename();
      case SET_ATTRIBUTES -> setAttributes(change, request.getSetAttributes());
      case REFRESH_INODES -> Refresh.refresh(change, request.getRefreshInodes());
      case ADD_SEGMENT -> new Segments(change).add(request.getAddSegment(), stamp.set());
      case MARK_READ -> markRead(change, request.getMarkRead());
      case SET_XATTR -> Xattrs.set(change, request.getSetXattr());
      case REMOVE_XATTR -> Xattrs.remove(change, request.getRemoveXattr());
      default -> notServed(request);
    };
  }

  private static Reply setAttributes(Change change, SetAttributes asked) {
    Inode inode = change.inode(asked.getInode());
    if (inode == null || inode.isSegment()) {
      return CommonReplies.refused(ErrorCode.NOT_FOUND);
    }
    ErrorCode code =
        asked.hasLayout()
            ? new Segments(change).changeLayout(inode, asked)
            : inode.update(asked, change.now());
    if (code.isOk() && asked.getLayout().getCut()) {
      new SegmentTruncation(change, inode).cut();
    }
    return code.isOk()
        ? CommonReplies.attributes(change.rows().shown(inode))
        : CommonReplies.refused(code);
  }

  private static Reply markRead(Change change, MarkRead asked) {
    for (long id : asked.getInodesList()) {
      Inode inode = change.inode(id);
      if (inode != null && Inodes.isAtimeDue(inode.attributes(), Convert.nanos(change.now()))) {
        inode.change().setAtime(change.now());
      }
    }
    for (MarkRead.Read read : asked.getReadsList()) {
      Inode inode = change.inode(read.getInode());
      if (inode != null
          && Timestamps.isValid(read.getTime())
          && Inodes.movesAtime(inode.attributes(), read)) {
        inode.change().setAtime(Timestamps.inRange(read.getTime()));
      }
    }
    return Replies.OK;
  }

  private static Reply notServed(Request request) {
    return CommonReplies.refused(
        ErrorCode.BAD_REQUEST, "the namespace does not serve " + request.getBodyCase());
  }

  // Called by the master itself, not for a request.

  /** The root directory of a new volume, owned by uid 0, mode 0755. Returns its inode. */
  public long createVolumeRoot(KvTransaction transaction, long volume, Stamp stamp) {
    return createVolumeRoot(transaction, volume, 0, 0, ROOT_MODE, stamp);
  }

  /** The root directory of a new volume. Returns its inode. */
  public long createVolumeRoot(
      KvTransaction transaction, long volume, int uid, int gid, int mode, Stamp stamp) {
    byte[] version = transaction.get(KeyLayout.version());
    Check.that(
        version == null || Arrays.equals(version, KeyLayout.versionValue()),
        "the store holds a namespace of another format");
    transaction.put(KeyLayout.version(), KeyLayout.versionValue());
    Change change = new Change(transaction, Timestamps.ofWall(stamp.wallTimeNs()));
    Inode root = change.create(volume, FileType.DIRECTORY);
    root.change().setUid(uid).setGid(gid).setMode(mode & Inodes.MODE_MASK);
    Inodes.maybeSetBirth(root.change(), change.level());
    root.becomeVolumeRoot();
    change.save();
    return root.id();
  }

  /** The attributes of an inode, or null if there is none. Orphans have attributes. */
  public Attributes attributes(KvReader state, long inode) {
    Inode found = new Rows(state).inode(inode);
    return found == null ? null : found.attributes();
  }

  /** The same as a mount gets them. */
  public @Nullable Attributes shown(KvReader state, long inode) {
    Rows rows = new Rows(state);
    Inode found = rows.inode(inode);
    return found == null ? null : rows.shown(found);
  }

  /** The attributes of what has this name, or null. */
  public @Nullable Attributes entry(KvReader state, long directory, ByteString name) {
    Dentry entry = new Rows(state).dentry(directory, name);
    return entry == null ? null : attributes(state, entry.inode());
  }

  /** The segment on whose size that of the file depends, or null (P26). */
  public @Nullable Attributes tail(KvReader state, Attributes file) {
    Dentry entry = new SegmentRows(state).at(file.getInode(), file.getLayout().getTail());
    return entry == null ? null : attributes(state, entry.inode());
  }

  /** The inode by which people know an object: for a segment, that of its file. */
  public long fileOf(KvReader state, long object) {
    Rows rows = new Rows(state);
    Inode inode = rows.inode(object);
    return inode == null ? object : rows.fileOf(inode).id();
  }

  /**
   * The directories whose leases an executed mutation concerns (P14).
   *
   * @param after a state that includes the mutation
   */
  public Set<Long> touched(KvReader after, Request mutation, Reply reply) {
    return AffectedDirectories.by(after, mutation, reply);
  }

  /** The directories that a mutation would read or change, if it were executed now (P18). */
  public Touched touching(KvReader before, Request mutation) {
    return Touched.by(before, mutation);
  }

  /** The directories whose leases cover the attributes of this inode. */
  public Set<Long> covering(KvReader state, long inode) {
    return AffectedDirectories.covering(state, inode);
  }

  /** Whether the directory has no entries. */
  public boolean isEmpty(KvReader state, long directory) {
    Inode found = new Rows(state).inode(directory);
    return found == null || found.entries() == 0;
  }

  public Usage usage(KvReader state, long volume) {
    return new Rows(state).usage(volume);
  }

  /**
   * The part of the usage that counts against the quota: not deleted files, nor what only snapshots
   * keep.
   */
  public Usage charged(KvReader state, long volume) {
    byte[] row = state.get(KeyLayout.usage(volume));
    return Usage.allIn(row).minus(Usage.exemptIn(row));
  }

  /**
   * The bytes that setting this attribute would charge from feature level 6 on (P47). 0 if it would
   * be refused anyway, or would not make the attributes of its inode larger.
   */
  public long xattrGrowth(KvReader state, SetXattr asked) {
    return Xattrs.growth(state, asked);
  }

  /** The orphans above {@code afterInode} that match, in order of inode, at most {@code max}. */
  public List<Long> orphans(KvReader state, long afterInode, int max, Predicate<Orphan> wanted) {
    return Orphans.list(state, afterInode, max, wanted);
  }

  /** Notes that a late unlink of this session has made the orphan (P32). Ignores other inodes. */
  public void noteLateRemoval(KvTransaction transaction, long inode, long session) {
    Orphans.noteLateRemoval(transaction, inode, session);
  }

  /** Whether the inode has lost its last name by a late unlink of another session than this. */
  public boolean isRemovedLateByOther(KvReader state, long inode, long session) {
    return Orphans.isRemovedLateByOther(state, inode, session);
  }

  /**
   * Deletes an orphan and its xattrs. The master then deletes the object of the inode, if it had
   * one. Returns null if the inode is no orphan, if it has more segments than one call drops, or if
   * a snapshot needs its object from now on.
   *
   * @param snapshots of the volume of the inode, oldest first
   */
  public Collected collect(
      KvTransaction transaction, long inode, List<SnapshotRecord> snapshots, long nowNs) {
    return Orphans.collect(transaction, inode, snapshots, Timestamps.ofWall(nowNs));
  }

  /** The first file above {@code afterInode} that may have cut segments to drop; 0 = none (P26). */
  public long nextCutFile(KvReader state, long afterInode) {
    return SegmentTruncation.nextFile(state, afterInode);
  }

  /** Makes orphans of some of those segments. */
  public void dropCutSegments(
      KvTransaction transaction, long inode, List<SnapshotRecord> snapshots, long nowNs) {
    Change change = new Change(keeping(transaction, snapshots), Timestamps.ofWall(nowNs));
    SegmentTruncation.advance(change, inode);
    change.save();
  }

  // ---- snapshots: each method gets those of one volume, oldest first

  /** The transaction to change the names of the volume with: it keeps what snapshots need. */
  public KvTransaction keeping(KvTransaction transaction, List<SnapshotRecord> snapshots) {
    return SnapshotRowVersions.over(transaction, snapshots);
  }

  /** Whether only a snapshot has this object, so that nobody may write it ever again. */
  public boolean isKept(KvReader state, long inode) {
    Inode found = new Rows(state).inode(inode);
    return found != null && found.isDead() && state.get(KeyLayout.orphan(inode)) == null;
  }

  /** Whether a snapshot needs the present bytes of the file, so that they must be kept first. */
  public boolean isWanted(KvReader state, List<SnapshotRecord> snapshots, long inode) {
    return SnapshotObjects.wantedBy(state, snapshots, inode) != 0;
  }

  /** Whether this object is a copy for a snapshot that is not whole, so that nobody reads it. */
  public boolean isHalfCopy(KvReader state, long object) {
    return SnapshotObjects.isHalf(state, object);
  }

  /** Begins to keep the bytes of a file. Names the object that must become a copy of it, if any. */
  public KeepObjectReply keepObject(
      KvTransaction transaction, List<SnapshotRecord> snapshots, long inode, long nowNs) {
    return new SnapshotObjects(transaction, snapshots, Timestamps.ofWall(nowNs)).keep(inode);
  }

  /**
   * The copy of a file has ended.
   *
   * @param whole false = it was not completed, and is deleted
   */
  public void keptObject(
      KvTransaction transaction,
      List<SnapshotRecord> snapshots,
      long inode,
      long object,
      boolean whole,
      long nowNs) {
    new SnapshotObjects(transaction, snapshots, Timestamps.ofWall(nowNs))
        .kept(inode, object, whole);
  }

  /** Removes some of what is kept for a snapshot that is being deleted. Returns whether more is. */
  public boolean prune(
      KvTransaction transaction,
      List<SnapshotRecord> snapshots,
      long snapshot,
      int rowsMax,
      long nowNs) {
    return new Pruning(transaction, snapshots, snapshot, Timestamps.ofWall(nowNs)).step(rowsMax);
  }

  /** Continues a revert where its record says. */
  public Reverting reverting(
      KvTransaction transaction, long volume, VolumeSnapshotsRecord snapshots, long nowNs) {
    return new Reverting(transaction, volume, snapshots, Timestamps.ofWall(nowNs));
  }

  /**
   * Continues a clone where its record says.
   *
   * @param root of the volume of the snapshots
   */
  public Cloning cloning(
      KvTransaction transaction,
      CloneRecord clone,
      List<SnapshotRecord> snapshots,
      long root,
      long nowNs) {
    KvReader origin = VolumeInodes.of(transaction, new Rows(transaction).inode(root).volume());
    SnapshotView view = new SnapshotView(origin, snapshots, clone.getSnapshot());
    return new Cloning(transaction, clone, view, root, Timestamps.ofWall(nowNs));
  }

  /**
   * Does one step of removing a volume that no session has open, with everything in it. A step
   * covers about {@code rowsMax} rows of the inodes from {@code fromInode} on (0 at first). It does
   * not report objects: they are deleted with their replicas. Returns where the next step starts,
   * or 0 when the volume is gone.
   */
  public long purge(KvTransaction transaction, long volume, long fromInode, int rowsMax) {
    return new Purge(transaction, volume, rowsMax).step(fromInode);
  }

  /**
   * Removes up to {@code rowsMax} rows that are kept for a snapshot of a volume that is being
   * removed. Returns false if there were none.
   */
  public boolean purgeSnapshot(KvTransaction transaction, long snapshot, int rowsMax) {
    return SnapshotRowVersions.forget(transaction, snapshot, rowsMax);
  }

  /**
   * Takes over what the members of a set hold, after a restore of an older state. Its work is
   * bounded: returns false if the same objects need another call.
   */
  public boolean tryAdopt(KvTransaction transaction, long root, AdoptObjects found, Stamp stamp) {
    Change change = new Change(transaction, Timestamps.ofWall(stamp.wallTimeNs()));
    boolean done = new FoundObjects(change, root, found.getSet()).tryAdopt(found.getItemsList());
    change.save();
    return done;
  }

  /**
   * These objects may have changed or gone, so no snapshot may use them (P34). Returns the newest
   * snapshot that may lose bytes by that; 0 = none.
   */
  public long doubtObjects(
      KvTransaction transaction, List<SnapshotRecord> snapshots, List<Long> objects, long nowNs) {
    SnapshotObjects kept = new SnapshotObjects(transaction, snapshots, Timestamps.ofWall(nowNs));
    long newest = 0;
    for (long object : objects) {
      newest = Math.max(newest, kept.doubt(object));
    }
    return newest;
  }

  /** The files that have had no name yet, and may still get one. */
  public List<Long> temporaryFiles(KvTransaction state) {
    return Orphans.list(
        state, 0, Integer.MAX_VALUE, orphan -> new Rows(state).inode(orphan.inode()).isTemporary());
  }

  /** Gives one of the {@link #temporaryFiles} a name in {@code lost+found}. */
  public void rescue(KvTransaction transaction, long root, long file, long nowNs) {
    Change change = new Change(transaction, Timestamps.ofWall(nowNs));
    Inode temporary = change.inode(file);
    new FoundObjects(change, root, temporary.set()).rescue(temporary);
    change.save();
  }

  /** From now on, the ids of new inodes are higher by {@code count}. */
  public void skipInodes(KvTransaction transaction, long count) {
    transaction.put(KeyLayout.counter(), Keys.numbers(nextInode(transaction) + count));
  }

  /** Whether a large file certainly has a segment with bytes at each place. */
  public boolean hasAllSegments(KvReader state, Attributes file) {
    return new SegmentRows(state).hasAll(file.getInode(), file.getLayout());
  }

  /** The id that the next new inode gets. */
  public long nextInode(KvReader state) {
    return new Rows(state).nextInode();
  }
}
