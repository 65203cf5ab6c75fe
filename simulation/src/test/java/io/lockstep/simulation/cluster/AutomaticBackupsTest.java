package io.lockstep.simulation.cluster;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;

import io.lockstep.core.FeatureLevel;
import io.lockstep.core.patch.Patch;
import io.lockstep.metadata.backup.Restore;
import io.lockstep.metadata.catalogue.LastChanges;
import io.lockstep.storage.backups.BackupFile;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.AutomaticBackupsRow;
import io.lockstep.wire.message.CloneSnapshot;
import io.lockstep.wire.message.ClusterStatus;
import io.lockstep.wire.message.CreateSnapshot;
import io.lockstep.wire.message.CreateVolume;
import io.lockstep.wire.message.DeleteVolume;
import io.lockstep.wire.message.RaiseLevel;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.VolumeRow;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.nio.file.Files;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The leader stores backups of the metadata on the daemons' disks (P53). */
class AutomaticBackupsTest {
  private static final int SOON_SECONDS = 15;

  @Test
  void idleEntriesAndRestartsAreNoChanges() throws IOException {
    try (SizeCase it = started(FeatureLevel.HIGHEST)) {
      it.first.run(file -> file.write(0, "x").fsync());
      it.pass(SOON_SECONDS);
      LastChanges changes = changes(it);
      assertThat(changes.index()).isGreaterThan(newest(it, 0).index());

      it.loseMaster(1);
      it.cluster.storages().get(1).kill(false);
      it.cluster.storages().get(1).start();
      it.cluster.newMount("late").start();
      it.pass(60);
      assertThat(changes(it)).isEqualTo(changes);
      assertThat(backups(it, 0)).hasSize(1);
    }
  }

  @Test
  void newLeaderBacksUpACloneAlsoOnADiskThatWasAway() throws IOException {
    try (SizeCase it = started(FeatureLevel.HIGHEST)) {
      CreateSnapshot.Builder snapshot = CreateSnapshot.newBuilder().setVolume(Cluster.VOLUME);
      order(it, Request.newBuilder().setCreateSnapshot(snapshot.setName("s")));
      long before = it.cluster.masters().appliedIndex();
      CloneSnapshot.Builder clone = CloneSnapshot.newBuilder().setVolume(Cluster.VOLUME);
      order(
          it,
          Request.newBuilder()
              .setCloneSnapshot(clone.setName("s").setNewVolume("c").setRequestId(1)));
      it.cluster.await("the clone", 60, () -> changes(it).urgentIndex() > before);
      it.cluster.storages().get(2).kill(true);
      // The next leader knows that a backup is due.
      it.loseMaster(1);
      it.pass(SOON_SECONDS);
      assertThat(newest(it, 0).index()).isGreaterThanOrEqualTo(changes(it).urgentIndex());
      assertThat(newest(it, 2).index()).isLessThan(before);

      it.cluster.storages().get(2).start();
      it.pass(SOON_SECONDS);
      assertThat(newest(it, 2).index()).isGreaterThanOrEqualTo(changes(it).urgentIndex());
    }
  }

  @Test
  void endOfAVolumeIsUrgentButNotItsWaitForAnUndelete() throws IOException {
    try (SizeCase it = started(FeatureLevel.HIGHEST)) {
      it.first.run(file -> file.write(0, "x").fsync());
      it.cluster.mounts().forEach(mount -> mount.host().crash());
      it.pass(SOON_SECONDS);
      long before = it.cluster.masters().appliedIndex();
      DeleteVolume.Builder delete =
          DeleteVolume.newBuilder().setName(Cluster.VOLUME).setForce(true);
      VolumeRow deleted =
          order(it, Request.newBuilder().setDeleteVolume(delete)).getVolume().getVolume();
      assertThat(changes(it).urgentIndex()).isLessThan(before);

      delete.setVolume(deleted.getVolume()).setDeletion(deleted.getDeletion().getId());
      order(it, Request.newBuilder().setDeleteVolume(delete.setNow(true)));
      it.pass(SOON_SECONDS);
      assertThat(newest(it, 0).index()).isGreaterThan(before);
    }
  }

