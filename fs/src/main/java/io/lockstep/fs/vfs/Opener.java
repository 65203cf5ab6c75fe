package io.lockstep.fs.vfs;

import com.google.protobuf.ByteString;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.fs.behind.Backlog;
import io.lockstep.fs.calls.Contents;
import io.lockstep.fs.calls.MasterCalls;
import io.lockstep.fs.calls.OperationLog;
import io.lockstep.fs.handles.OpenInodes;
import io.lockstep.fs.snapshots.SnapshotTree;
import io.lockstep.fs.vfs.OpenPrograms.Claim;
import io.lockstep.replication.client.FileContent;
import io.lockstep.replication.leases.LeaseProposal;
import io.lockstep.replication.writes.Descriptor;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.Caller;
import io.lockstep.wire.message.CreateInode;
import io.lockstep.wire.message.FileType;
import io.lockstep.wire.message.KeptHandle;
import io.lockstep.wire.message.LeaseGrant;
import io.lockstep.wire.message.LeaseMode;
import io.lockstep.wire.message.OpenInode;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.posix.InodeFlags;
import io.lockstep.wire.posix.Inodes;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Creates and opens regular files: counts their descriptors, tells the master of the first one, and
 * takes the lease that comes with its answer. Immutable.
 */
final class Opener {
  /** The first pause between tries to create. Each pause is twice as long as the one before. */
  private static final long TAKEN_PAUSE_MIN_NS = TimeUnit.MILLISECONDS.toNanos(1);

  private static final long TAKEN_PAUSE_MAX_NS = TimeUnit.MILLISECONDS.toNanos(50);

  /** The master hears that a program has ended with the next renewal, which may be lost once. */
  private static final long TEXT_BUSY_NS = TimeUnit.MILLISECONDS.toNanos(2_500);

  /** The file that {@link #create} made or found. */
  record Opened(Attributes attributes, OpenFile file) {}

  /** The file that the master has made or found, and the lease that was proposed on it, if any. */
  private record Opening(
      Attributes attributes, @Nullable LeaseProposal proposal, LeaseGrant grant) {
    static Opening of(Attributes attributes) {
      return new Opening(attributes, null, LeaseGrant.getDefaultInstance());
    }
  }

  private final MasterCalls master;
  private final Contents contents;
  private final Lookups lookups;
  private final NameChanges changes;
  private final WriteBehind behind;
  private final OpenInodes openInodes;
  private final FilesAhead ahead;
  private final OpenPrograms programs = new OpenPrograms();

  Opener(
      MasterCalls master,
      Contents contents,
      Lookups lookups,
      Names names,
      NameChanges changes,
      WriteBehind behind,
      OpenInodes openInodes) {
    this.master = master;
    this.contents = contents;
    this.lookups = lookups;
    this.changes = changes;
    this.behind = behind;
    this.openInodes = openInodes;
    this.ahead = new FilesAhead(master, contents, names, openInodes);
  }

  OpenFile open(Caller caller, long inode, OpenMode mode) throws Outcome {
    behind.checkNotLost(inode);
    if (!mode.write() && !mode.truncate() && !mode.direct()) {
      ahead.beforeOpen(inode);
    }
    OpenFile file = enter(inode, mode);
    truncateOrLeave(caller, file);
    return file;
  }

  FilesAhead ahead() {
    return ahead;
  }

  OpenPrograms programs() {
    return programs;
  }

  /** See {@link Files#inherit}. */
  OpenFile inherit(long inode, long set, OpenMode mode) throws Outcome {
    if (SnapshotTree.contains(inode)) {
      return enter(inode, mode);
    }
    if (openInodes.enter(inode, master.deadlineNs())) {
      openInodes.registered(inode);
    }
    return openContent(Opening.of(inherited(inode, set)), mode);
  }

