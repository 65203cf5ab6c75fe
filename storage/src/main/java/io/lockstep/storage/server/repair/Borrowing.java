package io.lockstep.storage.server.repair;

import io.lockstep.core.Outcome;
import io.lockstep.storage.heal.HealEffect;
import io.lockstep.storage.marks.ObjectMarks;
import io.lockstep.storage.repair.Repair;
import io.lockstep.storage.server.disk.DaemonContext;
import io.lockstep.storage.server.disk.DiskAgent;
import io.lockstep.storage.store.DbBatch;
import io.lockstep.storage.store.HealLoan;
import io.lockstep.storage.store.ObjectKey;
import io.lockstep.wire.message.ListSharedBlocksReply;
import java.io.IOException;
import java.util.BitSet;
import java.util.Iterator;
import java.util.List;

/**
 * Lets an object that is being healed share one range with its local relatives, as it does at the
 * source. A loan that fails costs only space: the comparison that follows copies what is wrong.
 * Confined to one disk agent at a time.
 */
final class Borrowing {
  /** How many syncs an object that is written all the time gets to come to rest. */
  private static final int SYNCS_MAX = 16;

  private final DaemonContext context;
  private final RepairOperation.Owner owner;
  private final HealEffect.Borrow borrow;
  private final Iterator<ListSharedBlocksReply.Relative> lenders;
  private final Runnable then;

  Borrowing(
      DaemonContext context,
      RepairOperation.Owner owner,
      HealEffect.Borrow borrow,
      ListSharedBlocksReply shared,
      Runnable then) {
    this.context = context;
    this.owner = owner;
    this.borrow = borrow;
    this.lenders = shared.getRelativesList().iterator();
    this.then = then;
  }

  /** Borrows from the next relative, or ends on the control agent. */
  void next() {
    if (lenders.hasNext()) {
      ListSharedBlocksReply.Relative lender = lenders.next();
      BitSet blocks = BitSet.valueOf(lender.getBlocks().asReadOnlyByteBuffer());
      context
          .disk(lender.getInode())
          .resume(new Lend(lender.getInode(), blocks.get(0, borrow.blocks())));
    } else {
      context.toControl(then);
    }
  }

  /** Brings an object to rest if it can, and then acts on it. */
  private abstract class AtRest extends RepairOperation {
    private int syncs;

    AtRest(Repair.Step step, long inode, Runnable onEnded) {
      super(Borrowing.this.owner, step, inode, code -> onEnded.run());
    }

    abstract void act(DiskAgent agent, boolean atRest) throws IOException, Outcome;

    @Override
    boolean onRepair(DiskAgent agent, DbBatch batch) throws Outcome {
      return true;
    }

    @Override
    public final void onCommitted(DiskAgent agent) throws IOException, Outcome {
      owner.replica().checkEpoch(owner.epoch());
      // An idle lender may have left the memory during its batch.
      boolean loaded = agent.table().object(object().key()) == object();
      boolean atRest = loaded && syncs > 0 && agent.tryBringToRest(object());
      if (loaded && (atRest || syncs >= SYNCS_MAX)) {
        act(agent, atRest);
      } else {
        syncs++;
        syncFirst(agent);
      }
    }
  }

  private final class Lend extends AtRest {
    private final BitSet blocks;

    Lend(long inode, BitSet blocks) {
      super(Repair.Step.LEND, inode, Borrowing.this::next);
      this.blocks = blocks;
    }

    @Override
    void act(DiskAgent agent, boolean atRest) throws IOException, Outcome {
      ObjectKey borrower = new ObjectKey(owner.replica().set, borrow.inode());
      HealLoan loan =
          HealLoan.tryOpen(
              context.layers(), object(), borrower, borrow.firstBlock(), blocks, atRest);
      if (loan == null) {
        next();
      } else {
        context.disk(borrow.inode()).resume(new Take(loan));
      }
    }
  }

  private final class Take extends AtRest {
    private final HealLoan loan;

    Take(HealLoan loan) {
      super(
          Repair.Step.WORK,
          borrow.inode(),
          () -> {
            loan.close();
            next();
          });
      this.loan = loan;
    }

    /** Borrowed blocks may be wrong until they are compared. No later try may keep them (P2). */
    @Override
    boolean onRepair(DiskAgent agent, DbBatch batch) throws Outcome {
      ObjectMarks marks = object().marks();
      int self = owner.replica().view().member();
      if (marks.healing() && !marks.hasPendingFor(self) && agent.healRules().notesMissedSyncs()) {
        ObjectMarks next = agent.markRules().onSyncMissed(marks, List.of(self), owner.epoch());
        agent.putMarks(owner.replica(), object(), next, batch, true);
      }
      return true;
    }

    @Override
    void act(DiskAgent agent, boolean atRest) throws IOException, Outcome {
      check(verdict(agent));
      if (atRest && object().marks().healing()) {
        loan.giveTo(
            object(), range -> agent.healRules().writable(taken(), range.offset(), range.end()));
      }
      done();
    }
  }
}
