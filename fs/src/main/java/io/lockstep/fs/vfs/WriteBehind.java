package io.lockstep.fs.vfs;

import com.google.protobuf.ByteString;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.FeatureLevel;
import io.lockstep.core.Limits;
import io.lockstep.core.Outcome;
import io.lockstep.fs.behind.ChangeQueue;
import io.lockstep.fs.behind.ClosedCopies;
import io.lockstep.fs.behind.QueuedXattrs;
import io.lockstep.fs.behind.UnreportedLosses;
import io.lockstep.fs.calls.Contents;
import io.lockstep.fs.calls.MasterCalls;
import io.lockstep.fs.calls.OperationLog;
import io.lockstep.fs.names.NameCache;
import io.lockstep.fs.names.PendingMutation;
import io.lockstep.replication.client.FileContent.Flushed;
import io.lockstep.replication.leases.LeaseProposal;
import io.lockstep.replication.losses.LossRecord;
import io.lockstep.replication.writes.NewFile;
import io.lockstep.wire.Convert;
import io.lockstep.wire.message.ApplyChanges;
import io.lockstep.wire.message.ApplyChangesReply;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.CreateInode;
import io.lockstep.wire.message.CreateInodeReply;
import io.lockstep.wire.message.Delegate;
import io.lockstep.wire.message.DelegateReply;
import io.lockstep.wire.message.Delegation;
import io.lockstep.wire.message.FileType;
import io.lockstep.wire.message.LeaseGrant;
import io.lockstep.wire.message.LeaseMode;
import io.lockstep.wire.message.NamesGrant;
import io.lockstep.wire.message.RemoveEntry;
import io.lockstep.wire.message.RemoveEntryReply;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.Timestamp;
import io.lockstep.wire.posix.AccountIds;
import io.lockstep.wire.posix.ChangeTimes;
import io.lockstep.wire.posix.EntryNames;
import io.lockstep.wire.posix.InodeFlags;
import io.lockstep.wire.posix.Inodes;
import java.util.Collection;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Answers changes of names and attributes without the master, where this mount holds the delegation
 * of the directory (P18). The change goes into the cache of names and into the {@link ChangeQueue}.
 *
 * <p>It answers only what the master will certainly execute: the cache knows all that the change
 * depends on, the change succeeds, and no other change of the same inodes is under way. Otherwise a
 * {@code try} method does nothing, and its caller asks the master as usual. The same holds for a
 * change with which a program may commit.
 *
 * <p>Immutable.
 */
final class WriteBehind {
  private static final Logger LOG = LoggerFactory.getLogger(WriteBehind.class);

  /** close(2) does not wait for the members if the file is younger and smaller than this. */
  private static final long YOUNG_NS = TimeUnit.SECONDS.toNanos(1);

  private static final long SMALL_BYTES = 1 << 20;

  private static final long END_NS = TimeUnit.SECONDS.toNanos(8);

  private final MasterCalls master;
  private final Contents contents;
  private final Names names;
  private final InodeAttributes inodes;
  private final NameChanges changes;

  /** Null with {@code names=sync}. */
  private final @Nullable ChangeQueue queue;

  WriteBehind(
      MasterCalls master,
      Contents contents,
      Names names,
      InodeAttributes inodes,
      NameChanges changes) {
    this.master = master;
    this.contents = contents;
    this.names = names;
    this.inodes = inodes;
    this.changes = changes;
    this.queue = names.queue();
    if (queue != null) {
      queue.losses().onOverflow(inode -> contents.lostWrites().add(LossRecord.ofMetadata(inode)));
    }
  }

  // ---- changes

  /** Makes a directory or a symbolic link. Returns its attributes, or null. */
  @Nullable Attributes tryMake(CreateInode asked) throws Outcome {
    boolean simple =
        asked.getType() == FileType.DIRECTORY
            || (asked.getType() == FileType.SYMLINK
                && !EntryNames.contains(asked.getSymlinkTarget(), '\0'));
    return simple && begin(0) && prepare(asked) ? make(asked, null) : null;
  }

