package io.lockstep.metadata.server;

import io.lockstep.core.ErrorCode;
import io.lockstep.metadata.catalogue.Catalogue;
import io.lockstep.metadata.catalogue.Deletions;
import io.lockstep.metadata.growth.DiskPool;
import io.lockstep.metadata.kv.KvReader;
import io.lockstep.metadata.namespace.LostNames;
import io.lockstep.metadata.namespace.Namespace;
import io.lockstep.metadata.namespace.Usage;
import io.lockstep.metadata.server.context.MasterContext;
import io.lockstep.metadata.server.context.VolumeRows;
import io.lockstep.metadata.server.sessions.OpenTable;
import io.lockstep.metadata.server.sessions.Sessions;
import io.lockstep.metadata.server.sets.Daemons;
import io.lockstep.metadata.server.sets.Growth;
import io.lockstep.metadata.server.sets.RestoredSets;
import io.lockstep.metadata.server.sets.TakenSpace;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.AwaitedDaemon;
import io.lockstep.wire.message.ClusterStatusReply;
import io.lockstep.wire.message.DaemonRow;
import io.lockstep.wire.message.ForkedReplica;
import io.lockstep.wire.message.ListVolumes;
import io.lockstep.wire.message.ListVolumesReply;
import io.lockstep.wire.message.ReplicaRow;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.SessionRecord;
import io.lockstep.wire.message.SessionRow;
import io.lockstep.wire.message.SnapshotRecord;
import io.lockstep.wire.message.StallRow;
import io.lockstep.wire.message.StatFilesystemReply;
import io.lockstep.wire.message.VolumeRecord;
import io.lockstep.wire.message.VolumeReply;
import io.lockstep.wire.message.VolumeRow;
import io.lockstep.wire.message.VolumeSnapshotsRecord;
import io.lockstep.wire.message.WrongSizeRow;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.function.Function;

/** Answers status commands and statfs(2). Confined to the master agent. */
final class Status {

  private static final Reply CLOSED = Replies.failure(ErrorCode.CLOSING, "the master is closed");

  private final MasterContext ports;
  private final Namespace namespace;
  private final VolumeRows volumes;
  private final TakenSpace taken;
  private final Daemons daemons;
  private final Sessions sessions;
  private final OpenTable openTable;
  private final Growth growth;

  Status(
      MasterContext ports,
      Namespace namespace,
      Daemons daemons,
      Sessions sessions,
      OpenTable openTable,
      Growth growth) {
    this.ports = ports;
    this.namespace = namespace;
    this.volumes = new VolumeRows(namespace);
    this.taken = new TakenSpace(daemons);
    this.daemons = daemons;
    this.sessions = sessions;
    this.openTable = openTable;
    this.growth = growth;
  }

  Reply cluster(
      long cluster,
      String version,
      String leader,
      List<WrongSizeRow> wrongSizes,
      RestoredSets restored,
      ClusterStatusReply ofLockd) {
    long nowNs = ports.nowNs();
    Reply reply =
        ports.read(state -> {
          Catalogue catalogue = new Catalogue(state);
          ClusterStatusReply.Builder status =
              ofLockd.toBuilder()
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
                  .addAllWrongSizes(wrongSizes)
                  .addAllAwaitedDaemons(restored.awaited())
                  .addAllForkedReplicas(restored.forks().rows())
                  .addAllVolumes(taken.addTo(volumes.all(state)));
          for (VolumeRow.Builder volume : status.getVolumesBuilderList()) {
            // The list of a mirror is that of its source, and only the source can end it.
            if (!volume.getMirror()) {
              LostNames lost = new LostNames(state, volume.getRoot());
              lost.row().ifPresent(volume::setLostNames);
              lost.foundFiles().ifPresent(volume::setFoundFiles);
            }
            volume.setLossySnapshot(newestLossy(catalogue.snapshots(volume.getVolume())));
          }
          for (SessionRecord session : catalogue.sessions()) {
            status.addSessions(row(catalogue, session, nowNs));
          }
          hideDeleted(status, state);
          return Reply.newBuilder().setClusterStatus(status).build();
        });
    return reply == null ? CLOSED : reply;
  }

  private static String newestLossy(VolumeSnapshotsRecord all) {
    return all.getSnapshotsList().reversed().stream()
        .filter(each -> each.getSnapshot() <= all.getLossyUpTo())
        .filter(each -> each.getState() == SnapshotRecord.State.READY && !each.getRestored())
        .map(SnapshotRecord::getName)
        .findFirst()
        .orElse("");
  }

