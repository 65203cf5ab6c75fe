package io.lockstep.metadata.server.names;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Limits;
import io.lockstep.core.coverage.RareBranch;
import io.lockstep.lockd.server.Lockd;
import io.lockstep.lockd.server.Master;
import io.lockstep.metadata.catalogue.Catalogue;
import io.lockstep.metadata.catalogue.Delegations;
import io.lockstep.metadata.catalogue.MissingSets;
import io.lockstep.metadata.kv.KvReader;
import io.lockstep.metadata.kv.KvStore;
import io.lockstep.metadata.namespace.Namespace;
import io.lockstep.metadata.raft.ReplicatedLog;
import io.lockstep.metadata.server.context.QueryThreads;
import io.lockstep.metadata.server.sessions.DelegationRecalls;
import io.lockstep.metadata.server.sessions.OpenTable;
import io.lockstep.metadata.server.snapshots.SnapshotReads;
import io.lockstep.wire.Convert;
import io.lockstep.wire.Replies;
import io.lockstep.wire.Responder;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.AttributesReply;
import io.lockstep.wire.message.Delegation;
import io.lockstep.wire.message.FileType;
import io.lockstep.wire.message.GetAttributes;
import io.lockstep.wire.message.Glimpse;
import io.lockstep.wire.message.LeaseMode;
import io.lockstep.wire.message.NamesGrant;
import io.lockstep.wire.message.NoteWriter;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.SessionRecord;
import io.lockstep.wire.message.SetConfigsReply;
import io.lockstep.wire.message.SetRecord;
import io.lockstep.wire.message.VolumeRecord;
import io.lockstep.wire.posix.Inodes;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Answers queries, each from one pinned state of the store.
 *
 * <p>If a session holds a file exclusively, only that session knows its newest size and times.
 * Before the master tells them to others, it asks lockd to have the holder report them. lockd
 * answers at once if there is no holder. If the log executed anything meanwhile, the state is read
 * again: the holder may have reported and released its lease.
 *
 * <p>If the pinned state shows that a directory of the answer is delegated to another session, that
 * session may have changes that the state lacks. The delegation is recalled, and the query begins
 * again (P18).
 *
 * <p>Guarded by what it uses.
 */
public final class Queries {
  private static final int REPLACEMENTS_MAX = 16;

  /** Takes the place of an answer with names that the log has yet to note as seen (P32). */
  private static final Reply UNNOTED = Replies.failure(ErrorCode.BUSY, "a name is not noted yet");

  private final ReplicatedLog log;
  private final Namespace namespace;
  private final OpenTable openTable;
  private final DelegationRecalls delegations;
  private final Lockd lockd;
  private final AtomicLong applied;
  private final QueryThreads threads;
  private final SnapshotReads snapshots;
  private final LeasedListings listings;
  private final OpensAhead opensAhead;
  private final HeldSizes sizes;
  private final UnloggedSizes glimpses;
  private final ShownNames shown;

  /**
   * @param applied index of the newest state that can be read
   */
  public Queries(
      ReplicatedLog log,
      Namespace namespace,
      OpenTable openTable,
      DelegationRecalls delegations,
      Lockd lockd,
      AtomicLong applied,
      QueryThreads threads) {
    this.log = log;
    this.namespace = namespace;
    this.openTable = openTable;
    this.delegations = delegations;
    this.lockd = lockd;
    this.applied = applied;
    this.threads = threads;
    this.glimpses = new UnloggedSizes(openTable);
    this.shown = new ShownNames(namespace);
    this.snapshots = new SnapshotReads(namespace);
    this.sizes = new HeldSizes(log::snapshot, namespace, lockd);
    this.listings = new LeasedListings(this::read, sizes, applied, threads);
    this.opensAhead = new OpensAhead(log, namespace, openTable, lockd);
  }

  /** Called on any thread. */
  public void onQuery(Request request, Responder responder) {
    if (SnapshotReads.serves(request)) {
      threads.execute(
          request.getSession(),
          () -> responder.reply(read(request)),
          code -> responder.fail(code, "the master cannot answer this now"));
      return;
    }
    execute(new Work(request, responder::reply, Settled.NONE));
  }

