package io.lockstep.simulation.cluster;

import static io.lockstep.simulation.cluster.ImageCase.BLOCK;
import static io.lockstep.simulation.cluster.ImageCase.IMAGE;
import static io.lockstep.simulation.cluster.ImageCase.MIB;
import static io.lockstep.simulation.cluster.ImageCase.SECOND_NS;
import static io.lockstep.simulation.cluster.ImageCase.SMALL;
import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.patch.Patch;
import io.lockstep.storage.heal.HealRules;
import java.util.function.Consumer;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests what settling and healing cost, and whom they hold up. */
class RecoveryTest {
  private static final int WRITES = 20;

  @Test
  void deadMountCostsWhatItWrote() {
    assertCheap(image -> {}, image -> image.writer().host().crash());
  }

  @Test
  void newLeaderCostsWhatWasWritten() {
    assertCheap(image -> {}, RecoveryTest::loseWriterAndMaster);
  }

  @Test
  @Tag("long")
  void powerCutCostsWhatWasWritten() {
    // For the vote, each member reads each range once more. A real one has it in its cache by then.
    assertCheap(5 + 3, image -> {}, ImageCase::cutPower);
  }

  @Test
  void healCostsWhatWasMissed() {
    assertCheap(
        image -> {
          // Otherwise the power cut may bring back the first mark of the image, and its intent.
          image.write(SMALL, 0, BLOCK, true);
          image.storage(3).killLosingUnsynced();
        },
        image -> {
          image.pass(3);
          image.storage(3).start();
        });
  }

  private static void loseWriterAndMaster(ImageCase image) {
    image.writer().host().crash();
    image.restartMaster();
  }

  private static void assertCheap(Consumer<ImageCase> before, Consumer<ImageCase> after) {
    assertCheap(5, before, after);
  }

  private static void assertCheap(
      long passesMax, Consumer<ImageCase> before, Consumer<ImageCase> after) {
    try (ImageCase image = new ImageCase(Variants.production(), 4 * MIB)) {
      before.accept(image);
      for (long i = 0; i < WRITES; i++) {
        image.write(IMAGE, i * 50 * BLOCK, BLOCK, true);
      }
      long read = image.bytesRead();
      after.accept(image);
      image.pass(15);
      assertThat(image.bytesRead() - read)
          .isBetween(2L * WRITES * BLOCK, passesMax * WRITES * BLOCK);
      assertThat(image.read(IMAGE)).isEqualTo(ErrorCode.OK);
      assertThat(image.endsEqual()).isTrue();
    }
  }

  @Test
  @Tag("long")
  void slowSettlingOutlastsAnyDeadlineAndHoldsUpNoOtherFile() {
    try (ImageCase image = slowToSettle(Variants.production())) {
      image.restartMaster();
      assertThat(image.read(SMALL)).isEqualTo(ErrorCode.OK);
      image.pass(40);
      assertThat(image.read(IMAGE)).isNotEqualTo(ErrorCode.OK);
      image.pass(60);
      assertThat(image.read(IMAGE)).isEqualTo(ErrorCode.OK);
      image.cluster.storages().forEach(node -> node.disk().heal());
      assertThat(image.endsEqual()).isTrue();
    }
  }

  @Test
  @Tag("long")
  void beginningAgainAtZeroIsCaught() {
    HealRules forgets =
        new HealRules() {
          @Override
          public boolean keepsPosition() {
            return false;
          }
        };
    assertThat(readAfterInterruptions(Variants.production())).isEqualTo(ErrorCode.OK);
    assertThat(readAfterInterruptions(Variants.production().with(forgets)))
        .isNotEqualTo(ErrorCode.OK);
  }

  private static ErrorCode readAfterInterruptions(Variants variants) {
    try (ImageCase image = slowToSettle(variants)) {
      int[] hashes = {0};
      image.refuse((host, request) -> request.hasHashObject() && ++hashes[0] % 40 == 0);
      for (int i = 0; i < 4; i++) {
        image.pass(40);
        image.restartMaster();
      }
      assertThat(image.refusals()).isPositive();
      return image.read(IMAGE);
    }
  }

