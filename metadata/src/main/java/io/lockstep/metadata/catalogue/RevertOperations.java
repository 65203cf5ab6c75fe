package io.lockstep.metadata.catalogue;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.coverage.RareBranch;
import io.lockstep.metadata.kv.KvTransaction;
import io.lockstep.metadata.namespace.Namespace;
import io.lockstep.metadata.namespace.Reverting;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.AdvanceRevert;
import io.lockstep.wire.message.MirrorRecord;
import io.lockstep.wire.message.OpenSession;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.RevertRecord;
import io.lockstep.wire.message.RevertReply;
import io.lockstep.wire.message.RevertSnapshot;
import io.lockstep.wire.message.SnapshotRecord;
import io.lockstep.wire.message.VolumeRecord;
import io.lockstep.wire.message.VolumeSnapshotsRecord;
import java.util.stream.Stream;

/**
 * Begins and continues reverts ({@link Reverting}). The log decides between a revert and a mount:
 * whichever comes second is refused. Immutable.
 */
final class RevertOperations {
  /** The request ids of so many earlier reverts are kept, so that a late repeat changes nothing. */
  private static final int FORMER_MAX = 64;

  /** Hears of the step that ends a revert. */
  interface EndListener {
    void onEnded(KvTransaction state, long volume, RevertRecord revert, long nowNs);
  }

  private final Namespace namespace;
  private final EndListener listener;

  RevertOperations(Namespace namespace, EndListener listener) {
    this.listener = listener;
    this.namespace = namespace;
  }

  Reply begin(KvTransaction state, RevertSnapshot request) {
    if (request.getRequestId() == 0) {
      return Replies.failure(ErrorCode.BAD_REQUEST, "a revert needs a request id");
    }
    Catalogue catalogue = new Catalogue(state);
    VolumeRecord volume = catalogue.volume(request.getVolume());
    if (volume == null || volume.getState() != VolumeRecord.State.LIVE) {
      return Replies.failure(
          ErrorCode.NOT_FOUND, "there is no volume named '" + request.getVolume() + "'");
    }
    VolumeSnapshotsRecord all = catalogue.snapshots(volume.getVolume());
    RevertRecord last = all.getRevert();
    if (last.getRequestId() == request.getRequestId()) {
      return reply(last);
    }
    if (all.getFormerRevertsList().contains(request.getRequestId())) {
      return Replies.failure(
          ErrorCode.INVALID_ARGUMENT, "this revert has ended, and another one has followed it");
    }
    if (Reverting.isUnderWay(last)) {
      // Also for the same snapshot: a revert has only one request id, so a request that had joined
      // this revert would begin another one if it were repeated after the end.
      return SnapshotOperations.busyWith(last);
    }
    VolumeMirroring mirrors = new VolumeMirroring(state, volume.getVolume());
    if (mirrors.record().getState() != MirrorRecord.State.WRITABLE) {
      return mirrors.refusal("be reverted");
    }
    Reply unreadable = SnapshotOperations.unreadable(catalogue, volume, request.getName());
    Reply checked =
        unreadable != null ? unreadable : MirrorSessions.checkUnmounted(catalogue, volume);
    if (!Replies.isOk(checked)) {
      return checked;
    }
    SnapshotRecord snapshot = SnapshotOperations.named(all, request.getName());
    RevertRecord begun = start(state, volume.getVolume(), snapshot, request.getRequestId());
    return MirrorSessions.endServices(state, volume.getVolume(), reply(begun));
  }

  /** The volume has no mount, and no other revert is under way. */
  static RevertRecord start(
      KvTransaction state, long volume, SnapshotRecord snapshot, long requestId) {
    VolumeSnapshotsRecord all = new Catalogue(state).snapshots(volume);
    RevertRecord begun =
        RevertRecord.newBuilder()
            .setPhase(RevertRecord.Phase.COPYING)
            .setSnapshot(snapshot.getSnapshot())
            .setName(snapshot.getName())
            .setRequestId(requestId)
            .build();
    VolumeSnapshotsRecord.Builder changed = all.toBuilder().setRevert(begun).clearFormerReverts();
    Stream.concat(Stream.of(all.getRevert().getRequestId()), all.getFormerRevertsList().stream())
        .filter(id -> id != 0)
        .limit(FORMER_MAX)
        .forEach(changed::addFormerReverts);
    Catalogue.put(state, volume, changed.build());
    return begun;
  }

  Reply advance(KvTransaction state, AdvanceRevert step, long nowNs) {
    Catalogue catalogue = new Catalogue(state);
    VolumeRecord volume = catalogue.volume(step.getVolume());
    VolumeSnapshotsRecord all = catalogue.snapshots(step.getVolume());
    if (volume == null
        || volume.getState() != VolumeRecord.State.LIVE
        || all.getRevert().getRequestId() != step.getRequestId()) {
      return Replies.failure(ErrorCode.NOT_FOUND, "the revert is over");
    }
    RevertReply next = namespace.reverting(state, step.getVolume(), all, nowNs).step(step);
    put(state, step.getVolume(), all, next.getRevert());
    if (Reverting.isUnderWay(all.getRevert()) && !Reverting.isUnderWay(next.getRevert())) {
      listener.onEnded(state, step.getVolume(), next.getRevert(), nowNs);
    }
    return Reply.newBuilder().setRevert(next).build();
  }

  /** Stores the result of a step. The step that completes the revert shuts out all older mounts. */
  static void put(KvTransaction state, long volume, VolumeSnapshotsRecord all, RevertRecord next) {
    VolumeSnapshotsRecord.Builder changed = all.toBuilder().setRevert(next);
    if (Reverting.isUnderWay(all.getRevert()) && next.getPhase() == RevertRecord.Phase.DONE) {
      RareBranch.REVERT_DONE.reach();
      changed.setSessionMin(Catalogue.nextId(state));
      CourtesyStates.deleteIf(state, courtesyState -> courtesyState.getVolume() == volume);
    }
    Catalogue.put(state, volume, changed.build());
  }

  /**
   * Whether a session may open. A mount that was cut off has no session, so it holds up no revert.
   * It must not come back after one: its programs would write the state from before.
   */
  static Reply checkMount(VolumeSnapshotsRecord all, OpenSession open) {
    if (open.getFormerSession() != 0 && open.getFormerSession() < all.getSessionMin()) {
      return Replies.failure(
          ErrorCode.STALE_HANDLE,
          String.format(
              "volume '%s' was reverted while this mount was cut off: unmount and mount again",
              open.getVolume()));
    }
    RevertRecord revert = all.getRevert();
    return Reverting.isUnderWay(revert) ? SnapshotOperations.busyWith(revert) : Replies.OK;
  }

  private static Reply reply(RevertRecord revert) {
    return Reply.newBuilder().setRevert(RevertReply.newBuilder().setRevert(revert)).build();
  }
}
