package io.lockstep.metadata.catalogue;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.FeatureLevel;
import io.lockstep.core.Member;
import io.lockstep.core.MemberMode;
import io.lockstep.core.SetConfig;
import io.lockstep.core.coverage.RareBranch;
import io.lockstep.metadata.kv.KvTransaction;
import io.lockstep.metadata.namespace.Cloning;
import io.lockstep.metadata.namespace.Namespace;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.AddVolume;
import io.lockstep.wire.message.AdvanceClone;
import io.lockstep.wire.message.CloneRecord;
import io.lockstep.wire.message.CloneRecord.Phase;
import io.lockstep.wire.message.CloneReply;
import io.lockstep.wire.message.CloneSnapshot;
import io.lockstep.wire.message.DaemonRecord;
import io.lockstep.wire.message.MemberMessage;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.SetRecord;
import io.lockstep.wire.message.SnapshotRecord;
import io.lockstep.wire.message.VolumeRecord;
import io.lockstep.wire.message.VolumeSnapshotsRecord;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Begins, continues and ends clones ({@link Cloning}). The new volume is CLONING until the last
 * step makes it LIVE, or a failure makes it DELETING. Immutable.
 */
final class CloneOperations {
  /** Of one volume. */
  private static final int UNDER_WAY_MAX = 8;

  private final Namespace namespace;
  private final VolumeOperations volumes;

  CloneOperations(Namespace namespace, VolumeOperations volumes) {
    this.namespace = namespace;
    this.volumes = volumes;
  }

  Reply begin(KvTransaction state, CloneSnapshot request, long nowNs) {
    if (request.getRequestId() == 0) {
      return Replies.failure(ErrorCode.BAD_REQUEST, "a clone needs a request id");
    }
    Catalogue catalogue = new Catalogue(state);
    VolumeRecord origin = catalogue.volume(request.getVolume());
    if (origin == null || origin.getState() != VolumeRecord.State.LIVE) {
      return Replies.failure(
          ErrorCode.NOT_FOUND, "there is no volume named '" + request.getVolume() + "'");
    }
    if (BackupOperations.isPartial(origin)) {
      return BackupOperations.partial(origin);
    }
    VolumeSnapshotsRecord all = catalogue.snapshots(origin.getVolume());
    for (CloneRecord known : all.getClonesList()) {
      if (known.getRequestId() == request.getRequestId()) {
        return reply(known);
      }
    }
    Reply refusal = refusal(catalogue, all, origin, request);
    if (refusal != null) {
      return refusal;
    }
    List<SetRecord> sets = setsAtCut(catalogue, all, request);
    // Only on the same daemons can the replicas share blocks.
    AddVolume add =
        AddVolume.newBuilder()
            .setName(request.getNewVolume())
            .setReplicas(origin.getReplicas())
            .setMinReplicas(origin.getMinReplicas())
            .addAllMembers(inStep(sets.getFirst()))
            .build();
    Reply added = volumes.add(state, add, nowNs);
    if (!Replies.isOk(added)) {
      return added;
    }
    VolumeRecord.Builder made =
        catalogue.volume(added.getVolume().getVolume().getVolume()).toBuilder();
    if (origin.getOptions().hasSegmentBytes()) {
      made.getOptionsBuilder().setSegmentBytes(origin.getOptions().getSegmentBytes());
    }
    if (origin.getOptions().hasDiskClass()) {
      made.getOptionsBuilder().setDiskClass(origin.getOptions().getDiskClass());
    }
    if (request.hasOptions()) {
      made.mergeOptions(request.getOptions());
    }
    sets.stream().skip(1).forEach(set -> VolumeOperations.addSet(state, made, inStep(set)));
    Catalogue.put(
        state, made.setState(VolumeRecord.State.CLONING).setOrigin(origin.getVolume()).build());
    CloneRecord begun =
        CloneRecord.newBuilder()
            .setPhase(Phase.PREPARING)
            .setSnapshot(SnapshotOperations.named(all, request.getName()).getSnapshot())
            .setName(request.getName())
            .setRequestId(request.getRequestId())
            .setNewVolume(made.getVolume())
            .setNewName(made.getName())
            .setNewSet(made.getSets(0))
            .build();
    CloneRecords.put(state, origin.getVolume(), begun);
    return reply(begun);
  }

