package io.lockstep.simulation.cluster;

import static io.lockstep.simulation.cluster.ImageCase.BLOCK;
import static io.lockstep.simulation.cluster.ImageCase.IMAGE;
import static io.lockstep.simulation.cluster.ImageCase.SMALL;
import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.patch.Patch;
import io.lockstep.simulation.disk.SimDisk;
import io.lockstep.simulation.explore.RepairVariant;
import io.lockstep.storage.heal.HealRules;
import io.lockstep.wire.message.CreateSnapshot;
import io.lockstep.wire.message.Request;
import java.nio.file.Path;
import java.util.concurrent.Future;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests I14: a file comes back by itself from an error that all its members meet at once. */
class PassingErrorTest {
  private static final String OLD = "old".repeat(3 * BLOCK);

  private static SizeCase withFile(int replicas) {
    SizeCase it = new SizeCase(1, replicas, SmallFiles.IN_FILES.variants());
    it.first.run(file -> file.append(OLD).fsync());
    it.pass(3);
    return it;
  }

  private static void failNextSyncs(Cluster cluster) {
    cluster.storages().forEach(node -> node.disk().failObjectSyncs(1));
  }

  /** No daemon has restarted, and the second mount reads and writes the file. */
  private static void assertWorksAgain(SizeCase it) {
    assertThat(it.second.content()).matches("(old|new)(old){32}o");
    it.second.run(file -> file.write(0, "end").fsync());
    assertThat(it.first.content()).startsWith("endold");
    it.cluster.await(
        "all members to be in step",
        120,
        () ->
            it.cluster.inStep(it.cluster.masters().config()).size()
                == it.cluster.storages().size());
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 2, 3})
  void fileOutlivesASyncThatFailsOnAllMembers(int replicas) {
    try (SizeCase it = withFile(replicas)) {
      failNextSyncs(it.cluster);
      it.first.start(file -> file.write(0, "new").fsync());
      assertThat(it.first.await()).isNotEqualTo(ErrorCode.OK);
      assertWorksAgain(it);
    }
  }

  @Test
  void writeThatAFailedPostOpMayHaveLostIsReported() {
    assertThat(fsyncAfterFailedPostOp(HealRules.DEFAULT)).isEqualTo(ErrorCode.IO_ERROR);
  }

  /** No call of the program meets the error, so only the reopening can tell it. */
  private static ErrorCode fsyncAfterFailedPostOp(HealRules rules) {
    try (ImageCase image = ImageCase.writtenOut(Variants.production().with(rules))) {
      image.write(IMAGE, 0, BLOCK, false);
      failNextSyncs(image.cluster);
      image.pass(5);
      assertThat(image.read(IMAGE)).isEqualTo(ErrorCode.OK);
      assertThat(image.fsync(SMALL)).as("a file without unsynced writes").isEqualTo(ErrorCode.OK);
      assertThat(image.endsEqual()).isTrue();
      return image.fsync(IMAGE);
    }
  }

  /** The first write after a snapshot has the old version kept, and then moves a block. */
  @ParameterizedTest
  @CsvSource({"true, 1", "false, 1", "false, 20"})
  @Tag("long")
  void opensMayBeginToFailAtEachStepOfAWrite(boolean descriptors, int seconds) {
    int opens = 0;
    while (disturbsWrite(opens, descriptors, seconds)) {
      opens++;
    }
    assertThat(opens).as("the opens of one write").isGreaterThan(10);
  }

  private static boolean disturbsWrite(int opens, boolean descriptors, int seconds) {
    try (SizeCase it = withSnapshot()) {
      for (StorageNode node : it.cluster.storages()) {
        int[] left = {opens};
        if (descriptors) {
          node.disk().lackDescriptors(() -> left[0]-- <= 0);
        } else {
          node.disk().breakFiles(file -> left[0]-- <= 0);
        }
      }
      if (writeWhileOpensFail(it, seconds).isOk()) {
        assertThat(it.second.content()).startsWith("new");
      }
      assertWorksAgain(it);
      return it.cluster.masters().config().epoch() > 1;
    }
  }

  private static SizeCase withSnapshot() {
    SizeCase it = withFile(3);
    CreateSnapshot.Builder snapshot =
        CreateSnapshot.newBuilder().setVolume(Cluster.VOLUME).setName("s");
    Future<?> made = it.order(Request.newBuilder().setCreateSnapshot(snapshot));
    it.cluster.await("the snapshot", 30, made::isDone);
    return it;
  }

  private static ErrorCode writeWhileOpensFail(SizeCase it, int seconds) {
    it.first.start(file -> file.write(0, "new").fsync());
    it.pass(seconds);
    it.cluster.storages().forEach(node -> node.disk().heal());
    return it.first.await();
  }

  /** The file stops before any mount has its lease, and while all its bytes are durable. */
  @Test
  void errorWhileTheOldVersionIsKeptOnlyDelaysTheWrite() {
    try (SizeCase it = withSnapshot()) {
      for (StorageNode node : it.cluster.storages()) {
        Path head = node.disk().file(it.object());
        node.disk()
            .observe(
                new SimDisk.Observer() {
                  @Override
                  public void beforeMove(Path from, Path to) {
                    if (from.equals(head) && !node.disk().hasRefusedFiles()) {
                      node.disk().lackDescriptors(() -> true);
                    }
                  }
                });
      }
      assertThat(writeWhileOpensFail(it, 1)).isEqualTo(ErrorCode.OK);
      assertThat(it.cluster.storages()).allMatch(node -> node.disk().hasRefusedFiles());
      assertThat(it.cluster.masters().config().lossEpoch()).isZero();
      assertWorksAgain(it);
    }
  }

  @Test
  void keepingALostCopyWithoutAReopeningIsCaught() {
    assertThat(fsyncAfterFailedPostOp(RepairVariant.KEEPS_DOUBTED_COPY.rules()))
        .isEqualTo(ErrorCode.OK);
  }

  @Test
  @Tag("long")
  void waitingForARestartIsCaught() {
    Patch.of("io.lockstep.metadata.server.sets.MasterSettler", "reopen(config);", "")
        .assertCaughtBy(() -> new PassingErrorTest().fileOutlivesASyncThatFailsOnAllMembers(3));
  }

  @Test
  @Tag("long")
  void reopeningThatTellsOfNoLossIsCaught() {
    Patch.of(
            "io.lockstep.metadata.sets.ReplicaSetController",
            "epoch + 1, epoch + 1, reason",
            "epoch + 1, config.lossEpoch(), reason")
        .assertCaughtBy(() -> new PassingErrorTest().writeThatAFailedPostOpMayHaveLostIsReported());
  }

  @Test
  @Tag("long")
  void notNamingAStoppedObjectIsCaught() {
    Patch.of("io.lockstep.storage.store.ObjectTable", "counters.stopped.add(key);", "")
        .assertCaughtBy(
            () -> new PassingErrorTest().errorWhileTheOldVersionIsKeptOnlyDelaysTheWrite());
  }

  @Test
  @Tag("long")
  void reopeningForACopyWithoutUnsyncedWritesIsCaught() {
    Patch.of("io.lockstep.storage.store.RepairState", "dirty ? changedEpoch", "true ? changedEpoch")
        .assertCaughtBy(
            () -> new PassingErrorTest().errorWhileTheOldVersionIsKeptOnlyDelaysTheWrite());
  }
}
