package io.lockstep.metadata.catalogue;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.FeatureLevel;
import io.lockstep.core.Outcome;
import io.lockstep.core.SetConfig;
import io.lockstep.metadata.kv.Keys;
import io.lockstep.metadata.kv.KvReader;
import io.lockstep.metadata.kv.KvTransaction;
import io.lockstep.metadata.namespace.Collected;
import io.lockstep.metadata.namespace.Namespace;
import io.lockstep.metadata.namespace.Reverting;
import io.lockstep.metadata.namespace.Stamp;
import io.lockstep.metadata.namespace.VolumeInodes;
import io.lockstep.metadata.sets.PlacementRules;
import io.lockstep.wire.Convert;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.AdoptObjects;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.ChangeSet;
import io.lockstep.wire.message.CollectInodes;
import io.lockstep.wire.message.ConfirmDead;
import io.lockstep.wire.message.CreateInode;
import io.lockstep.wire.message.DaemonRecord;
import io.lockstep.wire.message.DeadRecord;
import io.lockstep.wire.message.Delegation;
import io.lockstep.wire.message.LogEntry;
import io.lockstep.wire.message.LogOperation;
import io.lockstep.wire.message.QuotaRoom;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.SessionKind;
import io.lockstep.wire.message.SessionRecord;
import io.lockstep.wire.message.SetConfigsReply;
import io.lockstep.wire.message.SetRecord;
import io.lockstep.wire.message.SetXattr;
import io.lockstep.wire.message.SnapshotRecord;
import io.lockstep.wire.message.StartLockdReply;
import io.lockstep.wire.message.TokenMessage;
import io.lockstep.wire.message.VolumeRecord;
import io.lockstep.wire.message.VolumeSnapshotsRecord;
import io.lockstep.wire.message.WakeDead;
import io.lockstep.wire.message.Walk;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeSet;
import java.util.UUID;

/**
 * Executes the operations of the log on the master's state. The result is the same on every master
 * and at every replay. Runs on the log's updater thread. Immutable.
 */
public final class MasterState {
  private final Namespace namespace;
  private final VolumeOperations volumes;
  private final SnapshotOperations snapshots;
  private final RevertOperations reverts;
  private final CloneOperations clones;
  private final IdentityOperations identities;
  private final DelegationOperations delegations;
  private final SessionOperations sessions;
  private final ReplicaCounts counts;

  public MasterState(Namespace namespace) {
    this(namespace, PlacementRules.PRODUCTION);
  }

  public MasterState(Namespace namespace, PlacementRules placement) {
    this(namespace, IdentityRules.PRODUCTION, placement);
  }

  MasterState(Namespace namespace, IdentityRules rules, PlacementRules placement) {
    this.counts = new ReplicaCounts(placement);
    this.namespace = namespace;
    this.identities = new IdentityOperations(rules);
    this.sessions = new SessionOperations(identities);
    this.delegations = new DelegationOperations(namespace);
    this.volumes = new VolumeOperations(namespace);
    this.snapshots = new SnapshotOperations(namespace, MirrorRounds.CUTS);
    this.reverts =
        new RevertOperations(
            namespace,
            (state, volume, revert, nowNs) ->
                new MirrorSwitches(state, volume, nowNs).onRevertEnded(revert));
    this.clones = new CloneOperations(namespace, volumes);
  }

  /** Executes an entry and returns one reply for each operation, in order. */
  public List<Reply> apply(KvTransaction state, LogEntry entry, long index) {
    List<Reply> replies = new ArrayList<>(entry.getOperationsCount());
    for (LogOperation operation : entry.getOperationsList()) {
      // First, because a registration is judged by them. The leader has refused the late ones.
      StampTable.tryNote(state, operation.getTalliesList());
      replies.add(
          operation.getSession() == 0
              ? execute(state, operation, 0, index)
              : once(state, operation, index));
      if (operation.hasGivenToken()) {
        SnapshotSurvival.note(state, operation.getGivenToken(), index);
      }
      if (Lineage.isStart(operation) || operation.hasNoteStamps()) {
        InodeOrigins.note(state, namespace.nextInode(state), index - 1);
      }
      if (Lineage.isStart(operation)) {
        Lineage.onStart(state, index, operation.getWallTimeNs());
      }
    }
    LastChanges.note(state, entry, replies, index);
    return replies;
  }

