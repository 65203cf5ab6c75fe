package io.lockstep.storage.server.objects;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.MemberMode;
import io.lockstep.core.Outcome;
import io.lockstep.core.Range;
import io.lockstep.core.coverage.RareBranch;
import io.lockstep.storage.repair.CopyState;
import io.lockstep.storage.rows.ObjectKey;
import io.lockstep.storage.server.disk.DiskAgent;
import io.lockstep.storage.server.disk.DiskOperation;
import io.lockstep.storage.server.disk.Replica;
import io.lockstep.storage.store.StoredObject;
import io.lockstep.wire.Convert;
import io.lockstep.wire.Payload;
import io.lockstep.wire.Replies;
import io.lockstep.wire.Responder;
import io.lockstep.wire.identity.Role;
import io.lockstep.wire.message.ObjectContext;
import io.lockstep.wire.message.Reply;
import java.io.IOException;
import java.util.List;

/**
 * An operation that answers one request and owns the request's payload. Confined to one disk agent
 * once it is submitted.
 */
public abstract class RequestOperation extends DiskOperation {
  /**
   * The parts of a request that every operation needs. Immutable.
   *
   * @param deadlineNs after this time, the sender no longer waits for the answer
   */
  public record Call(Replica replica, Payload payload, Responder responder, long deadlineNs) {
    /** Whose share the request uses: each client's certificate has one, and all others have one. */
    public String party() {
      return responder.peer().role() == Role.CLIENT
          ? "client " + responder.peer().holder().name()
          : DiskAgent.CLUSTER;
    }
  }

  private static final int COUNTED_MAX = 512;

  final Call call;

  public RequestOperation(Call call) {
    this.call = call;
  }

  @Override
  protected final long deadlineNs(long nowNs) {
    return call.deadlineNs();
  }

  public final Replica replica() {
    return call.replica();
  }

  public final StoredObject object(DiskAgent agent, long inode) throws IOException, Outcome {
    return agent.table().object(new ObjectKey(call.replica().set, inode));
  }

  /** Refuses another member a copy that may have lost writes with the last run (P3). */
  final void checkSource(DiskAgent agent, StoredObject object) throws Outcome {
    Replica.View view = replica().view();
    CopyState copy = replica().copy(object, view.epoch());
    if (!agent.repair().servesAsSource(copy, view.config().open(), view.mode() == MemberMode.RW)
        && call.responder().peer().role() == Role.STORAGE) {
      RareBranch.HEAL_SOURCE_HAS_RESTARTED.reach();
      throw new Outcome(
          ErrorCode.BUSY, "object " + object.key() + " is not healed since the last start");
    }
  }

  /** Refuses a request that was queued until its sender gave up. The sender has sent it again. */
  final void checkDeadline(DiskAgent agent) throws Outcome {
    if (agent.nowNs() - call.deadlineNs() > 0) {
      throw new Outcome(ErrorCode.TIMED_OUT, "the sender no longer waits");
    }
  }

  public final void reply(Reply reply) {
    reply(reply, Payload.EMPTY);
  }

  final void reply(Reply reply, Payload bytes) {
    call.payload().release();
    call.responder().reply(reply, bytes);
  }

  @Override
  public void onFailed(ErrorCode code, String message) {
    reply(failure(call.replica(), code, message));
  }

  /** A refusal. With STALE_EPOCH, it carries the newer configuration. */
  public static Reply failure(Replica replica, ErrorCode code, String message) {
    Reply.Builder reply = Replies.failure(code, message).toBuilder();
    if (code == ErrorCode.STALE_EPOCH) {
      reply.setConfig(replica.view().message());
    }
    return reply.build();
  }

  public static Reply state(StoredObject object) {
    return Reply.newBuilder()
        .setObjectState(
            Replica.state(object.key().inode(), object.marks(), object.exists(), object.sizeBytes())
                .setMtime(Convert.timestamp(object.modifiedNs()))
                .setAllocated(object.allocatedBytes()))
        .build();
  }

  /** OK, with the count of occupied blocks that the request asks for, if there is one. */
  static Reply counted(StoredObject object, ObjectContext context, boolean quickly) {
    if (context.getCountedCount() == 0 || context.getCountedCount() > COUNTED_MAX) {
      return Replies.OK;
    }
    List<Range> ranges =
        context.getCountedList().stream()
            .map(range -> Range.ALL.narrowedTo(range.getOffset(), range.getEnd()))
            .toList();
    Reply.Builder reply = Reply.newBuilder();
    object.reservation().countForMount(ranges, quickly).ifPresent(reply::setOccupiedBytes);
    return reply.build();
  }
}
