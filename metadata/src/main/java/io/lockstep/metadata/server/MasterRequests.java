package io.lockstep.metadata.server;

import io.lockstep.metadata.raft.MasterGroup;
import io.lockstep.wire.master.MasterClient;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.Request.BodyCase;
import java.util.EnumSet;
import java.util.Set;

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

  /** Whether the request must not reach the log below feature level 7 (P19). */
  static boolean needsSeventhLevel(Request request) {
    return request.getAdvanceMirror().getLostBase() != 0
        || request.hasReportTally()
        || request.getRefreshInodes().getTalliesCount() > 0;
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
