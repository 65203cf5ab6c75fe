package io.lockstep.storage.server.repair;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.MemberMode;
import io.lockstep.core.Outcome;
import io.lockstep.core.Range;
import io.lockstep.core.Token;
import io.lockstep.storage.heal.HealEffect;
import io.lockstep.storage.marks.Decision;
import io.lockstep.storage.marks.ObjectMarks;
import io.lockstep.storage.repair.CopyState;
import io.lockstep.storage.repair.Repair;
import io.lockstep.storage.rows.DbBatch;
import io.lockstep.storage.server.disk.DiskAgent;
import io.lockstep.storage.server.disk.Replica;
import io.lockstep.storage.server.objects.ItemOperation;
import io.lockstep.storage.store.UnverifiedBlocks;
import java.io.IOException;
import java.util.function.Consumer;

/**
 * The steps that end a repair. Each is confined to one disk agent once it is submitted. Immutable.
 */
final class RepairEnd {
  private RepairEnd() {}

  static final class Finish extends RepairOperation {
    private final HealEffect.Finish finish;

    Finish(Owner owner, HealEffect.Finish finish, Consumer<ErrorCode> then) {
      super(owner, Repair.Step.FINISH, finish.inode(), then);
      this.finish = finish;
    }

    @Override
    boolean onRepair(DiskAgent agent, DbBatch batch) throws Outcome {
      int self = owner.replica().view().member();
      CopyState next =
          agent
              .repair()
              .onFinish(owner.repair(), copy(), finish.ownDirty(), finish.keepsDirty(), self);
      if (!tryPass(agent, agent.repair().mayFinish(next))) {
        return false;
      }
      object().repair().setNotes(next.notes());
      new UnverifiedBlocks(object()).resolve(Range.ALL);
      if (!next.marks().equals(object().marks())) {
        ItemOperation.settle(agent, owner.replica(), object(), next.marks(), batch);
      }
      return true;
    }
  }

  static final class Keep extends RepairOperation {
    Keep(Owner owner, long inode, Consumer<ErrorCode> then) {
      super(owner, Repair.Step.KEEP, inode, then);
    }

    @Override
    boolean onRepair(DiskAgent agent, DbBatch batch) throws IOException, Outcome {
      ObjectMarks whole = agent.repair().onKeep(copy()).marks();
      if (!whole.equals(object().marks())) {
        if (agent.healRules().restoresSumsOfSource()) {
          // The repair that was broken off has voided them.
          object().audit().learnSome(object().marks().regions().unsettled());
        }
        ItemOperation.settle(agent, owner.replica(), object(), whole, batch);
      }
      object().repair().end();
      return true;
    }
  }

  static final class Abandon extends RepairOperation {
    Abandon(Owner owner, long inode, Consumer<ErrorCode> then) {
      super(owner, Repair.Step.ABANDON, inode, then);
    }

    @Override
    boolean onRepair(DiskAgent agent, DbBatch batch) {
      Replica.View view = owner.replica().view();
      // A member that was out of step meanwhile is healed by another task before it becomes RW.
      boolean received = view.epoch() == owner.epoch() || view.mode() == MemberMode.RW;
      if (store(agent.repair().onAbandon(owner.repair(), copy(), received), agent, batch)) {
        return true;
      }
      done();
      return false;
    }
  }

  static final class Delete extends RepairOperation {
    private final Token token;

    Delete(Owner owner, HealEffect.DeleteLocal delete, Consumer<ErrorCode> then) {
      super(owner, Repair.Step.DELETE, delete.inode(), then);
      this.token = delete.token();
    }

    @Override
    boolean onRepair(DiskAgent agent, DbBatch batch) throws Outcome {
      Decision.Admit admit = (Decision.Admit) agent.markRules().onDelete(object().marks(), token);
      if (admit.persist()) {
        object().clearSums(batch);
        agent.putMarks(owner.replica(), object(), admit.marks(), batch, true);
      }
      return true;
    }

    @Override
    public void onCommitted(DiskAgent agent) throws Outcome {
      object().deleteFile();
      object().repair().end();
      done();
    }
  }
}
