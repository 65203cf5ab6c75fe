package io.lockstep.simulation.cluster;

import static io.lockstep.simulation.cluster.ImageCase.BLOCK;
import static io.lockstep.simulation.cluster.ImageCase.IMAGE;
import static io.lockstep.simulation.cluster.ImageCase.SMALL;
import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.patch.Patch;
import io.lockstep.simulation.disk.Damage;
import io.lockstep.simulation.disk.SimLayerRules;
import io.lockstep.simulation.explore.RepairVariant;
import io.lockstep.simulation.world.SimNetwork.Stall;
import io.lockstep.storage.heal.HealRules;
import io.lockstep.storage.marks.MarkRules;
import io.lockstep.storage.rows.InlineLimits;
import io.lockstep.storage.server.disk.OtherCopies;
import io.lockstep.wire.message.CreateSnapshot;
import io.lockstep.wire.message.Request;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.StandardOpenOption;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests I14: a copy whose sync has failed keeps its bytes, and they mend other copies. */
class RepairInPlaceTest {
  /** Regions of 1 MiB: the bad block and the failed one are in the same. */
  private static Variants wideRegions() {
    return Variants.production().with(MarkRules.DEFAULT);
  }

  @Test
  void blockOutlivesRotOnOneMemberAFailedSyncOnAnotherAndTheLossOfTheThird() throws IOException {
    assertThat(readsAfterThreeFaults(Variants.production())).isTrue();
    assertThat(readsAfterThreeFaults(wideRegions())).isTrue();
  }

  /** The first member gets back in step with a copy that only settling can make whole. */
  @Test
  void rowOutlivesTheSameThreeFaults() {
    try (ImageCase image = new ImageCase(SmallFiles.IN_ROWS.variants(), BLOCK)) {
      SmallFiles.IN_ROWS.damage(image.storage(2), image.object(), Damage.FLIPPED_BIT);
      SmallFiles.IN_ROWS.failNextSync(image.storage(1));
      // The master drops only the member whose failure is reported first (P8).
      image
          .cluster
          .network()
          .stalls((from, to, kind) ->
              to.name().equals("storage2") ? new Stall(0, ImageCase.SECOND_NS / 20) : Stall.NONE);
      assertThat(image.tryWrite(IMAGE, BLOCK, BLOCK, true)).isNotEqualTo(ErrorCode.OK);
      image.storage(3).kill(true);
      image.cluster.await("the daemon to end", 5, () -> !image.storage(1).host().isUp());
      image.storage(1).start();
      image.pass(25);
      assertThat(image.read(IMAGE)).as("the read").isEqualTo(ErrorCode.OK);
      image.storage(3).start();
      assertThat(image.endsEqual()).isTrue();
    }
  }

  @Test
  @Tag("long")
  void sealOfADamagedRowThatWaitsForAWholeCopyIsCaught() {
    assertThat(
            Patch.of(OtherCopies.class, "replica.view().isReader()", "false")
                .assertCaughtBy(() -> new RepairInPlaceTest().rowOutlivesTheSameThreeFaults()))
        .contains("the read");
  }

  @Test
  void emptyingALostCopyIsCaught() throws IOException {
    HealRules mutant = RepairVariant.EMPTIES_LOST_COPY.rules();
    assertThat(readsAfterThreeFaults(Variants.production().with(mutant))).isFalse();
  }

  @Test
  void askingOnlyWholeCopiesForABlockIsCaught() throws IOException {
    HealRules mutant =
        new HealRules() {
          @Override
          public boolean takesBlocksFromAnyCopy() {
            return false;
          }
        };
    assertThat(readsAfterThreeFaults(wideRegions().with(mutant))).isFalse();
  }

  private static boolean readsAfterThreeFaults(Variants variants) throws IOException {
    try (ImageCase image = ImageCase.writtenOut(variants)) {
      try (FileChannel file = FileChannel.open(image.file(2), StandardOpenOption.WRITE)) {
        file.write(ByteBuffer.allocate(BLOCK / 2), 0);
      }
      image.storage(1).disk().failObjectSyncs(1);
      image.write(IMAGE, 2 * BLOCK, BLOCK, true);
      image.storage(3).kill(true);
      image.pass(25);
      return image.read(IMAGE).isOk();
    }
  }

  @Test
  void trustingThePagesOfAFailedSyncIsCaught() {
    HealRules mutant = RepairVariant.TRUSTS_STALE_PAGES.rules();
    assertThat(isEqualAfterHealAndPowerCut(Variants.production())).isTrue();
    assertThat(isEqualAfterHealAndPowerCut(Variants.production().with(mutant))).isFalse();
  }

  @Test
  void trustingTheLengthOfAFailedSyncIsCaught() {
    Variants mutant = Variants.production();
    mutant.layers =
        blocks ->
            new SimLayerRules(blocks, InlineLimits.PRODUCTION) {
              @Override
              public boolean rewritesUnmappedEnd() {
                return false;
              }
            };
    assertThat(readsAfterSettlingAndPowerCut(Variants.production())).isTrue();
    assertThat(readsAfterSettlingAndPowerCut(mutant)).isFalse();
  }

  /** The only copy shares its blocks with a snapshot, and fails to sync a write behind its end. */
  private static boolean readsAfterSettlingAndPowerCut(Variants variants) {
    try (SizeCase it = new SizeCase(1, 1, variants)) {
      StorageNode only = it.cluster.storages().get(0);
      it.first.run(file -> file.append("x".repeat(32 * BLOCK)).fsync());
      var snapshot =
          it.order(
              Request.newBuilder()
                  .setCreateSnapshot(
                      CreateSnapshot.newBuilder()
                          .setVolume(Cluster.VOLUME)
                          .setName("before")
                          .setRequestId(1)));
      it.cluster.await("the snapshot", 30, snapshot::isDone);
      it.first.run(file -> file.write(0, "y").fsync());
      only.disk().failObjectSyncs(1);
      it.first.start(file -> file.append("end").fsync());
      assertThat(it.first.await()).isNotEqualTo(ErrorCode.OK);
      only.kill(false);
      only.start();
      it.pass(20);

      // The start makes the end of the settling durable.
      for (boolean power : List.of(false, true)) {
        only.kill(power);
        only.start();
        it.pass(20);
      }
      it.second.start(file -> file.read(0, 1));
      return it.second.await().isOk();
    }
  }

  private static boolean isEqualAfterHealAndPowerCut(Variants variants) {
    try (ImageCase image = new ImageCase(variants, 3 * BLOCK)) {
      image.storage(1).disk().failObjectSyncs(1);
      image.write(IMAGE, 0, BLOCK, true);
      assertThat(image.endsEqual()).isTrue();
      // Makes the end of the repair durable.
      image.write(SMALL, 0, BLOCK, true);
      image.cutPower();
      return image.endsEqual();
    }
  }
}
