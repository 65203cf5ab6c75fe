package io.lockstep.simulation.cluster;

import static io.lockstep.simulation.cluster.ImageCase.BLOCK;
import static io.lockstep.simulation.cluster.ImageCase.IMAGE;
import static io.lockstep.simulation.cluster.ImageCase.SMALL;
import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.storage.heal.HealRules;
import io.lockstep.storage.marks.MarkRules;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.StandardOpenOption;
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

  @Test
  void emptyingALostCopyIsCaught() throws IOException {
    HealRules mutant =
        new HealRules() {
          @Override
          public boolean repairsInPlace() {
            return false;
          }
        };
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
    try (ImageCase image = new ImageCase(variants, BLOCK)) {
      try (FileChannel file = FileChannel.open(image.file(2), StandardOpenOption.WRITE)) {
        file.write(ByteBuffer.allocate(BLOCK / 2), 0);
      }
      image.storage(1).disk().failSyncs(1);
      image.write(IMAGE, 2 * BLOCK, BLOCK, true);
      image.storage(3).kill(true);
      image.pass(25);
      return image.read(IMAGE).isOk();
    }
  }

  @Test
  void trustingThePagesOfAFailedSyncIsCaught() {
    HealRules mutant =
        new HealRules() {
          @Override
          public boolean rewritesLostCopy() {
            return false;
          }
        };
    assertThat(isEqualAfterHealAndPowerCut(Variants.production())).isTrue();
    assertThat(isEqualAfterHealAndPowerCut(Variants.production().with(mutant))).isFalse();
  }

  private static boolean isEqualAfterHealAndPowerCut(Variants variants) {
    try (ImageCase image = new ImageCase(variants, 3 * BLOCK)) {
      image.storage(1).disk().failSyncs(1);
      image.write(IMAGE, 0, BLOCK, true);
      assertThat(image.endsEqual()).isTrue();
      // Makes the end of the repair durable.
      image.write(SMALL, 0, BLOCK, true);
      image.cutPower();
      return image.endsEqual();
    }
  }
}