  /**
   * Takes over the unsynced writes to a file that an earlier process of the mount has closed (P17).
   * The result is closed, too, and only tells what becomes of them.
   */
  FileContent inheritClosed(KeptHandle noted) throws Outcome {
    FileContent content = contents.open(inherited(noted.getInode(), noted.getSet()));
    try {
      if (noted.getUnsyncedEpoch() != 0) {
        content.setSparesLaterOpens(noted.getSparesLaterOpens());
        content.inheritUnsynced(noted.getUnsyncedEpoch());
      }
      return content;
    } finally {
      content.close(content.newDescriptor(false));
    }
  }

  private static Attributes inherited(long inode, long set) {
    return Attributes.newBuilder().setInode(inode).setSet(set).setType(FileType.REGULAR).build();
  }

  /** See {@link Files#create}. */
  Opened create(CreateInode create, OpenMode mode, Predicate<Attributes> needsKernel)
      throws Outcome {
    Lookups.checkName(create.getName());
    lookups.snapshots().checkName(create.getParent(), create.getName());
    behind.checkNotLost(create.getParent());
    Opened answered = tryCreateBehind(create, mode);
    Opened opened = answered == null ? tryCreate(create, mode, needsKernel) : answered;
    for (long pauseNs = TAKEN_PAUSE_MIN_NS; opened == null; pauseNs *= 2) {
      checkTaker(create.getParent(), create.getName(), pauseNs);
      master.threads().pause(pauseNs);
      opened = tryCreate(create, mode, needsKernel);
    }
    return opened;
  }

  /**
   * Creates a temporary file for the mount itself, which takes no report of a loss from programs.
   */
  OpenFile createOwn(CreateInode temporary) throws Outcome {
    contents.awaitRoom();
    return tryCreate(temporary, OpenMode.READ_WRITE, _ -> false).file();
  }

  /** Null if the master has to be asked. */
  private @Nullable Opened tryCreateBehind(CreateInode create, OpenMode mode) throws Outcome {
    long reports = openInodes.reports();
    Attributes made = behind.tryCreate(create);
    if (made == null) {
      return null;
    }
    OpenFile file =
        openInodes.enterCreated(made.getInode(), reports)
            ? openContent(Opening.of(made), mode)
            : enter(made.getInode(), mode);
    OpenFile.Creation creation = new OpenFile.Creation(made, create, master.clock().nowNs());
    return new Opened(made, file.createdAs(creation));
  }

  /**
   * Handles a name that was free when the kernel looked it up, and now belongs to something that is
   * no regular file. A directory is an error. Anything else only the kernel can follow or open, so
   * ESTALE makes it look the name up again. It does that once in a system call, and passes a second
   * ESTALE on to the application. So ESTALE comes only after several tries, when the name has
   * probably stopped changing.
   */
  private void checkTaker(long parent, ByteString name, long pauseNs) throws Outcome {
    if (pauseNs > TAKEN_PAUSE_MAX_NS) {
      throw new Outcome(ErrorCode.STALE_HANDLE, "the name was taken meanwhile");
    }
    try {
      if (lookups.lookup(parent, name).getType() == FileType.DIRECTORY) {
        throw new Outcome(ErrorCode.IS_DIRECTORY, "a directory took the name");
      }
    } catch (Outcome e) {
      if (e.code() != ErrorCode.NOT_FOUND) {
        throw e;
      }
    }
  }

