package io.lockstep.metadata.server;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.FeatureLevel;
import io.lockstep.core.SetConfig;
import io.lockstep.metadata.catalogue.BadPaths;
import io.lockstep.metadata.catalogue.Catalogue;
import io.lockstep.metadata.catalogue.CloneRecords;
import io.lockstep.metadata.catalogue.Identities;
import io.lockstep.metadata.catalogue.KeeperRules;
import io.lockstep.metadata.namespace.Reverting;
import io.lockstep.metadata.server.context.MasterContext;
import io.lockstep.metadata.server.names.Reaper;
import io.lockstep.metadata.server.sessions.DelegationRecalls;
import io.lockstep.metadata.server.sessions.OpenTable;
import io.lockstep.metadata.server.sessions.Quotas;
import io.lockstep.metadata.server.sessions.Sessions;
import io.lockstep.metadata.server.sets.CallBacks;
import io.lockstep.metadata.server.sets.Daemons;
import io.lockstep.metadata.server.sets.Growth;
import io.lockstep.metadata.server.sets.MasterSettler;
import io.lockstep.metadata.server.sets.MountReports;
import io.lockstep.metadata.server.sets.Placement;
import io.lockstep.metadata.server.sets.ReplicaSets;
import io.lockstep.metadata.server.sets.RestoredSets;
import io.lockstep.metadata.server.sets.SizeScrub;
import io.lockstep.metadata.server.sets.Volumes;
import io.lockstep.metadata.server.snapshots.Clones;
import io.lockstep.metadata.server.snapshots.Reverts;
import io.lockstep.metadata.server.snapshots.SnapshotScheduler;
import io.lockstep.metadata.server.snapshots.Snapshots;
import io.lockstep.wire.Convert;
import io.lockstep.wire.Replies;
import io.lockstep.wire.Responder;
import io.lockstep.wire.message.ConfigureVolume;
import io.lockstep.wire.message.DaemonHeartbeat;
import io.lockstep.wire.message.DaemonHeartbeatReply;
import io.lockstep.wire.message.DaemonRecord;
import io.lockstep.wire.message.LogOperation;
import io.lockstep.wire.message.Push;
import io.lockstep.wire.message.RegisterDaemon;
import io.lockstep.wire.message.RegisterDaemonReply;
import io.lockstep.wire.message.RenewSession;
import io.lockstep.wire.message.RenewSessionReply;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.ReportHealed;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.SetConfigMessage;
import io.lockstep.wire.message.SetRecord;
import io.lockstep.wire.message.VolumeRecord;
import io.lockstep.wire.message.VolumeSnapshotsRecord;
import java.util.ArrayList;
import java.util.List;
import java.util.UUID;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Serves all requests to the leading master except those about names: sessions, storage daemons,
 * replica sets and volumes. Confined to the master agent.
 */
final class Control {
  private static final Logger LOG = LoggerFactory.getLogger(Control.class);
  private static final long TICK_NS = TimeUnit.MILLISECONDS.toNanos(500);

  private final MasterContext ports;
  private final Daemons daemons;
  private final Sessions sessions;
  private final Quotas quotas;
  private final OpenTable openTable;
  private final ReplicaSets board;
  private final MasterSettler settler;
  private final Volumes volumes;
  private final Growth growth;
  private final RestoredSets restored;
  private final Reaper reaper;
  private final Placement placement;
  private final SizeScrub sizes;
  private final Status status;
  private final Upgrades upgrades;
  private final DelegationRecalls delegations;
  private final LockdHost lockd;
  private final Snapshots snapshots;
  private final SnapshotScheduler scheduler;
  private final Reverts reverts;
  private final Clones clones;
  private final LongSupplier lockdTerm;
  private final MasterName name;
  private final CallBacks callBacks;
  private final MountReports reports;

  private List<String> revoked = List.of();
  private long healBytesPerSecond;

  // Rises whenever this master begins or stops leading. Callbacks of an older run are ignored.
  private long run;

  /** The identity that this master shows to users and storage daemons. Immutable. */
  record MasterName(
      long cluster, String version, Supplier<String> address, Supplier<List<String>> masters) {}