  /** Whose size and times the log has got for a query. */
  private enum Settled {
    /** Nobody was asked. */
    NONE,
    /** Those of the file's holder; for a listing, the holders were asked. */
    FILE,
    /** Also those of the tail of a large file. */
    TAIL
  }

  /**
   * One query on its way through the pool. Immutable.
   *
   * @param inode the file that is settled
   * @param replacements how often another file has taken the name meanwhile
   * @param glimpse what the holder has answered instead of a report (P43)
   */
  private record Work(
      Request request,
      Consumer<Reply> then,
      Settled settled,
      long inode,
      int replacements,
      @Nullable Glimpse glimpse) {
    Work(Request request, Consumer<Reply> then, Settled settled) {
      this(request, then, settled, 0, 0, null);
    }

    Work with(Settled next, long file, @Nullable Glimpse answer) {
      return new Work(request, then, next, file, replacements, answer);
    }

    void fail(ErrorCode code, String message) {
      then.accept(Replies.failure(code, message));
    }
  }

  private void execute(Work work) {
    threads.execute(
        work.request.getSession(),
        () -> answer(work),
        code -> work.fail(code, "the master cannot answer this now"));
  }

  private void answer(Work work) {
    Request request = work.request;
    int ahead =
        request.getOpenAhead().getFilesCount() + request.getReadDirectories().getInodesCount();
    if (ahead > Limits.AHEAD_MAX) {
      work.fail(ErrorCode.BAD_REQUEST, ahead + " inodes; expected up to " + Limits.AHEAD_MAX);
      return;
    }
    switch (request.getBodyCase()) {
      case OPEN_INODE -> afterNotes(work, this::open);
      case OPEN_AHEAD -> opensAhead.open(request, work.then);
      case READ_DIRECTORIES -> listings.readAhead(request, work.then);
      default -> query(work);
    }
  }

  private void query(Work work) {
    Request request = work.request;
    NamesGrant.Builder grant =
        NamesGrant.newBuilder().setHeldElsewhere(work.settled != Settled.NONE);
    grant.setAsked(
        lockd.tryGrantNames(request.getSession(), asked(request), request.getNamesLease()));
    long before = applied.get();
    Reply reply = read(request);
    if (request.getFoundNamesLease() != 0) {
      reply = grantFound(request, reply, grant);
    }
    if (reply.equals(UNNOTED)) {
      afterNotes(work, this::execute);
      return;
    }
    if (reply.getInTheWayCount() > 0) {
      delegations.recall(
          reply.getInTheWayList(), timeoutNs(request), code -> onRecalled(work, code));
      return;
    }
    if (reply.hasReadDirectory()) {
      reply = listings.withoutChanging(request, reply, before);
      List<Long> written = LeasedListings.undescribed(reply.getReadDirectory());
      boolean mayCache =
          request.getReadDirectory().getWithAttributes()
              && (grant.getAsked() || request.getNamesLease() == 0);
      if (!written.isEmpty() && work.settled == Settled.NONE && mayCache) {
        lockd.releaseClosed(
            written,
            Set.of(LeaseMode.EXCLUSIVE),
            () -> execute(new Work(request, work.then, Settled.FILE)));
        return;
      }
    }
    Attributes file = last(reply);
    if (work.settled == Settled.FILE
        && work.glimpse == null
        && file != null
        && isReleased(request, file, before)) {
      RareBranch.RELEASED_SIZE_CACHED.reach();
      grant.setHeldElsewhere(false);
    }
    reply = withGrant(reply, grant);
    if (file == null || file.getType() != FileType.REGULAR) {
      work.then.accept(reply);
    } else if (work.settled != Settled.NONE && work.inode != file.getInode()) {
      onReplaced(work);
    } else if (work.glimpse != null) {
      Reply glimpsed = UnloggedSizes.tryShow(reply, file, work.glimpse);
      if (glimpsed == null) {
        settle(work.with(Settled.NONE, 0, work.glimpse), file, reply, before);
      } else {
        work.then.accept(glimpsed);
      }
    } else if (work.settled == Settled.TAIL
        || (work.settled == Settled.FILE && !file.hasLayout())) {
      work.then.accept(reply);
    } else {
      settle(work, file, reply, before);
    }
  }

