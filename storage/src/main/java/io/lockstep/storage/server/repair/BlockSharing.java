package io.lockstep.storage.server.repair;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.core.Range;
import io.lockstep.storage.heal.HealEffect;
import io.lockstep.storage.repair.Repair;
import io.lockstep.storage.rows.DbBatch;
import io.lockstep.storage.rows.ObjectKey;
import io.lockstep.storage.server.disk.DaemonContext;
import io.lockstep.storage.server.disk.DiskAgent;
import io.lockstep.storage.server.disk.DiskOperation;
import io.lockstep.storage.store.SharedRange;
import io.lockstep.storage.store.StoredObject;
import java.io.IOException;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Lets one object share a range with another object of the same daemon. The disk agent of the donor
 * opens a {@link SharedRange}, and that of the recipient takes it. Each first syncs its object,
 * once. If either declines, the caller copies the bytes instead. Both act after the commit of their
 * batch, which may have changed their checksums. Immutable.
 */
final class BlockSharing {
  /** Called on any thread when the sharing has ended. */
  interface Listener {
    /**
     * {@code rest} are the parts that must still be copied; null if nothing was shared. With {@code
     * whole}, all other ranges were shared, too.
     */
    void onEnded(ErrorCode code, @Nullable List<Range> rest, boolean whole);
  }

  private final DaemonContext context;
  private final RepairOperation.Owner owner;
  private final HealEffect.Share share;
  private final ObjectKey donor;
  private final Listener listener;

  BlockSharing(
      DaemonContext context,
      RepairOperation.Owner owner,
      HealEffect.Share share,
      ObjectKey donor,
      Listener listener) {
    this.context = context;
    this.owner = owner;
    this.share = share;
    this.donor = donor;
    this.listener = listener;
  }

  /** With {@code mayShareWhole}, a large object is shared whole. */
  void start(boolean mayShareWhole) {
    context.disk(donor.inode()).submit(new Donate(mayShareWhole));
  }

  /** Confined to the disk agent of the donor. */
  private final class Donate extends DiskOperation {
    private final boolean whole;
    private boolean synced;

    Donate(boolean whole) {
      this.whole = whole;
    }

    @Override
    public boolean onDecide(DiskAgent agent, DbBatch batch) throws IOException, Outcome {
      owner.replica().checkEpoch(owner.epoch());
      checkReplica();
      StoredObject object = agent.table().object(donor);
      if (!synced && SharedRange.isWorthIt(context.layers(), object.sizeBytes())) {
        synced = true;
        agent.syncs().sync(object, (_, _) -> agent.resume(this));
        return false;
      }
      return true;
    }

    @Override
    public void onCommitted(DiskAgent agent) throws IOException, Outcome {
      checkReplica();
      StoredObject object = agent.table().object(donor);
      SharedRange sharedRange = agent.syncs().isSyncing(object) ? null : tryOpen(object);
      if (sharedRange == null) {
        listener.onEnded(ErrorCode.OK, null, false);
      } else {
        context.disk(share.inode()).resume(new Reuse(sharedRange));
      }
    }

    private @Nullable SharedRange tryOpen(StoredObject object) throws IOException, Outcome {
      SharedRange sharedRange = whole ? SharedRange.tryOpenWhole(context.layers(), object) : null;
      return sharedRange != null
          ? sharedRange
          : SharedRange.tryOpen(context.layers(), object, share.range());
    }

    private void checkReplica() throws Outcome {
      if (!context.replicas().containsKey(donor.set())) {
        throw new Outcome(ErrorCode.NO_REPLICA, "the replica of object " + donor + " is deleted");
      }
    }

    @Override
    public void onFailed(ErrorCode code, String message) {
      listener.onEnded(code, null, false);
    }
  }

  /** Confined to the disk agent of the recipient. */
  private final class Reuse extends RepairOperation {
    private final SharedRange sharedRange;
    private boolean synced;

    Reuse(SharedRange sharedRange) {
      super(
          BlockSharing.this.owner,
          Repair.Step.WORK,
          share.inode(),
          code -> end(sharedRange, code, null));
      this.sharedRange = sharedRange;
    }

    @Override
    boolean onRepair(DiskAgent agent, DbBatch batch) throws IOException, Outcome {
      if (!synced) {
        synced = true;
        syncFirst(agent);
        return false;
      }
      if (!agent.space().tryTake(sharedRange.rowBytes(), agent.nowNs())) {
        throw agent.space().refusal(owner.replica().set, sharedRange.rowBytes(), agent.nowNs());
      }
      return true;
    }

    @Override
    public void onCommitted(DiskAgent agent) throws IOException, Outcome {
      owner.replica().checkEpoch(owner.epoch());
      check(verdict(agent));
      boolean given = !agent.syncs().isSyncing(object()) && sharedRange.tryGiveTo(object());
      end(sharedRange, ErrorCode.OK, given ? sharedRange.rest() : null);
    }
  }

  private void end(SharedRange sharedRange, ErrorCode code, @Nullable List<Range> rest) {
    sharedRange.close();
    listener.onEnded(code, rest, rest != null && sharedRange.isWhole());
  }
}
