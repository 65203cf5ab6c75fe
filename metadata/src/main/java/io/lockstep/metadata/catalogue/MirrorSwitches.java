package io.lockstep.metadata.catalogue;

import io.lockstep.core.ErrorCode;
import io.lockstep.metadata.kv.KvTransaction;
import io.lockstep.metadata.namespace.Accounts;
import io.lockstep.metadata.namespace.Namespace;
import io.lockstep.metadata.namespace.Reverting;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.ChangeMirror;
import io.lockstep.wire.message.FailSwitch;
import io.lockstep.wire.message.MirrorCut;
import io.lockstep.wire.message.MirrorOrder;
import io.lockstep.wire.message.MirrorRecord;
import io.lockstep.wire.message.MirrorRecord.State;
import io.lockstep.wire.message.MirrorRow;
import io.lockstep.wire.message.MirrorSettings;
import io.lockstep.wire.message.MirrorsReply;
import io.lockstep.wire.message.Pair;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.RevertRecord;
import io.lockstep.wire.message.SnapshotRecord;
import io.lockstep.wire.message.VolumeRecord;
import io.lockstep.wire.message.VolumeSnapshotsRecord;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;

/**
 * Executes an operator's change of a volume's part in mirroring (P51). To follow and to promote are
 * switches, which the masters complete by themselves. Each step may be unnecessary:
 *
 * <pre>
 * save the live tree in a snapshot -> revert to a pair -> make a new base -> FOLLOWING or WRITABLE
 * </pre>
 *
 * <p>A switch deletes no pair of the history. Confined to one operation of the log.
 */
public final class MirrorSwitches {
  private static final int REQUESTS_MAX = 32;
  private static final int REQUEST_BYTES_MAX = 32 << 10;

  private final KvTransaction state;
  private final Catalogue catalogue;
  private final VolumeRecord volume;
  private final VolumeMirroring mirrors;
  private final MirrorRecord.Builder record;
  private final long nowMs;

  MirrorSwitches(KvTransaction state, long volume, long nowNs) {
    this.state = state;
    this.catalogue = new Catalogue(state);
    this.volume = catalogue.volume(volume);
    this.mirrors = new VolumeMirroring(state, volume);
    this.record = mirrors.record().toBuilder();
    this.nowMs = nowNs / VolumeMirroring.MILLISECOND_NS;
  }

  /** A dry run passes a transaction that is never committed. */
  public static Reply change(
      KvTransaction state, Namespace namespace, ChangeMirror change, long nowNs) {
    VolumeRecord volume = new Catalogue(state).volume(change.getVolume());
    if (volume == null || volume.getState() != VolumeRecord.State.LIVE) {
      return Replies.failure(
          ErrorCode.NOT_FOUND, "there is no volume named '" + change.getVolume() + "'");
    }
    if (change.getRequestId() == 0 || change.getSerializedSize() > REQUEST_BYTES_MAX) {
      return Replies.failure(ErrorCode.BAD_REQUEST, "the request has no id, or is too long");
    }
    boolean empty = namespace.charged(state, volume.getVolume()).files() == 0;
    Reply reply = new MirrorSwitches(state, volume.getVolume(), nowNs).once(change, empty);
    if (!Replies.isOk(reply)) {
      return reply;
    }
    MirrorRow row = new MirrorRows(state, nowNs).of(volume);
    return reply.toBuilder().setMirrors(MirrorsReply.newBuilder().addMirrors(row)).build();
  }

  /** A late repeat must not undo a later change. */
  private Reply once(ChangeMirror change, boolean empty) {
    if (record.getRequestsList().contains(change.getRequestId())) {
      return Replies.OK;
    }
    Reply reply =
        switch (change.getChangeCase()) {
          case FOLLOW -> follow(change.getFollow(), empty);
          case RENEW -> renew(change.getRenew());
          case PROMOTE -> promote(change.getPromote());
          case DEMOTE -> demote();
          case PAUSE -> pause();
          case ORDER -> order(change.getOrder());
          case ALLOW -> Followers.allow(mirrors, record, change.getAllow());
          case CHANGE_NOT_SET -> Replies.failure(ErrorCode.BAD_REQUEST, "no change is named");
        };
    if (Replies.isOk(reply)) {
      List<Long> former = record.getRequestsList().stream().limit(REQUESTS_MAX - 1).toList();
      record.clearRequests().addRequests(change.getRequestId()).addAllRequests(former);
      store();
    }
    return reply;
  }