  Control(
      MasterContext ports,
      MasterParts parts,
      LockdHost lockd,
      Snapshots snapshots,
      LongSupplier lockdTerm,
      MasterName name,
      KeeperRules rules) {
    this.ports = ports;
    this.daemons = parts.daemons();
    this.sessions = parts.sessions();
    this.quotas = new Quotas(ports, sessions);
    this.openTable = parts.openTable();
    this.board = parts.board();
    this.settler = parts.settler();
    this.volumes = parts.volumes();
    this.growth = parts.growth();
    this.restored = parts.restored();
    this.reaper = parts.reaper();
    this.placement = parts.placement();
    this.sizes = parts.sizes();
    this.status = parts.status();
    this.upgrades = parts.upgrades();
    this.delegations = parts.delegations();
    this.lockd = lockd;
    this.snapshots = snapshots;
    this.scheduler = new SnapshotScheduler(ports, snapshots);
    this.reverts = new Reverts(ports, board, settler);
    this.clones = new Clones(ports, volumes, board, settler, daemons);
    this.lockdTerm = lockdTerm;
    this.name = name;
    this.callBacks = new CallBacks(ports);
    this.reports =
        new MountReports(ports, callBacks, board, daemons, sessions, new BadPaths(rules));
  }

  // ---- the lead

  /** Called when this master begins to lead: loads the state that the log has built. */
  void begin() {
    run++;
    List<VolumeRecord> all = ports.catalogue(Catalogue::volumes);
    if (all == null) {
      return;
    }
    daemons.begin(ports.catalogue(Catalogue::daemons));
    onRevoked();
    onHealRate();
    settler.begin();
    board.begin(liveSets(all));
    volumes.begin(all);
    growth.begin();
    sizes.begin();
    reaper.begin();
    placement.begin();
    snapshots.begin(all);
    reverts.begin();
    clones.begin();
    scheduleTick(run);
  }

  /** Called when this master stops leading. */
  void end() {
    run++;
    board.begin(List.of());
    volumes.begin(List.of());
    reaper.begin();
    placement.begin();
    snapshots.begin(List.of());
    delegations.end();
    reverts.begin();
    clones.begin();
  }

  private List<SetRecord> liveSets(List<VolumeRecord> all) {
    List<SetRecord> records = new ArrayList<>();
    for (VolumeRecord volume : all) {
      if (volume.getState() == VolumeRecord.State.LIVE) {
        records.addAll(setsOf(volume));
      }
    }
    return records;
  }

  private List<SetRecord> setsOf(VolumeRecord volume) {
    return ports.catalogue(catalogue -> volume.getSetsList().stream().map(catalogue::set).toList());
  }

  private void scheduleTick(long started) {
    ports.after(
        TICK_NS,
        () -> {
          if (started == run) {
            sessions.expired(ports.nowNs()).forEach(this::expire);
            delegations
                .stubborn()
                .forEach(session -> lockd.dismiss(session, "a delegation was recalled in vain"));
            board.tick();
            growth.tick();
            reaper.tick();
            placement.tick();
            sizes.tick();
            tickSnapshots();
            scheduleTick(started);
          }
        });
  }

  private void tickSnapshots() {
    snapshots.tick();
    List<VolumeRecord> all = ports.catalogue(Catalogue::volumes);
    if (all == null) {
      return;
    }
    for (VolumeRecord volume : all) {
      if (volume.getState() == VolumeRecord.State.DELETING) {
        // A clone that fails leaves its volume so.
        volumes.remove(volume);
      }
      if (volume.getState() != VolumeRecord.State.LIVE) {
        continue;
      }
      VolumeSnapshotsRecord ofVolume = snapshots.snapshots(volume.getVolume());
      CloneRecords.underWay(ofVolume).forEach(clones::tick);
      if (Reverting.isUnderWay(ofVolume.getRevert())) {
        reverts.tick(volume, ofVolume.getRevert());
        sizes.onReverting(volume.getSetsList());
      } else {
        scheduler.tick(volume, ofVolume);
      }
    }
  }

