package io.lockstep.storage.server.repair;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.core.coverage.RareBranch;
import io.lockstep.storage.marks.ObjectMarks;
import io.lockstep.storage.repair.Repair;
import io.lockstep.storage.rows.DbBatch;
import io.lockstep.storage.server.disk.DiskAgent;
import io.lockstep.storage.server.replicas.QuarantineTasks;
import io.lockstep.storage.store.StoredObject;
import io.lockstep.wire.message.Owner;
import java.io.IOException;
import java.util.function.Consumer;

/**
 * Removes an object that the set has deleted and forgotten since this copy was made (P30). It
 * leaves no tombstone, because nobody would remove that. Confined to one disk agent once it is
 * submitted.
 */
final class RepairDiscard extends RepairOperation {
  private final QuarantineTasks quarantine;

  RepairDiscard(Owner owner, long inode, QuarantineTasks quarantine, Consumer<ErrorCode> then) {
    super(owner, Repair.Step.DISCARD, inode, then);
    this.quarantine = quarantine;
  }

  @Override
  boolean onRepair(DiskAgent agent, DbBatch batch) throws IOException, Outcome {
    StoredObject object = object();
    owner.replica().healClaims.end(object.key().inode());
    if (!object.exists() && isOnlyFence(object.marks())) {
      return true;
    }
    RareBranch.HEAL_DISCARDS_OBJECT.reach();
    // The record goes last, so that the heal finds the object again after a crash.
    object.refresh();
    if (object.exists() && object.tryProvideFile()) {
      quarantine.takeOutdated(object.key());
    }
    object.deleteFile();
    object.clearSums(batch);
    object.repair().end();
    if (agent.repair().keepsFence(copy())) {
      agent.putMarks(owner.replica(), object, object.marks().onlyFence(), batch, true);
    } else {
      agent.putMarks(owner.replica(), object, ObjectMarks.NONE, batch, true);
      batch.removeMarks(object.key());
    }
    return true;
  }

  /** A seal may have reached this member before its source. */
  private static boolean isOnlyFence(ObjectMarks marks) {
    return !marks.present() && !marks.tombstone() && !marks.isMarked();
  }

  @Override
  public void onCommitted(DiskAgent agent) {
    sync(agent, this::done);
  }
}