  /**
   * Whether the writer has gone, so that the asker may keep these attributes (P42). The log is
   * checked last, because a writer reports before it releases.
   */
  private boolean isReleased(Request request, Attributes file, long before) {
    return !file.hasLayout()
        && !lockd.isHeldElsewhere(request.getSession(), file.getInode())
        && applied.get() == before;
  }

  private void onReplaced(Work work) {
    if (work.replacements < REPLACEMENTS_MAX) {
      execute(new Work(work.request, work.then, Settled.NONE, 0, work.replacements + 1, null));
    } else {
      work.fail(ErrorCode.BUSY, "the file is replaced again and again");
    }
  }

  private void onRecalled(Work work, ErrorCode code) {
    if (code.isOk()) {
      execute(new Work(work.request, work.then, Settled.NONE));
    } else {
      work.fail(code, "another mount has yet to send its changes");
    }
  }

  /** The directory that the request names, if its lease may come with the answer; 0 = none. */
  private static long asked(Request request) {
    return switch (request.getBodyCase()) {
      case WALK -> request.getWalk().getNamesCount() == 1 ? request.getWalk().getInode() : 0;
      case READ_DIRECTORY -> request.getReadDirectory().getInode();
      default -> 0;
    };
  }

  /** If a directory was found, asks for its lease, and reads the answer again under that lease. */
  private Reply grantFound(Request request, Reply reply, NamesGrant.Builder grant) {
    long directory = directoryFound(reply);
    if (directory == 0
        || !lockd.tryGrantNames(request.getSession(), directory, request.getFoundNamesLease())) {
      return reply;
    }
    Reply again = read(request);
    grant.setFound(directoryFound(again) == directory);
    return again;
  }

  private static long directoryFound(Reply reply) {
    Attributes last = last(reply);
    return last != null && last.getType() == FileType.DIRECTORY ? last.getInode() : 0;
  }

  private static Reply withGrant(Reply reply, NamesGrant.Builder grant) {
    boolean any = grant.getAsked() || grant.getFound() || grant.getHeldElsewhere();
    return any ? reply.toBuilder().setNames(grant).build() : reply;
  }

  /** See {@link Master#readForLease}. */
  public void readForLease(
      long session, long inode, boolean exclusive, Consumer<Master.Inode> then) {
    new LeasedAttributes(sizes, threads, delegations)
        .read(new LeasedAttributes.Asked(session, inode, exclusive, then));
  }

  private static long timeoutNs(Request request) {
    long timeoutMs = request.getTimeoutMs() == 0 ? 30_000 : request.getTimeoutMs();
    return TimeUnit.MILLISECONDS.toNanos(timeoutMs);
  }

  private Reply read(Request request) {
    try (KvStore.Snapshot state = log.snapshot()) {
      if (state == null) {
        return Replies.failure(ErrorCode.CLOSING, "the master is closed");
      }
      if (SnapshotReads.serves(request)) {
        return snapshots.read(state, request);
      }
      if (request.hasGetSetConfigs()) {
        return setConfigs(new Catalogue(state), request);
      }
      Reply reply = namespace.query(state, request);
      List<Delegation> inTheWay =
          Delegations.ofOthers(state, request.getSession(), directoriesRead(state, request, reply));
      if (!inTheWay.isEmpty()) {
        return Delegations.inTheWay(inTheWay);
      }
      return shown.missingNote(state, request, reply) == null
          ? withoutDelegated(state, request.getSession(), reply)
          : UNNOTED;
    }
  }

