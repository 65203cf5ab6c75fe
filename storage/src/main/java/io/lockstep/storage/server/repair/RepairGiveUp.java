package io.lockstep.storage.server.repair;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.core.coverage.RareBranch;
import io.lockstep.storage.heal.HealEffect;
import io.lockstep.storage.heal.HealRules;
import io.lockstep.storage.marks.DirtyMark;
import io.lockstep.storage.marks.MarkRules;
import io.lockstep.storage.marks.ObjectMarks;
import io.lockstep.storage.server.disk.DiskAgent;
import io.lockstep.storage.store.DbBatch;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.BooleanSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Lets a member get in step without an object that it cannot heal (I14). The copy becomes missing,
 * or is left to settling if it may be the last one with all synced bytes. Does not touch its file.
 * Confined to one disk agent once it is submitted.
 */
final class RepairGiveUp extends RepairOperation {
  private static final Logger LOG = LoggerFactory.getLogger(RepairGiveUp.class);

  /**
   * What the heal has found. Immutable.
   *
   * @param bad whether the local copy has failed a step of the last try
   * @param unsynced whether a source could not sync its dirty copy
   */
  record Findings(boolean bad, boolean unsynced) {}

  private final HealEffect.GiveUp giveUp;
  private final Findings findings;
  private final BooleanSupplier tryReopen;

  /**
   * @param tryReopen has the mounts told that unsynced writes may be lost; false = not now
   */
  RepairGiveUp(
      Owner owner,
      HealEffect.GiveUp giveUp,
      Findings findings,
      BooleanSupplier tryReopen,
      Listener listener) {
    super(owner, giveUp.inode(), listener);
    this.giveUp = giveUp;
    this.findings = findings;
    this.tryReopen = tryReopen;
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
    boolean last = giveUp.holders().isEmpty();
    boolean spared = isSpared(agent.healRules());
    if (marks.tombstone() || (spared && last && !marks.healing())) {
      return true;
    }
    if (!last && (spared || findings.unsynced()) && !tryReopen.getAsBoolean()) {
      throw new Outcome(
          ErrorCode.CONFLICT, "no source can deliver or sync object " + object().key());
    }
    LOG.warn("object {} is not healed here; {}", object().key(), owner.replica().note());
    DirtyMark dirty = object().repair().uncleared(giveUp.sourceDirty());
    Set<Integer> missedBy = new TreeSet<>(giveUp.missedBy());
    if (!last && !spared && agent.healRules().marksOthersWhenGivingUp()) {
      // Only the holders are known to have all that was synced.
      owner.replica().view().config().members().forEach(member -> missedBy.add(member.id()));
    }
    MarkRules rules = agent.markRules();
    ObjectMarks next =
        spared
            ? rules.onLeftToSettling(marks, dirty, outOfStep(missedBy), owner.epoch())
            : rules.onGivenUp(marks, dirty, outOfStep(missedBy), owner.epoch());
    agent.putMarks(owner.replica(), object(), next, batch, true);
    if (spared) {
      RareBranch.HEAL_LEAVES_COPY_TO_SETTLING.reach();
      owner.replica().missing.onLeftToSettling(giveUp.inode());
    }
    return true;
  }

  /** Whether this copy has all synced bytes, and no better one is known. */
  private boolean isSpared(HealRules rules) {
    ObjectMarks marks = object().marks();
    if (!giveUp.missedNothing() || marks.isMissing()) {
      return false;
    }
    if (giveUp.holders().isEmpty()) {
      return rules.keepsLastCopy();
    }
    boolean missedSync = marks.hasPendingFor(owner.replica().view().member());
    return !findings.bad() && !missedSync && rules.waitsForBadSources();
  }

  @Override
  public void onCommitted(DiskAgent agent) {
    done(NO_SUMS);
  }
}
