package io.lockstep.storage.server;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.core.Pool;
import io.lockstep.storage.rows.DamagedDatabase;
import io.lockstep.storage.server.disk.DaemonContext;
import io.lockstep.storage.server.disk.DiskAgent;
import io.lockstep.storage.server.disk.DiskOperation;
import io.lockstep.storage.server.disk.EpochBarrier;
import io.lockstep.storage.server.disk.Replica;
import io.lockstep.storage.server.objects.BallotRead;
import io.lockstep.storage.server.objects.BatchReply;
import io.lockstep.storage.server.objects.Changes;
import io.lockstep.storage.server.objects.ItemOperation;
import io.lockstep.storage.server.objects.Listings;
import io.lockstep.storage.server.objects.ObjectDiff;
import io.lockstep.storage.server.objects.ObjectDigests;
import io.lockstep.storage.server.objects.Reads;
import io.lockstep.storage.server.objects.RequestOperation;
import io.lockstep.storage.server.objects.RequestOperation.Call;
import io.lockstep.storage.server.objects.SharedListing;
import io.lockstep.storage.server.relay.Relay;
import io.lockstep.storage.server.repair.RunningVotes;
import io.lockstep.storage.server.repair.Settlings;
import io.lockstep.wire.Convert;
import io.lockstep.wire.Payload;
import io.lockstep.wire.Responder;
import io.lockstep.wire.identity.Role;
import io.lockstep.wire.message.ClearDirty;
import io.lockstep.wire.message.ClearPending;
import io.lockstep.wire.message.DeleteObjects;
import io.lockstep.wire.message.ListMarks;
import io.lockstep.wire.message.ListObjects;
import io.lockstep.wire.message.ObjectContext;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.Request.BodyCase;
import io.lockstep.wire.message.SealObject;
import io.lockstep.wire.message.SettleObject;
import io.lockstep.wire.message.SyncObjects;
import java.io.IOException;
import java.util.concurrent.Semaphore;
import org.jspecify.annotations.Nullable;

/** Creates the operation for each request about objects. Immutable. */
final class RequestDispatch {
  /** Used if a request has no timeout. */
  private static final long DEFAULT_TIMEOUT_NS = 4_000_000_000L;

  /** Limit of objects in one request. */
  private static final int ITEMS_MAX = 65_536;

  /**
   * The set and epoch that a request names. Immutable.
   *
   * @param hasEpoch whether the request names an epoch
   */
  record Scope(long set, boolean hasEpoch, long epoch) {}

  /** Reads one page of a listing. */
  private interface PageSource {
    void fill(Reply.Builder reply) throws IOException, Outcome;
  }

  private final DaemonContext context;
  private final Listings listings;
  private final Settlings settlings;
  private final RunningVotes votes;
  private final Relay relay;
  private final BatchRoom batches = new BatchRoom(Pool.NAMED_OBJECTS.capacity());
  private final Semaphore comparedBytes = new Semaphore(ObjectDiff.HELD_BYTES_MAX);

  RequestDispatch(DaemonContext context, Listings listings, Relay relay) {
    this.context = context;
    this.relay = relay;
    this.listings = listings;
    this.votes = new RunningVotes(context);
    this.settlings = new Settlings(context);
  }

  private static long timeoutNs(Request request) {
    int timeoutMs = request.getTimeoutMs();
    return timeoutMs <= 0 ? DEFAULT_TIMEOUT_NS : timeoutMs * 1_000_000L;
  }

  /** Begins a request. Reads, writes and syncs are counted when they are answered. */
  Call begin(Request request, Replica replica, Payload payload, Responder responder) {
    BodyCase kind = request.getBodyCase();
    Responder counted =
        switch (kind) {
          case READ_OBJECT, WRITE_OBJECT, SYNC_OBJECTS ->
              replica.requests.counting(kind, payload, responder, context.control().clock());
          default -> responder;
        };
    return new Call(replica, payload, counted, context.nowNs() + timeoutNs(request));
  }

