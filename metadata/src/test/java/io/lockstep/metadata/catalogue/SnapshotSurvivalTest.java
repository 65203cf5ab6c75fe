package io.lockstep.metadata.catalogue;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.FeatureLevel;
import io.lockstep.core.Limits;
import io.lockstep.core.Token;
import io.lockstep.core.patch.Patch;
import io.lockstep.metadata.kv.Keys;
import io.lockstep.metadata.kv.KvTransaction;
import io.lockstep.metadata.kv.MemoryKvStore;
import io.lockstep.metadata.namespace.Namespace;
import io.lockstep.metadata.sets.RestoreQuorum;
import io.lockstep.wire.Convert;
import io.lockstep.wire.EpochJumps;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.LogPosition;
import io.lockstep.wire.message.SetConfigMessage;
import io.lockstep.wire.message.SetEpoch;
import io.lockstep.wire.message.SetRecord;
import io.lockstep.wire.message.SnapshotRecord;
import io.lockstep.wire.message.VolumeRecord;
import io.lockstep.wire.message.VolumeSnapshotsRecord;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Which replicas a restored snapshot may trust (P34). */
class SnapshotSurvivalTest {
  private static final long VOLUME = 1;
  private static final long SET = 2;
  private static final long READY_EPOCH = 5;
  private static final long READY_STAMP = 10;
  private static final long EPOCH = 7;
  private static final long STAMP = 20;
  private static final long LARGE = Limits.COPY_RANGE_BYTES + 1;

  @Test
  void replicasMustHaveReachedTheSnapshot() {
    long oldest = READY_STAMP - RestoreQuorum.LAG_MAX;
    assertThat(new Backup(EPOCH).meets(READY_EPOCH, oldest).survives()).isTrue();
    assertThat(new Backup(EPOCH).meets(READY_EPOCH - 1, oldest).survives()).isFalse();
    assertThat(new Backup(EPOCH).meets(READY_EPOCH, oldest - 1).survives()).isFalse();
  }

  @Test
  void snapshotOfALowerLevelNeedsReplicasFromAfterTheUpgrade() {
    assertThat(new Backup(READY_EPOCH).upgraded().meets(READY_EPOCH, 1).survives()).isTrue();
    assertThat(new Backup(READY_EPOCH).upgraded().meets(READY_EPOCH - 1, 1).survives()).isFalse();
    assertThat(new Backup(READY_EPOCH).upgraded().meets(EPOCH, 0).survives()).isFalse();
  }

  @Test
  void noJumpMayLieBetweenBackupAndReplicas() {
    long jumped = EPOCH + EpochJumps.LENGTH;
    assertThat(new Backup(jumped).meets(jumped, STAMP).survives()).isTrue();
    assertThat(new Backup(EPOCH).meets(jumped, STAMP).survives()).isFalse();
    assertThat(new Backup(jumped).meets(EPOCH, STAMP).survives()).isFalse();
  }

  @Test
  void aForkCountsEvenIfItHasMadeNoFile() {
    assertThat(new Backup(EPOCH).otherLeaderAt(40).meets(EPOCH, STAMP).survives()).isFalse();
    assertThat(new Backup(EPOCH).otherLeaderAt(90).meets(EPOCH, STAMP).survives()).isFalse();
    assertThat(new Backup(EPOCH).otherLeaderAt(101).meets(EPOCH, STAMP).survives()).isTrue();
  }

  @Test
  void largeCopiesAreDoubtedOnReplicasThatAreBehind() {
    assertThat(new Backup(EPOCH).meets(EPOCH, STAMP).doubts(LARGE, 0)).isFalse();
    assertThat(new Backup(EPOCH).meets(EPOCH, READY_STAMP).doubts(LARGE, 0)).isTrue();
    Backup ahead = new Backup(EPOCH).meets(EPOCH - 1, STAMP);
    assertThat(ahead.doubts(LARGE, 0)).isTrue();
    assertThat(ahead.doubts(LARGE - 1, 0)).isFalse();
    assertThat(ahead.doubts(LARGE, 1)).isFalse();
  }

