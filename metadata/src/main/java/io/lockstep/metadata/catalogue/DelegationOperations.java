package io.lockstep.metadata.catalogue;

import com.google.protobuf.ByteString;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.FeatureLevel;
import io.lockstep.core.Limits;
import io.lockstep.metadata.catalogue.Delegations.Account;
import io.lockstep.metadata.kv.KvReader;
import io.lockstep.metadata.kv.KvTransaction;
import io.lockstep.metadata.kv.StoredLevel;
import io.lockstep.metadata.namespace.Namespace;
import io.lockstep.metadata.namespace.Stamp;
import io.lockstep.metadata.namespace.Touched;
import io.lockstep.wire.Convert;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.ApplyChanges;
import io.lockstep.wire.message.ApplyChangesReply;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.Delegate;
import io.lockstep.wire.message.DelegateReply;
import io.lockstep.wire.message.Delegation;
import io.lockstep.wire.message.FileType;
import io.lockstep.wire.message.LogOperation;
import io.lockstep.wire.message.RemoveEntry;
import io.lockstep.wire.message.RenameEntry;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.SessionRecord;
import io.lockstep.wire.message.SetRecord;
import io.lockstep.wire.posix.ChangeTimes;
import io.lockstep.wire.posix.Inodes;
import java.util.ArrayList;
import java.util.List;

/**
 * Executes what the log says about delegations (P18): grants them, keeps other sessions out, and
 * executes the changes that their holders have answered. It trusts no mount: each change must be
 * inside the session's delegations, and passes the same checks as any other. Immutable.
 */
final class DelegationOperations {
  /** How many numbers are reserved at once. */
  static final int INODES = 4096;

  /** The end of a session ends all of them in one entry. A mount keeps fewer. */
  private static final int DELEGATIONS_MAX = 16_384;

  private static final int CHANGES_MAX = 512;

  private final Namespace namespace;

  DelegationOperations(Namespace namespace) {
    this.namespace = namespace;
  }

  /**
   * The delegations that must be given back before a session's mutation is executed. A directory
   * loses its name only if nobody holds it: its holder may be creating an entry at this moment.
   */
  List<Delegation> inTheWay(KvReader state, long session, Request mutation) {
    Touched touched = namespace.touching(state, mutation);
    List<Delegation> found = new ArrayList<>();
    for (long directory : touched.directories()) {
      Delegation held = Delegations.of(state, directory);
      if (held != null && (held.getSession() != session || directory == touched.removed())) {
        found.add(held);
      }
    }
    return found;
  }

  /**
   * A change has passed the delegations of courtesy states. No late change may remove the entries
   * that it has made (P32). Below feature level 7, it ends those delegations, unless it has only
   * read.
   */
  void onPassed(KvTransaction state, List<Delegation> passed, Request change, Reply reply) {
    if (passed.isEmpty()) {
      return;
    }
    if (SkippedChanges.coversWriters(state)) {
      noteEntries(state, change);
      return;
    }
    boolean found = change.hasCreateInode() && !reply.getCreateInode().getCreated();
    if (Replies.isOk(reply) && !found && !change.hasMarkRead()) {
      for (Delegation each : passed) {
        Delegations.giveBack(state, each.getSession(), each.getDirectory(), each.getId());
      }
    } else if (found && SeenNames.coversReaders(state)) {
      noteEntries(state, change);
    }
  }

  private void noteEntries(KvTransaction state, Request change) {
    switch (change.getBodyCase()) {
      case CREATE_INODE ->
          note(state, change.getCreateInode().getParent(), change.getCreateInode().getName());
      case LINK_INODE ->
          note(state, change.getLinkInode().getNewParent(), change.getLinkInode().getNewName());
      case RENAME_ENTRY -> {
        RenameEntry rename = change.getRenameEntry();
        note(state, rename.getParent(), rename.getName());
        note(state, rename.getNewParent(), rename.getNewName());
      }
      default -> {}
    }
  }

  private void note(KvTransaction state, long directory, ByteString name) {
    Attributes entry = namespace.entry(state, directory, name);
    if (entry != null) {
      SeenNames.note(state, directory, entry.getInode());
    }
  }

