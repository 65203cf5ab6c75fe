package io.lockstep.metadata.catalogue;

import io.lockstep.core.ErrorCode;
import io.lockstep.metadata.kv.KvTransaction;
import io.lockstep.metadata.namespace.Cloning;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.CloneRecord;
import io.lockstep.wire.message.CloneRecord.Phase;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.VolumeRecord;
import io.lockstep.wire.message.VolumeSnapshotsRecord;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Reads and writes the records of clones. A record is stored with the snapshots of its origin, so
 * it outlives a new volume that has failed. Immutable.
 */
public final class CloneRecords {
  /** The records of so many clones of a volume stay after their end, for repeated requests. */
  private static final int ENDED_MAX = 16;

  private CloneRecords() {}

  /** The clones of these snapshots that have begun and not ended. */
  public static List<CloneRecord> underWay(VolumeSnapshotsRecord all) {
    return all.getClonesList().stream().filter(Cloning::isUnderWay).toList();
  }

  /** For each set of the origin that has files of the snapshot, the set that gets their copies. */
  public static Map<Long, Long> twinSets(VolumeRecord origin, VolumeRecord clone) {
    Map<Long, Long> twins = new LinkedHashMap<>();
    for (int i = 0; i < clone.getSetsCount(); i++) {
      twins.put(origin.getSets(i), clone.getSets(i));
    }
    return twins;
  }

  /** The answer to a request that would delete what a clone still reads. */
  static Reply busyWith(CloneRecord clone) {
    return Replies.failure(
        ErrorCode.RESOURCE_BUSY,
        String.format(
            "snapshot '%s' is being cloned to volume '%s': wait for that, or delete that volume",
            clone.getName(), clone.getNewName()));
  }

  /** Ends the clone that fills this volume, if there is one. The volume stays as it is. */
  static void maybeFail(KvTransaction state, VolumeRecord volume, String why) {
    CloneRecord clone = filling(new Catalogue(state), volume);
    if (clone != null) {
      put(
          state,
          volume.getOrigin(),
          clone.toBuilder().setPhase(Phase.FAILED).clearCursor().setFailure(why).build());
    }
  }

  /** The clone that is under way to this volume, or null. */
  static @Nullable CloneRecord filling(Catalogue catalogue, VolumeRecord volume) {
    return underWay(catalogue.snapshots(volume.getOrigin())).stream()
        .filter(clone -> clone.getNewVolume() == volume.getVolume())
        .findFirst()
        .orElse(null);
  }

  /** Stores a record as the last one, so those that have ended are in the order of their ends. */
  static void put(KvTransaction state, long origin, CloneRecord clone) {
    VolumeSnapshotsRecord all = new Catalogue(state).snapshots(origin);
    List<CloneRecord> clones = new ArrayList<>(all.getClonesList());
    clones.removeIf(each -> each.getNewVolume() == clone.getNewVolume());
    clones.add(clone);
    List<CloneRecord> ended = clones.stream().filter(each -> !Cloning.isUnderWay(each)).toList();
    if (ended.size() > ENDED_MAX) {
      clones.remove(ended.getFirst());
    }
    Catalogue.put(state, origin, all.toBuilder().clearClones().addAllClones(clones).build());
  }
}