  @Test
  void healGoesOnInsideAnObjectWhenAnotherMemberRestarts() {
    try (ImageCase image = interruptedHeal()) {
      long read = image.storage(3).disk().bytesRead();
      image.storage(2).kill(false);
      image.storage(2).start();
      image.pass(2);
      image.refuseNothing();
      image.pass(10);
      assertThat(image.storage(3).disk().bytesRead() - read).isBetween(10L * BLOCK, 50L * BLOCK);
      assertThat(image.endsEqual()).isTrue();
    }
  }

  @Test
  @Tag("long")
  void healBeginsAgainIfItsMemberHasMissedMore() {
    try (ImageCase image = interruptedHeal()) {
      image.storage(3).host().pause(6 * SECOND_NS);
      image.write(IMAGE, 0, BLOCK, true);
      image.write(IMAGE, BLOCK, BLOCK, true);
      image.pass(10);
      image.refuseNothing();
      assertThat(image.endsEqual()).isTrue();
    }
  }

  /** The third member has healed 90 of the 100 regions that it missed. */
  private static ImageCase interruptedHeal() {
    ImageCase image = new ImageCase(Variants.production(), MIB);
    image.storage(3).kill(false);
    for (long i = 0; i < 100; i++) {
      image.write(IMAGE, i * 2 * BLOCK, BLOCK, false);
    }
    image.pass(3);
    image.refuse((host, request) -> request.getHashObject().getOffset() >= 180L * BLOCK);
    image.storage(3).start();
    image.pass(3);
    return image;
  }

  /** A dead mount has left 250 regions, which the source reads twice, each time for 0.2 s. */
  private static ImageCase slowToSettle(Variants variants) {
    ImageCase image = new ImageCase(variants, 2 * MIB);
    for (long i = 0; i < 250; i++) {
      image.write(IMAGE, i * 2 * BLOCK, BLOCK, false);
    }
    image.write(SMALL, 0, BLOCK, true);
    image.dieWriting(505 * BLOCK, "storage2");
    image.cluster.storages().forEach(node -> node.disk().byteNs(SECOND_NS / 5 / BLOCK));
    return image;
  }

  @Test
  @Tag("long")
  void badObjectDoesNotHoldUpANewLeader() {
    assertThat(withholdsOnlyTheBadObject(RecoveryTest::loseWriterAndMaster)).isTrue();
  }

  @Test
  @Tag("long")
  void badObjectDoesNotKeepItsSetClosedEvenIfAMountHoldsIt() {
    assertThat(withholdsOnlyTheBadObject(ImageCase::cutPower)).isTrue();
  }

  @Test
  @Tag("long")
  void grantingWhatIsNotSettledIsCaught() {
    Patch mutant =
        Patch.of(
            "io.lockstep.lockd.lease.LeaseTable",
            "on(inode, leases -> leases.onUnsettled(set, \"its",
            "if (false) on(inode, leases -> leases.onUnsettled(set, \"its");
    boolean withholds =
        mutant.call(() -> withholdsOnlyTheBadObject(RecoveryTest::loseWriterAndMaster));
    assertThat(withholds).isFalse();
  }

  private static boolean withholdsOnlyTheBadObject(Consumer<ImageCase> fault) {
    try (ImageCase image = new ImageCase(Variants.production(), MIB)) {
      image.write(SMALL, 0, BLOCK, true);
      image.write(IMAGE, 0, 30 * BLOCK, false);
      image.refuse((host, request) -> request.getSettleObject().getInode() == image.inode());
      fault.accept(image);
      assertThat(image.read(SMALL)).isEqualTo(ErrorCode.OK);
      if (image.read(IMAGE).isOk()) {
        return false;
      }
      int before = image.refusals();
      image.pass(30);
      assertThat(image.refusals() - before).as("the settler pauses").isBetween(1, 20);
      image.refuseNothing();
      assertThat(image.read(IMAGE)).isEqualTo(ErrorCode.OK);
      return image.endsEqual();
    }
  }
}