  // ---- what operators ask for. Nothing is stored before the last refusal.

  private Reply follow(ChangeMirror.Follow follow, boolean empty) {
    MirrorSettings settings = follow.getSettings();
    long every = settings.getEverySeconds();
    if (every < 1 || every > Schedules.EVERY_SECONDS_MAX) {
      return Replies.failure(
          ErrorCode.INVALID_ARGUMENT, "the interval is " + every + "s, expected 1s to 366d");
    }
    boolean sameSource =
        mirrors.isMirror()
            && record.getSettings().getSourceCluster() == settings.getSourceCluster()
            && (settings.getSourceVolume() == 0
                ? record.getSettings().getSourceName().equals(settings.getSourceName())
                : record.getSettings().getSourceVolume() == settings.getSourceVolume());
    if (record.hasSwitching() && !(sameSource && record.getState() == State.JOINING)) {
      return mirrors.busy();
    }
    if (record.getState() == State.PAUSED && sameSource && !record.getHasOwnWork()) {
      become(State.FOLLOWING);
    } else if (record.getState() == State.PAUSED || !sameSource) {
      Reply unused = checkUnused();
      if (!Replies.isOk(unused)) {
        return unused;
      }
      if (new Accounts(state, volume.getVolume()).limitDirectories()) {
        return Replies.failure(
            ErrorCode.INVALID_ARGUMENT,
            "a mirror moves files between all its directories, so none may have a quota: see 'lockstep quota list %s', and set those to none"
                .formatted(volume.getName()));
      }
      join(follow.getSourcePairsList(), empty);
    }
    record.setSettings(settings);
    if (follow.hasCredentials()) {
      VolumeMirroring.put(state, volume.getVolume(), follow.getCredentials());
    }
    // A service that runs begins again, with these settings.
    return endServices();
  }

  private void join(List<Long> sourcePairs, boolean empty) {
    List<SnapshotRecord> common =
        mirrors.pairs().stream()
            .filter(each -> each.getPair().getId() != 0)
            .filter(each -> sourcePairs.contains(each.getPair().getId()))
            .toList();
    shutOutFormerMounts();
    VolumeMirroring.last(common).ifPresent(it -> Followers.keepOnly(state, volume.getVolume(), it));
    Followers.dismiss(state, volume.getVolume(), record, _ -> true);
    record.setHasOwnWork(!empty).clearCheck().clearOrders();
    begin(State.JOINING, VolumeMirroring.last(common).map(SnapshotRecord::getSnapshot).orElse(0L));
    record.setNeedsResync(!empty || !common.isEmpty());
  }

  private Reply renew(ChangeMirror.Renew renew) {
    if (!mirrors.isMirror()
        || !mirrors.credentials().getCertificate().equals(renew.getFormerCertificate())) {
      return Replies.failure(ErrorCode.CONFLICT, "the mirror has another certificate by now");
    }
    if (renew.hasCredentials()) {
      VolumeMirroring.put(state, volume.getVolume(), renew.getCredentials());
    }
    if (renew.getSourceMastersCount() > 0) {
      record
          .getSettingsBuilder()
          .clearSourceMasters()
          .addAllSourceMasters(renew.getSourceMastersList());
    }
    return Replies.OK;
  }

