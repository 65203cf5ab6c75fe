package io.lockstep.metadata.server;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Member;
import io.lockstep.core.MemberMode;
import io.lockstep.core.SetConfig;
import io.lockstep.metadata.catalogue.Catalogue;
import io.lockstep.metadata.namespace.Namespace;
import io.lockstep.metadata.namespace.Usage;
import io.lockstep.metadata.server.context.MasterContext;
import io.lockstep.metadata.server.context.VolumeRows;
import io.lockstep.metadata.server.sessions.OpenTable;
import io.lockstep.metadata.server.sessions.Sessions;
import io.lockstep.metadata.server.sets.Daemons;
import io.lockstep.metadata.server.sets.ReplicaSets;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.ClusterStatusReply;
import io.lockstep.wire.message.ListVolumesReply;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.SessionRecord;
import io.lockstep.wire.message.SessionRow;
import io.lockstep.wire.message.StatFilesystemReply;
import io.lockstep.wire.message.VolumeRecord;
import io.lockstep.wire.message.VolumeReply;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.LongStream;

/** Answers status commands and statfs(2). Confined to the master agent. */
final class Status {
  /** For disks that have no limit of inodes. */
  private static final int BYTES_PER_FREE_INODE = 4096;

  private static final long ROOM_BYTES_MIN = 1L << 30;

  /** More files than mounts make between a heartbeat and the return of their delegations. */
  private static final long ROOM_INODES_MIN = 32_768;

  private static final Reply CLOSED = Replies.failure(ErrorCode.CLOSING, "the master is closed");

  private final MasterContext ports;
  private final Namespace namespace;
  private final VolumeRows volumes;
  private final Daemons daemons;
  private final Sessions sessions;
  private final OpenTable openTable;
  private final ReplicaSets board;

  Status(
      MasterContext ports,
      Namespace namespace,
      Daemons daemons,
      Sessions sessions,
      OpenTable openTable,
      ReplicaSets board) {
    this.ports = ports;
    this.namespace = namespace;
    this.volumes = new VolumeRows(namespace);
    this.daemons = daemons;
    this.sessions = sessions;
    this.openTable = openTable;
    this.board = board;
  }

  Reply cluster(long cluster, String version, String leader) {
    long nowNs = ports.nowNs();
    Reply reply =
        ports.read(
            state -> {
              Catalogue catalogue = new Catalogue(state);
              ClusterStatusReply.Builder status =
                  ClusterStatusReply.newBuilder()
                      .setCluster(cluster)
                      .setVersion(version)
                      .setLevel(ports.level())
                      .setLeader(leader)
                      .setAppliedIndex(ports.appliedIndex())
                      .setLockdTerm(catalogue.lockdTerm())
                      .setHealBytesPerSecond(catalogue.healBytesPerSecond())
                      .addAllDaemons(daemons.rows(nowNs))
                      .addAllForeignDaemons(daemons.foreign().rows(nowNs))
                      .addAllSettleStalls(ports.stalls().rows(nowNs))
                      .addAllVolumes(volumes.all(state));
              for (SessionRecord session : catalogue.sessions()) {
                status.addSessions(row(catalogue, session, nowNs));
              }
              return Reply.newBuilder().setClusterStatus(status).build();
            });
    return reply == null ? CLOSED : reply;
  }

  /** The open sessions; none once the master is closed. */
  List<SessionRow> sessions() {
    long nowNs = ports.nowNs();
    List<SessionRow> rows =
        ports.catalogue(
            catalogue ->
                catalogue.sessions().stream()
                    .map(session -> row(catalogue, session, nowNs))
                    .toList());
    return rows == null ? List.of() : rows;
  }

  private SessionRow row(Catalogue catalogue, SessionRecord session, long nowNs) {
    long id = session.getSession();
    VolumeRecord volume = catalogue.volume(session.getVolume());
    return SessionRow.newBuilder()
        .setSession(id)
        .setVolume(volume == null ? "" : volume.getName())
        .setHost(session.getHost())
        .setPid(session.getPid())
        .setMountPoint(session.getMountPoint())
        .setRenewedMsAgo((nowNs - sessions.renewedNs(id, nowNs)) / 1_000_000)
        .setVersion(session.getVersion())
        .setOpenInodes(openTable.openCount(id))
        .build();
  }