  // ---- what the log did

  void onRegistered(DaemonRecord record) {
    daemons.onRegistered(record);
  }

  void onSetChanged(SetConfig config) {
    board.onLogged(config);
    reaper.onConfig(config);
  }

  /** The log has changed records of storage daemons other than by a registration. */
  void onDaemonsChanged() {
    List<DaemonRecord> records = ports.catalogue(Catalogue::daemons);
    if (records != null) {
      daemons.onChanged(records);
    }
  }

  /** The log has revoked an identity. */
  void onRevoked() {
    List<String> names = ports.read(state -> new Identities(state).revoked());
    revoked = names == null ? revoked : names;
  }

  /** The log has changed how fast storage daemons may heal. They learn it by heartbeats. */
  void onHealRate() {
    Long rate = ports.catalogue(Catalogue::healBytesPerSecond);
    healBytesPerSecond = rate == null ? healBytesPerSecond : rate;
  }

  void onPublished(long volumeId) {
    VolumeRecord volume = ports.catalogue(catalogue -> catalogue.volume(volumeId));
    if (volume != null && volume.getState() == VolumeRecord.State.LIVE) {
      setsOf(volume).forEach(board::add);
    }
  }

  void onSetAdded(long id) {
    SetRecord set = ports.catalogue(catalogue -> catalogue.set(id));
    if (set != null) {
      board.add(set);
      SetConfigMessage config = Convert.message(Catalogue.config(set), daemons.addresses());
      sessions.push(set.getVolume(), Push.newBuilder().setSetConfig(config).build());
    }
  }

  void onRetired(List<Long> sets) {
    sets.forEach(board::remove);
  }

  // ---- requests

  void serve(Request request, Responder responder) {
    switch (request.getBodyCase()) {
      case RENEW_SESSION -> renew(request, responder);
      case CLOSE_SESSION -> close(request.getSession(), responder);
      case STAT_FILESYSTEM -> {
        long volume = request.getStatFilesystem().getVolume();
        responder.reply(quotas.limit(volume, status.statFilesystem(volume)));
      }
      case GET_QUOTA_ROOM -> responder.reply(quotas.room(request.getSession()));
      case NOTE_BACKUP ->
          logFromSecondLevel(
              LogOperation.newBuilder().setNoteBackup(request.getNoteBackup()), responder::reply);
      case CONFIGURE_VOLUME -> configure(request.getConfigureVolume(), responder);
      case REPORT_MEMBER ->
          reports.onReport(request.getSession(), request.getReportMember(), responder::reply);
      case REGISTER_DAEMON -> register(request.getRegisterDaemon(), responder);
      case DAEMON_HEARTBEAT -> heartbeat(request.getDaemonHeartbeat(), responder);
      case REPORT_HEALED -> reportHealed(request.getReportHealed(), responder);
      case CREATE_VOLUME ->
          volumes.create(request.getCreateVolume(), timeoutNs(request), responder::reply);
      case CHANGE_VOLUME ->
          ports.log(
              LogOperation.newBuilder().setChangeVolume(request.getChangeVolume()),
              responder::reply);
      case SET_HEAL_RATE ->
          ports.log(
              LogOperation.newBuilder().setSetHealRate(request.getSetHealRate()), responder::reply);
      case RAISE_LEVEL -> upgrades.raise(request.getRaiseLevel().getLevel(), responder::reply);
      case DELETE_VOLUME -> volumes.delete(request.getDeleteVolume(), responder::reply);
      case CREATE_SNAPSHOT -> snapshots.create(request.getCreateSnapshot(), 0, responder::reply);
      case DELETE_SNAPSHOT -> snapshots.delete(request.getDeleteSnapshot(), responder::reply);
      case SCHEDULE_SNAPSHOTS ->
          ports.log(
              LogOperation.newBuilder().setScheduleSnapshots(request.getScheduleSnapshots()),
              responder::reply);
      case REVERT_SNAPSHOT ->
          ports.log(
              LogOperation.newBuilder().setRevertSnapshot(request.getRevertSnapshot()),
              responder::reply);
      case CLONE_SNAPSHOT ->
          ports.log(
              LogOperation.newBuilder().setCloneSnapshot(request.getCloneSnapshot()),
              responder::reply);
      case LIST_VOLUMES -> responder.reply(status.volumes());
      case GET_VOLUME -> responder.reply(status.volume(request.getGetVolume().getName()));
      case CLUSTER_STATUS ->
          responder.reply(
              status.cluster(name.cluster(), name.version(), name.address().get(), sizes.rows()));
      case RETIRE_DAEMON -> placement.retire(request.getRetireDaemon(), responder::reply);
      case FORGET_DAEMON -> placement.forget(request.getForgetDaemon(), responder::reply);
      case SET_REPAIR -> placement.set(request.getSetRepair(), responder::reply);
      case SCRUB_SIZES -> sizes.serve(request.getScrubSizes(), responder::reply);
      case LIST_MOVES -> responder.reply(placement.moves());
      case REVOKE_IDENTITY -> lockd.revoke(request.getRevokeIdentity(), responder::reply);
      default ->
          responder.fail(ErrorCode.BAD_REQUEST, "the master serves no " + request.getBodyCase());
    }
  }

