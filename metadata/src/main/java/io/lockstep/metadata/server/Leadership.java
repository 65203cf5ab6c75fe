package io.lockstep.metadata.server;

import io.lockstep.core.Build;
import io.lockstep.core.Pool;
import io.lockstep.core.SetConfig;
import io.lockstep.lockd.server.Lockd;
import io.lockstep.metadata.catalogue.Catalogue;
import io.lockstep.metadata.catalogue.CloneRecords;
import io.lockstep.metadata.catalogue.Deletions;
import io.lockstep.metadata.kv.KvReader;
import io.lockstep.metadata.namespace.Namespace;
import io.lockstep.metadata.namespace.Reverting;
import io.lockstep.metadata.server.backups.AutomaticBackups;
import io.lockstep.metadata.server.context.MasterContext;
import io.lockstep.metadata.server.names.InodeIndexer;
import io.lockstep.metadata.server.names.Reaper;
import io.lockstep.metadata.server.sessions.AccountMaintenance;
import io.lockstep.metadata.server.sessions.CourtesyStateExpiry;
import io.lockstep.metadata.server.sessions.LeaseRoom;
import io.lockstep.metadata.server.sessions.SessionAdmission;
import io.lockstep.metadata.server.sessions.Sessions;
import io.lockstep.metadata.server.sets.CallBacks;
import io.lockstep.metadata.server.sets.Daemons;
import io.lockstep.metadata.server.sets.DeletedVolumes;
import io.lockstep.metadata.server.sets.DirtyFiles;
import io.lockstep.metadata.server.sets.Growth;
import io.lockstep.metadata.server.sets.MasterSettler;
import io.lockstep.metadata.server.sets.MountReports;
import io.lockstep.metadata.server.sets.NameRemoval;
import io.lockstep.metadata.server.sets.OldCopies;
import io.lockstep.metadata.server.sets.OrphanMarks;
import io.lockstep.metadata.server.sets.Placement;
import io.lockstep.metadata.server.sets.ReplicaOrders;
import io.lockstep.metadata.server.sets.ReplicaSets;
import io.lockstep.metadata.server.sets.RestoredSets;
import io.lockstep.metadata.server.sets.SetLists;
import io.lockstep.metadata.server.sets.SizeScrub;
import io.lockstep.metadata.server.sets.Stamps;
import io.lockstep.metadata.server.sets.Volumes;
import io.lockstep.metadata.server.snapshots.Clones;
import io.lockstep.metadata.server.snapshots.DirtySync;
import io.lockstep.metadata.server.snapshots.MirrorCoordinator;
import io.lockstep.metadata.server.snapshots.Reverts;
import io.lockstep.metadata.server.snapshots.SnapshotEviction;
import io.lockstep.metadata.server.snapshots.SnapshotScheduler;
import io.lockstep.metadata.server.snapshots.Snapshots;
import io.lockstep.metadata.server.space.SpaceSurveys;
import io.lockstep.metadata.sets.BadPaths;
import io.lockstep.metadata.sets.ControllerRules;
import io.lockstep.metadata.sets.ControllerTimes;
import io.lockstep.wire.Convert;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.CloneRecord;
import io.lockstep.wire.message.LogOperation;
import io.lockstep.wire.message.Push;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.SetConfigMessage;
import io.lockstep.wire.message.SetRecord;
import io.lockstep.wire.message.VolumeRecord;
import io.lockstep.wire.message.VolumeRow;
import io.lockstep.wire.message.VolumeSnapshotsRecord;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * One lead of a master: all that it builds when it begins to lead, and drops when that ends.
 *
 * <p>To add a background job, build it here with {@link #context}, and call it from {@link #tick}.
 * Its timers and answers end with the lead. An answer from one of the {@link ProcessScopedParts},
 * such as lockd, must come back through {@link MasterContext#enter} for that.
 *
 * <p>Confined to the master agent.
 */
final class Leadership {
  private static final Logger LOG = LoggerFactory.getLogger(Leadership.class);
  private static final long TICK_NS = TimeUnit.MILLISECONDS.toNanos(500);

  final ProcessScopedParts lasting;
  final MasterContext context;
  final Daemons daemons;
  final MasterSettler settler;
  final RestoredSets restored;
  final ReplicaSets sets;
  final SetLists setLists;
  final Placement placement;
  final Volumes volumes;
  final DeletedVolumes deleted;
  final Growth growth;
  final SizeScrub sizes;
  final Status status;
  final LeaseRoom leaseRoom;
  final SessionAdmission admission;
  final Upgrades upgrades;
  final LockdHost lockdHost;
  final Snapshots snapshots;
  final MirrorCoordinator mirrors;
  final CallBacks callBacks;
  final MountReports reports;
  final Stamps stamps;
  final OldCopies oldCopies;
  final ReplicaOrders replicaOrders;
  final SpaceSurveys surveys;
  final AutomaticBackups backups;
  final AccountMaintenance accounts;
  final RevokedCertificates revoked;
  private final Sessions sessions;
  private final Reaper reaper;
  private final InodeIndexer indexer;
  private final OrphanMarks orphans;
  private final SnapshotScheduler scheduler;
  private final SnapshotEviction snapshotEviction;
  private final CourtesyStateExpiry courtesyStates;
  private final Reverts reverts;
  private final Clones clones;
  private final EventRecorder historian;

  // From the log, for the answers to heartbeats.
  long healBytesPerSecond;

  /** Whether a fallback has brought back files that this term of lockd has seen deleted. */
  private boolean needsTerm;

  Leadership(ProcessScopedParts lasting) {
    this.lasting = lasting;
    ControllerTimes times = lasting.options().controllerTimes();
    ControllerRules rules = lasting.rules();
    ReplicaSets.Keeping keeping = new ReplicaSets.Keeping(times, rules);
    Namespace namespace = lasting.namespace();
    Lockd lockd = lasting.lockd();
    Build build = Build.current(lasting.options().version());
    sessions = lasting.sessions();
    daemons = new Daemons(times.heardNs(), lasting.foreign());
    context = lasting.context().forLead(daemons::address);
    settler = new MasterSettler(context, namespace, lockd, rules.sizes(), times.heardNs());
    DirtyFiles dirtyFiles = new DirtyFiles(context, namespace, lockd, settler);
    NameRemoval lost = new NameRemoval(context, namespace, lockd, lasting.delegations());
    restored =
        new RestoredSets(
            context, namespace, lockd, lost, dirtyFiles::holdBackDirty, times.gatherNs());
    sets = new ReplicaSets(context, keeping, daemons, sessions, restored);
    settler.wire(sets);
    dirtyFiles.wire(sets);
    setLists = new SetLists(context, daemons, sets);
    placement = new Placement(context, daemons, sets, rules.placement());
    volumes = new Volumes(context, daemons, placement);
    deleted = new DeletedVolumes(context, daemons, sets, volumes, placement);
    growth = new Growth(context, keeping, daemons, sessions, sets, volumes);
    sizes = new SizeScrub(context, namespace, sets, daemons, lockd);
    status = new Status(context, namespace, daemons, sessions, lasting.openTable(), growth);
    leaseRoom = new LeaseRoom(lockd, lasting.openTable());
    admission = new SessionAdmission(context, Pool.SESSIONS.capacity());
    upgrades = new Upgrades(context, lasting.log()::otherMasters, lasting.peers(), build);
    lockdHost = new LockdHost(context, lasting, sets, settler, dirtyFiles, status);
    snapshots =
        new Snapshots(
            context,
            sets,
            lasting.delegations(),
            new DirtySync(context, sets, settler, dirtyFiles),
            lockd,
            lasting.lockdTerm(),
            lockdHost::beginTerm);
    callBacks = new CallBacks(context);
    stamps = new Stamps(context, lockd, times.stampNs());
    oldCopies = new OldCopies(context, daemons);
    replicaOrders = new ReplicaOrders(context, daemons, oldCopies);
    reports = new MountReports(context, callBacks, sets, daemons, sessions, new BadPaths(rules));
    reaper = new Reaper(context, namespace, lasting.openTable(), sets, daemons, lockd);
    indexer = new InodeIndexer(context);
    backups = new AutomaticBackups(context, lasting.threads(), daemons, lasting.name().cluster());
    orphans = new OrphanMarks(context, namespace, sets, dirtyFiles, lockd);
    scheduler = new SnapshotScheduler(context, snapshots);
    snapshotEviction = new SnapshotEviction(context, snapshots, sets, daemons);
    mirrors = new MirrorCoordinator(context, namespace, snapshots, snapshotEviction);
    courtesyStates =
        new CourtesyStateExpiry(context, namespace, lasting.openTable(), this::lacksRoom);
    reverts = new Reverts(context, sets, settler);
    clones = new Clones(context, volumes, sets, settler, daemons);
    surveys = new SpaceSurveys(context, lasting.threads(), lasting.changes(), status::volume);
    revoked = new RevokedCertificates(lockdHost::revoke);
    accounts = new AccountMaintenance(context, sessions);
    historian = new EventRecorder(context, lasting, daemons, accounts);
  }

  private boolean lacksRoom() {
    return snapshotEviction.isAnyDiskNearlyFull() || daemons.isAnyFull();
  }

  /** Loads the state that the log has built, and continues what a former leader left half done. */
  void start(KvReader state) {
    Catalogue catalogue = new Catalogue(state);
    List<VolumeRecord> all = catalogue.volumes();
    revoked.start(state);
    healBytesPerSecond = catalogue.healBytesPerSecond();
    catalogue.daemons().forEach(daemons::onRegistered);
    all.forEach(volume -> addSets(catalogue, volume.getVolume()));
    volumes.resume(all);
    deleted.tick();
    growth.tick();
    sets.configs().forEach(reaper::onConfig);
    lasting.room().look();
    accounts.tick();
    snapshots.resume(all);
    orphans.scheduleRound();
    stamps.scheduleNext();
    context.after(TICK_NS, this::tick);
    lockdHost.beginTerm();
    if (lasting.keepsHistory().getAsBoolean()) {
      historian.start(state);
    }
  }

  /** Nothing of this lead runs afterwards. Callers that wait get NOT_LEADER. */
  void close() {
    lasting.lockd().end();
    context.close();
    admission.close();
    surveys.close();
    backups.close();
    lasting.delegations().end();
    sessions.pushToAll(Push.newBuilder().setLeadEnded(true).build());
  }

  private void tick() {
    sessions.expired(context.nowNs()).forEach(this::expire);
    for (long session : lasting.delegations().stubborn()) {
      lockdHost.dismiss(session, "a delegation was recalled in vain");
    }
    lasting.room().look();
    if (needsTerm) {
      needsTerm = false;
      lockdHost.beginTerm();
    }
    daemons.judgeSpeeds(context.nowNs());
    sets.tick();
    deleted.tick();
    growth.tick();
    courtesyStates.tick();
    reaper.tick();
    indexer.tick();
    accounts.tick();
    placement.tick();
    sizes.tick();
    backups.tick();
    surveys.tick(lasting.room().isClosed());
    leaseRoom.onTick(context.nowNs());
    tickSnapshots();
    context.after(TICK_NS, this::tick);
  }

  private void expire(long session) {
    LOG.info("session {} is not renewed: it ends", session);
    lockdHost.endSession(
        session,
        false,
        "not renewed in time",
        reply -> {
          if (!Replies.isOk(reply)) {
            sessions.retry(session);
          }
        });
  }

  private void tickSnapshots() {
    snapshots.tick();
    List<VolumeRecord> all = context.catalogue(Catalogue::volumes);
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
        orphans.onReverting(volume.getSetsList());
      } else if (!volume.hasDeletion()) {
        if (!mirrors.tick(volume.getVolume(), ofVolume)) {
          scheduler.tick(volume, ofVolume);
        }
        snapshots.expire(volume.getVolume(), ofVolume);
      }
    }
    snapshotEviction.tick(all);
  }

  /**
   * The log has executed an operation that is no mutation. {@link #start} may have seen its result.
   *
   * @param state after this operation, or a later one
   */
  void onApplied(LogOperation operation, Reply reply, KvReader state) {
    Catalogue catalogue = new Catalogue(state);
    VolumeRow volume = reply.getVolume().getVolume();
    reply.getEndedSessionsList().forEach(ended -> lasting.lockd().onSessionEnded(ended, false));
    switch (operation.getBodyCase()) {
      case REVOKE_IDENTITY -> revoked.onChanged(state);
      case SET_HEAL_RATE -> healBytesPerSecond = catalogue.healBytesPerSecond();
      case REGISTER_DAEMON ->
          Optional.ofNullable(
                  catalogue.daemon(Convert.uuid(operation.getRegisterDaemon().getDaemon())))
              .ifPresent(daemons::onRegistered);
      case RETIRE_DAEMON, CONFIGURE_DAEMON -> daemons.onChanged(catalogue.daemons());
      case FORGET_DAEMON -> {
        daemons.onChanged(catalogue.daemons());
        catalogue.volumes().forEach(this::removeSetsIfEnded);
      }
      case CHANGE_SET, FALL_BACK -> {
        needsTerm |= operation.hasFallBack();
        onSetChanged(reply.getSetConfigs().getSets(0));
      }
      case PUBLISH_SET -> onSetAdded(catalogue.set(operation.getPublishSet().getSet()));
      case ADOPT_SET -> onSetAdded(catalogue.set(operation.getAdoptSet().getSet()));
      case PUBLISH_VOLUME -> addSets(catalogue, volume.getVolume());
      case CHANGE_VOLUME -> volume.getSetsList().forEach(this::onSetChanged);
      case RETIRE_VOLUME -> {
        if (!volume.getState().equals(Deletions.STATE)) {
          volume.getSetsList().forEach(set -> sets.remove(set.getSet()));
        }
      }
      case ADVANCE_CLONE -> {
        CloneRecord clone = reply.getClone().getClone();
        if (clone.getPhase() == CloneRecord.Phase.DONE) {
          addSets(catalogue, clone.getNewVolume());
        }
      }
      default -> {
        // Only the proposer needs the result.
      }
    }
  }

  private void addSets(Catalogue catalogue, long volumeId) {
    VolumeRecord volume = catalogue.volume(volumeId);
    if (volume != null && volume.getState() == VolumeRecord.State.LIVE) {
      volume.getSetsList().forEach(set -> sets.add(catalogue.set(set)));
    }
  }

  private void removeSetsIfEnded(VolumeRecord volume) {
    if (volume.getState() == VolumeRecord.State.DELETING) {
      volume.getSetsList().forEach(sets::remove);
    }
  }

  private void onSetChanged(SetConfigMessage message) {
    SetConfig config = Catalogue.config(message);
    sets.onLogged(config);
    reaper.onConfig(config);
  }

  private void onSetAdded(@Nullable SetRecord set) {
    if (set != null) {
      sets.add(set);
      SetConfigMessage config = Convert.message(Catalogue.config(set), daemons.addresses());
      sessions.push(set.getVolume(), Push.newBuilder().setSetConfig(config).build());
    }
  }
}