  @Test
  void aBackupDuringTheComparisonDoesNotHideThatReplicasWereBehind() {
    assertThat(new Backup(EPOCH).meets(EPOCH, STAMP).restore().survives()).isTrue();
    assertThat(new Backup(EPOCH).meets(EPOCH - 1, STAMP).restore().survives()).isFalse();
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = ';',
      textBlock =
          """
          snapshot.getReadyStamp(); 0
          < set.getBackupStamp(); < 0
          set.getBackupHistory(); set.getFoundHistory()
          set.hasFoundHistory(); false
              set.getFoundStamp() == 0; false
              State.READY; State.UNRECOGNIZED
          isBetween(set.getFoundEpoch(),; isBetween(0,
          """)
  @Tag("long")
  void mutantIsCaught(String right, String wrong) {
    Patch.of(SnapshotSurvival.class.getName(), right, wrong)
        .assertCaughtBy(() -> {
          SnapshotSurvivalTest test = new SnapshotSurvivalTest();
          test.replicasMustHaveReachedTheSnapshot();
          test.snapshotOfALowerLevelNeedsReplicasFromAfterTheUpgrade();
          test.noJumpMayLieBetweenBackupAndReplicas();
          test.aForkCountsEvenIfItHasMadeNoFile();
          test.largeCopiesAreDoubtedOnReplicasThatAreBehind();
          test.aBackupDuringTheComparisonDoesNotHideThatReplicasWereBehind();
        });
  }

  /**
   * A state with one snapshot. It has made its last file by entry 50, and its last token by 100.
   */
  private static final class Backup {
    private final KvTransaction state = new MemoryKvStore().begin();
    private final Catalogue catalogue = new Catalogue(state);
    private final Namespace namespace = new Namespace();
    private final LogPosition.Builder ofReplicas;

    Backup(long epoch) {
      state.put(Keys.of(Tables.LEVEL), Keys.numbers(FeatureLevel.FOURTH));
      state.put(Keys.of(Tables.STAMP), Keys.numbers(STAMP));
      Lineage.onStart(state, 1, 1);
      InodeOrigins.note(state, namespace.nextInode(state), 50);
      SnapshotSurvival.note(state, Convert.message(new Token(1, 9)), 100);
      ofReplicas = Lineage.position(state, 200).toBuilder();
      Catalogue.put(
          state,
          VolumeRecord.newBuilder()
              .setVolume(VOLUME)
              .setName("v")
              .setState(VolumeRecord.State.LIVE)
              .build());
      Catalogue.put(
          state,
          SetRecord.newBuilder()
              .setVolume(VOLUME)
              .setConfig(SetConfigMessage.newBuilder().setSet(SET).setEpoch(epoch))
              .build());
      SetEpoch ready = SetEpoch.newBuilder().setSet(SET).setEpoch(READY_EPOCH).build();
      SnapshotRecord.Builder snapshot =
          SnapshotRecord.newBuilder()
              .addReopened(ready)
              .addReadyEpochs(ready)
              .setReadyStamp(READY_STAMP);
      Catalogue.put(
          state, VOLUME, VolumeSnapshotsRecord.newBuilder().addSnapshots(snapshot).build());
    }

    /** Its snapshot is from level 3. After the upgrade, the epoch and the stamp have risen. */
    Backup upgraded() {
      state.put(Keys.of(Tables.LEVEL), Keys.numbers(FeatureLevel.THIRD));
      state.delete(Keys.of(Tables.STAMP));
      VolumeSnapshotsRecord.Builder all = catalogue.snapshots(VOLUME).toBuilder();
      all.getSnapshotsBuilder(0)
          .setState(SnapshotRecord.State.READY)
          .clearReadyEpochs()
          .clearReadyStamp();
      Catalogue.put(state, VOLUME, all.build());
      Levels.PRODUCTION.raise(state, Levels.forced(FeatureLevel.FOURTH));
      state.put(Keys.of(Tables.STAMP), Keys.numbers(STAMP));
      SetRecord.Builder set = catalogue.set(SET).toBuilder();
      set.getConfigBuilder().setEpoch(EPOCH);
      Catalogue.put(state, set.build());
      return this;
    }

    Backup otherLeaderAt(long index) {
      ofReplicas.getLineageBuilder().addIndexes(index).addTimesNs(2);
      return this;
    }

    Backup restore() {
      new Restoring(0, 1_000_000_000).apply(state, namespace);
      return this;
    }

    /** Is restored, and takes over such replicas. */
    Backup meets(long epoch, long stamp) {
      restore();
      Catalogue.put(
          state,
          catalogue.set(SET).toBuilder()
              .setFoundEpoch(epoch)
              .setFoundStamp(stamp)
              .setFoundHistory(ofReplicas)
              .build());
      SnapshotSurvival.onTakenOver(state, catalogue.set(SET));
      return this;
    }

    boolean survives() {
      return !catalogue.snapshots(VOLUME).getSnapshots(0).getRestored();
    }

    boolean doubts(long size, int links) {
      return SnapshotSurvival.mayBeHalfCopied(
          catalogue.set(SET), Attributes.newBuilder().setSize(size).setNlink(links).build());
    }
  }
}
