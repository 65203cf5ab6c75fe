package io.lockstep.metadata.catalogue;

import io.lockstep.wire.message.ApplyChanges;
import io.lockstep.wire.message.MarkRead;
import io.lockstep.wire.message.OpenAhead;
import io.lockstep.wire.message.ReclaimLeases;
import io.lockstep.wire.message.RefreshInodes;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.SetLock;
import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * What a mount's request to a master names by number. Names in a directory lead to inodes of the
 * same volume, so they are left out. So are the session's own leases, locks and delegations.
 * Immutable.
 *
 * @param sets replica sets; 0 = none
 * @param volume 0 = none
 */
public record NamedObjects(List<Long> inodes, List<Long> sets, long volume) {
  private static final NamedObjects NONE = inodes(List.of());

  private static NamedObjects inodes(List<Long> inodes) {
    return new NamedObjects(inodes, List.of(), 0);
  }

  private static NamedObjects inode(long inode) {
    return inodes(List.of(inode));
  }

  /** Returns null for other requests than those of mounts. */
  public static @Nullable NamedObjects of(Request r) {
    return switch (r.getBodyCase()) {
      case WALK -> inode(r.getWalk().getInode());
      case GET_ATTRIBUTES -> inode(r.getGetAttributes().getInode());
      case READ_DIRECTORY -> inode(r.getReadDirectory().getInode());
      case LOCATE_OBJECTS -> inodes(r.getLocateObjects().getInodesList());
      case FIND_PATHS -> inodes(r.getFindPaths().getInodesList());
      case FIND_SEGMENTS -> inode(r.getFindSegments().getInode());
      case ADD_SEGMENT -> inode(r.getAddSegment().getInode());
      case READ_LINK -> inode(r.getReadLink().getInode());
      case GET_XATTR -> inode(r.getGetXattr().getInode());
      case LIST_XATTR -> inode(r.getListXattr().getInode());
      case OPEN_INODE -> inode(r.getOpenInode().getInode());
      case OPEN_AHEAD ->
          inodes(r.getOpenAhead().getFilesList().stream().map(OpenAhead.Item::getInode).toList());
      case READ_DIRECTORIES -> inodes(r.getReadDirectories().getInodesList());
      case RENEW_SESSION -> inodes(r.getRenewSession().getOpenInodesList());
      case CREATE_INODE -> inode(r.getCreateInode().getParent());
      case REMOVE_ENTRY -> inode(r.getRemoveEntry().getParent());
      case RENAME_ENTRY ->
          inodes(List.of(r.getRenameEntry().getParent(), r.getRenameEntry().getNewParent()));
      case LINK_INODE ->
          inodes(List.of(r.getLinkInode().getInode(), r.getLinkInode().getNewParent()));
      case SET_ATTRIBUTES -> inode(r.getSetAttributes().getInode());
      case REFRESH_INODES ->
          inodes(
              Stream.concat(
                      r.getRefreshInodes().getUpdatesList().stream()
                          .map(RefreshInodes.Update::getInode),
                      r.getRefreshInodes().getClosedList().stream())
                  .toList());
      case MARK_READ ->
          inodes(
              Stream.concat(
                      r.getMarkRead().getInodesList().stream(),
                      r.getMarkRead().getReadsList().stream().map(MarkRead.Read::getInode))
                  .toList());
      case SET_XATTR -> inode(r.getSetXattr().getInode());
      case DELEGATE -> inodes(Delegations.directories(r.getDelegate()));
      case REMOVE_XATTR -> inode(r.getRemoveXattr().getInode());

      case ACQUIRE_LEASE ->
          new NamedObjects(
              List.of(r.getAcquireLease().getInode()), List.of(r.getAcquireLease().getSet()), 0);
      case RECLAIM_LEASES -> reclaimed(r.getReclaimLeases());
      case SET_LOCK -> inode(r.getSetLock().getInode());
      case TEST_LOCK -> inode(r.getTestLock().getInode());
      case RECLAIM_LOCKS ->
          inodes(r.getReclaimLocks().getLocksList().stream().map(SetLock::getInode).toList());

      case GET_SET_CONFIGS -> new NamedObjects(List.of(), r.getGetSetConfigs().getSetsList(), 0);
      case APPLY_CHANGES ->
          new NamedObjects(
              List.of(),
              r.getApplyChanges().getChangesList().stream()
                  .map(ApplyChanges.Change::getSet)
                  .filter(set -> set != 0)
                  .distinct()
                  .toList(),
              0);
      case REPORT_MEMBER -> new NamedObjects(List.of(), List.of(r.getReportMember().getSet()), 0);
      case STAT_FILESYSTEM ->
          new NamedObjects(List.of(), List.of(), r.getStatFilesystem().getVolume());
      // The default volume is that of the session.
      case LIST_SNAPSHOTS -> r.getListSnapshots().getVolume().isEmpty() ? NONE : null;
      case LIST_CHANGES -> r.getListChanges().getVolume().isEmpty() ? NONE : null;

      case CLOSE_SESSION,
          ADVANCE_MIRROR,
          ASK_SOURCE,
          CLOSE_INODES,
          GET_QUOTA_ROOM,
          RELEASE_LEASE,
          RELEASE_LEASES,
          RECALL_NOT_MINE,
          ANSWER_QUERY,
          RELEASE_NAMES,
          CANCEL_LOCK,
          DESCRIPTOR_CLOSED ->
          NONE;
      default -> null;
    };
  }

  private static NamedObjects reclaimed(ReclaimLeases reclaim) {
    List<ReclaimLeases.Item> leases = reclaim.getLeasesList();
    return new NamedObjects(
        leases.stream().map(ReclaimLeases.Item::getInode).toList(),
        leases.stream().map(ReclaimLeases.Item::getSet).distinct().toList(),
        0);
  }
}