  /** Null as {@link #createInode}, or if the file that it has found is gone (P32). */
  private @Nullable Opened tryCreate(
      CreateInode create, OpenMode mode, Predicate<Attributes> needsKernel) throws Outcome {
    LeaseProposal proposal = contents.propose(0, LeaseMode.EXCLUSIVE);
    long reports = openInodes.reports();
    InodeAttributes.Moment asked = lookups.inodes().now();
    Reply reply = createInode(create, mode, proposal);
    if (reply == null) {
      return null;
    }
    Attributes attributes = reply.getCreateInode().getAttributes();
    if (reply.getCreateInode().getCreated()) {
      if (openInodes.enterCreated(attributes.getInode(), reports)) {
        Opening opening = new Opening(attributes, proposal, reply.getFileLease());
        return new Opened(attributes, openContent(opening, mode));
      }
      withdraw(proposal);
      return new Opened(attributes, enter(attributes.getInode(), mode));
    }
    withdraw(proposal);
    if (needsKernel.test(attributes)) {
      openInodes.disown(attributes.getInode());
      throw new Outcome(ErrorCode.STALE_HANDLE, "the name was taken meanwhile");
    }
    try {
      OpenFile file = enterExisting(create.getCaller(), attributes, mode);
      return new Opened(asked.showChanged(attributes, reply.getNames().getHeldElsewhere()), file);
    } catch (Outcome e) {
      openInodes.disown(attributes.getInode());
      if (e.code() == ErrorCode.STALE_HANDLE) {
        return null;
      }
      throw e;
    }
  }

  /**
   * Null if the name belongs to something that is no regular file, and the mode is not exclusive.
   */
  private @Nullable Reply createInode(
      CreateInode create, OpenMode mode, @Nullable LeaseProposal proposal) throws Outcome {
    try {
      return changes.send(
          proposing(proposal).setCreateInode(create.toBuilder().setExistingOk(!mode.exclusive())));
    } catch (Outcome e) {
      withdraw(proposal);
      if (e.code() == ErrorCode.EXISTS && !mode.exclusive()) {
        return null;
      }
      throw e;
    }
  }

  private static Request.Builder proposing(@Nullable LeaseProposal proposal) {
    Request.Builder request = Request.newBuilder();
    return proposal == null
        ? request
        : request.setFileLease(proposal.lease()).setFileLeaseMode(proposal.mode());
  }

  private void withdraw(@Nullable LeaseProposal proposal) {
    if (proposal != null) {
      contents.withdraw(proposal);
    }
  }

  private OpenFile enterExisting(Caller caller, Attributes attributes, OpenMode mode)
      throws Outcome {
    PermissionBits.checkOpen(caller, attributes, mode);
    // The inode is registered again. A message of this mount that closed it may have overtaken the
    // registration that came with the answer.
    OpenFile file = enter(attributes.getInode(), mode);
    truncateOrLeave(caller, file);
    return file;
  }

  private void truncateOrLeave(Caller caller, OpenFile file) throws Outcome {
    if (file.mode().truncate()) {
      boolean cut = false;
      try {
        Backlog earlier = master.backlog();
        master.awaitChanges(true);
        earlier.checkNoneDropped();
        OperationLog.phase("content");
        file.content().truncate(0, caller);
        file.descriptor().dropEarlierLoss();
        cut = true;
      } finally {
        if (!cut) {
          leave(file);
        }
      }
    }
  }

  private OpenFile enter(long inode, OpenMode mode) throws Outcome {
    if (SnapshotTree.contains(inode)) {
      FileContent content = lookups.snapshots().open(inode);
      Descriptor descriptor = content.newDescriptor(mode.direct());
      return new OpenFile(inode, 0, content, descriptor, mode.withProgram(false), null);
    }
    Long busySinceNs = null;
    while (true) {
      try (Claim claim = programs.beginOpen(inode, mode)) {
        OpenFile file = openContent(register(inode, mode, claim), mode);
        claim.onOpened(file);
        return file;
      } catch (Outcome e) {
        long nowNs = master.clock().nowNs();
        busySinceNs = busySinceNs == null ? nowNs : busySinceNs;
        if (e.code() != ErrorCode.TEXT_BUSY || nowNs - busySinceNs >= TEXT_BUSY_NS) {
          throw e;
        }
      }
      master.threads().pause(TAKEN_PAUSE_MAX_NS);
    }
  }