  /**
   * Creates a regular file, which the master will count as open. Returns its attributes, or null.
   */
  @Nullable Attributes tryCreate(CreateInode asked) throws Outcome {
    LeaseProposal proposal =
        begin(0) && prepare(asked) ? contents.propose(0, LeaseMode.EXCLUSIVE) : null;
    return proposal == null ? null : make(asked, proposal);
  }

  private boolean begin(long inode) {
    return queue != null && queue.tryBegin(inode) && names.shortcuts().mayHold();
  }

  private boolean prepare(CreateInode asked) throws Outcome {
    Attributes parent = parentIfFree(asked);
    if (parent == null || !contents.tryCreateBehind(AccountIds.ofNew(asked.getCaller(), parent))) {
      return false;
    }
    maybeAsk(asked.getParent(), true, List.of());
    return true;
  }

  /** The attributes of the directory, if the name is known to be free in it; else null. */
  private @Nullable Attributes parentIfFree(CreateInode asked) {
    ByteString name = asked.getName();
    NameCache.Found found = names.lookup(asked.getParent(), name);
    boolean free =
        found != null
            && found.attributes() == null
            && EntryNames.check(name).isOk()
            && !EntryNames.isSpecial(name);
    Attributes parent = free ? names.attributes(asked.getParent()) : null;
    return parent != null && parent.getNlink() > 0 && InodeFlags.of(parent).allowGrowth()
        ? parent
        : null;
  }

  private @Nullable Attributes make(CreateInode asked, @Nullable LeaseProposal proposal)
      throws Outcome {
    long ticket = queue.ticket();
    Reply reply =
        answer(
            Request.newBuilder().setCreateInode(asked),
            pending -> queueMaking(ticket, pending, asked, proposal));
    return reply == null ? null : reply.getCreateInode().getAttributes();
  }

  private NameChanges.@Nullable Result queueMaking(
      long ticket, PendingMutation pending, CreateInode asked, @Nullable LeaseProposal proposal) {
    Attributes parent = parentIfFree(asked);
    ApplyChanges.Change.Builder change =
        change()
            .setCreateInode(asked)
            .setLease(proposal == null ? pending.ask.foundLease : proposal.lease());
    ChangeQueue.Queued queued =
        tryAdd(ticket, pending, parent != null, List.of(asked.getParent()), change);
    if (queued == null) {
      if (proposal != null) {
        contents.withdraw(proposal);
      }
      return null;
    }
    Attributes.Builder made =
        Inodes.empty(queued.inode(), parent.getVolume(), asked.getType(), timeOf(change));
    Inodes.fill(made, asked, parent, queued.set());
    Inodes.maybeSetBirth(made, master.level());
    if (master.level() >= FeatureLevel.SEVENTH) {
      Inodes.describe(made, 0, asked.getSymlinkTarget());
    }
    if (proposal != null) {
      contents.onCreated(newFile(made.build(), proposal, queued));
    }
    NamesGrant.Builder grant =
        counted(parent, asked.getType(), 1, change).setFound(true).setFoundEmpty(true);
    CreateInodeReply.Builder created =
        CreateInodeReply.newBuilder().setCreated(true).setAttributes(made);
    return new NameChanges.Result(
        Reply.newBuilder().setCreateInode(created).setNames(grant).build(), queued);
  }

  private NewFile newFile(Attributes made, LeaseProposal proposal, ChangeQueue.Queued queued) {
    CompletableFuture<@Nullable LeaseGrant> logged =
        queued.answer().thenApply(reply -> reply == null ? null : grantOf(made.getInode(), reply));
    return new NewFile(made, proposal, logged, queued.leased(), queue::hurry);
  }

  private static LeaseGrant grantOf(long inode, ApplyChangesReply reply) {
    for (ApplyChangesReply.FileLease lease : reply.getFileLeasesList()) {
      if (lease.getInode() == inode) {
        return lease.getGrant();
      }
    }
    return LeaseGrant.getDefaultInstance();
  }

