package io.lockstep.metadata.server.names;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.lockstep.core.ErrorCode;
import io.lockstep.lockd.server.Lockd;
import io.lockstep.metadata.catalogue.Delegations;
import io.lockstep.metadata.kv.KvReader;
import io.lockstep.metadata.kv.KvStore;
import io.lockstep.metadata.namespace.Accounts;
import io.lockstep.metadata.namespace.Namespace;
import io.lockstep.metadata.server.context.MasterContext;
import io.lockstep.metadata.server.room.RoomGate;
import io.lockstep.metadata.server.sessions.DelegationRecalls;
import io.lockstep.metadata.server.sessions.OpenTable;
import io.lockstep.metadata.server.sessions.Sessions;
import io.lockstep.metadata.server.snapshots.SnapshotReads;
import io.lockstep.wire.Replies;
import io.lockstep.wire.Responder;
import io.lockstep.wire.message.ApplyChanges;
import io.lockstep.wire.message.ApplyChangesReply;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.CreateInodeReply;
import io.lockstep.wire.message.Delegate;
import io.lockstep.wire.message.DelegateReply;
import io.lockstep.wire.message.FileType;
import io.lockstep.wire.message.LogEntry;
import io.lockstep.wire.message.LogOperation;
import io.lockstep.wire.message.NamesGrant;
import io.lockstep.wire.message.RefreshInodes;
import io.lockstep.wire.message.RenameEntryReply;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;

/**
 * Takes changes of the namespace from the request through the log to the answer.
 *
 * <p>A change is executed first. Then other sessions give back their leases on its directories.
 * Then it is answered (P14). A repeat of the request waits for the same answer. It is not submitted
 * again, because its directories would then be read from a later state.
 *
 * <p>The log refuses a change in a directory that is delegated to another session. The delegation
 * is then recalled, and the change submitted again (P18).
 *
 * <p>Guarded by its own lock, but for {@link #touched}, which is confined to the log's updater
 * thread.
 */
public final class Mutations {
  /** Longer than a lease lives: by then every holder has released it or its session has ended. */
  private static final long NAMES_NS = TimeUnit.SECONDS.toNanos(30);

  private static final int REPEATS_MAX = 16;

  record Id(long session, long sequence) {}

  private final MasterContext ports;
  private final Namespace namespace;
  private final Sessions sessions;
  private final OpenTable openTable;
  private final DelegationRecalls delegations;
  private final Lockd lockd;
  private final LongSupplier lockdTerm;
  private final RoomGate room;
  private final Object lock = new Object();

  @GuardedBy("lock")
  private final Map<Id, List<Responder>> answering = new HashMap<>();

  private final PendingNames pending = new PendingNames();

  /** Those of {@link #answering} that have changed names. */
  @GuardedBy("lock")
  private final Map<Id, PendingNames.Change> executed = new HashMap<>();

  /** By directory: how many executed changes have yet to recall its leases. */
  @GuardedBy("lock")
  private final Map<Long, Integer> unrecalled = new HashMap<>();

  /** The directories that each mutation of the last executed entry touched. */
  private Map<Id, Set<Long>> touched = Map.of();

  public Mutations(
      MasterContext ports,
      Namespace namespace,
      Sessions sessions,
      OpenTable openTable,
      DelegationRecalls delegations,
      Lockd lockd,
      LongSupplier lockdTerm,
      RoomGate room) {
    this.ports = ports;
    this.namespace = namespace;
    this.sessions = sessions;
    this.openTable = openTable;
    this.delegations = delegations;
    this.lockd = lockd;
    this.lockdTerm = lockdTerm;
    this.room = room;
  }

  /** Called on any thread. */
  public void onRequest(Request request, Responder responder) {
    onRequest(request, 0, responder);
  }

