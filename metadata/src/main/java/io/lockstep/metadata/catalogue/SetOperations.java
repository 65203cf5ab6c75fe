package io.lockstep.metadata.catalogue;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.MemberMode;
import io.lockstep.metadata.kv.Keys;
import io.lockstep.metadata.kv.KvReader;
import io.lockstep.metadata.kv.KvTransaction;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.AddSet;
import io.lockstep.wire.message.AdoptSet;
import io.lockstep.wire.message.MemberMessage;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.SetConfigMessage;
import io.lockstep.wire.message.SetConfigsReply;
import io.lockstep.wire.message.SetRecord;
import io.lockstep.wire.message.VolumeRecord;
import io.lockstep.wire.message.VolumeSet;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Executes the log's operations that give a volume more replica sets (P22). An unpublished set is
 * only a note in the record of its volume, so nothing else has to know of it. Immutable.
 */
public final class SetOperations {
  /** Replicas are made at the epoch before. One that is still there has never been written. */
  public static final long PUBLISHED_EPOCH = 2;

  private SetOperations() {}

  static Reply add(KvTransaction state, AddSet add) {
    VolumeRecord volume = live(state, add.getVolume());
    if (volume == null) {
      return gone(add.getVolume());
    }
    SetConfigMessage config = firstConfig(state, volume.getMinReplicas(), add.getMembersList());
    VolumeRecord.Builder grown = volume.toBuilder();
    grown.getUnpublishedBuilderList().forEach(earlier -> earlier.setOpen(false));
    Catalogue.put(state, grown.addUnpublished(config).build());
    return Reply.newBuilder().setSetConfigs(SetConfigsReply.newBuilder().addSets(config)).build();
  }

  /** The configuration of a set with a new id. */
  static SetConfigMessage firstConfig(
      KvTransaction state, int minReplicas, List<MemberMessage> members) {
    return SetConfigMessage.newBuilder()
        .setSet(Catalogue.nextId(state))
        .setEpoch(1)
        .setMinReplicas(minReplicas)
        .setOpen(true)
        .addAllMembers(members)
        .build();
  }

  static Reply publish(KvTransaction state, VolumeSet added) {
    VolumeRecord volume = live(state, added.getVolume());
    if (volume == null) {
      return gone(added.getVolume());
    }
    int last = volume.getUnpublishedCount() - 1;
    if (last < 0
        || volume.getUnpublished(last).getSet() != added.getSet()
        || !volume.getUnpublished(last).getOpen()) {
      return Replies.failure(ErrorCode.CONFLICT, "set " + added.getSet() + " was given up");
    }
    if (volume.getUnpublished(last).getMembersCount() < volume.getReplicas()) {
      return Replies.failure(ErrorCode.CONFLICT, "the volume has more replicas by now");
    }
    SetConfigMessage.Builder config =
        volume.getUnpublished(last).toBuilder()
            .setEpoch(PUBLISHED_EPOCH)
            .setMinReplicas(volume.getMinReplicas());
    append(
        state,
        volume.toBuilder().removeUnpublished(last),
        SetRecord.newBuilder().setConfig(config).setReason("the volume has grown"));
    return Replies.OK;
  }

  static Reply drop(KvTransaction state, VolumeSet dropped) {
    VolumeRecord volume = live(state, dropped.getVolume());
    if (volume != null) {
      List<SetConfigMessage> rest =
          volume.getUnpublishedList().stream()
              .filter(set -> set.getSet() != dropped.getSet())
              .toList();
      Catalogue.put(state, volume.toBuilder().clearUnpublished().addAllUnpublished(rest).build());
    }
    return Replies.OK;
  }

  /** Records the set as {@link Restoring} would have, with the one member that is known. */
  static Reply adopt(KvTransaction state, AdoptSet found) {
    VolumeRecord volume = live(state, found.getVolume());
    if (volume == null) {
      return gone(found.getVolume());
    }
    // The restore has moved the ids further than any epoch can have risen since the backup.
    long beyond = Keys.numberOr0(state.get(Keys.of(Tables.NEXT_ID)));
    if (found.getSet() > beyond || new Catalogue(state).set(found.getSet()) != null) {
      return Replies.failure(
          ErrorCode.CONFLICT, "set " + found.getSet() + " was not lost by a restore");
    }
    SetRecord.Builder set =
        SetRecord.newBuilder()
            .setReason("newer than the backup")
            .setRestoredEpoch(Math.max(beyond, found.getEpoch() + 1));
    set.getConfigBuilder()
        .setSet(found.getSet())
        .setMinReplicas(1)
        .addMembersBuilder()
        .setId(1)
        .setDaemon(found.getDaemon())
        .setMode(MemberMode.RW.number());
    append(state, volume.toBuilder(), set);
    return Replies.OK;
  }

  private static void append(
      KvTransaction state, VolumeRecord.Builder volume, SetRecord.Builder set) {
    Catalogue.put(state, set.setVolume(volume.getVolume()).build());
    Catalogue.put(state, volume.addSets(set.getConfig().getSet()).build());
  }

  private static @Nullable VolumeRecord live(KvReader state, long id) {
    VolumeRecord volume = new Catalogue(state).volume(id);
    return volume != null && volume.getState() == VolumeRecord.State.LIVE ? volume : null;
  }

  private static Reply gone(long volume) {
    return Replies.failure(ErrorCode.NOT_FOUND, "volume " + volume + " is gone");
  }
}