  Reply volumes() {
    Reply reply =
        ports.read(
            state ->
                Reply.newBuilder()
                    .setListVolumes(ListVolumesReply.newBuilder().addAllVolumes(volumes.all(state)))
                    .build());
    return reply == null ? CLOSED : reply;
  }

  Reply volume(String name) {
    Reply reply =
        ports.read(
            state -> {
              Catalogue catalogue = new Catalogue(state);
              VolumeRecord volume = catalogue.volume(name);
              return volume == null
                  ? Replies.failure(ErrorCode.NOT_FOUND, "there is no volume named '" + name + "'")
                  : Reply.newBuilder()
                      .setVolume(VolumeReply.newBuilder().setVolume(volumes.row(state, volume)))
                      .build();
            });
    return reply == null ? CLOSED : reply;
  }

  /**
   * Answers statfs(2). A set has the free space of its fullest member, a volume that of all its
   * sets. Space that a disk reserves for root is neither used nor available.
   */
  Reply statFilesystem(long volumeId) {
    VolumeRecord volume = ports.catalogue(catalogue -> catalogue.volume(volumeId));
    if (volume == null) {
      return Replies.failure(ErrorCode.NOT_FOUND, "there is no volume " + volumeId);
    }
    long total = 0;
    long used = 0;
    long available = 0;
    long inodes = 0;
    for (long set : volume.getSetsList()) {
      SetConfig config = board.config(set);
      Room room = config == null ? Room.NONE : room(config);
      total += room.totalBytes();
      used += room.usedBytes();
      available += room.availableBytes();
      long free = config == null ? 0 : freeInodes(config);
      inodes += free == Long.MAX_VALUE ? room.availableBytes() / BYTES_PER_FREE_INODE : free;
    }
    Usage usage = ports.read(state -> namespace.usage(state, volumeId));
    return Reply.newBuilder()
        .setStatFilesystem(
            StatFilesystemReply.newBuilder()
                .setTotalBytes(total)
                .setFreeBytes(total - used)
                .setAvailableBytes(available)
                .setInodes(usage == null ? 0 : usage.files())
                .setInodesFree(inodes))
        .build();
  }

  /** Whether the set takes writes, and its fullest member has room for what mounts may buffer. */
  boolean hasRoom(long set) {
    SetConfig config = board.config(set);
    return config != null
        && config.isWritable()
        && room(config).availableBytes() >= ROOM_BYTES_MIN
        && freeInodes(config) >= ROOM_INODES_MIN;
  }

  /** The sets in which so many members have no inode left that a new file could not be written. */
  Set<Long> setsWithoutInodes() {
    return board.configs().stream()
        .filter(this::lacksInodes)
        .map(SetConfig::set)
        .collect(Collectors.toSet());
  }

  private boolean lacksInodes(SetConfig config) {
    int members = config.members().size();
    long full = freeInodes(config.members()).filter(free -> free == 0).count();
    return 2 * full > members || (full > 0 && members - full < config.minReplicas());
  }

  private long freeInodes(SetConfig config) {
    return lacksInodes(config) ? 0 : freeInodes(config.readers()).min().orElse(0);
  }

  private LongStream freeInodes(List<Member> members) {
    List<Daemons.Daemon> all =
        members.stream()
            .map(member -> daemons.get(member.daemon()))
            .filter(daemon -> daemon != null)
            .toList();
    return all.stream().mapToLong(daemon -> daemon.freeInodesAmong(all));
  }

  private record Room(long totalBytes, long usedBytes, long availableBytes) {
    static final Room NONE = new Room(0, 0, 0);
  }

  private Room room(SetConfig config) {
    Room least = null;
    for (Member member : config.members()) {
      Daemons.Daemon daemon = daemons.get(member.daemon());
      boolean counts =
          member.mode() == MemberMode.RW && daemon != null && daemon.capacityBytes() > 0;
      if (counts && (least == null || daemon.freeBytes() < least.availableBytes())) {
        least = new Room(daemon.capacityBytes(), daemon.usedBytes(), daemon.freeBytes());
      }
    }
    return least == null ? Room.NONE : least;
  }
}