  /** The first sets of the volume, in order. Each gets a twin at the same index of the clone. */
  private static List<SetRecord> setsAtCut(
      Catalogue catalogue, VolumeSnapshotsRecord all, CloneSnapshot request) {
    return SnapshotOperations.named(all, request.getName()).getReopenedList().stream()
        .map(cut -> catalogue.set(cut.getSet()))
        .toList();
  }

  private static List<MemberMessage> inStep(SetRecord set) {
    return set.getConfig().getMembersList().stream()
        .filter(member -> member.getMode() == MemberMode.RW.number())
        .toList();
  }

  private static @Nullable Reply refusal(
      Catalogue catalogue, VolumeSnapshotsRecord all, VolumeRecord origin, CloneSnapshot request) {
    Reply unreadable = SnapshotOperations.unreadable(catalogue, origin, request.getName());
    if (unreadable != null) {
      return unreadable;
    }
    VolumeRecord there = catalogue.volume(request.getNewVolume());
    if (there != null && there.getState() == VolumeRecord.State.DELETING) {
      return Replies.failure(
          ErrorCode.EXISTS,
          "a volume named '"
              + there.getName()
              + "' is still being deleted: wait, or take another name");
    }
    if (CloneRecords.underWay(all).size() >= UNDER_WAY_MAX) {
      return Replies.failure(
          ErrorCode.RESOURCE_BUSY,
          UNDER_WAY_MAX + " clones of this volume are being made: try again when one has ended");
    }
    return setsAtCut(catalogue, all, request).stream()
        .map(set -> refusal(catalogue, origin, Catalogue.config(set)))
        .filter(Objects::nonNull)
        .findFirst()
        .orElse(null);
  }

  private static @Nullable Reply refusal(
      Catalogue catalogue, VolumeRecord origin, SetConfig config) {
    if (catalogue.level() >= FeatureLevel.THIRD
        && config.open()
        && config.minReplicas() < origin.getMinReplicas()
        && config.readers().size() < origin.getReplicas()) {
      return Replies.failure(
          ErrorCode.RESOURCE_BUSY,
          "volume '" + origin.getName() + "' is still gaining replicas: see lockstep heal status");
    }
    // A set that is being moved has one more member, which the clone does without.
    boolean enough =
        catalogue.level() >= FeatureLevel.SECOND && config.readers().size() >= origin.getReplicas();
    for (Member member : config.members()) {
      if (!config.open() || (member.mode() != MemberMode.RW && !enough)) {
        DaemonRecord daemon = catalogue.daemon(member.daemon());
        return Replies.failure(
            ErrorCode.RESOURCE_BUSY,
            String.format(
                "a clone needs all replicas of volume '%s', and that on %s is not in step:"
                    + " see lockstep heal status",
                origin.getName(), daemon == null ? member.daemon() : daemon.getName()));
      }
    }
    return null;
  }

  Reply advance(KvTransaction state, AdvanceClone step, long nowNs) {
    Catalogue catalogue = new Catalogue(state);
    VolumeRecord volume = catalogue.volume(step.getVolume());
    CloneRecord clone = volume == null ? null : CloneRecords.filling(catalogue, volume);
    if (clone == null) {
      return Replies.failure(ErrorCode.NOT_FOUND, "the clone has ended");
    }
    long origin = volume.getOrigin();
    List<SnapshotRecord> snapshots = catalogue.snapshots(origin).getSnapshotsList();
    VolumeRecord source = catalogue.volume(origin);
    CloneReply reply =
        namespace
            .cloning(state, clone, snapshots, source.getRoot(), nowNs)
            .step(step, CloneRecords.twinSets(source, volume));
    CloneRecord next = reply.getClone();
    CloneRecords.put(state, origin, next);
    if (!Cloning.isUnderWay(next)) {
      boolean done = next.getPhase() == Phase.DONE;
      (done ? RareBranch.CLONE_DONE : RareBranch.CLONE_FAILED).reach();
      VolumeRecord.State ended = done ? VolumeRecord.State.LIVE : VolumeRecord.State.DELETING;
      Catalogue.put(
          state, volume.toBuilder().setState(ended).setRoot(next.getRoot()).clearOrigin().build());
    }
    return Reply.newBuilder().setClone(reply).build();
  }

  private static Reply reply(CloneRecord clone) {
    return Reply.newBuilder().setClone(CloneReply.newBuilder().setClone(clone)).build();
  }
}