  /** Removes a name of a file, or an empty directory. */
  boolean tryRemove(RemoveEntry asked) throws Outcome {
    Attributes seen = removable(asked);
    if (!begin(seen == null ? 0 : seen.getInode()) || seen == null) {
      return false;
    }
    if (contents.hasQuota() && !isSmall(seen.getInode())) {
      // Another mount may need the room at once.
      return false;
    }
    List<Long> directories =
        asked.getDirectory()
            ? List.of(asked.getParent(), seen.getInode())
            : places(asked.getParent(), seen);
    askForAll(directories);
    long ticket = queue.ticket();
    NameChanges.Execution removal =
        pending -> queueRemoval(ticket, pending, asked, seen, directories);
    return answer(Request.newBuilder().setRemoveEntry(asked), removal, seen.getInode()) != null;
  }

  private boolean isSmall(long inode) {
    Attributes file = inodes.cached(inode);
    return file != null && Convert.allocated(file) <= SMALL_BYTES;
  }

  private NameChanges.@Nullable Result queueRemoval(
      long ticket,
      PendingMutation pending,
      RemoveEntry asked,
      Attributes seen,
      List<Long> directories) {
    Attributes removed = removable(asked);
    Attributes parent = names.attributes(asked.getParent());
    boolean known =
        parent != null
            && removed != null
            && removed.getInode() == seen.getInode()
            && directories.containsAll(removed.getParentsList())
            && InodeFlags.of(parent).allowRemoval(InodeFlags.of(removed));
    ApplyChanges.Change.Builder change = change().setRemoveEntry(asked);
    ChangeQueue.Queued queued = tryAdd(ticket, pending, known, directories, change);
    if (queued == null) {
      return null;
    }
    NamesGrant grant = counted(parent, removed.getType(), -1, change).build();
    RemoveEntryReply.Builder gone =
        RemoveEntryReply.newBuilder()
            .setAttributes(
                removed.toBuilder().setNlink(asked.getDirectory() ? 0 : removed.getNlink() - 1));
    return new NameChanges.Result(
        Reply.newBuilder().setRemoveEntry(gone).setNames(grant).build(), queued);
  }

  /** What has the name, if it is known that it can be removed. */
  private @Nullable Attributes removable(RemoveEntry asked) {
    NameCache.Found found = names.lookup(asked.getParent(), asked.getName());
    Attributes inode = found == null ? null : found.attributes();
    if (inode == null || (inode.getType() == FileType.DIRECTORY) != asked.getDirectory()) {
      return null;
    }
    return !asked.getDirectory() || names.cache().isEmpty(inode.getInode()) ? inode : null;
  }

  /** Works out one change of an inode's attributes. */
  interface Update {
    /**
     * Completes the change, and applies it to the attributes at this time. Returns false if the
     * master has to decide.
     */
    boolean tryApply(Attributes.Builder inode, ApplyChanges.Change.Builder change, Timestamp now);
  }

  /** Queues a change of this inode. Returns the attributes after it, or null. */
  @Nullable Attributes tryUpdate(long inode, Request.Builder request, Update update)
      throws Outcome {
    Attributes seen = begin(inode) ? names.attributes(inode) : null;
    long directory = seen == null ? 0 : names.cache().covering(inode);
    if (directory == 0) {
      return null;
    }
    List<Long> directories = places(directory, seen);
    askForAll(directories);
    long ticket = queue.ticket();
    Reply reply =
        directories.stream().allMatch(queue::holds)
            ? answer(request, pending -> queueUpdate(ticket, pending, inode, update, directories))
            : null;
    return reply == null ? null : reply.getAttributes().getAttributes();
  }