  /** Returns null if the request is not about objects. */
  @Nullable Scope scope(Request r) {
    return switch (r.getBodyCase()) {
      case WRITE_OBJECT -> scope(r.getWriteObject().getContext());
      case PRE_OP -> scope(r.getPreOp().getContext());
      case TRUNCATE_OBJECT -> scope(r.getTruncateObject().getContext());
      case ALLOCATE_OBJECT -> scope(r.getAllocateObject().getContext());
      case READ_OBJECT -> scope(r.getReadObject().getContext());
      case SEEK_OBJECT -> scope(r.getSeekObject().getContext());
      case DIFF_OBJECTS -> scope(r.getDiffObjects().getContext());
      case DIGEST_OBJECT -> scope(r.getDigestObject().getContext());
      case SYNC_OBJECTS -> at(r.getSyncObjects().getSet(), r.getSyncObjects().getEpoch());
      case CLEAR_DIRTY -> at(r.getClearDirty().getSet(), r.getClearDirty().getEpoch());
      case SEAL_OBJECT -> at(r.getSealObject().getSet(), r.getSealObject().getEpoch());
      case LIST_MARKS -> at(r.getListMarks().getSet(), r.getListMarks().getEpoch());
      case SETTLE_OBJECT -> at(r.getSettleObject().getSet(), r.getSettleObject().getEpoch());
      case CLONE_OBJECT ->
          at(r.getCloneObject().getCopy().getSet(), r.getCloneObject().getCopy().getEpoch());
      case COPY_OBJECTS -> at(r.getCopyObjects().getSet(), r.getCopyObjects().getEpoch());
      case CLEAR_PENDING -> at(r.getClearPending().getSet(), r.getClearPending().getEpoch());
      case DELETE_OBJECTS -> at(r.getDeleteObjects().getSet(), r.getDeleteObjects().getEpoch());
      case CAST_BALLOT -> at(r.getCastBallot().getSet(), r.getCastBallot().getEpoch());
      case STAGE_BYTES -> new Scope(r.getStageBytes().getSet(), false, 0);
      case STAT_OBJECT -> new Scope(r.getStatObject().getSet(), false, 0);
      case LIST_OBJECTS -> new Scope(r.getListObjects().getSet(), false, 0);
      case HASH_OBJECT -> new Scope(r.getHashObject().getSet(), false, 0);
      case LIST_SHARED_BLOCKS -> new Scope(r.getListSharedBlocks().getSet(), false, 0);
      case PULL_OBJECT -> new Scope(r.getPullObject().getSet(), false, 0);
      case FORGET_TOMBSTONES -> new Scope(r.getForgetTombstones().getSet(), false, 0);
      default -> null;
    };
  }

  private static Scope scope(ObjectContext c) {
    return at(c.getSet(), c.getEpoch());
  }

  private static Scope at(long set, long epoch) {
    return new Scope(set, true, epoch);
  }

