package io.lockstep.metadata.catalogue;

import io.lockstep.core.ErrorCode;
import io.lockstep.metadata.kv.KvReader;
import io.lockstep.metadata.namespace.Namespace;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.OpenSession;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.SessionRecord;
import io.lockstep.wire.message.VolumeRecord;

/**
 * Decides when the access control lists of a volume may be turned on or off. A kernel is told only
 * at its mount whether to check them, so no mount may outlive a change. Immutable.
 */
final class VolumeAcls {
  private VolumeAcls() {}

  static Reply checkChange(KvReader state, Namespace namespace, VolumeRecord volume) {
    Catalogue catalogue = new Catalogue(state);
    Attributes root = namespace.attributes(state, volume.getRoot());
    boolean used =
        namespace.usage(state, volume.getVolume()).files() > 0
            || catalogue.snapshots(volume.getVolume()).getSnapshotsCount() > 0
            || !root.getAccessAcl().isEmpty()
            || !root.getDefaultAcl().isEmpty();
    if (used && volume.getOptions().getAcl()) {
      return Replies.failure(
          ErrorCode.NOT_EMPTY,
          "volume '"
              + volume.getName()
              + "' is not empty: its ACLs stay on, or users could gain access");
    }
    for (SessionRecord session : catalogue.sessions()) {
      if (session.getVolume() == volume.getVolume() && !MirrorSessions.isOfService(session)) {
        return Replies.failure(
            ErrorCode.RESOURCE_BUSY,
            String.format(
                "volume '%s' is mounted on %s at %s: unmount it first",
                volume.getName(), session.getHost(), session.getMountPoint()));
      }
    }
    return Replies.OK;
  }

  static Reply checkMount(VolumeRecord volume, OpenSession open) {
    return open.getFormerSession() == 0 || open.getFormerSession() > volume.getAclsSince()
        ? Replies.OK
        : Replies.failure(
            ErrorCode.STALE_HANDLE,
            "ACLs were turned on or off while this mount was cut off: unmount and mount again");
  }
}
