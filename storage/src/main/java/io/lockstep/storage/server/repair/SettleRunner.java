package io.lockstep.storage.server.repair;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.core.Range;
import io.lockstep.storage.heal.HealEffect;
import io.lockstep.storage.heal.Settler;
import io.lockstep.storage.heal.SourceState;
import io.lockstep.storage.marks.Decision;
import io.lockstep.storage.marks.ObjectMarks;
import io.lockstep.storage.marks.Regions;
import io.lockstep.storage.repair.Repair;
import io.lockstep.storage.rows.DbBatch;
import io.lockstep.storage.server.disk.DaemonContext;
import io.lockstep.storage.server.disk.DiskAgent;
import io.lockstep.storage.server.disk.Replica;
import io.lockstep.storage.server.objects.RequestOperation;
import io.lockstep.storage.store.StoredObject;
import io.lockstep.wire.Convert;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.SettleObject;
import java.io.IOException;
import java.util.List;

/**
 * Answers one SettleObject request: seals the object on this member, makes it equal to the source
 * that the master chose, and returns its state (P1). If the request names another object, this one
 * becomes a copy of it for a snapshot or a clone (P16). Confined to the control agent.
 */
final class SettleRunner implements RepairSteps.Machine, RepairSteps.Source {
  private final DaemonContext context;
  private final RequestOperation.Call call;
  private final SettleObject request;
  private final long fromSet;
  private final long task;
  private final Settler settler;
  private final RepairSteps steps;
  private boolean sharedWhole;
  private final ComparisonQueue turns;
  private boolean hasTurn;

  /** Whether the object is missing here (I14). Set before the control agent hears of the seal. */
  private boolean fetches;

  private String cause = "";

  /**
   * @param fromSet the replica set of the object that is copied
   * @param task a number that was never used before
   */
  SettleRunner(
      DaemonContext context,
      ComparisonQueue turns,
      RequestOperation.Call call,
      SettleObject request,
      long fromSet,
      long task) {
    this.context = context;
    this.turns = turns;
    this.call = call;
    this.request = request;
    this.fromSet = fromSet;
    this.task = task;
    this.settler =
        copiesOther()
            ? Settler.fromOther(
                request.getInode(), task, request.getSource(), range(request), isSource())
            : new Settler(request.getInode(), task, request.getSource());
    Repair.Kind kind = copiesOther() ? Repair.Kind.COPY : Repair.Kind.SETTLE;
    Repair repair = new Repair(kind, task, request.getEpoch(), Convert.token(request.getToken()));
    this.steps = new RepairSteps(context, call.replica(), repair, this, this);
  }

  long leftBytes() {
    return settler.leftBytes();
  }

  private boolean copiesOther() {
    return request.getFromInode() != 0;
  }

  private boolean isSource() {
    return request.getSource() == call.replica().view().member();
  }

  private static Range range(SettleObject request) {
    long length = request.getLength();
    long end = length == 0 ? Long.MAX_VALUE : request.getOffset() + length;
    return new Range(request.getOffset(), end);
  }

  @Override
  public String address(int member) {
    return request.getSourceAddress();
  }

  @Override
  public long set(long set) {
    return fromSet;
  }

  @Override
  public long inode(long inode) {
    return copiesOther() ? request.getFromInode() : inode;
  }

  /** Seals the object first, so that no late write of the old holder can follow. */
  void start() {
    context
        .disk(request.getInode())
        .submit(
            new RequestOperation(call) {
              @Override
              public boolean onDecide(DiskAgent agent, DbBatch batch) throws IOException, Outcome {
                // A new run may have lost writes of the object that it would copy (P3).
                Replica.View view =
                    copiesOther()
                        ? replica().checkWriter(request.getEpoch())
                        : replica().checkEpoch(request.getEpoch());
                StoredObject object = object(agent, request.getInode());
                if (copiesOther() || isSource()) {
                  replica().checkHas(object);
                }
                fetches = replica().misses(object);
                Decision decision =
                    agent
                        .markRules()
                        .onSeal(
                            object.marks(),
                            Convert.token(request.getToken()),
                            view.config().absent(),
                            view.epoch());
                if (decision instanceof Decision.Refuse refuse) {
                  throw new Outcome(
                      refuse.code(),
                      "object " + object.key() + " knows token " + object.marks().newest());
                }
                ObjectMarks sealed = ((Decision.Admit) decision).marks();
                ObjectMarks next = fetches ? agent.markRules().onSettledElsewhere(sealed) : sealed;
                if (!next.equals(object.marks())) {
                  agent.putMarks(replica(), object, next, batch, true);
                }
                return true;
              }

              @Override
              public void onCommitted(DiskAgent agent) {
                context.toControl(SettleRunner.this::onSealed);
              }
            });
  }

  private void onSealed() {
    if (!copiesOther() && isSource()) {
      steps.keep(
          request.getInode(),
          task,
          code -> {
            if (code.isOk()) {
              answer();
            } else {
              fail(code);
            }
          });
    } else {
      run(settler.onStart());
    }
  }

  private void run(List<HealEffect> effects) {
    for (HealEffect effect : effects) {
      if (effect instanceof HealEffect.Share share) {
        steps.share(
            share,
            request.getMayShareWhole(),
            (code, rest, whole) -> {
              sharedWhole |= whole;
              run(settler.onShared(code, rest));
            });
      } else if (effect instanceof HealEffect.Compare compare
          && !copiesOther()
          && ComparisonQueue.needsTurn(compare.blocks(), leftBytes())) {
        hasTurn = true;
        turns.inTurn(() -> steps.run(effect));
      } else {
        steps.run(effect);
      }
    }
    if (settler.isEnded()) {
      onEnded();
    }
  }

  private void onEnded() {
    ErrorCode outcome = settler.outcome();
    if (!outcome.isOk()) {
      steps.abandon(request.getInode(), task, () -> fail(outcome));
      return;
    }
    answer();
  }

  private void answer() {
    if (fetches) {
      call.replica().onHealed();
    }
    context.counters().settledObjects.increment();
    context
        .disk(request.getInode())
        .resume(
            new RequestOperation(call) {
              @Override
              public boolean onDecide(DiskAgent agent, DbBatch batch) throws IOException, Outcome {
                Reply.Builder reply = state(object(agent, request.getInode())).toBuilder();
                reply.getObjectStateBuilder().setSharedWhole(sharedWhole);
                reply(reply.build());
                return false;
              }
            });
  }

  private void fail(ErrorCode code) {
    call.payload().release();
    call.responder()
        .reply(
            RequestOperation.failure(
                call.replica(),
                code,
                "object "
                    + Long.toHexString(request.getInode())
                    + " cannot be made equal to member "
                    + request.getSource()
                    + cause));
  }

  @Override
  public void onStat(long ofTask, ErrorCode code, SourceState found) {
    run(settler.onStat(code, found));
  }

  @Override
  public void onCompared(long ofTask, ErrorCode code, byte[] source, byte[] local) {
    if (hasTurn) {
      hasTurn = false;
      turns.onTurnEnded();
    }
    run(settler.onCompared(code, source, local));
  }

  @Override
  public void onBegun(long ofTask, ErrorCode code, Regions scope) {
    run(settler.onBegun(code, scope));
  }

  @Override
  public void onFailure(long inode, String reason) {
    cause = ": " + reason;
    if (fetches) {
      call.replica().note("heal: " + reason);
    }
  }

  @Override
  public void onDone(long ofTask, ErrorCode code) {
    run(settler.onDone(code));
  }
}
