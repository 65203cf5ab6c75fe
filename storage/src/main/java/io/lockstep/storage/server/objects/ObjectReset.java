package io.lockstep.storage.server.objects;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.MemberMode;
import io.lockstep.core.Outcome;
import io.lockstep.storage.marks.ObjectMarks;
import io.lockstep.storage.server.disk.DiskAgent;
import io.lockstep.storage.server.disk.DiskOperation;
import io.lockstep.storage.server.disk.Replica;
import io.lockstep.storage.store.DbBatch;
import io.lockstep.storage.store.StoredObject;
import java.io.IOException;

/**
 * Empties a lost object (a write or sync of it failed) on a member that is being healed, so that a
 * client's operation on it can go on. The file is deleted, and the marks tell heal to copy all of
 * it.
 *
 * <p>Otherwise the operation would be refused, and the member reported as failed again, until heal
 * reaches the object. Or it would be accepted, and heal would later delete its bytes with the rest.
 *
 * <p>If no member in step has the object, this may be its last copy (I14). Then the bytes stay, and
 * the operation fails.
 *
 * <p>Confined to one disk agent.
 */
final class ObjectReset extends DiskOperation {
  private final Replica replica;
  private final StoredObject object;
  private final DiskOperation next;
  private final boolean replaceable;

  private ObjectReset(
      Replica replica, StoredObject object, DiskOperation next, boolean replaceable) {
    this.replica = replica;
    this.object = object;
    this.next = next;
    this.replaceable = replaceable;
  }

  /** Returns true if {@code next} must wait. It is resumed when the object has been emptied. */
  static boolean holds(DiskAgent agent, Replica replica, StoredObject object, DiskOperation next) {
    if (!isDue(replica, object)) {
      return false;
    }
    if (agent.isSyncing(object)) {
      // The result of that sync does not matter: the object is lost already.
      agent.sync(object, (code, message) -> agent.resume(next));
    } else if (agent.marksMissing()
        && !object.marks().isMissing()
        && agent.healRules().asksBeforeEmptying()) {
      agent
          .otherCopies()
          .find(
              replica,
              object.key().inode(),
              found -> agent.resume(new ObjectReset(replica, object, next, found)));
    } else {
      agent.resume(new ObjectReset(replica, object, next, /* replaceable= */ true));
    }
    return true;
  }

  /** False if clients wrote at this epoch: the sources may not have those bytes yet. */
  private static boolean isDue(Replica replica, StoredObject object) {
    Replica.View view = replica.view();
    return object.isLost()
        && view.mode() == MemberMode.WO
        && !object.marks().tombstone()
        && !object.repair().taken(view.epoch()).isTouched();
  }

  @Override
  public boolean onDecide(DiskAgent agent, DbBatch batch) throws IOException, Outcome {
    if (object.hasAdmitted()) {
      agent.resume(this);
      return false;
    }
    // The object may have left the memory while the other members were asked.
    boolean dropped = agent.table().object(object.key()) != object;
    if (dropped || !isDue(replica, object) || agent.isSyncing(object)) {
      agent.resume(next);
      return false;
    }
    if (!replaceable) {
      throw new Outcome(
          ErrorCode.IO_ERROR,
          "object " + object.key() + " has failed here, and no other copy was found");
    }
    ObjectMarks emptied = agent.markRules().onRenewal(object.marks()).marks();
    if (agent.marksMissing()) {
      emptied = agent.markRules().onEmptying(emptied);
    }
    if (!emptied.equals(object.marks())) {
      agent.putMarks(replica, object, emptied, batch, true);
    }
    return true;
  }

  @Override
  public void onCommitted(DiskAgent agent) throws Outcome {
    if (object.isLost()) {
      object.renew();
    }
    agent.resume(next);
  }

  @Override
  public void onFailed(ErrorCode code, String message) {
    next.onFailed(code, message);
  }
}