  /** The same, with the set for a segment that the request adds. */
  public void onRequest(Request request, long set, Responder responder) {
    Id id = new Id(request.getSession(), request.getSequence());
    if (id.session == 0 || id.sequence == 0) {
      responder.fail(ErrorCode.BAD_REQUEST, "a change needs a session and a sequence number");
      return;
    }
    if (isRepeat(id, inOrder(request, responder))) {
      return;
    }
    if (request.getCreateInode().getOpen() && !openTable.hasRoom(id.session) && isNew(id)) {
      answer(id, OpenTable.FULL);
      return;
    }
    if (room.refuses(request)) {
      answer(id, RoomGate.REFUSAL);
      return;
    }
    List<Long> inherited =
        request.hasApplyChanges() && sessions.isReclaimer(id.session)
            ? ports.read(state -> Delegations.inherited(state, id.session))
            : null;
    if (inherited != null && !inherited.isEmpty()) {
      // Other mounts have read these directories while they belonged to a courtesy state (P32).
      lockd.recallNames(id.session, inherited, NAMES_NS, code -> onRecalled(id, request, code));
      return;
    }
    if (!request.hasDelegate()) {
      submit(id, request, set);
      return;
    }
    delegations.admit(
        id.session,
        request.getDelegate(),
        admitted -> {
          // A delegation would take the whole directory from a mount that is reading it.
          if (admitted != null
              && openTable.hasRoom(id.session)
              && !lockd.isReadElsewhere(id.session, admitted.getDirectory())) {
            Delegate.Builder unread = admitted.toBuilder().clearAlso();
            admitted.getAlsoList().stream()
                .filter(directory -> !lockd.isReadElsewhere(id.session, directory))
                .forEach(unread::addAlso);
            submit(id, request.toBuilder().setDelegate(unread).build());
          } else {
            answer(id, Replies.failure(ErrorCode.RESOURCE_BUSY, "it is not delegated now"));
          }
        });
  }

  private boolean isNew(Id id) {
    return Boolean.FALSE.equals(
        ports.catalogue(catalogue -> catalogue.hasAnswer(id.session, id.sequence)));
  }

  /** A responder whose answer shows no name before all mounts would show it. */
  public Responder inOrder(Request request, Responder responder) {
    return SnapshotReads.serves(request) ? responder : pending.inOrder(request, responder);
  }

  private void submit(Id id, Request request) {
    submit(id, request, 0);
  }

  private void submit(Id id, Request request, long set) {
    LogOperation.Builder operation =
        LogOperation.newBuilder()
            .setSet(set)
            .setSession(id.session)
            .setSequence(id.sequence)
            .setLowWater(request.getLowWater())
            .setWallTimeNs(request.getAfterTimeNs())
            .setMutation(
                request.toBuilder()
                    .clearCall()
                    .clearSession()
                    .clearSequence()
                    .clearLowWater()
                    .clearTimeoutMs()
                    .clearAfterTimeNs()
                    .clearNamesLease()
                    .clearFoundNamesLease()
                    .clearFileLease()
                    .clearFileLeaseMode());
    if (request.hasCreateInode()) {
      operation.setSet(sessions.setForCreate(id.session));
    } else if (request.hasDelegate() || request.hasApplyChanges()) {
      operation.setSet(sessions.firstSet(id.session));
    }
    long linked = request.getLinkInode().getInode();
    if (linked == 0) {
      ports.submit(operation, reply -> onDone(id, request, reply));
    } else if (openTable.tryBeginLink(linked)) {
      ports.submit(
          operation,
          reply -> {
            openTable.endLink(linked);
            onDone(id, request, reply);
          });
    } else {
      answer(id, Replies.failure(ErrorCode.BUSY, "inode " + linked + " is being deleted"));
    }
  }

  private boolean isRepeat(Id id, Responder responder) {
    Responder surplus = null;
    synchronized (lock) {
      List<Responder> first = answering.get(id);
      if (first == null) {
        List<Responder> waiting = new ArrayList<>();
        waiting.add(responder);
        answering.put(id, waiting);
        return false;
      }
      first.add(responder);
      surplus = first.size() > REPEATS_MAX ? first.removeFirst() : null;
    }
    if (surplus != null) {
      surplus.fail(ErrorCode.BUSY, "the request was repeated too often");
    }
    return true;
  }

  // ---- executed

  /** Called on the updater thread, before queries can read what the entry has changed. */
  public void onExecuted(LogEntry entry, List<Reply> replies) {
    synchronized (lock) {
      for (int i = 0; i < replies.size(); i++) {
        LogOperation operation = entry.getOperations(i);
        Id id = new Id(operation.getSession(), operation.getSequence());
        if (answering.containsKey(id)
            && PendingNames.hasChanged(operation.getMutation(), replies.get(i))) {
          executed.computeIfAbsent(id, _ -> pending.begin(operation.getMutation()));
        }
      }
    }
  }

