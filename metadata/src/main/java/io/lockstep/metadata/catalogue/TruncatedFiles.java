package io.lockstep.metadata.catalogue;

import io.lockstep.metadata.kv.KvReader;
import io.lockstep.metadata.namespace.Namespace;
import io.lockstep.metadata.namespace.Reverting;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.VolumeRecord;

/** Finds the truncated files whose removed segments may be dropped now (P26). Immutable. */
public final class TruncatedFiles {
  private TruncatedFiles() {}

  /** The first such file above {@code afterInode}; 0 = none. */
  public static long next(Namespace namespace, KvReader state, long afterInode) {
    long inode = namespace.nextCutFile(state, afterInode);
    while (inode != 0 && !isReady(namespace, state, inode)) {
      inode = namespace.nextCutFile(state, inode);
    }
    return inode;
  }

  /** A map is not whole while its volume is being cloned, reverted or deleted. */
  static boolean isReady(Namespace namespace, KvReader state, long inode) {
    Attributes file = namespace.attributes(state, inode);
    if (file == null) {
      return true;
    }
    Catalogue catalogue = new Catalogue(state);
    VolumeRecord volume = catalogue.volume(file.getVolume());
    return volume != null
        && volume.getState() == VolumeRecord.State.LIVE
        && !Reverting.isUnderWay(catalogue.snapshots(file.getVolume()).getRevert());
  }
}