  /** The directories on whose entries or attributes the answer depends. */
  private Set<Long> directoriesRead(KvReader state, Request request, Reply reply) {
    return switch (request.getBodyCase()) {
      case WALK -> {
        Set<Long> walked = new LinkedHashSet<>(Set.of(request.getWalk().getInode()));
        reply.getWalk().getFoundList().stream()
            .filter(found -> found.getType() == FileType.DIRECTORY)
            .forEach(found -> walked.add(found.getInode()));
        yield walked;
      }
      case READ_DIRECTORY -> Set.of(request.getReadDirectory().getInode());
      case GET_ATTRIBUTES -> namespace.covering(state, request.getGetAttributes().getInode());
      case GET_XATTR -> namespace.covering(state, request.getGetXattr().getInode());
      case LIST_XATTR -> namespace.covering(state, request.getListXattr().getInode());
      // The target of a link never changes.
      default -> Set.of();
    };
  }

  /** Removes the attributes of directories that other sessions hold from a listing. */
  private static Reply withoutDelegated(KvReader state, long session, Reply reply) {
    return LeasedListings.withoutAttributes(
        reply,
        FileType.DIRECTORY,
        entry -> !Delegations.ofOthers(state, session, Set.of(entry.getInode())).isEmpty());
  }

  private static Attributes last(Reply reply) {
    if (reply.hasAttributes()) {
      return reply.getAttributes().getAttributes();
    }
    int found = reply.getWalk().getFoundCount();
    return found == 0 ? null : reply.getWalk().getFound(found - 1);
  }

  private void settle(Work work, Attributes file, Reply reply, long before) {
    long session = work.request.getSession();
    long inode = file.getInode();
    boolean fileHeld = work.settled == Settled.NONE && lockd.isHeldElsewhere(session, inode);
    Attributes held = fileHeld ? file : sizes.heldTail(session, file);
    Settled next =
        work.settled == Settled.NONE && (fileHeld || held == null) ? Settled.FILE : Settled.TAIL;
    BiConsumer<ErrorCode, @Nullable Glimpse> then =
        (code, glimpse) -> {
          if (code.isOk()) {
            execute(work.with(next, inode, glimpse));
          } else {
            work.fail(code, "the size of inode " + inode + " is not known yet");
          }
        };
    if (fileHeld && work.glimpse == null && glimpses.mayShow(session, file)) {
      lockd.glimpse(session, file, timeoutNs(work.request), then);
    } else if (held != null) {
      sizes.await(session, held, timeoutNs(work.request), code -> then.accept(code, null));
    } else if (applied.get() == before) {
      work.then.accept(reply);
    } else {
      answer(work.with(next, inode, null));
    }
  }

  /** Goes on if the log has noted all that the answer shows. Else logs a note, and begins again. */
  private void afterNotes(Work work, Consumer<Work> next) {
    NoteWriter note = missingNote(work.request);
    if (note == null) {
      next.accept(work);
      return;
    }
    delegations.noteSeen(
        note,
        reply -> {
          if (Replies.isOk(reply)) {
            execute(work);
          } else {
            work.fail(ErrorCode.BUSY, "the master cannot answer this now");
          }
        });
  }

  private @Nullable NoteWriter missingNote(Request query) {
    try (KvStore.Snapshot state = log.snapshot()) {
      return state == null
          ? null
          : shown.missingNote(
              state, query, query.hasWalk() ? namespace.query(state, query) : Replies.OK);
    }
  }