  /**
   * Whether the value of this row is a stored answer, which another version may word differently.
   */
  public static boolean mayDifferByVersion(byte[] key) {
    return key[0] == Tables.ANSWER;
  }

  /** Executes a session's operation exactly once (P11). */
  private Reply once(KvTransaction state, LogOperation operation, long index) {
    long session = operation.getSession();
    long sequence = operation.getSequence();
    Reply known = Answers.known(state, session, sequence);
    if (known != null) {
      return known;
    }
    if (!Answers.isWithinWindow(state, session, sequence, operation.getLowWater())) {
      return Replies.failure(ErrorCode.BUSY, "the session has too many requests without an answer");
    }
    SessionRecord sender = new Catalogue(state).session(session);
    if (!MirrorSessions.mayChange(sender)) {
      return VolumeMirroring.NOT_PROMOTED;
    }
    Reply reply = execute(state, operation, sender.getVolume(), index);
    if (reply.getInTheWayCount() == 0) {
      // Otherwise the leader recalls the delegations, and proposes the operation again.
      Answers.remember(state, session, sequence, operation.getLowWater(), reply);
    }
    return reply;
  }

  private Reply execute(KvTransaction state, LogOperation operation, long volume, long index) {
    long nowNs = operation.getWallTimeNs();
    return switch (operation.getBodyCase()) {
      case MUTATION -> mutate(state, operation, volume);
      case OPEN_SESSION -> sessions.open(state, operation.getOpenSession(), nowNs);
      case END_SESSION -> sessions.end(state, operation.getEndSession(), nowNs);
      case SET_RECLAIM_RIGHT ->
          CourtesyStates.setReclaimRight(state, operation.getSetReclaimRight());
      case NOTE_WRITER -> SeenNames.note(state, operation.getNoteWriter());
      case RECORD_EVENTS -> EventOperations.record(state, operation.getRecordEvents(), nowNs);
      case CHANGE_SET -> changeSet(state, operation.getChangeSet());
      case REGISTER_DAEMON -> registerDaemon(state, operation.getRegisterDaemon(), index);
      case NOTE_STAMPS -> StampTable.note(state, operation.getNoteStamps(), nowNs);
      case FALL_BACK -> Fallbacks.apply(state, operation.getFallBack(), nowNs);
      case ADD_VOLUME -> volumes.add(state, operation.getAddVolume(), nowNs);
      case PUBLISH_VOLUME ->
          volumes.publish(state, operation.getPublishVolume().getVolume(), nowNs);
      case CHANGE_VOLUME -> counts.change(state, operation.getChangeVolume());
      case NOTE_BACKUP -> BackupOperations.note(state, operation.getNoteBackup(), nowNs);
      case CONFIGURE_VOLUME -> volumes.configure(state, operation.getConfigureVolume());
      case SET_QUOTA -> AccountOperations.set(state, operation.getSetQuota(), nowNs);
      case ADVANCE_ACCOUNTS ->
          AccountOperations.advance(state, operation.getAdvanceAccounts(), nowNs);
      case SET_HEAL_RATE -> setHealRate(state, operation.getSetHealRate().getBytesPerSecond());
      case RAISE_LEVEL -> Levels.PRODUCTION.raise(state, operation.getRaiseLevel());
      case ADD_SET -> SetOperations.add(state, operation.getAddSet());
      case PUBLISH_SET -> SetOperations.publish(state, operation.getPublishSet());
      case DROP_SET -> SetOperations.drop(state, operation.getDropSet());
      case EXPECT_SETS -> MissingSets.expect(state, operation.getExpectSets());
      case GIVE_UP_SETS -> MissingSets.giveUp(state, operation.getGiveUpSets());
      case ADOPT_SET -> SetOperations.adopt(state, operation.getAdoptSet());
      case UNDELETE_VOLUME -> VolumeOperations.undelete(state, operation.getUndeleteVolume());
      case RETIRE_VOLUME -> volumes.retire(state, operation.getRetireVolume(), nowNs);
      case REMOVE_VOLUME -> volumes.remove(state, operation.getRemoveVolume());
      case COLLECT_INODES -> collect(state, operation.getCollectInodes(), nowNs);
      case INDEX_INODES -> {
        VolumeInodes.index(state, operation.getIndexInodes().getRowsMax());
        yield Replies.OK;
      }
      case CONFIRM_DEAD -> confirmDead(state, operation.getConfirmDead());
      case WAKE_DEAD -> wakeDead(state, operation.getWakeDead());
      case ADOPT_OBJECTS -> adoptObjects(state, operation.getAdoptObjects(), nowNs);
      case START_LOCKD -> startLockd(state, index);
      case RETIRE_DAEMON -> PlacementOperations.retire(state, operation.getRetireDaemon());
      case CONFIGURE_DAEMON -> PlacementOperations.configure(state, operation.getConfigureDaemon());
      case FORGET_DAEMON -> PlacementOperations.forget(state, operation.getForgetDaemon());
      case SET_REPAIR -> PlacementOperations.setRepair(state, operation.getSetRepair());
      case REPLICA_LEFT -> PlacementOperations.left(state, operation.getReplicaLeft());
      case SET_AUTHORITY -> identities.setAuthority(state, operation.getSetAuthority());
      case ADD_TOKEN -> identities.addToken(state, operation.getAddToken(), nowNs);
      case ENROL_IDENTITY -> identities.enrol(state, operation.getEnrolIdentity(), nowNs);
      case REVOKE_IDENTITY -> sessions.revoke(state, operation.getRevokeIdentity(), nowNs);
      case NOTE_IDENTITY -> identities.note(state, operation.getNoteIdentity());
      case CUT_SNAPSHOT -> snapshots.cut(state, operation.getCutSnapshot(), nowNs);
      case SNAPSHOT_READY -> snapshots.ready(state, operation.getSnapshotReady(), nowNs);
      case RETIRE_SNAPSHOT -> SnapshotOperations.retire(state, operation.getRetireSnapshot());
      case PRUNE_SNAPSHOT -> snapshots.prune(state, operation.getPruneSnapshot(), nowNs);
      case SCHEDULE_SNAPSHOTS -> Schedules.change(state, operation.getScheduleSnapshots());
      case REVERT_SNAPSHOT -> reverts.begin(state, operation.getRevertSnapshot());
      case ADVANCE_REVERT -> reverts.advance(state, operation.getAdvanceRevert(), nowNs);
      case CLONE_SNAPSHOT -> clones.begin(state, operation.getCloneSnapshot(), nowNs);
      case ADVANCE_CLONE -> clones.advance(state, operation.getAdvanceClone(), nowNs);
      case KEEP_OBJECT -> snapshots.keep(state, operation.getKeepObject().getInode(), nowNs);
      case KEPT_OBJECT -> snapshots.kept(state, operation.getKeptObject(), nowNs);
      case CHANGE_MIRROR ->
          MirrorSwitches.change(state, namespace, operation.getChangeMirror(), nowNs);
      case NOTE_MIRROR -> MirrorRounds.note(state, operation.getNoteMirror(), nowNs);
      case FAIL_SWITCH -> MirrorSwitches.fail(state, operation.getFailSwitch(), nowNs);
      case BODY_NOT_SET -> throw new AssertionError("the log has passed on an unknown operation");
    };
  }

