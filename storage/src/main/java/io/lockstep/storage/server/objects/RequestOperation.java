package io.lockstep.storage.server.objects;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.storage.server.disk.DiskAgent;
import io.lockstep.storage.server.disk.DiskOperation;
import io.lockstep.storage.server.disk.Replica;
import io.lockstep.storage.store.ObjectKey;
import io.lockstep.storage.store.StoredObject;
import io.lockstep.wire.Convert;
import io.lockstep.wire.Payload;
import io.lockstep.wire.Replies;
import io.lockstep.wire.Responder;
import io.lockstep.wire.message.Reply;
import java.io.IOException;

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
  public record Call(Replica replica, Payload payload, Responder responder, long deadlineNs) {}

  final Call call;

  public RequestOperation(Call call) {
    this.call = call;
  }

  public final Replica replica() {
    return call.replica();
  }

  public final StoredObject object(DiskAgent agent, long inode) throws IOException, Outcome {
    return agent.table().object(new ObjectKey(call.replica().set, inode));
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
}
