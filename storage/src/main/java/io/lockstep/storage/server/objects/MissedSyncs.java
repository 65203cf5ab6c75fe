package io.lockstep.storage.server.objects;

import io.lockstep.core.MemberMode;
import io.lockstep.storage.rows.DbBatch;
import io.lockstep.storage.server.disk.DiskAgent;
import io.lockstep.storage.server.disk.Replica;
import io.lockstep.storage.store.StoredObject;
import java.util.ArrayList;
import java.util.List;

/**
 * Records which copies a sync does not cover (P2). A member that has received every write may still
 * have lost some in a power cut. Once they are synced elsewhere, heal must not take its copy for
 * the last good one. Immutable.
 */
final class MissedSyncs {
  private MissedSyncs() {}

  /**
   * Sets pending marks about the absent members, and about this one if its copy is not healed yet.
   * Returns whether the batch has new marks.
   *
   * @param view under which the sync was admitted; the replica may have a newer one by now
   */
  static boolean tryMark(
      DiskAgent agent, Replica replica, Replica.View view, StoredObject object, DbBatch batch) {
    if (object.marks().isSettled() || !agent.healRules().notesMissedSyncs()) {
      return false;
    }

    List<Integer> behind = new ArrayList<>(view.config().absent());
    if (view.mode() == MemberMode.WO
        && (object.repair().hasResidue() || object.marks().healing())) {
      behind.add(view.member());
    }
    behind.removeIf(object.marks()::hasPendingFor);
    if (behind.isEmpty()) {
      return false;
    }
    agent.putMarks(
        replica,
        object,
        agent.markRules().onSyncMissed(object.marks(), behind, view.epoch()),
        batch,
        true);
    return true;
  }
}