  Reply delegate(KvTransaction state, LogOperation operation) {
    long session = operation.getSession();
    Delegate asked = operation.getMutation().getDelegate();
    if (asked.getAlsoCount() > Limits.DELEGATE_ALSO_MAX) {
      return Replies.failure(
          ErrorCode.BAD_REQUEST,
          asked.getAlsoCount()
              + " more directories, expected "
              + Limits.DELEGATE_ALSO_MAX
              + " at most");
    }
    // Late changes must not pass under a new delegation where their own has ended.
    boolean late = new Catalogue(state).session(session).getLate();
    if (late || !tryGrant(state, session, asked.getDirectory(), asked.getId())) {
      return Replies.failure(
          ErrorCode.RESOURCE_BUSY, "directory " + asked.getDirectory() + " is not delegated now");
    }
    DelegateReply.Builder granted = DelegateReply.newBuilder().setSet(operation.getSet());
    for (long directory : asked.getAlsoList()) {
      if (tryGrant(state, session, directory, asked.getId())) {
        granted.addAlso(directory);
      }
    }
    Account account = Delegations.account(state, session);
    if (account.nextInode() == account.endInode()) {
      long first = namespace.nextInode(state);
      namespace.skipInodes(state, INODES);
      account = account.withInodes(first, first + INODES);
      Delegations.put(state, session, account);
    }
    granted.setFirstInode(account.nextInode()).setEndInode(account.endInode());
    return Reply.newBuilder().setDelegate(granted).build();
  }

  private boolean tryGrant(KvTransaction state, long session, long inode, long id) {
    Attributes directory = namespace.attributes(state, inode);
    Delegation held = Delegations.of(state, inode);
    boolean free =
        directory != null
            && directory.getType() == FileType.DIRECTORY
            && directory.getNlink() > 0
            && (held == null || held.getSession() == session)
            && Delegations.account(state, session).count() < DELEGATIONS_MAX;
    if (free) {
      Delegations.grant(state, session, inode, id);
    }
    return free;
  }

  /** Executes the changes in order, up to the first that is refused and not skipped. */
  Reply apply(KvTransaction state, LogOperation operation) {
    List<ApplyChanges.Change> changes = operation.getMutation().getApplyChanges().getChangesList();
    if (changes.size() > CHANGES_MAX) {
      return Replies.failure(
          ErrorCode.BAD_REQUEST, changes.size() + " changes, expected " + CHANGES_MAX + " at most");
    }
    SessionRecord sender = new Catalogue(state).session(operation.getSession());
    boolean late = sender.getLate();
    ApplyChangesReply.Builder reply = ApplyChangesReply.newBuilder();
    SkippedChanges skipped =
        late && SeenNames.coversReaders(state)
            ? new SkippedChanges(namespace, state, sender, reply)
            : null;
    for (int index = 0; index < changes.size(); index++) {
      ApplyChanges.Change change = changes.get(index);
      if (skipped != null && skipped.trySkip(index, change)) {
        continue;
      }
      ErrorCode code =
          late && change.hasRemoveEntry()
              ? removeLate(state, operation, change)
              : apply(state, operation, change);
      if (!code.isOk() && (skipped == null || !skipped.trySkipRefused(index, change))) {
        return Replies.failure(
            ErrorCode.BAD_REQUEST,
            "change "
                + index
                + " of "
                + changes.size()
                + " ("
                + change.getBodyCase()
                + ") is refused: "
                + code);
      }
    }
    return Reply.newBuilder()
        .setApplyChanges(
            reply.addAllMade(Delegations.made(operation.getMutation().getApplyChanges())))
        .build();
  }

  /** Below feature level 5, the removal of a noted file is refused, with all that follows. */
  private ErrorCode removeLate(
      KvTransaction state, LogOperation operation, ApplyChanges.Change change) {
    RemoveEntry removal = change.getRemoveEntry();
    Attributes file = namespace.entry(state, removal.getParent(), removal.getName());
    if (file != null && SeenNames.isNoted(state, removal.getParent(), file.getInode())) {
      return ErrorCode.CONFLICT;
    }
    ErrorCode code = apply(state, operation, change);
    if (file != null) {
      namespace.noteLateRemoval(state, file.getInode(), operation.getSession());
    }
    return code;
  }

  /**
   * A reclaiming session has sent all changes from before, and gives back what it has inherited.
   */
  private static void onCaughtUp(KvTransaction state, SessionRecord reclaimer) {
    if (reclaimer.getLate()) {
      Delegations.forget(state, reclaimer.getSession());
      Catalogue.put(state, reclaimer.toBuilder().clearLate().clearDropped().build());
    }
  }

