package io.lockstep.metadata.catalogue;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Member;
import io.lockstep.core.MemberMode;
import io.lockstep.core.Phrases;
import io.lockstep.core.SetConfig;
import io.lockstep.metadata.kv.KvTransaction;
import io.lockstep.metadata.namespace.Reverting;
import io.lockstep.metadata.sets.RestorePhase;
import io.lockstep.wire.Convert;
import io.lockstep.wire.EpochJumps;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.FallBack;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.SetConfigsReply;
import io.lockstep.wire.message.SetRecord;
import io.lockstep.wire.message.VolumeRecord;
import io.lockstep.wire.message.VolumeSnapshotsRecord;
import java.util.List;
import java.util.Map;
import java.util.UUID;

/**
 * Lets a replica set go on from an old copy, at an operator's word (P30). The set then opens as
 * after a restore: its files get the sizes of the objects, so that none is padded with zeros.
 * Immutable.
 */
public final class Fallbacks {
  private Fallbacks() {}

  /** Mounts have cached the newer bytes and sizes, and a revert or clone has copied some. */
  public static Reply checkUnused(Catalogue catalogue, VolumeRecord volume) {
    List<String> mounts =
        catalogue.sessions().stream()
            .filter(session -> session.getVolume() == volume.getVolume())
            .filter(session -> !MirrorSessions.isOfService(session))
            .map(session -> session.getHost() + ":" + session.getMountPoint())
            .toList();
    if (!mounts.isEmpty()) {
      return Replies.failure(
          ErrorCode.RESOURCE_BUSY,
          "volume '"
              + volume.getName()
              + "' is mounted: first unmount "
              + Phrases.some(mounts, ", "));
    }
    VolumeSnapshotsRecord snapshots = catalogue.snapshots(volume.getVolume());
    if (Reverting.isUnderWay(snapshots.getRevert())) {
      return SnapshotOperations.busyWith(snapshots.getRevert());
    }
    return CloneRecords.underWay(snapshots).stream()
        .findFirst()
        .map(CloneRecords::busyWith)
        .orElse(Replies.OK);
  }

  static Reply apply(KvTransaction state, FallBack order, long nowNs) {
    Catalogue catalogue = new Catalogue(state);
    SetRecord set = catalogue.set(order.getSet());
    if (set == null || set.getConfig().getEpoch() != order.getExpectedEpoch()) {
      return Replies.failure(ErrorCode.CONFLICT, "a replica set has changed meanwhile: try again");
    }
    Reply unused = checkUnused(catalogue, catalogue.volume(set.getVolume()));
    if (!Replies.isOk(unused)) {
      return unused;
    }
    CourtesyStates.deleteIf(state, courtesyState -> courtesyState.getVolume() == set.getVolume());
    // A restore that still searches is about to choose the newest replica itself.
    boolean searches = RestorePhase.of(set) == RestorePhase.SEARCHING;
    SetRecord next = searches ? set : narrowed(set, Convert.uuid(order.getDaemon()), nowNs);
    SetRecord.Builder accepted = next.toBuilder().setFallbackEpoch(next.getConfig().getEpoch());
    Catalogue.put(state, accepted.setFallbackStamp(order.getStamp()).build());
    SnapshotSurvival.giveUp(state, set.getVolume(), _ -> true);
    new MirrorSwitches(state, set.getVolume(), nowNs).onFallback();
    SetConfigsReply.Builder configs = SetConfigsReply.newBuilder().addSets(next.getConfig());
    return MirrorSessions.endServices(
        state, set.getVolume(), Reply.newBuilder().setSetConfigs(configs).build());
  }

  /** The other members leave: they may have single writes or deletions that this one lacks. */
  private static SetRecord narrowed(SetRecord set, UUID daemon, long nowNs) {
    SetConfig former = Catalogue.config(set);
    List<Member> only = List.of(former.memberOn(daemon).with(MemberMode.RW, 0));
    long epoch = former.epoch() + EpochJumps.LENGTH;
    SetConfig next =
        new SetConfig(
            former.set(), epoch, former.minReplicas(), false, former.reopenedEpoch(), only);
    SetRecord.Builder record = Restoring.anew(set, epoch, nowNs);
    record
        .setConfig(Convert.message(next, Map.of()))
        .setReason("an operator has accepted an old copy");
    return PlacementOperations.changed(set, record.build());
  }
}
