package io.lockstep.storage.server.repair;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Member;
import io.lockstep.core.MemberMode;
import io.lockstep.core.Outcome;
import io.lockstep.core.Token;
import io.lockstep.core.coverage.RareBranch;
import io.lockstep.storage.heal.TakenRanges;
import io.lockstep.storage.repair.CopyState;
import io.lockstep.storage.repair.Repair;
import io.lockstep.storage.repair.Verdict;
import io.lockstep.storage.rows.DbBatch;
import io.lockstep.storage.rows.ObjectKey;
import io.lockstep.storage.server.disk.DiskAgent;
import io.lockstep.storage.server.disk.DiskOperation;
import io.lockstep.storage.server.disk.ObjectSyncs;
import io.lockstep.storage.server.disk.Replica;
import io.lockstep.storage.server.objects.ObjectReset;
import io.lockstep.storage.store.StoredObject;
import java.io.IOException;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Consumer;
import java.util.function.LongConsumer;
import java.util.function.ObjLongConsumer;
import java.util.stream.Collectors;

/**
 * One local step of a repair. It asks {@link io.lockstep.storage.repair.CopyRepair}, and carries
 * the verdict out. Confined to one disk agent once it is submitted.
 */
abstract class RepairOperation extends DiskOperation {
  /**
   * The repair that a step belongs to. Immutable.
   *
   * @param onFailure gets the cause and the inode of each failed step, on any thread
   * @param onBadCopy gets the inode if the local copy has failed a step, on any thread
   */
  record Owner(
      Replica replica, Repair repair, ObjLongConsumer<String> onFailure, LongConsumer onBadCopy) {
    long epoch() {
      return repair.epoch();
    }
  }

  final Owner owner;
  private final Repair.Step step;
  private final long inode;
  private final Consumer<ErrorCode> onEnded;
  private StoredObject object;

  RepairOperation(Owner owner, Repair.Step step, long inode, Consumer<ErrorCode> onEnded) {
    this.owner = owner;
    this.step = step;
    this.inode = inode;
    this.onEnded = onEnded;
  }

  @Override
  public final boolean onDecide(DiskAgent agent, DbBatch batch) throws IOException, Outcome {
    // Most repairs are abandoned because their epoch ended. The next one must find the object free.
    if (step != Repair.Step.ABANDON) {
      owner.replica().checkEpoch(owner.epoch());
    }
    object = agent.table().object(new ObjectKey(owner.replica().set, inode));
    return tryPass(agent, verdict(agent)) && onRepair(agent, batch);
  }

  /** As {@link #onDecide}, for a step that is allowed. */
  abstract boolean onRepair(DiskAgent agent, DbBatch batch) throws IOException, Outcome;

  @Override
  public void onCommitted(DiskAgent agent) throws IOException, Outcome {
    done();
  }

  @Override
  public final void onFailed(ErrorCode code, String message) {
    owner.onFailure().accept(message, inode);
    if (code == ErrorCode.IO_ERROR || code == ErrorCode.CORRUPT) {
      owner.onBadCopy().accept(inode);
    }
    onEnded.accept(code);
  }

  Verdict verdict(DiskAgent agent) {
    return agent.repair().onStep(step, owner.repair(), copy(), Token.NONE);
  }

  /** Returns false if something else is done first. The step is then submitted again. */
  final boolean tryPass(DiskAgent agent, Verdict verdict) throws Outcome {
    switch (verdict) {
      case WAIT -> agent.resume(this);
      case SYNC -> syncFirst(agent);
      case REWRITE -> {
        object.rewriteSome();
        syncFirst(agent);
      }
      case RESET -> {
        RareBranch.HEAL_RESETS_FAILED_COPY.reach();
        ObjectReset.before(agent, owner.replica(), object, this);
      }
      default -> check(verdict);
    }
    return verdict == Verdict.YES;
  }

  final void check(Verdict verdict) throws Outcome {
    if (verdict == Verdict.OUTDATED) {
      RareBranch.HEAL_OVERTAKEN_BY_SETTLING.reach();
    }
    if (verdict != Verdict.YES) {
      String cause = verdict == Verdict.STOPPED ? ": " + object.failure() : "";
      throw new Outcome(verdict.code(), "object " + object.key() + " " + verdict.reason() + cause);
    }
  }

  final StoredObject object() {
    return object;
  }

  final CopyState copy() {
    return owner.replica().copy(object, owner.epoch());
  }

  /** Takes the state. Returns true if it has new marks, which are durable with the batch. */
  final boolean store(CopyState next, DiskAgent agent, DbBatch batch) {
    object.repair().setNotes(next.notes());
    boolean changes = !next.marks().equals(object.marks());
    if (changes) {
      agent.putMarks(owner.replica(), object, next.marks(), batch, true);
    }
    return changes;
  }

  final void done() {
    onEnded.accept(ErrorCode.OK);
  }

  /** The ranges that clients changed during a heal, even if its epoch ends within this step. */
  final TakenRanges taken() {
    return owner.repair().isHeal() ? object.repair().taken(owner.epoch()) : new TakenRanges();
  }

  /** The other members that are out of step. */
  final Set<Integer> behind() {
    Replica.View view = owner.replica().view();
    return view.config().members().stream()
        .filter(member -> member.id() != view.member() && member.mode() != MemberMode.RW)
        .map(Member::id)
        .collect(Collectors.toCollection(TreeSet::new));
  }

  final void growTo(long offset) throws Outcome {
    long size = Math.min(offset, object.repair().finalSize());
    if (size > object.sizeBytes()) {
      object.truncate(size);
    }
  }

  /** Submits this step again after a sync. */
  final void syncFirst(DiskAgent agent) {
    sync(agent, () -> agent.resume(this));
  }

  final void sync(DiskAgent agent, Runnable then) {
    agent.syncs().sync(object, listener(then));
  }

  /** Goes on after a sync, or fails this step. */
  final ObjectSyncs.Listener listener(Runnable then) {
    return (code, message) -> {
      if (code.isOk()) {
        then.run();
      } else {
        onFailed(code, message);
      }
    };
  }
}
