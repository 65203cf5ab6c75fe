package io.lockstep.metadata.catalogue;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.FeatureLevel;
import io.lockstep.core.Limits;
import io.lockstep.core.SetConfig;
import io.lockstep.core.coverage.RareBranch;
import io.lockstep.metadata.kv.KvTransaction;
import io.lockstep.metadata.sets.PlacementRules;
import io.lockstep.metadata.sets.RestorePhase;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.ChangeVolume;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.SetRecord;
import io.lockstep.wire.message.VolumeRecord;

/**
 * Changes how many replicas a volume has, and how many of them a write needs (P25). The volume's
 * record has the goal, and {@link PlacementRules} add or remove members until each set has reached
 * it. A set has a {@code min-replicas} of its own, which falls at once and rises last:
 *
 * <pre>
 * 1=RW             min 1    the volume gets 3 replicas, min 2
 * 1=RW 2=WO 3=WO   min 1
 * 1=RW 2=RW 3=WO   min 1
 * 1=RW 2=RW 3=RW   min 2    in the entry that makes member 3 RW
 * </pre>
 *
 * <p>Immutable.
 */
final class ReplicaCounts {
  private final PlacementRules rules;

  ReplicaCounts(PlacementRules rules) {
    this.rules = rules;
  }

  /** A repeated change has no further effect. */
  Reply change(KvTransaction state, ChangeVolume change) {
    Catalogue catalogue = new Catalogue(state);
    VolumeRecord volume = catalogue.volume(change.getName());
    if (volume == null || volume.getState() != VolumeRecord.State.LIVE) {
      return Replies.failure(
          ErrorCode.NOT_FOUND, "there is no volume named '" + change.getName() + "'");
    }
    int replicas = change.getReplicas() == 0 ? volume.getReplicas() : change.getReplicas();
    boolean repeated = change.getReplicas() == volume.getReplicas() && change.getMinReplicas() == 0;
    int least =
        repeated
            ? volume.getMinReplicas()
            : VolumeOperations.minReplicas(replicas, change.getMinReplicas());
    String bad = VolumeOperations.badMinReplicas(replicas, least);
    if (bad != null) {
      return Replies.failure(ErrorCode.INVALID_ARGUMENT, bad);
    }
    VolumeRecord changed = volume.toBuilder().setReplicas(replicas).setMinReplicas(least).build();
    volume.getSetsList().forEach(set -> follow(state, catalogue.set(set), volume, changed));
    Catalogue.put(state, changed);
    return VolumeOperations.reply(catalogue, changed);
  }

  private void follow(KvTransaction state, SetRecord set, VolumeRecord before, VolumeRecord after) {
    int level = new Catalogue(state).level();
    SetConfig config = Catalogue.config(set);
    // A new epoch would end the search for replicas that have moved (P22).
    if (RestorePhase.of(set) == RestorePhase.SEARCHING && level >= FeatureLevel.SECOND) {
      return;
    }
    boolean changing =
        after.getReplicas() != before.getReplicas()
            || config.minReplicas() < before.getMinReplicas();
    int least =
        changing && level >= FeatureLevel.THIRD
            ? Math.min(after.getMinReplicas(), raised(config, after))
            : after.getMinReplicas();
    boolean leaveUnderWay =
        after.getReplicas() > before.getReplicas()
            && config.members().size() > before.getReplicas();
    if (least != config.minReplicas() || (leaveUnderWay && rules.outdatesLeaves())) {
      RareBranch.REPLICA_COUNT_RAISES_EPOCH.reach();
      SetRecord.Builder next = set.toBuilder().setReason("min-replicas is " + least);
      next.getConfigBuilder().setEpoch(config.epoch() + 1).setMinReplicas(least);
      Catalogue.put(state, next.build());
    }
  }

  /** A closed set opens by the number under which it was written (P3). */
  private int raised(SetConfig config, VolumeRecord volume) {
    return config.open() && rules.raisesMinimum(config.readers().size(), volume.getReplicas())
        ? Math.max(config.minReplicas(), volume.getMinReplicas())
        : config.minReplicas();
  }

  /** The record to store for a set that gets a new configuration. */
  SetRecord onChanged(KvTransaction state, SetRecord former, SetRecord next) {
    Catalogue catalogue = new Catalogue(state);
    VolumeRecord volume = catalogue.volume(next.getVolume());
    if (volume == null || catalogue.level() < FeatureLevel.THIRD) {
      return next;
    }
    SetConfig config = Catalogue.config(next);
    if (RestorePhase.of(former) == RestorePhase.SEARCHING && rules.keepsReplicasAfterRestore()) {
      maybeAdoptCount(state, volume, config);
    }

    return next.toBuilder()
        .setConfig(next.getConfig().toBuilder().setMinReplicas(raised(config, volume)))
        .build();
  }

  /**
   * The volume may have gained replicas since the backup, and would now lose them. Members do not
   * know its number, so this infers it. A move explains one member too many, but no higher {@code
   * min-replicas}. In doubt, the replicas stay.
   */
  private static void maybeAdoptCount(KvTransaction state, VolumeRecord volume, SetConfig found) {
    int least = found.minReplicas();
    int inStep = found.readers().size();
    int surplus = inStep - volume.getReplicas();
    int mostWithThatMajority = 2 * least - 1;
    if (least > volume.getReplicas()
        || surplus > 1
        || (surplus == 1 && inStep <= mostWithThatMajority)) {
      RareBranch.RESTORE_RAISES_REPLICA_COUNT.reach();
      int replicas = Math.max(inStep, Math.min(found.members().size(), mostWithThatMajority));
      Catalogue.put(
          state,
          volume.toBuilder()
              .setReplicas(Math.min(Limits.MEMBERS_MAX, Math.max(least, replicas)))
              .setMinReplicas(Math.max(least, volume.getMinReplicas()))
              .build());
    }
  }
}
