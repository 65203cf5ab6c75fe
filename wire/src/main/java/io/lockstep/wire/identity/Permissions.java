package io.lockstep.wire.identity;

import io.lockstep.wire.message.Request.BodyCase;
import java.util.Collections;
import java.util.EnumSet;
import java.util.Set;

/**
 * Which role may send which kind of request. Every server asks this before it executes a request. A
 * new kind without an entry does not compile. Immutable.
 */
public final class Permissions {
  private static final Set<Role> GUEST = of(Role.GUEST);
  private static final Set<Role> MOUNT = of(Role.CLIENT, Role.ADMIN);
  private static final Set<Role> STORAGE = of(Role.STORAGE);
  private static final Set<Role> MASTER = of(Role.MASTER);
  private static final Set<Role> ADMIN = of(Role.ADMIN);
  private static final Set<Role> STORAGE_OR_MASTER = of(Role.STORAGE, Role.MASTER);
  private static final Set<Role> MASTER_OR_ADMIN = of(Role.MASTER, Role.ADMIN);
  private static final Set<Role> MOUNT_OR_MASTER = of(Role.CLIENT, Role.ADMIN, Role.MASTER);
  private static final Set<Role> MOUNT_OR_STORAGE = of(Role.CLIENT, Role.ADMIN, Role.STORAGE);
  private static final Set<Role> ADMIN_OR_PROVISIONER = of(Role.ADMIN, Role.PROVISIONER);
  private static final Set<Role> MOUNT_OR_PROVISIONER =
      of(Role.CLIENT, Role.ADMIN, Role.PROVISIONER);
  private static final Set<Role> ALL_BUT_CLIENTS = of(Role.STORAGE, Role.MASTER, Role.ADMIN);
  private static final Set<Role> ALL_BUT_GUESTS =
      of(Role.CLIENT, Role.STORAGE, Role.MASTER, Role.ADMIN);

  private Permissions() {}

  private static Set<Role> of(Role first, Role... others) {
    return Collections.unmodifiableSet(EnumSet.of(first, others));
  }

