package io.lockstep.storage.server.repair;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.storage.heal.HealEffect;
import io.lockstep.storage.heal.HealRules;
import io.lockstep.storage.marks.Copy;
import io.lockstep.storage.marks.ObjectMarks;
import io.lockstep.storage.server.disk.DiskAgent;
import io.lockstep.storage.store.DbBatch;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Marks an object that cannot be healed as missing, unless this copy may be the last one with all
 * fsynced bytes (I14). Does not touch its file. Confined to one disk agent once it is submitted.
 */
final class RepairGiveUp extends RepairOperation {
  private static final Logger LOG = LoggerFactory.getLogger(RepairGiveUp.class);

  private final HealEffect.GiveUp giveUp;
  private final boolean bad;

  /**
   * @param bad whether the local copy has failed a step of the last try
   */
  RepairGiveUp(Owner owner, HealEffect.GiveUp giveUp, boolean bad, Listener listener) {
    super(owner, giveUp.inode(), listener);
    this.giveUp = giveUp;
    this.bad = bad;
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
    if (!marks.tombstone() && !stays(agent.healRules())) {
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

  /** Whether the member gets in step with this copy as it is. CONFLICT if it must wait instead. */
  private boolean stays(HealRules rules) throws Outcome {
    ObjectMarks marks = object().marks();
    if (!giveUp.missedNothing() || marks.isMissing()) {
      return false;
    }
    boolean last = giveUp.holders().isEmpty();
    if (last && marks.copy() != Copy.HALF) {
      // Settling rewrites a lost copy before anybody reads it.
      return rules.keepsLastCopy();
    }
    if ((last || !bad) && rules.waitsForBadSources()) {
      throw new Outcome(
          ErrorCode.CONFLICT,
          "no source can deliver object "
              + object().key()
              + ", and this may be its last good copy");
    }
    return false;
  }

  @Override
  public void onCommitted(DiskAgent agent) {
    done(NO_SUMS);
  }
}
