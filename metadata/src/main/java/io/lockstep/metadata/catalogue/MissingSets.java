package io.lockstep.metadata.catalogue;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.FeatureLevel;
import io.lockstep.metadata.kv.KvReader;
import io.lockstep.metadata.kv.KvTransaction;
import io.lockstep.metadata.sets.RestorePhase;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.AdoptObjects;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.ExpectSets;
import io.lockstep.wire.message.FormerLoss;
import io.lockstep.wire.message.GiveUpSets;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.SetRecord;
import io.lockstep.wire.message.VolumeRecord;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;

/**
 * Keeps track of the replica sets that a restored volume still lacks (P31). They may hold segments,
 * which would read as holes. Immutable.
 */
public final class MissingSets {
  private MissingSets() {}

  /** The sets that are newer than the backup, and were neither found nor given up. */
  public static Set<Long> of(VolumeRecord volume) {
    Set<Long> missing = new TreeSet<>(volume.getExpectedSetsList());
    volume.getSetsList().forEach(missing::remove);
    volume.getLostSetsList().forEach(missing::remove);
    return missing;
  }

  /** All sets that the volume is known to have had. */
  public static Set<Long> named(VolumeRecord volume) {
    Set<Long> named = new TreeSet<>(volume.getSetsList());
    named.addAll(volume.getExpectedSetsList());
    return named;
  }

  /**
   * Whether a large file may only seem empty, because a restore has not seen its first piece yet.
   */
  public static boolean lacksSize(KvReader state, Attributes file) {
    if (!file.hasLayout() || file.getSize() > 0) {
      return false;
    }
    SetRecord set = new Catalogue(state).set(file.getSet());
    return set == null || RestorePhase.of(set).isUnderWay();
  }

  static Reply expect(KvTransaction state, ExpectSets expected) {
    VolumeRecord volume = new Catalogue(state).volume(expected.getVolume());
    if (volume != null) {
      Set<Long> more = new TreeSet<>(expected.getSetsList());
      more.removeAll(named(volume));
      Catalogue.put(state, volume.toBuilder().addAllExpectedSets(more).build());
    }
    return Replies.OK;
  }

  /** Also gives up the known sets that still wait for their members. */
  static Reply giveUp(KvTransaction state, GiveUpSets order) {
    Catalogue catalogue = new Catalogue(state);
    VolumeRecord volume = catalogue.volume(order.getName());
    if (volume == null || volume.getState() != VolumeRecord.State.LIVE) {
      return Replies.failure(
          ErrorCode.NOT_FOUND, "there is no volume named '" + order.getName() + "'");
    }
    Set<Long> lost = of(volume);
    lost.addAll(volume.getLostSetsList());
    volume.getSetsList().stream()
        .filter(set -> RestorePhase.of(catalogue.set(set)) == RestorePhase.SEARCHING)
        .forEach(lost::add);
    if (lost.isEmpty()) {
      return Replies.failure(
          ErrorCode.CONFLICT,
          "volume '" + order.getName() + "' misses no replica set, so there is no loss to accept");
    }
    Catalogue.put(state, volume.toBuilder().clearLostSets().addAllLostSets(lost).build());
    return Replies.OK;
  }

  /**
   * A set that was given up may have returned after the backup, and got new segments. So the volume
   * waits for it again, and remembers that only its older segments are given up.
   *
   * @param nextInode of the backup
   */
  static void onRestore(VolumeRecord.Builder volume, long nextInode) {
    Map<Long, Long> bounds = new TreeMap<>();
    volume.getFormerLossesList().forEach(loss -> bounds.put(loss.getSet(), loss.getBelowInode()));
    volume.getLostSetsList().forEach(set -> bounds.put(set, nextInode));
    volume.clearFormerLosses();
    bounds.forEach((set, bound) ->
        volume.addFormerLosses(FormerLoss.newBuilder().setSet(set).setBelowInode(bound)));
    volume.clearLostSets();
  }

  /**
   * A segment that was given up loses its label, and so goes to {@code lost+found} unless the log
   * knows it: programs may have used its file without it.
   */
  static AdoptObjects.Item found(
      Catalogue catalogue, VolumeRecord volume, long set, AdoptObjects.Item item) {
    boolean givenUp =
        volume.getLostSetsList().contains(set)
            || volume.getFormerLossesList().stream()
                .anyMatch(loss -> loss.getSet() == set && item.getInode() < loss.getBelowInode());
    return givenUp && !wasUnusable(catalogue, volume, set, item.getLabel().getFileSet())
        ? item.toBuilder().clearLabel().build()
        : item;
  }

  /**
   * Whether no program can have used a file without this set, because its first piece was away too.
   * From feature level 6 on, the order in which two sets return does not count: a later restore may
   * see another order, and must come to the same verdict.
   */
  private static boolean wasUnusable(
      Catalogue catalogue, VolumeRecord volume, long set, long fileSet) {
    return catalogue.level() >= FeatureLevel.SIXTH
        ? fileSet == set
        : volume.getLostSetsList().contains(fileSet) && isStillAway(catalogue, fileSet);
  }

  /** Below feature level 5, all masters must decide like those that overlook a set's return. */
  private static boolean isStillAway(Catalogue catalogue, long givenUp) {
    SetRecord set = catalogue.set(givenUp);
    return catalogue.level() < FeatureLevel.FIFTH
        || set == null
        || RestorePhase.of(set).isUnderWay();
  }
}
