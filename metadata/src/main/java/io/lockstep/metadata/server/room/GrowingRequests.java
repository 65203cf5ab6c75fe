package io.lockstep.metadata.server.room;

import io.lockstep.metadata.catalogue.Catalogue;
import io.lockstep.metadata.kv.KvReader;
import io.lockstep.metadata.namespace.Namespace;
import io.lockstep.wire.message.CreateInode;
import io.lockstep.wire.message.CreateSnapshot;
import io.lockstep.wire.message.LinkInode;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.VolumeRecord;

/**
 * The requests that add rows without a bound, and can be refused without a loss (P47). A program
 * has been told of success before its mount sends written-behind changes, sizes or segments, so
 * those are not among them. Immutable.
 */
final class GrowingRequests {
  private static final Namespace NAMESPACE = new Namespace();

  private GrowingRequests() {}

  /** False for a repeat, which must get its first answer (P11), and for a name that exists. */
  static boolean grows(KvReader state, Request request) {
    Catalogue catalogue = new Catalogue(state);
    return switch (request.getBodyCase()) {
      case CREATE_INODE -> isNew(state, request) && addsName(state, request.getCreateInode());
      case LINK_INODE -> isNew(state, request) && addsName(state, request.getLinkInode());
      case SET_XATTR ->
          isNew(state, request) && NAMESPACE.xattrGrowth(state, request.getSetXattr()) > 0;
      case CREATE_VOLUME -> catalogue.volume(request.getCreateVolume().getName()) == null;
      case CLONE_SNAPSHOT -> catalogue.volume(request.getCloneSnapshot().getNewVolume()) == null;
      case CREATE_SNAPSHOT -> addsSnapshot(catalogue, request.getCreateSnapshot());
      case ASK_SOURCE -> request.getAskSource().getTarget() != 0;
      default -> false;
    };
  }

  private static boolean isNew(KvReader state, Request request) {
    return !new Catalogue(state).hasAnswer(request.getSession(), request.getSequence());
  }

  private static boolean addsName(KvReader state, CreateInode create) {
    return create.getTemporary()
        || NAMESPACE.entry(state, create.getParent(), create.getName()) == null;
  }

  private static boolean addsName(KvReader state, LinkInode link) {
    return NAMESPACE.entry(state, link.getNewParent(), link.getNewName()) == null;
  }

  private static boolean addsSnapshot(Catalogue catalogue, CreateSnapshot create) {
    VolumeRecord volume = catalogue.volume(create.getVolume());
    return volume != null
        && catalogue.snapshots(volume.getVolume()).getSnapshotsList().stream()
            .noneMatch(snapshot -> snapshot.getName().equals(create.getName()));
  }
}