  /** Called on the updater thread, before the mutations of the entry are answered. */
  public void onApplied(LogEntry entry, List<Reply> replies) {
    touched = Map.of();
    Map<Id, Set<Long>> found = new HashMap<>();
    try (KvStore.Snapshot after = ports.pin()) {
      for (int i = 0; i < replies.size() && after != null; i++) {
        LogOperation operation = entry.getOperations(i);
        if (operation.hasMutation() && Replies.isOk(replies.get(i))) {
          Set<Long> directories = namespace.touched(after, operation.getMutation(), replies.get(i));
          found.put(new Id(operation.getSession(), operation.getSequence()), directories);
        }
      }
    }
    addMoves(entry, replies, found);
    touched = found;
  }

  /**
   * Adds the directories of files that moved within one log entry. A change of a file's attributes
   * or names concerns every directory in which the file had a name during the entry.
   */
  static void addMoves(LogEntry entry, List<Reply> replies, Map<Id, Set<Long>> found) {
    Map<Long, Set<Long>> moves = new HashMap<>();
    for (int i = 0; i < replies.size(); i++) {
      Request mutation = entry.getOperations(i).getMutation();
      for (long moved : moved(mutation, replies.get(i))) {
        moves.computeIfAbsent(moved, _ -> new HashSet<>()).addAll(placesOf(mutation));
      }
    }
    moves.remove(0L);
    for (int i = 0; i < replies.size() && !moves.isEmpty(); i++) {
      LogOperation operation = entry.getOperations(i);
      Set<Long> directories = found.get(new Id(operation.getSession(), operation.getSequence()));
      if (directories != null) {
        Set<Long> all = new LinkedHashSet<>(directories);
        all.addAll(moves.getOrDefault(changed(operation.getMutation()), Set.of()));
        for (long file : moved(operation.getMutation(), replies.get(i))) {
          all.addAll(moves.getOrDefault(file, Set.of()));
        }
        found.put(new Id(operation.getSession(), operation.getSequence()), all);
      }
    }
  }

  /** The inodes that gained or lost a name; 0 stands for none. */
  private static Set<Long> moved(Request mutation, Reply reply) {
    return switch (mutation.getBodyCase()) {
      case RENAME_ENTRY -> {
        RenameEntryReply renamed = reply.getRenameEntry();
        yield new HashSet<>(
            List.of(renamed.getMoved().getInode(), renamed.getReplaced().getInode()));
      }
      case REMOVE_ENTRY -> Set.of(reply.getRemoveEntry().getAttributes().getInode());
      case LINK_INODE -> Set.of(mutation.getLinkInode().getInode());
      default -> Set.of();
    };
  }

  private static Set<Long> placesOf(Request mutation) {
    return switch (mutation.getBodyCase()) {
      case RENAME_ENTRY ->
          new HashSet<>(
              List.of(
                  mutation.getRenameEntry().getParent(), mutation.getRenameEntry().getNewParent()));
      case REMOVE_ENTRY -> Set.of(mutation.getRemoveEntry().getParent());
      default -> Set.of(mutation.getLinkInode().getNewParent());
    };
  }

  /** The inode whose attributes a mutation changes by its id; 0 = none. */
  private static long changed(Request mutation) {
    return switch (mutation.getBodyCase()) {
      case SET_ATTRIBUTES -> mutation.getSetAttributes().getInode();
      case SET_XATTR -> mutation.getSetXattr().getInode();
      case REMOVE_XATTR -> mutation.getRemoveXattr().getInode();
      default -> 0;
    };
  }

  /** Called on the updater thread if the mutation was executed. */
  private void onDone(Id id, Request request, Reply reply) {
    if (reply.getInTheWayCount() > 0) {
      delegations.recall(reply.getInTheWayList(), NAMES_NS, code -> onRecalled(id, request, code));
    } else if (!Replies.isOk(reply)) {
      answer(id, reply);
    } else if (request.hasDelegate()) {
      onDelegated(id, request.getDelegate().getDirectory(), reply.getDelegate().toBuilder());
    } else if (request.hasApplyChanges()) {
      onChangesApplied(id, request.getApplyChanges(), reply.getApplyChanges());
    } else {
      onChanged(id, request, reply);
    }
  }