  private static Reply setHealRate(KvTransaction state, long bytesPerSecond) {
    state.put(Keys.of(Tables.HEAL_RATE), Keys.numbers(bytesPerSecond));
    return Replies.OK;
  }

  /** Changes names or attributes, for a session only in its own volume; 0 = the master, in any. */
  private Reply mutate(KvTransaction state, LogOperation operation, long volume) {
    Request request = operation.getMutation();
    long changed = volume;
    for (long inode : NamedObjects.of(request).inodes()) {
      Attributes attributes = namespace.attributes(state, inode);
      if (attributes != null && changed == 0) {
        changed = attributes.getVolume();
      }
      if (attributes != null && attributes.getVolume() != changed) {
        return Replies.failure(
            ErrorCode.CROSS_DEVICE, "inode " + inode + " is not of the volume of the session");
      }
    }
    if (request.hasDelegate()) {
      return delegations.delegate(state, operation);
    }
    if (request.hasApplyChanges()) {
      return delegations.apply(snapshots.keeping(state, changed), operation);
    }
    List<Delegation> met = delegations.inTheWay(state, operation.getSession(), request);
    List<Delegation> inTheWay = Delegations.ofOpenSessions(state, met);
    if (!inTheWay.isEmpty()) {
      return Delegations.inTheWay(inTheWay);
    }
    if (request.hasCreateInode() && exceedsQuota(state, changed, request.getCreateInode())) {
      return Replies.failure(ErrorCode.QUOTA_EXCEEDED, "the volume has as many files as it may");
    }
    boolean limitsXattr =
        request.hasSetXattr() && !passes(state, request.getSetXattr().getRescue());
    if (limitsXattr && exceedsQuota(state, changed, request.getSetXattr())) {
      return Replies.failure(ErrorCode.QUOTA_EXCEEDED, "the attribute exceeds the volume's quota");
    }
    if (limitsXattr
        && AccountOperations.exceeds(state, namespace, changed, request.getSetXattr())) {
      return Replies.failure(ErrorCode.QUOTA_EXCEEDED, "the attribute exceeds a quota");
    }
    // A snapshot shares the access times of inodes that nothing else has changed (P61).
    boolean onlyReads = request.getMarkRead().getReadsCount() > 0;
    Reply reply =
        namespace.apply(
            onlyReads ? state : snapshots.keeping(state, changed),
            request,
            new Stamp(operation.getWallTimeNs(), operation.getSet()));
    delegations.onPassed(state, met, request, reply);
    if (request.getLinkInode().getRescue() && Replies.isOk(reply)) {
      EventOperations.onRescued(state, namespace, operation);
    }
    return StampTable.tryNote(state, request.getRefreshInodes().getTalliesList())
        ? reply
        : reply.toBuilder().setLateTally(true).build();
  }