  private Reply promote(ChangeMirror.Promote promote) {
    String name = volume.getName();
    if ((!promote.getForce() && (promote.getAtMs() != 0 || promote.getAsIs()))
        || (promote.getAtMs() != 0 && promote.getAsIs())) {
      return Replies.failure(
          ErrorCode.INVALID_ARGUMENT, "--at and --as-is need --force, and exclude each other");
    }
    if (record.hasSwitching()) {
      return mirrors.busy();
    }
    if (!mirrors.isMirror()) {
      return promote.getAtMs() == 0
          ? undemote(promote.getForce())
          : Replies.failure(
              ErrorCode.INVALID_ARGUMENT,
              "volume '%s' is no mirror: 'lockstep snapshot revert VOLUME NAME' takes it back in time"
                  .formatted(name));
    }
    Optional<SnapshotRecord> base = mirrors.base().filter(_ -> !mirrors.needsResync());
    if (!promote.getForce() && base.filter(it -> it.getPair().getDemoted()).isEmpty()) {
      return Replies.failure(
          ErrorCode.NOT_PERMITTED,
          "the source of '%s' may have later changes: first run 'lockstep mirror demote %s' there, or use --force if it is lost"
              .formatted(name, record.getSettings().getSourceName()));
    }
    if (!promote.getForce() && record.hasRound()) {
      return Replies.failure(ErrorCode.BUSY, "a round of '" + name + "' is under way");
    }
    Optional<SnapshotRecord> chosen = choose(promote.getAtMs());
    if (promote.getAsIs() || (chosen.isPresent() && chosen.equals(base) && !record.hasRound())) {
      open();
      return endServices();
    }
    Reply refusal = chosen.isEmpty() ? noPair(promote.getAtMs()) : checkUnused();
    if (!Replies.isOk(refusal)) {
      return refusal;
    }
    begin(State.PROMOTING, chosen.orElseThrow().getSnapshot());
    return endServices();
  }

  private Optional<SnapshotRecord> choose(long atMs) {
    return atMs == 0
        ? VolumeMirroring.last(mirrors.history())
        : VolumeMirroring.last(
            mirrors.history().stream()
                .filter(each -> each.getPair().getTakenMs() <= atMs)
                .sorted(Comparator.comparingLong(each -> each.getPair().getTakenMs()))
                .toList());
  }

  private Reply noPair(long atMs) {
    return Replies.failure(
        ErrorCode.NOT_FOUND,
        atMs == 0
            ? "mirror '%s' has no whole copy: --force --as-is opens what has arrived"
                .formatted(volume.getName())
            : "mirror '%s' has no copy that old: see 'lockstep snapshot list %s'"
                .formatted(volume.getName(), volume.getName()));
  }

  private Reply undemote(boolean force) {
    if (record.getState() == State.WRITABLE) {
      return Replies.OK;
    }
    boolean handedOver =
        catalogue.snapshots(volume.getVolume()).getSnapshotsList().stream()
            .map(SnapshotRecord::getPair)
            .anyMatch(pair -> pair.getDemoted() && pair.getTakenMs() >= record.getSinceMs());
    if (handedOver && !force) {
      return Replies.failure(
          ErrorCode.NOT_PERMITTED,
          "a mirror may have been promoted since '%s' was demoted: use --force if none was"
              .formatted(volume.getName()));
    }
    become(State.WRITABLE);
    return Replies.OK;
  }

  private Reply demote() {
    if (record.getState() != State.WRITABLE) {
      return mirrors.isMirror() ? mirrors.refusal("be demoted") : Replies.OK;
    }
    Reply unused = checkUnused();
    if (Replies.isOk(unused)) {
      shutOutFormerMounts();
      become(State.DEMOTED);
    }
    return unused;
  }

  private Reply pause() {
    if (!mirrors.isMirror()) {
      return noMirror();
    }
    RevertRecord revert = catalogue.snapshots(volume.getVolume()).getRevert();
    if (Reverting.isUnderWay(revert)) {
      return SnapshotOperations.busyWith(revert);
    }
    if (record.getState() != State.PAUSED) {
      stop("an operator has paused it");
    }
    return endServices();
  }