  private NameChanges.@Nullable Result queueUpdate(
      long ticket, PendingMutation pending, long inode, Update update, List<Long> directories) {
    Attributes before = names.attributes(inode);
    if (before == null
        || names.cache().covering(inode) != directories.getFirst()
        || !directories.containsAll(before.getParentsList())) {
      return null;
    }
    ApplyChanges.Change.Builder change = change();
    if (master.level() >= FeatureLevel.SEVENTH) {
      change.setFormer(Inodes.modeAndOwner(before));
    }
    if (before.getType() == FileType.REGULAR) {
      // The master takes a later ctime for that of a later write.
      change.setWallTimeNs(
          ChangeTimes.after(Convert.nanos(before.getCtime()), change.getWallTimeNs()));
    }
    Attributes.Builder after = before.toBuilder();
    boolean known = update.tryApply(after, change, timeOf(change));
    ChangeQueue.Queued queued = tryAdd(ticket, pending, known, directories, change);
    if (queued == null) {
      return null;
    }
    queue.copies().onChanged(inode, change);
    if (!after.getCtime().equals(before.getCtime())) {
      maybeReplaceCtime(after, change);
    }
    return new NameChanges.Result(NameChanges.replyWith(after.build()), queued);
  }

  /** The master has executed a change that was not written behind. */
  void onSent(long inode, ApplyChanges.ChangeOrBuilder change) {
    if (queue != null) {
      queue.copies().onChanged(inode, change);
    }
  }

  /** For an {@link Update}. */
  QueuedXattrs queuedXattrs(long inode) {
    return queue.xattrsOf(inode);
  }

  private ApplyChanges.Change.Builder change() {
    return ApplyChanges.Change.newBuilder().setWallTimeNs(master.clock().wallTimeNs());
  }

  private static Timestamp timeOf(ApplyChanges.Change.Builder change) {
    return Convert.timestamp(change.getWallTimeNs());
  }

  /** What the master would say of a directory that has gained or lost an entry. */
  private NamesGrant.Builder counted(
      Attributes directory, FileType entry, int by, ApplyChanges.Change.Builder change) {
    Attributes.Builder after = directory.toBuilder();
    Inodes.countEntry(after, entry, by, timeOf(change));
    maybeReplaceCtime(after, change);
    return NamesGrant.newBuilder().addDirectories(after);
  }

  private void maybeReplaceCtime(Attributes.Builder inode, ApplyChanges.Change.Builder change) {
    long ctimeNs = Convert.nanos(inode.getCtime());
    if (ChangeTimes.isInFuture(ctimeNs, change.getWallTimeNs())) {
      inode.setCtime(timeOf(change));
    }
  }

  /**
   * Queues the change, or returns null.
   *
   * @param known whether the cache, read after the ticket was taken, says that it succeeds
   */
  private ChangeQueue.@Nullable Queued tryAdd(
      long ticket,
      PendingMutation pending,
      boolean known,
      List<Long> directories,
      ApplyChanges.Change.Builder change) {
    boolean alone = directories.stream().allMatch(each -> names.cache().isAlone(pending, each));
    ChangeQueue.Queued[] queued = {null};
    BooleanSupplier add =
        () -> {
          queued[0] = queue.tryAdd(ticket, alone, directories, change);
          return queued[0] != null;
        };
    return known && names.shortcuts().tryHold(add) ? queued[0] : null;
  }

  /** Returns what the master will answer, or null if the change was not queued. */
  private @Nullable Reply answer(
      Request.Builder request, NameChanges.Execution queueing, long... further) throws Outcome {
    NameChanges.Result result = changes.run(request, queueing, further);
    if (result == null) {
      return null;
    }
    if (!names.isValid()) {
      // A mount that was stopped meanwhile may have lost its session (P13). Only the master knows.
      master.awaitChanges(false);
    }
    if (result.queued().answer().isDone() && result.queued().answer().join() == null) {
      throw new Outcome(ErrorCode.IO_ERROR, "the change was lost with its session");
    }
    return result.reply();
  }

  // ---- delegations

  /** The directories that a change of this inode needs: the given one, and all with its names. */
  private static List<Long> places(long first, Attributes inode) {
    return Stream.concat(Stream.of(first), inode.getParentsList().stream()).distinct().toList();
  }