  /** Runs on any thread. The operation checks the epoch again when it is decided. */
  void run(Request r, Call call) {
    switch (r.getBodyCase()) {
      case WRITE_OBJECT ->
          submit(
              call,
              r.getWriteObject().getContext(),
              Changes.write(call, r.getWriteObject(), context.counters()));
      case STAGE_BYTES ->
          relay.stage(r.getStageBytes(), call.replica(), call.payload(), call.responder());
      case PRE_OP -> submit(call, r.getPreOp().getContext(), Changes.preOp(call, r.getPreOp()));
      case TRUNCATE_OBJECT ->
          submit(
              call,
              r.getTruncateObject().getContext(),
              Changes.truncate(call, r.getTruncateObject()));
      case ALLOCATE_OBJECT ->
          submit(
              call,
              r.getAllocateObject().getContext(),
              Changes.allocate(call, r.getAllocateObject()));
      case READ_OBJECT ->
          submit(call, r.getReadObject().getContext(), Reads.read(call, r.getReadObject(), votes));
      case SEEK_OBJECT ->
          submit(call, r.getSeekObject().getContext(), Reads.seek(call, r.getSeekObject()));
      case DIFF_OBJECTS ->
          new ObjectDiff(context, call, r.getDiffObjects(), votes, comparedBytes).start();
      case DIGEST_OBJECT -> new ObjectDigests(context, call, r.getDigestObject(), votes).start();
      case SEAL_OBJECT -> seal(r.getSealObject(), call);
      case STAT_OBJECT ->
          submit(call, r.getStatObject().getInode(), Reads.stat(call, r.getStatObject()));
      case HASH_OBJECT ->
          submit(call, r.getHashObject().getInode(), Reads.hash(call, r.getHashObject(), votes));
      case CAST_BALLOT ->
          submit(call, r.getCastBallot().getInode(), new BallotRead(call, r.getCastBallot()));
      case PULL_OBJECT ->
          submit(call, r.getPullObject().getInode(), Reads.pull(call, r.getPullObject()));
      case SETTLE_OBJECT -> settle(r.getSettleObject(), call.replica().set, call);
      case CLONE_OBJECT ->
          settle(r.getCloneObject().getCopy(), r.getCloneObject().getFromSet(), call);
      case COPY_OBJECTS -> context.toControl(() -> settlings.onRequest(call, r.getCopyObjects()));
      case LIST_MARKS -> fenceAndList(r.getListMarks(), call);
      case LIST_OBJECTS -> listObjects(r.getListObjects(), call);
      case LIST_SHARED_BLOCKS ->
          page(
              call,
              reply ->
                  reply.setListSharedBlocks(
                      new SharedListing(context, r.getListSharedBlocks()).read()));
      default -> runItems(r, call);
    }
  }

  private void submit(Call call, ObjectContext where, DiskOperation operation) {
    submit(call, where.getInode(), operation);
  }

  private void submit(Call call, long inode, DiskOperation operation) {
    context.disk(inode).submit(operation, call.party());
  }

  private void seal(SealObject request, Call call) {
    DiskOperation seal = Reads.seal(call, request);
    if (!request.getMissedByList().contains(call.replica().view().member())) {
      submit(call, request.getInode(), seal);
      return;
    }
    context.toControl(() -> {
      if (call.replica().heal.tryLookAgain(request.getEpoch())) {
        submit(call, request.getInode(), seal);
      } else {
        seal.onFailed(ErrorCode.BUSY, "the heal of this member has ended without the copy");
      }
    });
  }

  private void settle(SettleObject request, long fromSet, Call call) {
    context.toControl(() -> settlings.onRequest(call, request, fromSet));
  }

  private void runItems(Request r, Call call) {
    call.payload().release();
    switch (r.getBodyCase()) {
      case SYNC_OBJECTS -> sync(r.getSyncObjects(), call);
      case CLEAR_DIRTY -> clearDirty(r.getClearDirty(), call);
      case CLEAR_PENDING -> clearPending(r.getClearPending(), call);
      case DELETE_OBJECTS -> delete(r.getDeleteObjects(), call);
      case FORGET_TOMBSTONES -> {
        BatchReply gather = gather(call, r.getForgetTombstones().getInodesCount(), false);
        if (gather != null) {
          r.getForgetTombstones()
              .getInodesList()
              .forEach(i -> submit(call, i, ItemOperation.forget(call.replica(), i, gather)));
        }
      }
      default -> call.responder().fail(ErrorCode.BAD_REQUEST, "not served: " + r.getBodyCase());
    }
  }

  /** Returns null if the request names too many objects; it is then refused. */
  private @Nullable BatchReply gather(Call call, int count, boolean failWhole) {
    if (count > ITEMS_MAX) {
      context.counters().badRequests.increment();
      call.responder().fail(ErrorCode.BAD_REQUEST, count + " objects in one request");
      return null;
    }
    Responder responder =
        call.party().equals(DiskAgent.CLUSTER)
            ? call.responder()
            : batches.tryAdmit(call.party(), count, call.responder());
    if (responder == null) {
      context.counters().busy.increment();
      call.responder().fail(ErrorCode.BUSY, "requests of this client name too many objects");
      return null;
    }
    return new BatchReply(call.replica(), responder, count, failWhole);
  }

