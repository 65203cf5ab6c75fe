package io.lockstep.storage.server.repair;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.core.coverage.RareBranch;
import io.lockstep.storage.marks.ObjectMarks;
import io.lockstep.storage.server.disk.DiskAgent;
import io.lockstep.storage.server.objects.ObjectReset;
import io.lockstep.storage.server.replicas.QuarantineKeeper;
import io.lockstep.storage.store.DbBatch;
import io.lockstep.storage.store.StoredObject;
import io.lockstep.wire.message.Owner;
import java.io.IOException;

/**
 * Removes an object that the set has deleted and forgotten since this copy was made (P30). It
 * leaves no tombstone, because nobody would remove that. Confined to one disk agent once it is
 * submitted.
 */
final class RepairDiscard extends RepairOperation {
  private final QuarantineKeeper quarantine;

  RepairDiscard(Owner owner, long inode, QuarantineKeeper quarantine, Listener listener) {
    super(owner, inode, listener);
    this.quarantine = quarantine;
  }

  @Override
  boolean servesStopped(DiskAgent agent) {
    return true;
  }

  @Override
  boolean onRepair(DiskAgent agent, DbBatch batch) throws IOException, Outcome {
    StoredObject object = object();
    long inode = object.key().inode();
    checkNotSettling();
    if (object.hasAdmitted() || taken().isTouched() || !owner.replica().healClaims.holds(inode)) {
      throw new Outcome(ErrorCode.CONFLICT, "the object has changed since its source was asked");
    }
    if (object.failure() != null && !object.marks().tombstone()) {
      ObjectReset.before(agent, owner.replica(), object, this);
      return false;
    }
    owner.replica().healClaims.end(inode);
    if (!object.exists() && isOnlyFence(object.marks())) {
      return true;
    }
    RareBranch.HEAL_DISCARDS_OBJECT.reach();
    // The record goes last, so that the heal finds the object again after a crash.
    object.refresh();
    if (object.exists()) {
      quarantine.takeOutdated(object.key());
    }
    object.deleteFile();
    object.clearSums(batch);
    object.repair().end();
    agent.putMarks(owner.replica(), object, ObjectMarks.NONE, batch, true);
    batch.removeMarks(object.key());
    return true;
  }

  /** A seal may have reached this member before its source. */
  private static boolean isOnlyFence(ObjectMarks marks) {
    return !marks.present() && !marks.tombstone() && !marks.isMarked();
  }

  @Override
  public void onCommitted(DiskAgent agent) {
    sync(agent);
  }
}
