package io.lockstep.storage.server.repair;

import io.lockstep.core.Outcome;
import io.lockstep.storage.heal.HealEffect;
import io.lockstep.storage.marks.ObjectMarks;
import io.lockstep.storage.server.disk.DiskAgent;
import io.lockstep.storage.store.DbBatch;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Marks an object that cannot be healed as missing (I14). Does not touch its file. Confined to one
 * disk agent once it is submitted.
 */
final class RepairGiveUp extends RepairOperation {
  private static final Logger LOG = LoggerFactory.getLogger(RepairGiveUp.class);

  private final HealEffect.GiveUp giveUp;

  RepairGiveUp(Owner owner, HealEffect.GiveUp giveUp, Listener listener) {
    super(owner, giveUp.inode(), listener);
    this.giveUp = giveUp;
  }

  @Override
  boolean servesStopped(DiskAgent agent) {
    return true;
  }

  @Override
  boolean onRepair(DiskAgent agent, DbBatch batch) throws Outcome {
    checkNotSettling();
    object().repair().end();
    ObjectMarks marks = object().marks();
    boolean stays = giveUp.last() && !marks.healing() && agent.healRules().keepsLastCopy();
    if (!stays && !marks.tombstone()) {
      LOG.warn("object {} is missing here; {}", object().key(), owner.replica().note());
      ObjectMarks missing =
          agent
              .markRules()
              .onGivenUp(
                  marks,
                  object().repair().uncleared(giveUp.sourceDirty()),
                  outOfStep(giveUp.missedBy()),
                  owner.epoch());
      agent.putMarks(owner.replica(), object(), missing, batch, true);
    }
    return true;
  }

  @Override
  public void onCommitted(DiskAgent agent) {
    done(NO_SUMS);
  }
}