  public static Set<Role> senders(BodyCase kind) {
    return switch (kind) {
      // names and sessions, to the master
      case WALK,
          GET_ATTRIBUTES,
          READ_DIRECTORY,
          READ_LINK,
          GET_XATTR,
          LIST_XATTR,
          GET_QUOTA_ROOM,
          LOCATE_OBJECTS,
          LIST_CHANGES,
          FIND_SEGMENTS,
          FIND_PATHS,
          ADD_SEGMENT,
          OPEN_INODE,
          OPEN_AHEAD,
          READ_DIRECTORIES,
          CLOSE_INODES,
          CREATE_INODE,
          REMOVE_ENTRY,
          RENAME_ENTRY,
          LINK_INODE,
          SET_ATTRIBUTES,
          REFRESH_INODES,
          SET_XATTR,
          MARK_READ,
          REMOVE_XATTR,
          DELEGATE,
          APPLY_CHANGES,
          OPEN_SESSION,
          RENEW_SESSION,
          CLOSE_SESSION,
          REPORT_MEMBER ->
          MOUNT;
      case STAT_FILESYSTEM, GET_VOLUME, LIST_SNAPSHOTS -> MOUNT_OR_PROVISIONER;
      case GET_SET_CONFIGS -> MOUNT_OR_STORAGE;

      // leases and locks, to lockd
      case ACQUIRE_LEASE,
          RELEASE_LEASE,
          RELEASE_LEASES,
          RECLAIM_LEASES,
          RECALL_NOT_MINE,
          ANSWER_QUERY,
          RELEASE_NAMES,
          SET_LOCK,
          CANCEL_LOCK,
          TEST_LOCK,
          RECLAIM_LOCKS,
          DESCRIPTOR_CLOSED ->
          MOUNT;
      case LIST_LEASES, CLEAR_LEASES, DUMP_LOCKS, LIST_OPERATIONS -> ADMIN;

      // objects, to storage daemons
      case WRITE_OBJECT, WRITE_OBJECTS, WRITE_STAGED, TRUNCATE_OBJECT, ALLOCATE_OBJECT -> MOUNT;
      case STAGE_BYTES -> MOUNT_OR_STORAGE;
      case READ_OBJECT, READ_OBJECTS, SEEK_OBJECT, DIFF_OBJECTS, DIGEST_OBJECT -> MOUNT;
      case PRE_OP, CLEAR_DIRTY -> MOUNT_OR_MASTER;
      case SYNC_OBJECTS -> ALL_BUT_GUESTS;
      case STAT_OBJECT, LIST_MARKS, LIST_OBJECTS, HASH_OBJECT -> ALL_BUT_CLIENTS;
      case PULL_OBJECT, CAST_BALLOT, LIST_SHARED_BLOCKS, CLEAR_PENDING -> STORAGE;
      case SCRUB_REPLICAS -> MASTER_OR_ADMIN;
      case LIST_QUARANTINE, LIST_ACTIVITY -> ADMIN;
      case SEAL_OBJECT,
          SETTLE_OBJECT,
          CLONE_OBJECT,
          COPY_OBJECTS,
          DELETE_OBJECTS,
          FORGET_TOMBSTONES,
          ENSURE_REPLICA,
          DELETE_REPLICA,
          ADOPT_CONFIG,
          STORE_BACKUP_PART,
          CALL_BACK ->
          MASTER;

      // storage daemons to the master
      case REGISTER_DAEMON, DAEMON_HEARTBEAT, REPORT_HEALED, REPORT_TALLY, REPORT_DOWN -> STORAGE;

      // commands to the master
      case CREATE_VOLUME,
          LIST_VOLUMES,
          CHANGE_VOLUME,
          CONFIGURE_VOLUME,
          DELETE_VOLUME,
          CREATE_SNAPSHOT,
          DELETE_SNAPSHOT,
          CLONE_SNAPSHOT ->
          ADMIN_OR_PROVISIONER;
      case NOTE_BACKUP,
          DIFF_SNAPSHOTS,
          SET_HEAL_RATE,
          RAISE_LEVEL,
          MEASURE_SNAPSHOT,
          SCHEDULE_SNAPSHOTS,
          REVERT_SNAPSHOT,
          UNDELETE_VOLUME,
          SET_QUOTA,
          LIST_QUOTAS,
          CLUSTER_STATUS,
          LIST_SET_INODES,
          REMOVE_MASTER,
          TRANSFER_LEAD,
          RETIRE_DAEMON,
          CONFIGURE_DAEMON,
          ACCEPT_OLD_COPIES,
          REBUILD_REPLICAS,
          CHOOSE_HISTORY,
          GIVE_UP_SETS,
          FORGET_DAEMON,
          LIST_MOVES,
          SET_REPAIR,
          SCRUB_SIZES,
          CREATE_TOKEN,
          LIST_IDENTITIES,
          LIST_EVENTS,
          NOTE_ACTION,
          REVOKE_IDENTITY ->
          ADMIN;

      // mirrors, to the master; the kind of the session decides the rest
      case CHANGE_MIRROR, LIST_MIRRORS -> ADMIN;
      case ADVANCE_MIRROR, ASK_SOURCE -> MOUNT;

      // between masters
      case RAFT_MESSAGE, REPORT_MASTER -> MASTER;
      case JOIN_MASTERS, LIST_MASTERS, OPEN_CHECKPOINT, READ_CHECKPOINT -> MASTER_OR_ADMIN;

      case ENROL -> GUEST;
      case DESCRIBE_CLIENT, SURVEY_SPACE -> MOUNT;
      case RENEW_CERTIFICATE -> ALL_BUT_GUESTS;
      case GET_SIGNING_KEY -> STORAGE_OR_MASTER;
      // Its receiver refuses it, and says why.
      case BODY_NOT_SET -> ALL_BUT_GUESTS;
    };
  }

  /**
   * What a server must be for a client of this role to talk to it. A mount's certificate does not
   * make its holder a master for other mounts.
   */
  public static Set<Role> servers(Role client) {
    return switch (client) {
      case GUEST, PROVISIONER -> MASTER;
      case CLIENT, STORAGE, MASTER -> STORAGE_OR_MASTER;
      case ADMIN -> ALL_BUT_GUESTS; // also mounts, for what they know about locks
    };
  }
}
