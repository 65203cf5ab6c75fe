package io.lockstep.simulation.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.patch.Patch;
import io.lockstep.fs.vfs.OpenMode;
import io.lockstep.wire.Convert;
import io.lockstep.wire.message.Caller;
import io.lockstep.wire.message.CloneSnapshot;
import io.lockstep.wire.message.ClusterStatus;
import io.lockstep.wire.message.CreateSnapshot;
import io.lockstep.wire.message.DeleteSnapshot;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.RetireDaemon;
import io.lockstep.wire.message.Retirement;
import io.lockstep.wire.message.RevertRecord;
import io.lockstep.wire.message.RevertSnapshot;
import io.lockstep.wire.message.VolumeSnapshotsRecord;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;

/** After a restore of the metadata, a snapshot gives its own bytes or an error (P34). */
class RestoredSnapshotsTest {
  private static final Caller ROOT = Caller.getDefaultInstance();
  private static final String LOST = "IO_ERROR";

  private SizeCase it;

  enum Scene {
    UNCHANGED(RestoredSnapshotsTest::unchangedAndKeptFilesSurvive),
    WRITTEN(RestoredSnapshotsTest::onlyFilesThatWereWrittenSinceAreLost),
    DELETED(RestoredSnapshotsTest::keptObjectWasDeletedSince),
    UNFINISHED(RestoredSnapshotsTest::backupIsTakenDuringARestore),
    BEHIND(RestoredSnapshotsTest::lastDiskHasMissedTheNewerSnapshot);

    @SuppressWarnings("ImmutableEnumChecker")
    private final Consumer<RestoredSnapshotsTest> steps;

    Scene(Consumer<RestoredSnapshotsTest> steps) {
      this.steps = steps;
    }
  }

  @ParameterizedTest
  @EnumSource
  @Tag("long")
  void passes(Scene scene) {
    try (SizeCase started = new SizeCase(1, 3, Variants.production())) {
      it = started;
      save("file", "old");
      save("other", "same");
      snapshot("s");
      scene.steps.accept(this);
    }
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = ';',
      textBlock =
          """
          WRITTEN; server.sets.RestoredObjects; written.contains(known.getInode()); false
          DELETED; namespace.SnapshotView; object.isDoubted(); false
          UNFINISHED; catalogue.SnapshotSurvival; record.hasBackupToken(); false
          BEHIND; catalogue.SnapshotSurvival; otherHistory || isBehind(set, snapshot); otherHistory
          BEHIND; catalogue.SnapshotSurvival; otherHistory || isBehind; isBehind
          """)
  @Tag("long")
  void mutantIsCaught(Scene scene, String type, String right, String wrong) {
    Patch.of("io.lockstep.metadata." + type, right, wrong)
        .assertCaughtBy(() -> new RestoredSnapshotsTest().passes(scene));
  }

  private void unchangedAndKeptFilesSurvive() {
    save("file", "new");
    restore(backUp());
    restore(backUp());
    save("other", "next");
    assertThat(List.of(read("s", "file"), read("s", "other"))).containsExactly("old", "same");
    assertThat(lossySnapshot()).isEmpty();
    assertThat(revert().getPhase()).isEqualTo(RevertRecord.Phase.DONE);
  }

  private void onlyFilesThatWereWrittenSinceAreLost() {
    Runnable backup = backUp();
    save("file", "new");
    restore(backup);
    snapshot("t");
    save("file", "end");
    assertThat(List.of(read("s", "file"), read("s", "other"), read("t", "file")))
        .containsExactly(LOST, "same", "new");
    assertThat(lossySnapshot()).isEqualTo("s");
    assertThat(revert().getFailure()).contains("file cannot be copied", "metadata restore");
  }

  private void keptObjectWasDeletedSince() {
    save("file", "new");
    Runnable backup = backUp();
    order(
        Request.newBuilder()
            .setDeleteSnapshot(DeleteSnapshot.newBuilder().setVolume(Cluster.VOLUME).setName("s")));
    it.pass(10);
    restore(backup);
    assertThat(List.of(read("s", "file"), read("s", "other"))).containsExactly(LOST, "same");
    assertThat(lossySnapshot()).isEqualTo("s");
    orderClone();
    it.pass(5);
    assertThat(snapshots().getClones(0).getFailure()).contains("metadata restore");
  }

