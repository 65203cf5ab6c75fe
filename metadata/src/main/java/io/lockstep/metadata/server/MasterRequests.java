package io.lockstep.metadata.server;

import io.lockstep.core.FeatureLevel;
import io.lockstep.core.Limits;
import io.lockstep.metadata.catalogue.Ownership;
import io.lockstep.metadata.raft.MasterGroup;
import io.lockstep.wire.master.MasterClient;
import io.lockstep.wire.message.ApplyChanges;
import io.lockstep.wire.message.GrantMessage;
import io.lockstep.wire.message.LayoutChange;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.Request.BodyCase;
import io.lockstep.wire.message.SessionKind;
import io.lockstep.wire.posix.Layouts;
import java.util.EnumSet;
import java.util.Set;
import java.util.stream.Stream;

/** The kinds of requests that a master serves, by the part that serves them. Immutable. */
final class MasterRequests {
  static final Set<BodyCase> QUERIES =
      EnumSet.of(
          BodyCase.WALK,
          BodyCase.GET_ATTRIBUTES,
          BodyCase.READ_DIRECTORY,
          BodyCase.READ_LINK,
          BodyCase.GET_XATTR,
          BodyCase.LIST_XATTR,
          BodyCase.LIST_SET_INODES,
          BodyCase.FIND_PATHS,
          BodyCase.GET_SET_CONFIGS,
          BodyCase.OPEN_INODE,
          BodyCase.OPEN_AHEAD,
          BodyCase.READ_DIRECTORIES,
          BodyCase.LIST_SNAPSHOTS,
          BodyCase.DIFF_SNAPSHOTS,
          BodyCase.LIST_CHANGES,
          BodyCase.LOCATE_OBJECTS,
          BodyCase.FIND_SEGMENTS,
          BodyCase.MEASURE_SNAPSHOT);

  static final Set<BodyCase> MUTATIONS = EnumSet.copyOf(MasterClient.MUTATIONS);

  private static final Set<BodyCase> CONTROL =
      EnumSet.of(
          BodyCase.STAT_FILESYSTEM,
          BodyCase.RENEW_SESSION,
          BodyCase.CLOSE_SESSION,
          BodyCase.REPORT_MEMBER,
          BodyCase.REGISTER_DAEMON,
          BodyCase.DAEMON_HEARTBEAT,
          BodyCase.REPORT_DOWN,
          BodyCase.REPORT_HEALED,
          BodyCase.REPORT_TALLY,
          BodyCase.CREATE_VOLUME,
          BodyCase.LIST_VOLUMES,
          BodyCase.GET_VOLUME,
          BodyCase.CHANGE_VOLUME,
          BodyCase.CONFIGURE_VOLUME,
          BodyCase.NOTE_BACKUP,
          BodyCase.GET_QUOTA_ROOM,
          BodyCase.SET_QUOTA,
          BodyCase.LIST_QUOTAS,
          BodyCase.SET_HEAL_RATE,
          BodyCase.RAISE_LEVEL,
          BodyCase.DELETE_VOLUME,
          BodyCase.UNDELETE_VOLUME,
          BodyCase.CREATE_SNAPSHOT,
          BodyCase.DELETE_SNAPSHOT,
          BodyCase.SCHEDULE_SNAPSHOTS,
          BodyCase.REVERT_SNAPSHOT,
          BodyCase.CLONE_SNAPSHOT,
          BodyCase.CLUSTER_STATUS,
          BodyCase.RETIRE_DAEMON,
          BodyCase.CONFIGURE_DAEMON,
          BodyCase.ACCEPT_OLD_COPIES,
          BodyCase.REBUILD_REPLICAS,
          BodyCase.CHOOSE_HISTORY,
          BodyCase.GIVE_UP_SETS,
          BodyCase.FORGET_DAEMON,
          BodyCase.LIST_MOVES,
          BodyCase.LIST_EVENTS,
          BodyCase.NOTE_ACTION,
          BodyCase.SET_REPAIR,
          BodyCase.SCRUB_SIZES,
          BodyCase.SURVEY_SPACE,
          BodyCase.CHANGE_MIRROR,
          BodyCase.LIST_MIRRORS,
          BodyCase.ADVANCE_MIRROR,
          BodyCase.ASK_SOURCE,
          BodyCase.REVOKE_IDENTITY);

  private MasterRequests() {}

  /** The feature level below which the request must not reach the log (P19). */
  static int neededLevel(Request request) {
    if (request.getAdvanceMirror().getLostBase() != 0
        || request.hasReportTally()
        || request.getRefreshInodes().getTalliesCount() > 0) {
      return FeatureLevel.SEVENTH;
    }
    if (request.hasSetQuota()
        || request.hasChangeMirror()
        || request.getOpenSession().getKind() != SessionKind.PLAIN_SESSION
        || request.getCreateToken().getGrantsList().stream().anyMatch(GrantMessage::getMirror)) {
      return FeatureLevel.SIXTH;
    }
    if (request.getSetAttributes().hasFlags()
        || request.getSetAttributes().getLeaseEnded()
        || request.hasGiveUpSets()
        || request.getOpenSession().getReclaimRight() != 0
        || request.getApplyChanges().getChangesList().stream()
            .anyMatch(ApplyChanges.Change::hasCaughtUp)
        || namesClass(request)
        || needsLargerLayouts(request)) {
      return FeatureLevel.FOURTH;
    }
    return needsThirdLevel(request) ? FeatureLevel.THIRD : FeatureLevel.FIRST;
  }

  /**
   * Whether it would bring a provisioner, an owner, segments or an exclusive mount into the log
   * (P19).
   */
  private static boolean needsThirdLevel(Request request) {
    return request.getOpenSession().getExclusive()
        || request.hasAddSegment()
        || request.getSetAttributes().hasLayout()
        || request.getCloneSnapshot().hasOptions()
        || Ownership.provisions(request.getCreateToken().getGrantsList())
        || Stream.of(
                request.getCreateVolume().getOptions(), request.getConfigureVolume().getOptions())
            .anyMatch(
                options -> options.hasOwner() || options.hasSource() || options.hasSegmentBytes());
  }

  private static boolean namesClass(Request request) {
    return request.getConfigureDaemon().hasDiskClass()
        || request.getCreateVolume().getOptions().hasDiskClass()
        || request.getConfigureVolume().getOptions().hasDiskClass()
        || request.getCloneSnapshot().getOptions().hasDiskClass();
  }

  /** Whether it would bring a cut, or a file beyond the size of one piece, into the log (P19). */
  private static boolean needsLargerLayouts(Request request) {
    LayoutChange change = request.getSetAttributes().getLayout();
    return change.getCut()
        || Layouts.needsFourthLevel(change.getLayout())
        || (change.hasLayout() && request.getSetAttributes().getSize() > Limits.FILE_BYTES_MAX)
        || request.getAddSegment().getOffset() >= Limits.FILE_BYTES_MAX;
  }

  static Set<BodyCase> all() {
    EnumSet<BodyCase> kinds = EnumSet.copyOf(QUERIES);
    kinds.addAll(MUTATIONS);
    kinds.addAll(CONTROL);
    kinds.addAll(Certificates.KINDS);
    kinds.add(BodyCase.OPEN_SESSION);
    kinds.add(BodyCase.CLOSE_INODES);
    kinds.addAll(MasterGroup.KINDS);
    return Set.copyOf(kinds);
  }
}