  /** Whether a step passes all quotas (P58). Masters of the level before would refuse it. */
  private static boolean passes(KvReader state, boolean rescue) {
    return rescue && new Catalogue(state).level() >= FeatureLevel.SEVENTH;
  }

  /** A name that exists is opened, or refused with EEXIST, as without a quota. */
  private boolean exceedsQuota(KvReader state, long volume, CreateInode create) {
    if (passes(state, create.getRescue()) || Quota.of(state, namespace, volume).filesLeft() > 0) {
      return false;
    }
    Walk name = Walk.newBuilder().setInode(create.getParent()).addNames(create.getName()).build();
    return create.getTemporary()
        || Replies.code(namespace.query(state, Request.newBuilder().setWalk(name).build()))
            == ErrorCode.NOT_FOUND;
  }

  private boolean exceedsQuota(KvReader state, long volume, SetXattr set) {
    QuotaRoom room = Quota.of(state, namespace, volume).room();
    return room.hasBytes()
        && new Catalogue(state).level() >= FeatureLevel.SIXTH
        && namespace.xattrGrowth(state, set) > Math.max(0, room.getBytes());
  }

  private Reply changeSet(KvTransaction state, ChangeSet change) {
    Catalogue catalogue = new Catalogue(state);
    long id = change.getConfig().getSet();
    SetRecord former = catalogue.set(id);
    if (former == null) {
      return Replies.failure(ErrorCode.NOT_FOUND, "there is no replica set " + id);
    }
    boolean matches = former.getConfig().getEpoch() == change.getExpectedEpoch();
    SetRecord now = former;
    if (matches) {
      try {
        SetConfig next = Convert.config(change.getConfig());
        now =
            former.toBuilder()
                .setConfig(Convert.message(next, Map.of()))
                .setReason(change.getReason())
                .setFoundEpoch(Math.max(former.getFoundEpoch(), change.getFoundEpoch()))
                .setFoundStamp(Math.max(former.getFoundStamp(), change.getFoundStamp()))
                .build();
      } catch (Outcome e) {
        return Replies.failure(e.code(), e.getMessage());
      }
      if (change.hasFoundHistory()) {
        now = now.toBuilder().setFoundHistory(change.getFoundHistory()).build();
        SnapshotSurvival.onTakenOver(state, now);
      }
      now = counts.onChanged(state, former, PlacementOperations.changed(former, now));
      Catalogue.put(state, now);
    }
    return Reply.newBuilder()
        .setCode(matches ? 0 : ErrorCode.CONFLICT.number())
        .setSetConfigs(
            SetConfigsReply.newBuilder()
                .addSets(Convert.message(Catalogue.config(now), catalogue.addresses())))
        .build();
  }