  private void backupIsTakenDuringARestore() {
    Runnable backup = backUp();
    save("file", "new");
    List<StorageNode> away = it.cluster.storages().subList(1, 3);
    away.forEach(node -> node.kill(false));
    restore(backup);
    assertThat(orderClone().getMessage()).contains("still waits for replicas");
    restore(backUp());
    away.forEach(StorageNode::start);
    assertThat(List.of(read("s", "file"), read("s", "other"))).containsExactly(LOST, "same");
  }

  private void lastDiskHasMissedTheNewerSnapshot() {
    save("file", "mid");
    it.pass(5);
    StorageNode last = it.cluster.storages().get(0);
    last.kill(false);
    save("file", "new");
    snapshot("t");
    Runnable backup = backUp();
    List<StorageNode> lost = it.cluster.storages().subList(1, 3);
    lost.forEach(node -> node.kill(true));
    restore(backup);
    last.start();
    it.pass(20);
    for (StorageNode node : lost) {
      order(
          Request.newBuilder()
              .setRetireDaemon(
                  RetireDaemon.newBuilder()
                      .setDaemon(Convert.message(node.id()))
                      .setRetirement(Retirement.newBuilder().setGone(true))));
    }
    it.pass(20);
    assertThat(List.of(read("s", "file"), read("t", "file"))).containsExactly("old", "NOT_FOUND");

    // By now, the old bytes have a high epoch.
    restore(backup);
    assertThat(read("t", "file")).isEqualTo("NOT_FOUND");
  }

  private String lossySnapshot() {
    Reply reply = order(Request.newBuilder().setClusterStatus(ClusterStatus.getDefaultInstance()));
    return reply.getClusterStatus().getVolumes(0).getLossySnapshot();
  }

  private Runnable backUp() {
    return it.cluster.masters().backUp();
  }

  private void restore(Runnable backup) {
    it.master().host().crash();
    it.pass(12);
    backup.run();
    it.pass(20);
  }

  private void snapshot(String name) {
    Reply reply =
        order(
            Request.newBuilder()
                .setCreateSnapshot(
                    CreateSnapshot.newBuilder().setVolume(Cluster.VOLUME).setName(name)));
    assertThat(reply.getCode()).isZero();
  }

  private Reply orderClone() {
    return order(
        Request.newBuilder()
            .setCloneSnapshot(
                CloneSnapshot.newBuilder()
                    .setVolume(Cluster.VOLUME)
                    .setName("s")
                    .setNewVolume("twin")
                    .setRequestId(1)));
  }

  private RevertRecord revert() {
    it.cluster.mounts().forEach(mount -> mount.host().crash());
    it.pass(15);
    order(
        Request.newBuilder()
            .setRevertSnapshot(
                RevertSnapshot.newBuilder()
                    .setVolume(Cluster.VOLUME)
                    .setName("s")
                    .setRequestId(2)));
    it.pass(5);
    return snapshots().getRevert();
  }

  private VolumeSnapshotsRecord snapshots() {
    long volume = it.cluster.masters().volume().getVolume();
    return it.cluster.masters().catalogue(all -> all.snapshots(volume));
  }

  private Reply order(Request.Builder request) {
    CompletableFuture<Reply> answer = it.order(request);
    it.cluster.await("an answer", 60, answer::isDone);
    return answer.join();
  }

  private void save(String name, String text) {
    it.first.run(program -> {
      long top = program.mount.vfs().options().root();
      long handle =
          program
              .files()
              .create(ROOT, top, ByteString.copyFromUtf8(name), 0644, OpenMode.READ_WRITE)
              .handle();
      Applications.write(program.mount, handle, text);
      program.files().fsync(handle, true);
      program.files().release(handle);
    });
  }

  /** The bytes, or the name of the error. */
  private String read(String snapshot, String file) {
    StringBuilder text = new StringBuilder();
    it.first.start(program -> {
      long inode = program.mount.vfs().options().root();
      for (String name : List.of(".snapshots", snapshot, file)) {
        inode = program.mount.vfs().lookup(inode, ByteString.copyFromUtf8(name)).getInode();
      }
      text.append(
          Applications.read(program.mount, program.files().open(ROOT, inode, OpenMode.READ)));
    });
    ErrorCode code = it.first.await();
    return code.isOk() ? text.toString() : code.name();
  }
}