  private void askForAll(List<Long> directories) throws Outcome {
    for (long directory : directories) {
      maybeAsk(directory, false, directories);
      if (!queue.holds(directory)) {
        return;
      }
    }
  }

  /**
   * @param needed all directories of a change that creates nothing
   */
  private void maybeAsk(long directory, boolean creates, List<Long> needed) throws Outcome {
    long id = queue.tryAsk(directory, creates);
    if (id == 0) {
      return;
    }
    if (creates) {
      // The master reserves new inode numbers only when it has seen the old ones used.
      master.awaitChanges(true);
    }
    DelegateReply reply;
    try {
      Delegate.Builder delegate = Delegate.newBuilder().setDirectory(directory).setId(id);
      delegate.addAllAlso(creates ? List.of() : changedNext(directory, needed));
      reply = master.mutate(Request.newBuilder().setDelegate(delegate)).getDelegate();
    } catch (Outcome e) {
      queue.onRefused(directory);
      if (NameChanges.isRefusal(e.code())) {
        return;
      }
      throw e;
    }
    onGranted(directory, id, reply);
    for (long further : reply.getAlsoList()) {
      onGranted(further, id, reply);
    }
  }

  private void onGranted(long directory, long id, DelegateReply reply) {
    if (reply.getRecallPending() || !names.isTerm(reply.getLockdTerm())) {
      names.cache().distrust(directory);
      names.release();
    }
    queue.onGranted(Delegation.newBuilder().setDirectory(directory).setId(id).build(), reply);
  }

  /** The further directories that this change needs, and those that the next ones probably do. */
  private List<Long> changedNext(long directory, List<Long> needed) {
    List<Long> walked = names.cache().walkedNext(queue.lastChanged(), directory);
    return Stream.of(needed, names.cache().sharingFiles(needed.getFirst()), walked)
        .flatMap(Collection::stream)
        .filter(other -> other != directory && !queue.holds(other))
        .distinct()
        .limit(Limits.DELEGATE_ALSO_MAX)
        .toList();
  }

  // ---- close, fsync and losses

  /** Whether this descriptor has just created its file without the master, and written little. */
  boolean isYoungAndSmall(OpenFile file) {
    OpenFile.Creation creation = file.creation();
    return creation != null
        && master.clock().nowNs() - creation.atNs() < YOUNG_NS
        && file.content().knownSize() <= SMALL_BYTES;
  }

  /**
   * Begins to send the bytes of a small new file that is being closed. False if the caller waits. A
   * hard mount keeps a copy until they have arrived (P58).
   */
  boolean tryCloseEarly(OpenFile file) throws Outcome {
    // Such a file has no bytes to wait for, but may still lose its name.
    boolean empty =
        file.creation() != null && file.content().isUnleased() && file.content().knownSize() == 0;
    if (!empty && (!isYoungAndSmall(file) || !names.isValid())) {
      return false;
    }
    boolean rescues = master.threads().waits().isHard() && master.level() >= FeatureLevel.SEVENTH;
    ClosedCopies.Copy copy = rescues ? copyOf(file) : null;
    if (rescues && copy == null) {
      return false;
    }
    CompletableFuture<Void> sent = new CompletableFuture<>();
    BooleanSupplier add = () -> queue.closedFiles().tryAdd(sent, master.clock().nowNs());
    if (!empty && !names.shortcuts().tryHold(add)) {
      return false;
    }
    try {
      CompletableFuture<Flushed> flushed = file.content().beginFlush(file.descriptor());
      if (copy != null) {
        queue.copies().keep(copy);
      }
      CompletableFuture<?> _ = flushed.thenAccept(how -> onSent(file.creation(), copy, how, sent));
      return true;
    } catch (Outcome e) {
      sent.complete(null);
      throw e;
    }
  }