  @Test
  void backupSurvivesAPowerCutOnceItIsReported() throws IOException {
    try (SizeCase it = started(FeatureLevel.HIGHEST)) {
      assertThat(status(it).getCurrentCopies()).isEqualTo(3);
      it.cutPowerLosingUnsynced();
      it.cluster.storages().forEach(StorageNode::start);
      byte[] stored = Files.readAllBytes(newest(it, 0).path());
      assertThatCode(() -> Restore.verify(new ByteArrayInputStream(stored)))
          .doesNotThrowAnyException();
    }
  }

  /** With smaller limits, a small state takes many blocks, or many parts for one block. */
  @ParameterizedTest
  @ValueSource(strings = {"backup.RowWriter", "server.backups.BackupTransfer"})
  @Tag("long")
  void largeBackupArrivesWhole(String limited) {
    Patch.of("io.lockstep.metadata." + limited, "256 << 10", "50")
        .run(() -> new AutomaticBackupsTest().backupSurvivesAPowerCutOnceItIsReported());
  }

  @Test
  void restoreIsFollowedByABackupThatKeepsTheFormerOne() throws IOException {
    try (SizeCase it = started(FeatureLevel.HIGHEST)) {
      BackupFile former = newest(it, 0);
      it.restore(it.cluster.masters().appliedIndex());
      assertThat(backups(it, 0)).hasSize(2).endsWith(former);
    }
  }

  @Test
  void statusTellsOfABackupThatFindsNoBytesOrInodes() throws IOException {
    try (SizeCase it = started(FeatureLevel.HIGHEST)) {
      order(
          it,
          Request.newBuilder()
              .setCreateVolume(CreateVolume.newBuilder().setName("v").setReplicas(3)));
      it.cluster.storages().get(0).disk().capacity(1 << 20);
      it.cluster.storages().subList(1, 3).forEach(node -> node.disk().leaveInodes(60));
      it.pass(SOON_SECONDS);
      assertThat(status(it).getLacksRoom()).isTrue();
      assertThat(backups(it, 0)).hasSize(1);
    }
  }

  @Test
  void backupsBeginWithFeatureLevelSeven() throws IOException {
    try (SizeCase it = started(FeatureLevel.SIXTH)) {
      assertThat(backups(it, 0)).isEmpty();
      assertThat(changes(it)).isEqualTo(new LastChanges(0, 0));

      order(
          it,
          Request.newBuilder()
              .setRaiseLevel(RaiseLevel.newBuilder().setLevel(FeatureLevel.SEVENTH)));
      it.pass(SOON_SECONDS);
      assertThat(backups(it, 0)).hasSize(1);
    }
  }

  @Test
  @Tag("long")
  void countingStampsIsCaught() {
    Patch.of(LastChanges.class, "case NOTE_STAMPS,", "case")
        .assertCaughtBy(() -> new AutomaticBackupsTest().idleEntriesAndRestartsAreNoChanges());
  }

  @Test
  @Tag("long")
  void skippingTheSyncIsCaught() {
    Patch.of("io.lockstep.storage.backups.BackupDirectory", "file.force(true);", "")
        .assertCaughtBy(() -> new AutomaticBackupsTest().backupSurvivesAPowerCutOnceItIsReported());
  }

  private static SizeCase started(int level) {
    SizeCase it = new SizeCase(1, 3, Variants.production().withFirstLevel(level));
    it.pass(SOON_SECONDS);
    return it;
  }

  private static Reply order(SizeCase it, Request.Builder request) {
    CompletableFuture<Reply> answer = it.order(request);
    it.cluster.await("an answer", 30, answer::isDone);
    assertThat(answer).isCompletedWithValueMatching(Replies::isOk);
    return answer.join();
  }

  private static AutomaticBackupsRow status(SizeCase it) {
    return order(it, Request.newBuilder().setClusterStatus(ClusterStatus.getDefaultInstance()))
        .getClusterStatus()
        .getAutomaticBackups();
  }

  private static LastChanges changes(SizeCase it) {
    return it.cluster.masters().read(LastChanges::of);
  }

  private static List<BackupFile> backups(SizeCase it, int daemon) throws IOException {
    return BackupFile.list(it.cluster.storages().get(daemon).disk().root());
  }

  private static BackupFile newest(SizeCase it, int daemon) throws IOException {
    return backups(it, daemon).getFirst();
  }
}