  private ErrorCode apply(KvTransaction state, LogOperation operation, ApplyChanges.Change change) {
    long session = operation.getSession();
    Request.Builder request = Request.newBuilder();
    switch (change.getBodyCase()) {
      case GIVE_BACK -> {
        Delegations.giveBack(
            state, session, change.getGiveBack().getDirectory(), change.getGiveBack().getId());
        return ErrorCode.OK;
      }
      case CAUGHT_UP -> {
        onCaughtUp(state, new Catalogue(state).session(session));
        return ErrorCode.OK;
      }
      case CREATE_INODE -> request.setCreateInode(change.getCreateInode());
      case REMOVE_ENTRY -> request.setRemoveEntry(change.getRemoveEntry());
      case SET_ATTRIBUTES -> request.setSetAttributes(change.getSetAttributes());
      case SET_XATTR -> request.setSetXattr(change.getSetXattr());
      case REMOVE_XATTR -> request.setRemoveXattr(change.getRemoveXattr());
      case BODY_NOT_SET -> {}
    }
    Request mutation = request.build();
    Touched touched = namespace.touching(state, mutation);
    if (!holdsAll(state, session, touched) || !isAllowed(state, session, change)) {
      return ErrorCode.NOT_PERMITTED;
    }
    Stamp stamp =
        new Stamp(
            timeOf(state, operation, change),
            Delegations.setOf(change, operation.getSet()),
            change.getInode(),
            operation.getWallTimeNs());
    ErrorCode code = Replies.code(namespace.apply(state, mutation, stamp));
    if (code.isOk() && change.hasCreateInode()) {
      onCreated(state, session, change);
    } else if (code.isOk() && touched.removed() != 0) {
      Delegations.giveBack(state, session, touched.removed(), Long.MAX_VALUE);
    }
    return code;
  }

  /**
   * The report of a later write may overtake a queued chmod, which then leaves the ctime (P27). A
   * reclaiming session's chmod must move it, because other mounts may have seen it with the former
   * mode. From feature level 5 on, each late change is dated by its arrival.
   */
  private long timeOf(KvReader state, LogOperation operation, ApplyChanges.Change change) {
    boolean ofReclaimer = new Catalogue(state).session(operation.getSession()).getLate();
    if (ofReclaimer && StoredLevel.of(state) >= FeatureLevel.FIFTH) {
      return operation.getWallTimeNs();
    }
    Attributes file =
        Inodes.changedBy(change) != 0 && StoredLevel.of(state) >= FeatureLevel.FOURTH
            ? namespace.attributes(state, Inodes.changedBy(change))
            : null;
    if (file == null || file.getType() != FileType.REGULAR) {
      return change.getWallTimeNs();
    }
    long ctimeNs = Convert.nanos(file.getCtime());

    return ofReclaimer || ChangeTimes.isInFuture(ctimeNs, operation.getWallTimeNs())
        ? change.getWallTimeNs()
        : Math.max(change.getWallTimeNs(), ctimeNs);
  }

  private static boolean holdsAll(KvReader state, long session, Touched touched) {
    for (long directory : touched.directories()) {
      Delegation held = Delegations.of(state, directory);
      if (held == null || held.getSession() != session) {
        return false;
      }
    }
    return !touched.directories().isEmpty();
  }

  private static boolean isAllowed(KvReader state, long session, ApplyChanges.Change change) {
    if (!change.hasCreateInode()) {
      return !change.getSetAttributes().hasSize() && !change.getSetAttributes().hasToken();
    }
    Account account = Delegations.account(state, session);
    return account.hasReserved(change.getInode())
        && account.count() < DELEGATIONS_MAX
        && !change.getCreateInode().getExistingOk()
        && (change.getSet() == 0 || isOwnSet(new Catalogue(state), session, change.getSet()));
  }

  private static boolean isOwnSet(Catalogue catalogue, long session, long id) {
    SetRecord set = catalogue.set(id);
    return set != null && set.getVolume() == catalogue.session(session).getVolume();
  }

  /** Numbers rise, so none is used twice (P15). A new directory is delegated to its maker. */
  private static void onCreated(KvTransaction state, long session, ApplyChanges.Change change) {
    Account account = Delegations.account(state, session);
    Delegations.put(state, session, account.withInodes(change.getInode() + 1, account.endInode()));
    if (change.getCreateInode().getType() == FileType.DIRECTORY) {
      Delegations.grant(state, session, change.getInode(), change.getDelegation());
    }
  }
}