  /** Opens an inode before its attributes are read, so that it is not deleted in between. */
  private void open(Work work) {
    long session = work.request.getSession();
    long inode = work.request.getOpenInode().getInode();
    OpenTable.Opening opening = openTable.open(session, inode);
    if (opening == OpenTable.Opening.REFUSED) {
      work.fail(ErrorCode.STALE_HANDLE, "inode " + inode + " is gone");
      return;
    }
    if (opening == OpenTable.Opening.NO_ROOM) {
      work.then.accept(OpenTable.FULL);
      return;
    }
    Consumer<Reply> then =
        reply -> {
          if (opening == OpenTable.Opening.NEW && !Replies.isOk(reply)) {
            openTable.onOpenFailed(session, inode);
          }
          work.then.accept(reply);
        };
    Request query =
        work.request.toBuilder()
            .setGetAttributes(GetAttributes.newBuilder().setInode(inode))
            .build();
    Reply openable = checkOpenable(work.request);
    if (!Replies.isOk(openable)) {
      then.accept(openable);
      return;
    }
    if (work.request.getFileLease() == 0) {
      answer(new Work(query, then, Settled.NONE));
      return;
    }
    LeaseWithAnswer.ask(
        lockd,
        work.request,
        read(query).getAttributes().getAttributes(),
        lease -> {
          if (lease.hasAttributes()) {
            // The attributes came with the lease, so no other session can change them now.
            AttributesReply.Builder opened =
                AttributesReply.newBuilder().setAttributes(lease.getAttributes());
            then.accept(Reply.newBuilder().setAttributes(opened).setFileLease(lease).build());
          } else {
            execute(new Work(query, then, Settled.NONE));
          }
        });
  }

  private Reply checkOpenable(Request open) {
    long inode = open.getOpenInode().getInode();
    try (KvStore.Snapshot state = log.snapshot()) {
      Attributes file = state == null ? null : namespace.attributes(state, inode);
      if (state != null && namespace.isKept(state, inode)) {
        // A mount that was away may still have it open, but a snapshot has taken it over since.
        return Replies.failure(ErrorCode.STALE_HANDLE, "inode " + inode + " is gone");
      }
      if (state != null
          && open.getFileLeaseMode() == LeaseMode.EXCLUSIVE
          && namespace.isRemovedLateByOther(state, inode, open.getSession())) {
        // The opener has found a name that was removed long before. It must look again (P32).
        return Replies.failure(ErrorCode.STALE_HANDLE, "inode " + inode + " is gone");
      }
      // The kernel sends no read for an empty file, so only the open can fail (P31).
      if (file != null && MissingSets.lacksSize(state, file)) {
        return Replies.failure(
            ErrorCode.IO_ERROR, "the first piece of inode " + inode + " is away");
      }
      return file == null ? Replies.OK : checkProgram(open, file);
    }
  }

  /** No session writes a file that another one runs (P60). */
  private Reply checkProgram(Request open, Attributes file) {
    boolean runs = open.getOpenInode().getRuns();
    if (!runs && open.getFileLeaseMode() != LeaseMode.EXCLUSIVE) {
      return Replies.OK;
    }
    boolean executable = Inodes.isExecutable(file);
    if (executable && !openTable.isComplete()) {
      return Replies.failure(ErrorCode.BUSY, "some mounts have yet to say what they run");
    }
    long number = executable ? open.getOpenInode().getNumber() : 0;
    return openTable.programs().tryOpen(open.getSession(), file.getInode(), runs, number)
        ? Replies.OK
        : Replies.failure(ErrorCode.TEXT_BUSY, "another mount runs or writes this program");
  }

  private static Reply setConfigs(Catalogue catalogue, Request request) {
    Map<UUID, String> addresses = catalogue.addresses();
    List<Long> asked = request.getGetSetConfigs().getSetsList();
    List<SetRecord> records = new ArrayList<>();
    if (asked.isEmpty()) {
      VolumeRecord volume = volumeOf(catalogue, request.getSession());
      if (volume == null) {
        records.addAll(catalogue.sets());
      } else {
        volume.getSetsList().forEach(set -> records.add(catalogue.set(set)));
      }
    } else {
      asked.stream().distinct().forEach(set -> records.add(catalogue.set(set)));
    }
    SetConfigsReply.Builder reply = SetConfigsReply.newBuilder();
    for (SetRecord each : records) {
      if (each != null) {
        reply.addSets(Convert.message(Catalogue.config(each), addresses));
      }
    }
    return Reply.newBuilder().setSetConfigs(reply).build();
  }

  private static VolumeRecord volumeOf(Catalogue catalogue, long session) {
    SessionRecord record = session == 0 ? null : catalogue.session(session);
    return record == null ? null : catalogue.volume(record.getVolume());
  }
}