  private void onRecalled(Id id, Request request, ErrorCode code) {
    if (code.isOk()) {
      submit(id, request);
    } else {
      answer(id, Replies.failure(code, "another mount has yet to send its changes"));
    }
  }

  /**
   * Other sessions drop what they know of the directory before its holder changes it. The holder's
   * own cache may miss a change whose recall is still under way, or was lost with a former lockd.
   */
  private void onDelegated(Id id, long directory, DelegateReply.Builder granted) {
    Set<Long> directories = new LinkedHashSet<>(granted.getAlsoList());
    directories.add(directory);
    synchronized (lock) {
      granted.setRecallPending(!Collections.disjoint(unrecalled.keySet(), directories));
    }
    lockd.recallNames(
        id.session,
        directories,
        NAMES_NS,
        code -> {
          granted.setLockdTerm(lockdTerm.getAsLong()).setCurrentSet(currentSet(id));
          answer(id, unlessLeased(code, Reply.newBuilder().setDelegate(granted).build()));
        });
  }

  /** No other session has used these directories, so there is nothing to recall. */
  private void onChangesApplied(Id id, ApplyChanges asked, ApplyChangesReply logged) {
    if (!logged.getMadeList().equals(Delegations.made(asked))) {
      // The log has repeated an answer, and checked nothing of this request.
      answer(id, Replies.failure(ErrorCode.BAD_REQUEST, "its sequence is that of another request"));
      return;
    }
    ApplyChanges changes = Delegations.executed(asked, logged);
    for (ApplyChanges.Change change : changes.getChangesList()) {
      if (change.getCreateInode().getOpen()) {
        openTable.tryOpenCreated(id.session, change.getInode());
      }
    }
    if (changes.getChangesList().stream()
        .anyMatch(change ->
            change.hasGiveBack()
                || change.hasCaughtUp()
                || change.getRemoveEntry().getDirectory())) {
      delegations.onGivenBack();
    }
    ChangeLeases.ask(
        lockd,
        id.session,
        sessions.firstSet(id.session),
        changes,
        leases ->
            delegations.mayHold(
                id.session,
                may ->
                    answer(
                        id,
                        Reply.newBuilder()
                            .setApplyChanges(
                                leases
                                    .mergeFrom(logged)
                                    .clearMade()
                                    .setGiveAllBack(!may || !openTable.hasRoom(id.session))
                                    .setCurrentSet(currentSet(id)))
                            .build())));
  }

  /** 0 for the first set of the volume, which a change need not name. */
  private long currentSet(Id id) {
    long set = sessions.setForCreate(id.session);
    return set == sessions.firstSet(id.session) ? 0 : set;
  }

  private void onChanged(Id id, Request request, Reply reply) {
    CreateInodeReply created = reply.getCreateInode();
    if (request.getCreateInode().getOpen()
        && !openTable.tryOpenCreated(id.session, created.getAttributes().getInode())) {
      answer(
          id,
          Replies.failure(
              ErrorCode.STALE_HANDLE,
              "inode " + created.getAttributes().getInode() + " is gone already"));
      return;
    }
    Set<Long> directories = isLeasedResize(request) ? Set.of() : touched.getOrDefault(id, Set.of());
    countUnrecalled(directories, 1);
    Attributes made =
        created.getCreated() ? created.getAttributes() : Attributes.getDefaultInstance();
    Reply full = withNames(request, reply);
    LeaseWithAnswer.ask(
        lockd,
        request,
        made,
        lease -> {
          Reply last = lease.hasAttributes() ? full.toBuilder().setFileLease(lease).build() : full;
          lockd.recallEntries(
              id.session,
              directories,
              EntryChanges.of(request, reply),
              NAMES_NS,
              code -> {
                // BUSY has recalled nothing. After other failures the session or the term ends.
                countUnrecalled(directories, code == ErrorCode.BUSY ? 0 : -1);
                answer(id, unlessLeased(code, last));
              });
        });
  }

  /** As with a write, the grant of the lease has taken the file out of all other caches (P42). */
  private static boolean isLeasedResize(Request request) {
    return request.getSetAttributes().hasSize() && request.getSetAttributes().hasToken();
  }