  /**
   * Null if a part of the file has left the buffer, or if one of its extended attributes may have
   * left the queue.
   */
  private ClosedCopies.@Nullable Copy copyOf(OpenFile file) {
    ByteString bytes = file.content().copyBuffered();
    if (bytes == null) {
      return null;
    }
    QueuedXattrs xattrs = queue.xattrsOf(file.inode());
    Attributes known = inodes.cached(file.inode());
    // Before the file has its lease, no batch with a change of it is done.
    if (known == null
        ? !file.content().isUnleased()
        : known.getXattrBytes() != xattrs.sizeBytes()) {
      return null;
    }
    return new ClosedCopies.Copy(
        file.creation().asked(),
        known == null ? file.content().withHeldValues(file.creation().attributes()) : known,
        xattrs,
        bytes,
        queue.backlog());
  }

  private void onSent(
      OpenFile.Creation creation,
      ClosedCopies.@Nullable Copy copy,
      Flushed how,
      CompletableFuture<Void> sent) {
    if (how == Flushed.LOST) {
      long inode = creation.attributes().getInode();
      LOG.warn("inode {} has lost its name or bytes after it was closed", inode);
      queue.losses().add(inode);
      queue.losses().add(creation.asked().getParent());
    }
    if (copy == null) {
      sent.complete(null);
    } else {
      // While it waits for its rescue, the copy counts against the limits of closed files.
      CompletableFuture<?> _ =
          queue.copies().end(copy, how != Flushed.RECEIVED).thenRun(() -> sent.complete(null));
    }
  }

  /** Waits until the master has all changes, and the members the bytes of all closed files. */
  void awaitAll() throws Outcome {
    if (queue != null) {
      master.awaitChanges(true);
      OperationLog.phase("content");
      if (!master.threads().waits().awaitCluster(queue.allStored(), master.leftNs())) {
        throw new Outcome(ErrorCode.TIMED_OUT, "the bytes of closed files are not sent yet");
      }
    }
  }

  /** As {@link #awaitAll}, for the end of the mount, which has more to do in its time. */
  void awaitAllBriefly() {
    if (queue != null) {
      CompletableFuture<Void> all =
          CompletableFuture.allOf(queue.beforeRequest(false), queue.allStored());
      if (!master.threads().waits().await(all, END_NS)) {
        LOG.warn("gave up writing back the last changes: the time is over");
      }
    }
  }

  /** A program has synced this inode, and may commit with one of its next changes. */
  void onSynced(long inode) {
    if (queue != null) {
      queue.onSynced(inode);
      names.shortcuts().onSynced(inode);
    }
  }

  /** A number that rises with each loss. */
  long losses() {
    return queue == null ? 0 : queue.losses().count();
  }

  /** See {@link ChangeQueue#checkMayRemove}. */
  void checkMayRemove() throws Outcome {
    if (queue != null) {
      queue.checkMayRemove();
    }
  }

  /** Whether {@link #checkNotLost} may fail for any inode. */
  boolean hasLosses() {
    return queue != null && !queue.losses().isEmpty();
  }

  /**
   * Fails once if the last changes of a directory or file, or the bytes of a closed one, are lost.
   */
  void checkNotLost(long inode) throws Outcome {
    report(inode, UnreportedLosses.Occasion.USE);
  }

  /** The same for fsync(2), which fails once, too. */
  void checkNotLostAtFsync(long inode) throws Outcome {
    report(inode, UnreportedLosses.Occasion.FSYNC);
    if (contents.lostWrites().end(inode) != null) {
      throw new Outcome(ErrorCode.IO_ERROR, "the last changes of inode " + inode + " may be lost");
    }
  }

  /** An fsync of this file fails anyway, so it also reports the lost changes. */
  void onFsyncFailed(long inode) {
    if (queue != null && !master.threads().waits().isGivenUp()) {
      queue.losses().take(inode, UnreportedLosses.Occasion.FSYNC);
    }
  }

  private void report(long inode, UnreportedLosses.Occasion occasion) throws Outcome {
    if (queue != null && queue.losses().take(inode, occasion)) {
      throw new Outcome(ErrorCode.IO_ERROR, "the last changes of inode " + inode + " are lost");
    }
  }
}