  /** No command, metric or alert shall fail for a volume that nobody wants any more (P48). */
  private void hideDeleted(ClusterStatusReply.Builder status, KvReader state) {
    Set<Long> ids = new HashSet<>();
    Set<Long> sets = new HashSet<>();
    for (VolumeRecord volume : new Catalogue(state).volumes()) {
      if (volume.hasDeletion()) {
        ids.add(volume.getVolume());
        sets.addAll(volume.getSetsList());
      }
      if (Deletions.waits(volume) && !Deletions.yields(volume)) {
        status.addHeldVolumes(volumes.row(state, volume));
      }
    }
    if (ids.isEmpty()) {
      return;
    }
    ClusterStatusReply all = status.build();
    status
        .clearSettleStalls()
        .addAllSettleStalls(without(all.getSettleStallsList(), StallRow::getSet, sets));
    status
        .clearWrongSizes()
        .addAllWrongSizes(without(all.getWrongSizesList(), WrongSizeRow::getVolume, ids));
    status
        .clearAwaitedDaemons()
        .addAllAwaitedDaemons(without(all.getAwaitedDaemonsList(), AwaitedDaemon::getSet, sets));
    status
        .clearForkedReplicas()
        .addAllForkedReplicas(without(all.getForkedReplicasList(), ForkedReplica::getSet, sets));
    for (DaemonRow.Builder daemon : status.getDaemonsBuilderList()) {
      List<ReplicaRow> shown = without(daemon.getReplicasList(), ReplicaRow::getSet, sets);
      daemon.clearReplicas().addAllReplicas(shown);
    }
  }

  private static <T> List<T> without(List<T> rows, Function<T, Long> id, Set<Long> hidden) {
    return rows.stream().filter(row -> !hidden.contains(id.apply(row))).toList();
  }

  /** The open sessions; none once the master is closed. */
  List<SessionRow> sessions() {
    long nowNs = ports.nowNs();
    List<SessionRow> rows =
        ports.catalogue(catalogue ->
            catalogue.sessions().stream().map(session -> row(catalogue, session, nowNs)).toList());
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
        .setKind(session.getKind())
        .setOpenInodes(openTable.openCount(id))
        .build();
  }

  Reply volumes(ListVolumes asked) {
    Reply reply =
        ports.read(state ->
            Reply.newBuilder()
                .setListVolumes(
                    ListVolumesReply.newBuilder()
                        .addAllVolumes(
                            taken.addTo(
                                asked.getDeleted()
                                    ? volumes.deleted(state)
                                    : volumes.withSnapshot(state, asked.getSnapshotPrefix()))))
                .build());
    return reply == null ? CLOSED : reply;
  }

  Reply volume(String name) {
    Reply reply =
        ports.read(state -> {
          Catalogue catalogue = new Catalogue(state);
          VolumeRecord volume = catalogue.volume(name);
          return volume == null
              ? Replies.failure(ErrorCode.NOT_FOUND, "there is no volume named '" + name + "'")
              : Reply.newBuilder()
                  .setVolume(
                      VolumeReply.newBuilder().setVolume(taken.addTo(volumes.row(state, volume))))
                  .build();
        });
    return reply == null ? CLOSED : reply;
  }

  /** How much a new volume could store. */
  Reply roomFor(int replicas, String diskClass) {
    return Reply.newBuilder()
        .setStatFilesystem(
            StatFilesystemReply.newBuilder()
                .setAvailableBytes(growth.freeBytesFor(replicas, diskClass))
                .setDiskClass(diskClass))
        .build();
  }

  /** Answers statfs(2). */
  Reply statFilesystem(long volumeId) {
    VolumeRecord volume = ports.catalogue(catalogue -> catalogue.volume(volumeId));
    if (volume == null) {
      return Replies.failure(ErrorCode.NOT_FOUND, "there is no volume " + volumeId);
    }
    DiskPool.Space space = growth.space(volume);
    Usage usage = ports.read(state -> namespace.usage(state, volumeId));
    return Reply.newBuilder()
        .setStatFilesystem(
            StatFilesystemReply.newBuilder()
                .setTotalBytes(space.totalBytes())
                .setFreeBytes(space.totalBytes() - space.usedBytes())
                .setAvailableBytes(space.freeBytes())
                .setInodes(usage == null ? 0 : usage.files())
                .setInodesFree(space.freeInodes()))
        .build();
  }
}
