package io.lockstep.replication.leases;

import io.lockstep.replication.eagerlock.EagerLock;
import io.lockstep.replication.eagerlock.LockView;
import io.lockstep.replication.eagerlock.Mode;
import io.lockstep.replication.members.FileId;
import io.lockstep.wire.Convert;
import io.lockstep.wire.message.EagerLockRow;
import io.lockstep.wire.message.LeaseMode;
import io.lockstep.wire.message.ReclaimLeases;
import io.lockstep.wire.message.TokenMessage;

/**
 * Describes the lease of a file under the id that lockd knows. Confined to the replication agent.
 */
record LeaseMessages(FileId file, EagerLock lock, SuspendableLease suspension) {
  ReclaimLeases.Item reclaimItem(TokenMessage token, long epoch) {
    return ReclaimLeases.Item.newBuilder()
        .setInode(file.inode())
        .setLease(suspension.toLockd(lock.heldLease()))
        .setMode(LeaseChannel.message(lock.held()))
        .setToken(token)
        .setSet(file.set())
        .setEpoch(epoch)
        .build();
  }

  EagerLockRow row(LockView view) {
    return EagerLockRow.newBuilder()
        .setInode(file.inode())
        .setSet(file.set())
        .setState(view.state().name())
        .setHeld(
            view.held() == null ? LeaseMode.LEASE_MODE_UNKNOWN : LeaseChannel.message(view.held()))
        .setLease(suspension.toLockd(view.lease()))
        .setToken(
            Convert.message(
                view.held() == Mode.EXCLUSIVE ? suspension.token(view.token()) : view.token()))
        .setEpoch(view.epoch())
        .setCycle(view.cycle())
        .addAllOwners(view.owners())
        .addAllWaiters(view.waiting())
        .addAllFrozen(view.frozen())
        .setTimer(view.timer())
        .setRelease(view.release())
        .setLost(view.lost())
        .build();
  }
}