  private Reply order(MirrorOrder order) {
    if (record.getState() != State.FOLLOWING) {
      return !mirrors.isMirror()
          ? noMirror()
          : Replies.failure(
              ErrorCode.RESOURCE_BUSY,
              "mirror '"
                  + volume.getName()
                  + "' does not follow now: see 'lockstep mirror status'");
    }
    List<MirrorOrder> others =
        record.getOrdersList().stream().filter(each -> each.getKind() != order.getKind()).toList();
    record.clearOrders().addAllOrders(others);
    record.addOrdersBuilder().setKindValue(order.getKindValue()).setId(order.getId());
    return Replies.OK;
  }

  private Reply noMirror() {
    return Replies.failure(
        ErrorCode.INVALID_ARGUMENT, "volume '" + volume.getName() + "' is no mirror");
  }

  private Reply checkUnused() {
    RevertRecord revert = catalogue.snapshots(volume.getVolume()).getRevert();
    if (Reverting.isUnderWay(revert)) {
      return SnapshotOperations.busyWith(revert);
    }
    if (BackupOperations.isPartial(volume)) {
      return BackupOperations.partial(volume);
    }
    Reply early = SnapshotSurvival.refusal(catalogue, volume);
    return early != null ? early : MirrorSessions.checkUnmounted(catalogue, volume);
  }

  /** A mount that is cut off would come back with writes, or show the live tree. */
  private void shutOutFormerMounts() {
    record.setSessionMin(Catalogue.nextId(state));
    CourtesyStates.deleteIf(
        state, courtesyState -> courtesyState.getVolume() == volume.getVolume());
  }

  private Reply endServices() {
    return MirrorSessions.endServices(state, volume.getVolume(), Replies.OK);
  }

  // ---- the steps of a switch

  private void begin(State next, long revertTo) {
    become(next);
    record.clearRound().clearBaseSnapshot().clearSavedAs().setNeedsResync(true);
    record.getSwitchingBuilder().setSaves(record.getHasOwnWork()).setRevertTo(revertTo);
  }

  /** Stores the record, after the steps that wait neither for a snapshot nor for a revert. */
  private void store() {
    MirrorRecord.Switch left = record.getSwitching();
    VolumeSnapshotsRecord all = catalogue.snapshots(volume.getVolume());
    if (record.hasSwitching() && !left.getSaves() && !left.getReverted()) {
      if (left.getRevertTo() == 0) {
        finish();
      } else if (!Reverting.isUnderWay(all.getRevert())) {
        revertTarget()
            .ifPresentOrElse(
                pair ->
                    RevertOperations.start(
                        state, volume.getVolume(), pair, Catalogue.nextId(state)),
                () -> stop("the snapshot to go back to was deleted"));
      }
    }
    VolumeMirroring.put(state, volume.getVolume(), record);
  }

  private Optional<SnapshotRecord> revertTarget() {
    long wanted = record.getSwitching().getRevertTo();
    return mirrors.pairs().stream().filter(each -> each.getSnapshot() == wanted).findFirst();
  }

  /** Whether the switch waits for a snapshot with this purpose. */
  public static boolean waitsFor(MirrorRecord record, MirrorCut.Purpose purpose) {
    return purpose == MirrorCut.Purpose.SAVE
        ? record.getSwitching().getSaves()
        : record.getSwitching().getReverted();
  }

  void onSaved(SnapshotRecord saved) {
    record.clearHasOwnWork().setSavedAs(saved.getName()).getSwitchingBuilder().clearSaves();
    store();
  }

  void onRevertEnded(RevertRecord revert) {
    if (!record.hasSwitching()) {
      return;
    }
    if (revert.getPhase() == RevertRecord.Phase.DONE) {
      record.getSwitchingBuilder().setReverted(true);
    } else {
      stop("the revert to '" + revert.getName() + "' has failed: " + revert.getFailure());
    }
    store();
  }

