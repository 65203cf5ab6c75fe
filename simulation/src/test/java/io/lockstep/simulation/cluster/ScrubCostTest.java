package io.lockstep.simulation.cluster;

import static io.lockstep.simulation.cluster.VersionsCase.SIZE;
import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.patch.Patch;
import io.lockstep.storage.server.StorageReport;
import io.lockstep.storage.server.disk.DiskMaintenance;
import io.lockstep.storage.server.repair.Scrubber;
import io.lockstep.wire.message.ChangeVolume;
import io.lockstep.wire.message.CreateVolume;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.ScrubRow;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** A scrub costs what the disk holds, and no move waits for a routine one. */
@Tag("long")
class ScrubCostTest {
  private static final int VERSIONS = 10;

  /** Reading the image takes over two minutes. */
  private static final DiskMaintenance SLOW =
      new DiskMaintenance(TimeUnit.SECONDS.toNanos(5), 16 << 10, 0);

  private static VersionsCase withVersions() {
    VersionsCase image = new VersionsCase(1, Variants.production());
    // No compaction moves the blocks.
    image.node.disk().foreignShare(0.91);
    for (int i = 1; i < VERSIONS; i++) {
      image.addVersion(1);
    }
    image.it.pass(5);
    return image;
  }

  @Test
  void sharedBlocksAreReadOnce() {
    try (VersionsCase image = withVersions()) {
      long before = image.node.disk().bytesRead();
      ScrubRow row = image.scrub();

      assertThat(row.getObjectsDone()).isEqualTo(VERSIONS);
      assertThat(image.node.disk().bytesRead() - before)
          .isBetween((long) SIZE, (long) (1.1 * SIZE));
    }
  }

  @Test
  void lostBlockIsReportedForEachVersion() {
    try (VersionsCase image = withVersions()) {
      CompactionTest.spoil(image.layers().get(0));

      assertThat(image.scrub().getLostBlocks()).as("lost blocks").isEqualTo(VERSIONS);
    }
  }

  @Test
  void trustInADamagedRelativeIsCaught() {
    assertThat(
            Patch.of(Scrubber.class, "!reading.isSound()", "false")
                .assertCaughtBy(() -> new ScrubCostTest().lostBlockIsReportedForEachVersion()))
        .contains("lost blocks");
  }

  /** The stored map of the image still names the bad block, though the scrub reads a new one. */
  @Test
  void unsyncedOverwriteHidesNoBadBlock() {
    try (VersionsCase image = withVersions()) {
      CompactionTest.spoil(image.layers().get(0));
      image.it.first.run(file -> file.write(0, "y".repeat(VersionsCase.BLOCK)));
      image.it.pass(0.2);

      assertThat(image.scrub().getLostBlocks()).isEqualTo(VERSIONS - 1);
    }
  }

  private static VersionsCase underARoutineScrub() {
    VersionsCase image = new VersionsCase(2, Variants.production().withUpkeep(SLOW));
    image.it.first.run(file -> file.append("x".repeat(SIZE)).fsync());
    image.it.cluster.await("a scrub", 200, () -> !image.scrubRow().getRunning());
    image.it.cluster.await("the next one", 30, () -> image.scrubRow().getBytesDone() < SIZE);
    return image;
  }

  private static void setReplicas(VersionsCase image, String volume, int replicas) {
    image.order(
        Request.newBuilder()
            .setChangeVolume(
                ChangeVolume.newBuilder().setName(volume).setReplicas(replicas).setMinReplicas(1)));
  }

  @Test
  void readBackDoesNotWaitForARoutineScrub() {
    try (VersionsCase image = underARoutineScrub()) {
      long scrubs = image.scrubRow().getFinished();
      image.order(
          Request.newBuilder()
              .setCreateVolume(CreateVolume.newBuilder().setName("other").setReplicas(1)));
      setReplicas(image, "other", 2);

      image.it.cluster.await("the new replica", 60, () -> unreadReplicas(image) == 1);
      image.it.cluster.await("its read-back", 300, () -> unreadReplicas(image) == 0);
      assertThat(image.scrubRow().getFinished()).as("routine scrubs").isEqualTo(scrubs);
      image.it.cluster.await("its end", 400, () -> image.scrubRow().getFinished() > scrubs);
    }
  }

  private static long unreadReplicas(VersionsCase image) {
    return image.it.cluster.storages().stream()
        .flatMap(node -> node.daemon().report().replicas().stream())
        .map(StorageReport.OfReplica::row)
        .filter(row -> row.getScrub().getRebuilt())
        .count();
  }
}
