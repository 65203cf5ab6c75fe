package io.lockstep.storage.server.repair;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.core.coverage.RareBranch;
import io.lockstep.storage.repair.CopyRepair;
import io.lockstep.storage.repair.Repair;
import io.lockstep.storage.repair.Verdict;
import io.lockstep.storage.rows.DbBatch;
import io.lockstep.storage.server.disk.DiskAgent;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Lets a member get in step without an object that it cannot heal (I14). The copy becomes missing,
 * or is left to settling if it may be the last one with all synced bytes. Does not touch its file.
 * Confined to one disk agent once it is submitted.
 */
final class RepairGiveUp extends RepairOperation {
  private static final Logger LOG = LoggerFactory.getLogger(RepairGiveUp.class);

  private final CopyRepair.Findings findings;
  private final BooleanSupplier tryReopen;

  /**
   * @param tryReopen has the mounts told that unsynced writes may be lost; false = not now
   */
  RepairGiveUp(
      Owner owner,
      long inode,
      CopyRepair.Findings findings,
      BooleanSupplier tryReopen,
      Consumer<ErrorCode> then) {
    super(owner, Repair.Step.GIVE_UP, inode, then);
    this.findings = findings;
    this.tryReopen = tryReopen;
  }

  @Override
  boolean onRepair(DiskAgent agent, DbBatch batch) throws Outcome {
    int self = owner.replica().view().member();
    CopyRepair.GivenUp givenUp =
        agent.repair().onGiveUp(owner.repair(), copy(), findings, self, behind());
    object().repair().setNotes(givenUp.next().notes());
    if (givenUp.verdict() == Verdict.NO) {
      return true;
    }
    if (givenUp.reopens() && !tryReopen.getAsBoolean()) {
      throw new Outcome(
          ErrorCode.CONFLICT, "no source can deliver or sync object " + object().key());
    }
    LOG.warn("object {} is not healed here; {}", object().key(), owner.replica().note());
    agent.putMarks(owner.replica(), object(), givenUp.next().marks(), batch, true);
    if (givenUp.verdict() == Verdict.SPARE) {
      RareBranch.HEAL_LEAVES_COPY_TO_SETTLING.reach();
      owner.replica().missing.onLeftToSettling(object().key().inode());
    }
    return true;
  }
}