  /** Counts a descriptor of the inode and tells the master if it is the first. */
  private Opening register(long inode, OpenMode mode, Claim claim) throws Outcome {
    boolean first = openInodes.enter(inode, master.deadlineNs());
    Opening opening = null;
    boolean unanswered = false;
    try {
      opening = first ? openFirst(inode, mode, claim) : openAgain(inode, mode, claim);
      return opening;
    } catch (Outcome e) {
      unanswered = e.code() == ErrorCode.TIMED_OUT || e.code() == ErrorCode.DISCONNECTED;
      throw e;
    } finally {
      if (first && opening != null) {
        openInodes.registered(inode);
      } else if (first) {
        openInodes.abandon(inode, unanswered);
      } else if (opening == null) {
        openInodes.leave(inode);
      }
    }
  }

  private static LeaseMode leaseFor(OpenMode mode) {
    return mode.write() || mode.truncate() ? LeaseMode.EXCLUSIVE : LeaseMode.SHARED;
  }

  private Opening openFirst(long inode, OpenMode mode, Claim claim) throws Outcome {
    LeaseMode wanted = leaseFor(mode);
    LeaseProposal proposal = contents.propose(inode, wanted);
    boolean opened = false;
    try {
      OpenInode open = claim.request();
      Reply reply =
          master.ask(proposing(proposal).setFileLeaseMode(wanted).setOpenInode(open).build());
      opened = true;
      return new Opening(reply.getAttributes().getAttributes(), proposal, reply.getFileLease());
    } finally {
      if (!opened) {
        withdraw(proposal);
      }
    }
  }

  /** The master must hear of a new writer, or a late unlink could take its file (P32). */
  private Opening openAgain(long inode, OpenMode mode, Claim claim) throws Outcome {
    if (!mode.write() || contents.isWriter(inode)) {
      Attributes known = lookups.attributes(inode);
      if (!claim.needsMaster(known)) {
        return Opening.of(known);
      }
    }
    OpenInode open = claim.request();
    Request.Builder request = Request.newBuilder().setFileLeaseMode(leaseFor(mode));
    return Opening.of(
        master.ask(request.setOpenInode(open).build()).getAttributes().getAttributes());
  }

  private OpenFile openContent(Opening opening, OpenMode mode) throws Outcome {
    Attributes attributes = opening.attributes;
    OpenFile file = null;
    try {
      if (attributes.getType() != FileType.REGULAR) {
        withdraw(opening.proposal);
        throw new Outcome(ErrorCode.INVALID_ARGUMENT, attributes.getType() + " has no content");
      }
      if ((mode.write() || mode.truncate())
          && !InodeFlags.of(attributes).allowWrite(mode.append() && !mode.truncate())) {
        withdraw(opening.proposal);
        throw new Outcome(ErrorCode.PROTECTED, "the file is immutable or append-only");
      }
      FileContent content =
          opening.proposal == null
              ? contents.open(attributes)
              : contents.open(attributes, opening.proposal, opening.grant);
      if (mode.write()) {
        content.onOpenedToWrite();
      }
      file =
          new OpenFile(
              attributes.getInode(),
              attributes.getSet(),
              content,
              content.newDescriptor(mode.direct()),
              mode.withProgram(mode.program() || (mode.write() && Inodes.isExecutable(attributes))),
              null);
      programs.add(file);
      return file;
    } finally {
      if (file == null) {
        openInodes.leave(attributes.getInode());
      }
    }
  }

  Attributes attributes(long inode) throws Outcome {
    return lookups.attributes(inode);
  }

  /**
   * Ends a descriptor. A file that may soon be read stays open at the master until its lease ends,
   * so that reading it needs no message. Compilers and git read what was just written.
   */
  void leave(OpenFile file) {
    long inode = file.inode();
    programs.remove(file);
    boolean stays =
        behind.isYoungAndSmall(file) || (!file.mode().write() && contents.hasLeaseBudget());
    try {
      file.content().close(file.descriptor());
    } finally {
      if (!SnapshotTree.contains(inode)) {
        if (stays) {
          file.content().atLeaseEnd(() -> openInodes.leave(inode));
        } else {
          openInodes.leave(inode);
        }
      }
    }
  }
}