  private void configure(ConfigureVolume change, Responder responder) {
    logFromSecondLevel(
        LogOperation.newBuilder().setConfigureVolume(change),
        reply -> {
          if (Replies.isOk(reply)) {
            long volume = reply.getVolume().getVolume().getVolume();
            delegations.recall(
                quotas.onConfigured(volume), ports.times().operationNs(), code -> {});
          }
          responder.reply(reply);
        });
  }

  private void logFromSecondLevel(LogOperation.Builder operation, Consumer<Reply> then) {
    if (ports.level() < FeatureLevel.SECOND) {
      then.accept(
          Replies.failure(
              ErrorCode.NOT_SUPPORTED, "this needs feature level 2: run lockstep cluster upgrade"));
    } else {
      ports.log(operation, then);
    }
  }

  private long timeoutNs(Request request) {
    long timeoutMs = Integer.toUnsignedLong(request.getTimeoutMs());
    return timeoutMs == 0 ? ports.times().operationNs() : TimeUnit.MILLISECONDS.toNanos(timeoutMs);
  }

  // ---- sessions

  private void renew(Request request, Responder responder) {
    long session = request.getSession();
    if (!sessions.renew(session, responder.peer(), ports.nowNs())) {
      if (sessions.contains(session)) {
        // The mount has the rest of the session's life to write back (P13).
        responder.fail(ErrorCode.BUSY, "session " + session + " is about to end");
      } else {
        responder.fail(ErrorCode.SESSION_ENDED, "session " + session + " has ended");
      }
      return;
    }
    quotas.onRenewed(session);
    RenewSession renewal = request.getRenewSession();
    openTable.tell(session, renewal.getOpenInodesList(), renewal.getOpenInodesComplete());
    openTable.onKept(session, renewal.getKeptInodes());
    responder.reply(
        Reply.newBuilder()
            .setRenewSession(
                RenewSessionReply.newBuilder()
                    .setLevel(ports.level())
                    .setLeaseBudget(
                        ports.level() < FeatureLevel.SECOND ? 0 : openTable.leaseBudget())
                    .setWantsOpenInodes(!openTable.isComplete(session))
                    .setLockdTerm(lockdTerm.getAsLong())
                    .addAllEpochs(board.epochsOf(sessions.volume(session)))
                    .addAllMasters(name.masters().get()))
            .build());
  }

  private void close(long session, Responder responder) {
    if (session == 0) {
      responder.fail(ErrorCode.BAD_REQUEST, "there is no session to close");
      return;
    }
    lockd.endSession(session, true, "closed by its client", responder::reply);
  }

  private void expire(long session) {
    LOG.info("session {} is not renewed: it ends", session);
    lockd.endSession(
        session,
        false,
        "not renewed in time",
        reply -> {
          if (!Replies.isOk(reply)) {
            sessions.retry(session);
          }
        });
  }

  // ---- daemons

