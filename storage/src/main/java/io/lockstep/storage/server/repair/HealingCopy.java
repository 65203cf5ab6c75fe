package io.lockstep.storage.server.repair;

import io.lockstep.core.Outcome;
import io.lockstep.core.coverage.RareBranch;
import io.lockstep.storage.rows.DbBatch;
import io.lockstep.storage.server.disk.DaemonContext;
import io.lockstep.storage.server.disk.DiskAgent;
import io.lockstep.storage.server.disk.Replica;
import io.lockstep.storage.server.objects.OwnReads;
import io.lockstep.storage.server.objects.RequestOperation;
import io.lockstep.storage.server.objects.RequestOperation.Call;
import io.lockstep.storage.store.SharedRange;
import io.lockstep.storage.store.StoredObject;
import io.lockstep.wire.Payload;
import io.lockstep.wire.Peer;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.ObjectState;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.SettleObject;
import io.lockstep.wire.message.StatObject;
import java.io.IOException;
import java.util.function.BiConsumer;
import java.util.function.Consumer;

/**
 * Decides how a healing member gets the copy of an object for a snapshot or a revert (P41):
 *
 * <pre>
 * the original is small     it fetches the bytes
 * the original is healed    it shares the blocks of its own original
 * otherwise                 it leaves the copy to its heal, or fetches it if that has ended
 * </pre>
 *
 * <p>Confined to the control agent.
 */
final class HealingCopy {
  private final DaemonContext context;
  private final Call call;
  private final Replica replica;
  private final SettleObject request;
  private final BiConsumer<Call, SettleObject> copy;
  private final Request stat;

  /**
   * @param copy carries out a request, and answers its call
   */
  HealingCopy(
      DaemonContext context, Call call, SettleObject request, BiConsumer<Call, SettleObject> copy) {
    this.context = context;
    this.call = call;
    this.replica = call.replica();
    this.request = request;
    this.copy = copy;
    this.stat =
        Request.newBuilder()
            .setStatObject(
                StatObject.newBuilder().setSet(replica.set).setInode(request.getFromInode()))
            .build();
  }

  void start() {
    Peer source = context.member(replica, request.getSource(), request.getSourceAddress());
    if (source == null) {
      leaveToHeal();
    } else {
      source.call(stat, context.options().callTimeoutNs(), onControl(this::onSourceState));
    }
  }

  private Peer.ReplyHandler onControl(Consumer<Reply> then) {
    return (reply, payload) -> {
      payload.release();
      context.toControl(() -> then.accept(reply));
    };
  }

  private void onSourceState(Reply theirs) {
    long size = theirs.getObjectState().getSize();
    if (Replies.isOk(theirs) && !SharedRange.isWorthIt(context.layers(), size)) {
      copy.accept(call, request);
    } else if (isComplete(theirs)
        && replica.heal.hasHealed(request.getFromInode(), request.getEpoch())) {
      new OwnReads(context, replica.set).ask(stat, onControl(own -> onOwnState(own, size)));
    } else {
      leaveToHeal();
    }
  }

  /** A half repaired or damaged copy tells no state. */
  private boolean isComplete(Reply reply) {
    ObjectState state = reply.getObjectState();
    return state.getExists() && !RepairSteps.missedBy(state).contains(replica.view().member());
  }

  /** A dirty mark does not matter, as on a member in step: the last lease has ended (I3, P1). */
  private void onOwnState(Reply own, long size) {
    if (isComplete(own) && own.getObjectState().getSize() == size) {
      RareBranch.COPY_SHARED_WHILE_HEALING.reach();
      copy.accept(
          new Call(
              replica, Payload.EMPTY, call.responder().through(this::onOwnCopy), call.deadlineNs()),
          request.toBuilder().setSource(replica.view().member()).build());
    } else {
      leaveToHeal();
    }
  }

  /** The master would blame the source that it has named for a failure. */
  private void onOwnCopy(Reply reply, Payload payload) {
    payload.release();
    if (Replies.isOk(reply)) {
      call.payload().release();
      call.responder().reply(reply);
    } else {
      context.toControl(this::leaveToHeal);
    }
  }

  private void leaveToHeal() {
    if (replica.heal.hasReported(request.getEpoch())) {
      copy.accept(call, request);
      return;
    }
    context
        .disk(request.getInode())
        .submit(
            new RequestOperation(call) {
              @Override
              public boolean onDecide(DiskAgent agent, DbBatch batch) throws IOException, Outcome {
                replica.checkWriter(request.getEpoch());
                // The heal may have compared the copy while the sources were still making it.
                StoredObject copy = object(agent, request.getInode());
                copy.repair().end();
                copy.repair().advanceTo(0);
                replica.healClaims.end(request.getInode());
                // The source that the heal asks may not have its pending mark yet.
                agent.putMarks(
                    replica, copy, agent.markRules().onCopyLeft(copy.marks()), batch, true);
                return true;
              }

              @Override
              public void onCommitted(DiskAgent agent) {
                RareBranch.COPY_LEFT_TO_HEAL.reach();
                ObjectState.Builder state = ObjectState.newBuilder().setLeftToHeal(true);
                reply(Reply.newBuilder().setObjectState(state).build());
              }
            });
  }
}