  private static Reply unlessLeased(ErrorCode recall, Reply reply) {
    return recall.isOk() ? reply : Replies.failure(recall, "names are leased");
  }

  private void countUnrecalled(Set<Long> directories, int more) {
    synchronized (lock) {
      for (long directory : directories) {
        unrecalled.merge(
            directory, more, (before, added) -> before + added == 0 ? null : before + added);
      }
    }
  }

  private void answer(Id id, Reply reply) {
    List<Responder> all;
    PendingNames.Change change;
    synchronized (lock) {
      all = answering.remove(id);
      change = executed.remove(id);
    }
    all.forEach(responder -> responder.reply(reply));
    if (change != null) {
      pending.end(change);
    }
  }

  // ---- what rides along

  private Reply withNames(Request request, Reply reply) {
    NamesGrant.Builder grant = NamesGrant.newBuilder();
    CreateInodeReply created = reply.getCreateInode();
    long made =
        created.getCreated() && request.getCreateInode().getType() == FileType.DIRECTORY
            ? created.getAttributes().getInode()
            : 0;
    grant.setFound(lockd.tryGrantNames(request.getSession(), made, request.getFoundNamesLease()));
    Reply.Builder full = reply.toBuilder();
    try (KvStore.Snapshot after = ports.pin()) {
      if (after == null) {
        return reply;
      }
      for (long directory : entriesChangedBy(request)) {
        Attributes attributes = namespace.shown(after, directory);
        if (attributes != null) {
          grant.addDirectories(attributes);
        }
      }
      if (request.hasRefreshInodes()) {
        maybeAddAccounts(after, request, full);
      }
      // After a repeated request, another session may hold the directory by now.
      boolean leased = grant.getFound() && Delegations.of(after, made) == null;
      Attributes now = leased ? namespace.shown(after, made) : null;
      if (now != null) {
        // These attributes were read after the lease was granted.
        full.getCreateInodeBuilder().setAttributes(now);
        grant.setFoundEmpty(namespace.isEmpty(after, made));
      } else {
        grant.setFound(false);
      }
    }
    grant.setHeldElsewhere(isHeldElsewhere(request.getSession(), reply));
    return full.setNames(grant).build();
  }

  /** Another mount, or a walk, may have moved the files to other accounts meanwhile (P50). */
  private void maybeAddAccounts(KvReader state, Request report, Reply.Builder reply) {
    Accounts accounts = new Accounts(state, sessions.volume(report.getSession()));
    if (accounts.areKept()) {
      List<RefreshInodes.Update> updates = report.getRefreshInodes().getUpdatesList();
      reply.setFileAccounts(
          accounts.ofObjects(updates.stream().map(RefreshInodes.Update::getInode).toList()));
    }
  }

  private static Set<Long> entriesChangedBy(Request request) {
    return switch (request.getBodyCase()) {
      case CREATE_INODE -> Set.of(request.getCreateInode().getParent());
      case REMOVE_ENTRY -> Set.of(request.getRemoveEntry().getParent());
      case LINK_INODE -> Set.of(request.getLinkInode().getNewParent());
      case RENAME_ENTRY -> placesOf(request);
      default -> Set.of();
    };
  }

  /** Whether another session may be changing the file that the answer shows. */
  private boolean isHeldElsewhere(long session, Reply reply) {
    Attributes shown =
        switch (reply.getBodyCase()) {
          case ATTRIBUTES -> reply.getAttributes().getAttributes();
          case RENAME_ENTRY -> reply.getRenameEntry().getMoved();
          case CREATE_INODE -> reply.getCreateInode().getAttributes();
          default -> Attributes.getDefaultInstance();
        };
    return shown.getType() == FileType.REGULAR
        && (new HeldSizes(ports::pin, namespace, lockd).isHeldElsewhere(session, shown)
            || isOutdated(shown));
  }

  /** A repeated request gets the first answer, and the holder may have reported and left since. */
  private boolean isOutdated(Attributes shown) {
    try (KvStore.Snapshot state = ports.pin()) {
      Attributes now = state == null ? null : namespace.attributes(state, shown.getInode());
      return now != null
          && (now.getSize() != shown.getSize() || !now.getMtime().equals(shown.getMtime()));
    }
  }
}