  private Reply registerDaemon(KvTransaction state, DaemonRecord daemon, long index) {
    Reply admitted = Levels.admit(new Catalogue(state), daemon.getVersion());
    if (!Replies.isOk(admitted)) {
      return admitted;
    }
    UUID id = Convert.uuid(daemon.getDaemon());
    if (daemon.hasMemory()) {
      Reply verdict = new StampTable(state).judge(id, daemon.getMemory(), index - 1);
      if (!Replies.isOk(verdict)) {
        return verdict;
      }
      StampTable.onRegistered(state, id, daemon.getMemory().getOwn());
    }
    DaemonRecord former = new Catalogue(state).daemon(id);
    if (former != null
        && Long.compareUnsigned(daemon.getIncarnation(), former.getIncarnation()) < 0) {
      return Replies.failure(
          ErrorCode.CONFLICT,
          "a newer run of daemon "
              + id
              + " has registered: "
              + former.getIncarnation()
              + ", this one is "
              + daemon.getIncarnation());
    }
    Catalogue.put(state, PlacementOperations.registered(new Catalogue(state), former, daemon));
    return Replies.OK;
  }

  private Reply collect(KvTransaction state, CollectInodes collect, long nowNs) {
    long cutFile = collect.getCutFile();
    if (cutFile != 0 && TruncatedFiles.isReady(namespace, state, cutFile)) {
      namespace.dropCutSegments(
          state, cutFile, SnapshotOperations.snapshotsOf(namespace, state, cutFile), nowNs);
    }
    for (CollectInodes.Item item : collect.getItemsList()) {
      if (mayGetSegmentsBack(state, item.getInode())) {
        continue;
      }

      List<SnapshotRecord> needing =
          SnapshotOperations.snapshotsOf(namespace, state, item.getInode());
      Collected collected = namespace.collect(state, item.getInode(), needing, nowNs);
      if (collected != null && collected.set() != 0) {
        putDead(state, collected.set(), item.getInode(), item.getToken());
      }
    }
    return Replies.OK;
  }

  /**
   * A revert passes the segments of a file on to its replacement, so nothing may drop them before.
   */
  private boolean mayGetSegmentsBack(KvReader state, long inode) {
    Attributes file = namespace.attributes(state, inode);
    return file != null
        && file.hasLayout()
        && Reverting.isUnderWay(new Catalogue(state).snapshots(file.getVolume()).getRevert());
  }

  private static void putDead(KvTransaction state, long set, long inode, TokenMessage token) {
    DeadRecord dead = DeadRecord.newBuilder().setInode(inode).setSet(set).setToken(token).build();
    state.put(Keys.of(Tables.DEAD, set, inode), dead.toByteArray());
  }