  /** A revert renumbers files, so the new snapshot takes over the id of the pair. */
  void onNewBase(SnapshotRecord made) {
    Optional<SnapshotRecord> former = revertTarget();
    if (former.isEmpty()) {
      finish();
      store();
      return;
    }
    Pair pair = former.orElseThrow().getPair();
    long formerId = former.orElseThrow().getSnapshot();
    // The other site may take writes by now, whatever it did when the pair was made.
    Pair.Builder next = pair.toBuilder().clearDemoted().setCommittedMs(nowMs);
    SnapshotOperations.replace(state, volume.getVolume(), made.toBuilder().setPair(next).build());
    VolumeMirroring.changePairs(
        state,
        volume.getVolume(),
        each -> {
          if (each.getSnapshot() == formerId) {
            each.getPairBuilder().clearId();
          }
        });
    if (pair.getCommittedMs() == 0) {
      // It was made for a follower, and the new base has the same tree.
      VolumeMirroring.maybeRetire(state, volume.getVolume(), former.orElseThrow());
    }
    record.setBaseSnapshot(made.getSnapshot()).clearNeedsResync();
    finish();
    store();
  }

  /**
   * The leader tries again. But a promotion does not wait for its new base, which only saves work.
   */
  static Reply fail(KvTransaction state, FailSwitch failure, long nowNs) {
    MirrorSwitches of = new MirrorSwitches(state, failure.getVolume(), nowNs);
    MirrorRecord.Builder record = of.record;
    if (record.hasSwitching() && record.getSinceMs() == failure.getSinceMs()) {
      record.getReportBuilder().setError(failure.getFailure());
      if (record.getState() == State.PROMOTING && record.getSwitching().getReverted()) {
        of.finish();
      }
      of.store();
    }
    return Replies.OK;
  }

  private void finish() {
    if (record.getState() == State.JOINING) {
      become(State.FOLLOWING);
    } else {
      open();
    }
  }

  /** The base stays, for the way back. */
  private void open() {
    become(State.WRITABLE);
    record.clearSettings().clearRound().clearCheck().clearOrders();
    record.clearNeedsResync().clearHasOwnWork();
    VolumeMirroring.forgetCredentials(state, volume.getVolume());
  }

  private void stop(String why) {
    become(State.PAUSED);
    record.getReportBuilder().setError(why);
  }

  private void become(State next) {
    record.setState(next).setSinceMs(nowMs).clearSwitching().clearReport();
  }

  // ---- when a site goes back in time

  /**
   * The source drops the ids of its pairs at a restore, and gives the pairs up at a fallback. The
   * base may then have files that exist nowhere else, so an operator chooses which site is right.
   */
  Reply onBaseLost(long id) {
    Optional<SnapshotRecord> base = mirrors.base().filter(it -> it.getPair().getId() == id);
    if (base.isEmpty()) {
      return Replies.failure(ErrorCode.CONFLICT, "the mirror has another base by now");
    }
    SnapshotRecord.Builder lost = base.orElseThrow().toBuilder();
    // Without its id, it needs no twin at the source. And a restore may have undone a demotion.
    lost.getPairBuilder().clearId().clearDemoted();
    PairHistory.onLost(lost);
    SnapshotOperations.replace(state, volume.getVolume(), lost.build());
    stop(
        "its source has lost the original of the copy %s, by a metadata restore, by accept-old, or because that snapshot was deleted; this copy may have files that the source lacks"
            .formatted(lost.getName()));
    store();
    return endServices();
  }

  /**
   * After the backup, the volume may have been promoted and written, and the replicas have gone on.
   * So a mirror waits for an operator, and no snapshot counts as a base any more.
   */
  void onRestore() {
    VolumeMirroring.changePairs(state, volume.getVolume(), each -> each.getPairBuilder().clearId());
    if (mirrors.isMirror()) {
      stop("its metadata was restored from a backup");
      record.setHasOwnWork(true);
      doubtLiveTree();
    }
  }

  /** The replicas may lack what the position has passed. */
  void onFallback() {
    if (mirrors.isMirror()) {
      doubtLiveTree();
    }
  }

  private void doubtLiveTree() {
    record.clearRound().clearBaseSnapshot().setNeedsResync(true).getCheckBuilder().clearPosition();
    store();
  }
}