  private void register(RegisterDaemon said, Responder responder) {
    if (said.getDaemon().size() != 16
        || said.getIncarnation() == 0
        || said.getAddress().isEmpty()) {
      responder.fail(ErrorCode.BAD_REQUEST, "a daemon registers with id, incarnation and address");
      return;
    }
    UUID id = Convert.uuid(said.getDaemon());
    callBacks.onRegister(
        id,
        said.getAddress(),
        daemons.address(id),
        refusal -> {
          if (refusal == null) {
            register(id, said, responder);
          } else {
            LOG.warn("daemon {} is refused: {}", id, refusal.getMessage());
            responder.reply(refusal);
          }
        });
  }

  private void register(UUID id, RegisterDaemon said, Responder responder) {
    DaemonRecord record =
        DaemonRecord.newBuilder()
            .setDaemon(said.getDaemon())
            .setIncarnation(said.getIncarnation())
            .setAddress(said.getAddress())
            .setVersion(said.getVersion())
            .setMachine(said.getMachine())
            .setName(daemons.uniqueName(id, said.getName()))
            .build();
    ports.log(
        LogOperation.newBuilder().setRegisterDaemon(record),
        reply -> {
          if (!Replies.isOk(reply)) {
            responder.reply(reply);
            return;
          }
          LOG.info(
              "{} registered: daemon {} at {} run {}",
              record.getName(),
              id,
              said.getAddress(),
              said.getIncarnation());
          // A backup from before a raise has a lower level than the daemons, which cannot go back.
          upgrades.raise(said.getLevel(), raised -> {});
          daemons.onRegister(said, ports.nowNs());
          board.onHeard(id, said.getIncarnation(), said.getReplicasList());
          responder.reply(
              Reply.newBuilder()
                  .setRegisterDaemon(
                      RegisterDaemonReply.newBuilder()
                          .setLevel(ports.level())
                          .setCluster(name.cluster())
                          .setHealBytesPerSecond(healBytesPerSecond)
                          .addAllSets(board.configsOf(id)))
                  .build());
        });
  }

  /**
   * A heartbeat counts at once, unless calls to the daemon have failed for a while. It does not
   * wait for the call that it begins: a busy daemon may answer late.
   */
  private void heartbeat(DaemonHeartbeat said, Responder responder) {
    UUID id = Convert.uuid(said.getDaemon());
    daemons.onClock(said, TimeUnit.NANOSECONDS.toMillis(ports.wallTimeNs()));
    if (daemons.tryCall(id)) {
      callBacks.call(id, daemons.address(id), why -> daemons.onCalled(id, why, ports.nowNs()));
    }
    String why = daemons.unreachable(id);
    answer(
        said,
        why.isEmpty() ? Replies.OK : CallBacks.unreachable(daemons.address(id), why),
        responder);
  }

  private void answer(DaemonHeartbeat said, Reply outcome, Responder responder) {
    UUID id = Convert.uuid(said.getDaemon());
    DaemonHeartbeatReply.Builder reply =
        DaemonHeartbeatReply.newBuilder()
            .setLevel(ports.level())
            .addAllMasters(name.masters().get())
            .addAllRevoked(revoked)
            .setHealBytesPerSecond(healBytesPerSecond);
    if (!daemons.isCurrent(said)) {
      reply.setRegister(true);
    } else if (Replies.isOk(outcome)) {
      daemons.onHeartbeat(said, ports.nowNs());
      // A daemon that has run since before the backup does not register with a restored master.
      upgrades.raise(said.getLevel(), raised -> {});
      settler.maybeFetchMissing(said.getReplicasList());
      said.getReplicasList().stream()
          .filter(replica -> board.epoch(replica.getSet()) == 0)
          .forEach(replica -> restored.onFound(id, replica));
      board.onHeard(id, said.getIncarnation(), said.getReplicasList());
    }
    reply.addAllEpochs(board.epochsOf(id));
    responder.reply(outcome.toBuilder().setDaemonHeartbeat(reply).build());
  }

  private void reportHealed(ReportHealed report, Responder responder) {
    board.onHealed(report, responder::reply);
  }
}