  private void sync(SyncObjects request, Call call) {
    BatchReply gather = gather(call, request.getInodesCount(), false);
    if (gather == null) {
      return;
    }
    for (long inode : request.getInodesList()) {
      submit(call, inode, ItemOperation.sync(call.replica(), request, inode, gather));
    }
  }

  private void clearDirty(ClearDirty request, Call call) {
    BatchReply gather = gather(call, request.getItemsCount(), true);
    if (gather == null) {
      return;
    }
    boolean byMount = call.responder().peer().role() == Role.CLIENT;
    for (ClearDirty.Item item : request.getItemsList()) {
      submit(
          call,
          item.getInode(),
          ItemOperation.clearDirty(call.replica(), request, item, byMount, gather));
    }
  }

  private void clearPending(ClearPending request, Call call) {
    BatchReply gather = gather(call, request.getItemsCount(), true);
    if (gather == null) {
      return;
    }
    for (ClearPending.Item item : request.getItemsList()) {
      submit(
          call,
          item.getInode(),
          ItemOperation.clearPending(
              call.replica(),
              request.getEpoch(),
              item.getInode(),
              request.getMember(),
              item.getVersion(),
              gather));
    }
  }

  private void delete(DeleteObjects request, Call call) {
    BatchReply gather = gather(call, request.getInodesCount(), true);
    if (gather == null) {
      return;
    }
    for (long inode : request.getInodesList()) {
      submit(
          call,
          inode,
          ItemOperation.delete(
              call.replica(),
              request.getEpoch(),
              inode,
              Convert.token(request.getToken()),
              gather));
    }
  }

  /** Each change of an older term is either refused, or has its mark in the listing (P5). */
  private void fenceAndList(ListMarks request, Call call) {
    if (request.getTerm() == 0 || call.responder().peer().role() != Role.MASTER) {
      listMarks(request, call);
      return;
    }
    call.replica().sweptTerm.accumulateAndGet(request.getTerm(), Math::max);
    EpochBarrier.run(context, _ -> {}, () -> listMarks(request, call));
  }

  private void listMarks(ListMarks request, Call call) {
    page(
        call,
        reply -> {
          call.replica().checkEpoch(request.getEpoch());
          reply.setListMarks(
              listings.marked(
                  request.getSet(),
                  request.getCursor(),
                  request.getForMember(),
                  request.getEntriesMax()));
          maybeTellHighest(request.getTellsHighest(), call, reply);
        });
  }

  private void listObjects(ListObjects request, Call call) {
    page(
        call,
        reply -> {
          reply.setListMarks(
              request.getCountsBlocks()
                  ? listings.withBlocks(
                      request.getSet(), request.getCursor(), request.getEntriesMax())
                  : listings.all(request.getSet(), request.getCursor(), request.getEntriesMax()));
          maybeTellHighest(request.getTellsHighest(), call, reply);
        });
  }

  private void maybeTellHighest(boolean asked, Call call, Reply.Builder reply) throws IOException {
    if (asked) {
      reply.getListMarksBuilder().setHighest(context.db().highestInode(call.replica().set));
    }
  }

  private void page(Call call, PageSource source) {
    call.payload().release();
    if (!context.onIo(() -> answerPage(call, source))) {
      call.responder().fail(ErrorCode.CLOSING, "the storage daemon is closing");
    }
  }

  private static void answerPage(Call call, PageSource source) {
    Reply reply;
    try {
      Reply.Builder page = Reply.newBuilder();
      source.fill(page);
      reply = page.build();
    } catch (IOException e) {
      if (e instanceof DamagedDatabase) {
        call.replica().unlistable.set(true);
      }
      reply = RequestOperation.failure(call.replica(), ErrorCode.IO_ERROR, e.getMessage());
    } catch (Outcome e) {
      reply = RequestOperation.failure(call.replica(), e.code(), e.getMessage());
    }
    call.responder().reply(reply);
  }
}