  private static Reply confirmDead(KvTransaction state, ConfirmDead confirm) {
    SetRecord set = new Catalogue(state).set(confirm.getSet());
    for (long inode : confirm.getInodesList()) {
      byte[] key = Keys.of(Tables.DEAD, confirm.getSet(), inode);
      DeadRecord dead = Catalogue.read(DeadRecord.parser(), state.get(key));
      if (dead == null) {
        continue;
      }
      state.delete(key);
      TreeSet<Integer> confirmed = new TreeSet<>(dead.getConfirmedList());
      confirmed.addAll(confirm.getMembersList());
      boolean all =
          set == null
              || Catalogue.config(set).members().stream().allMatch(m -> confirmed.contains(m.id()));
      if (!all) {
        DeadRecord waiting = dead.toBuilder().clearConfirmed().addAllConfirmed(confirmed).build();
        state.put(Keys.of(Tables.DEAD_WAITING, confirm.getSet(), inode), waiting.toByteArray());
      }
    }
    return Replies.OK;
  }

  private static Reply wakeDead(KvTransaction state, WakeDead wake) {
    int max = Math.max(1, wake.getRecordsMax());
    List<DeadRecord> waiting =
        Catalogue.some(
            state,
            DeadRecord.parser(),
            Keys.of(Tables.DEAD_WAITING, wake.getSet()),
            Keys.of(Tables.DEAD_WAITING, wake.getSet() + 1),
            max);
    for (DeadRecord dead : waiting) {
      state.delete(Keys.of(Tables.DEAD_WAITING, dead.getSet(), dead.getInode()));
      state.put(Keys.of(Tables.DEAD, dead.getSet(), dead.getInode()), dead.toByteArray());
    }
    return waiting.size() < max ? Replies.OK : Replies.failure(ErrorCode.BUSY, "more wait");
  }

  private Reply adoptObjects(KvTransaction state, AdoptObjects found, long nowNs) {
    Catalogue catalogue = new Catalogue(state);
    SetRecord set = catalogue.set(found.getSet());
    VolumeRecord volume = set == null ? null : catalogue.volume(set.getVolume());
    if (volume == null || volume.getState() != VolumeRecord.State.LIVE) {
      return Replies.failure(ErrorCode.NOT_FOUND, "there is no replica set " + found.getSet());
    }
    VolumeSnapshotsRecord all = catalogue.snapshots(volume.getVolume());
    long lossy =
        namespace.doubtObjects(state, all.getSnapshotsList(), found.getDoubtedList(), nowNs);
    if (lossy > all.getLossyUpTo() && catalogue.level() >= FeatureLevel.SEVENTH) {
      Catalogue.put(state, volume.getVolume(), all.toBuilder().setLossyUpTo(lossy).build());
    }
    AdoptObjects.Builder living = found.toBuilder().clearItems();
    for (AdoptObjects.Item item : found.getItemsList()) {
      if (catalogue.isDead(found.getSet(), item.getInode())) {
        continue;
      }
      if (item.getTombstone()) {
        putDead(state, found.getSet(), item.getInode(), item.getToken());
      } else {
        living.addItems(MissingSets.found(catalogue, volume, found.getSet(), item));
      }
    }
    boolean done =
        namespace.tryAdopt(
            snapshots.keeping(state, volume.getVolume()),
            volume.getRoot(),
            living.build(),
            new Stamp(nowNs, found.getSet()));
    return done ? Replies.OK : Replies.failure(ErrorCode.BUSY, "more cut segments are left");
  }

  private static Reply startLockd(KvTransaction state, long index) {
    Catalogue catalogue = new Catalogue(state);
    // The term is the index of the entry. Two starts in one entry still get different terms.
    long term = Math.max(index, catalogue.lockdTerm() + 1);
    state.put(Keys.of(Tables.LOCKD_TERM), Keys.numbers(term));
    StartLockdReply.Builder reply = StartLockdReply.newBuilder().setTerm(term);
    // The session of a mirror holds no leases, and may be far away (P51).
    catalogue.sessions().stream()
        .filter(session -> session.getKind() != SessionKind.MIRROR_READER)
        .forEach(session -> reply.addSessions(session.getSession()));
    reply.addAllCuts(SnapshotOperations.cuts(catalogue));
    return Reply.newBuilder().setStartLockd(reply).build();
  }
}
