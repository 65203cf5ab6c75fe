package io.lockstep.storage.server.objects;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.MemberMode;
import io.lockstep.core.Outcome;
import io.lockstep.core.coverage.RareBranch;
import io.lockstep.storage.marks.Decision;
import io.lockstep.storage.marks.MarkRules;
import io.lockstep.storage.marks.ObjectMarks;
import io.lockstep.storage.repair.Columns.Cause;
import io.lockstep.storage.repair.Verdict;
import io.lockstep.storage.rows.DbBatch;
import io.lockstep.storage.server.disk.DiskAgent;
import io.lockstep.storage.server.disk.DiskOperation;
import io.lockstep.storage.server.disk.Replica;
import io.lockstep.storage.store.StoredObject;
import java.io.IOException;

/**
 * Lets a stopped object (a write or sync of it failed) go on as a lost copy, which keeps its bytes
 * (I14). Otherwise each write would put a healing member out of step again.
 *
 * <p>Only a file that cannot be used at all goes to quarantine, and only if a member in step has
 * the object.
 *
 * <p>Confined to one disk agent.
 */
public final class ObjectReset extends DiskOperation {
  private final Replica replica;
  private final StoredObject object;
  private final DiskOperation next;
  private final boolean empties;
  private final long epoch;

  private ObjectReset(Replica replica, StoredObject object, DiskOperation next, boolean empties) {
    this.replica = replica;
    this.object = object;
    this.next = next;
    this.empties = empties;
    this.epoch = replica.view().epoch();
  }

  /** Resets the object for a repair that has a source, and then resumes that repair. */
  public static void before(
      DiskAgent agent, Replica replica, StoredObject object, DiskOperation repair) {
    tryStart(Cause.REPAIR, agent, replica, object, repair);
  }

  /** Returns true if a client's operation must wait. It is resumed after the reset. */
  static boolean holds(DiskAgent agent, Replica replica, StoredObject object, DiskOperation next) {
    return replica.view().mode() == MemberMode.WO
        && isDue(agent, replica, object)
        && tryStart(Cause.CHANGE, agent, replica, object, next);
  }

  /** The same for a seal on a member in step. The set may have too few members to do without it. */
  static boolean holdsSeal(
      DiskAgent agent, Replica replica, StoredObject object, DiskOperation seal) {
    Replica.View view = replica.view();
    // Settling can neither copy from a damaged row nor mend it, but it fetches a missing copy
    // (P35).
    boolean damagedRow =
        view.isReader() && !view.others().isEmpty() && object.audit().stopIfRowIsDamaged();
    boolean due =
        view.isReader()
            && isDue(agent, replica, object)
            && tryStart(damagedRow ? Cause.CHANGE : Cause.SEAL, agent, replica, object, seal);
    if (due) {
      RareBranch.SEAL_RESETS_FAILED_COPY.reach();
    }
    return due;
  }

  private static boolean tryStart(
      Cause cause, DiskAgent agent, Replica replica, StoredObject object, DiskOperation next) {
    Verdict verdict = agent.repair().onStopped(cause, !object.isUnusable());
    ObjectReset reset = new ObjectReset(replica, object, next, verdict != Verdict.RESET);
    if (verdict == Verdict.REPLACE_IF_HELD) {
      // Failed seals would put each member out of step in turn, for the sake of one file.
      ErrorCode refusal = replica.view().isReader() ? ErrorCode.BUSY : ErrorCode.IO_ERROR;
      agent
          .otherCopies()
          .find(
              replica,
              object.key().inode(),
              found -> {
                if (found) {
                  agent.resume(reset);
                } else {

                  next.onFailed(
                      refusal,
                      "object " + object.key() + " has failed here, and no other copy was found");
                }
              });
    } else if (verdict != Verdict.NO) {
      agent.resume(reset);
    }
    return verdict != Verdict.NO;
  }

  private static boolean isDue(DiskAgent agent, Replica replica, StoredObject object) {
    return agent.repair().needsReset(replica.copy(object, replica.view().epoch()));
  }

  @Override
  public boolean onDecide(DiskAgent agent, DbBatch batch) throws IOException, Outcome {
    if (object.hasAdmitted()) {
      agent.resume(this);
      return false;
    }
    if (agent.syncs().isSyncing(object)) {
      agent.syncs().sync(object, (_, _) -> agent.resume(this));
      return false;
    }
    replica.checkEpoch(epoch);
    // The object may have left the memory while the other members were asked.
    if (agent.table().object(object.key()) != object || !isDue(agent, replica, object)) {
      agent.resume(next);
      return false;
    }
    MarkRules rules = agent.markRules();
    ObjectMarks lost = ((Decision.Admit) rules.onSyncFailed(object.marks())).marks();
    if (empties) {
      lost = rules.onEmptying(rules.onRenewal(lost).marks());
    }
    agent.putMarks(replica, object, lost, batch, true);
    return true;
  }

  @Override
  public void onCommitted(DiskAgent agent) throws IOException, Outcome {
    // Another reset of this batch may have come first.
    if (object.failure() != null) {
      if (empties) {
        RareBranch.UNUSABLE_COPY_REPLACED.reach();
        agent.table().replace(object);
      } else {
        object.reopen();
      }
    }
    agent.resume(next);
  }

  @Override
  public void onFailed(ErrorCode code, String message) {
    next.onFailed(code, message);
  }
}
