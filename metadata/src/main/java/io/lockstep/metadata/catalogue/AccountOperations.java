package io.lockstep.metadata.catalogue;

import io.lockstep.core.ErrorCode;
import io.lockstep.metadata.kv.KvReader;
import io.lockstep.metadata.kv.KvTransaction;
import io.lockstep.metadata.namespace.AccountChanges;
import io.lockstep.metadata.namespace.Accounts;
import io.lockstep.metadata.namespace.Namespace;
import io.lockstep.metadata.namespace.Reverting;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.AdvanceAccounts;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.RevertRecord;
import io.lockstep.wire.message.SetQuota;
import io.lockstep.wire.message.SetXattr;
import io.lockstep.wire.message.VolumeRecord;
import io.lockstep.wire.posix.AccountIds;

/** Executes the operations of the log on the limits of users, groups and directories. Immutable. */
final class AccountOperations {
  private AccountOperations() {}

  static Reply set(KvTransaction state, SetQuota asked, long nowNs) {
    Catalogue catalogue = new Catalogue(state);
    VolumeRecord volume = catalogue.volume(asked.getVolume());
    if (volume == null || volume.getState() != VolumeRecord.State.LIVE) {
      return Replies.failure(
          ErrorCode.NOT_FOUND, "there is no volume named '" + asked.getVolume() + "'");
    }
    VolumeMirroring mirrors = new VolumeMirroring(state, volume.getVolume());
    if (asked.hasDirectory() && mirrors.isMirror()) {
      return mirrors.refusal("have quotas of directories");
    }
    RevertRecord revert = catalogue.snapshots(volume.getVolume()).getRevert();
    return Reverting.isUnderWay(revert)
        ? SnapshotOperations.busyWith(revert)
        : new AccountChanges(state, volume.getVolume(), nowNs).set(asked, volume.getRoot());
  }

  static Reply advance(KvTransaction state, AdvanceAccounts step, long nowNs) {
    if (new Catalogue(state).isWholeTree(step.getVolume())) {
      new AccountChanges(state, step.getVolume(), nowNs).advance(Math.max(1, step.getRowsMax()));
    }
    return Replies.OK;
  }

  /** Whether the attribute needs more bytes than an account of its inode has left. */
  static boolean exceeds(KvReader state, Namespace namespace, long volume, SetXattr set) {
    Accounts accounts = new Accounts(state, volume);
    Attributes inode = accounts.areKept() ? namespace.attributes(state, set.getInode()) : null;
    if (inode == null) {
      return false;
    }
    long bytes = namespace.xattrGrowth(state, set);
    return accounts.limited(AccountIds.of(inode)).stream()
        .anyMatch(row -> bytes > Math.max(0, Accounts.bytesLeft(row)));
  }
}
