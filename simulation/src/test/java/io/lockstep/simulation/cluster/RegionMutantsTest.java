package io.lockstep.simulation.cluster;

import static io.lockstep.simulation.cluster.ImageCase.BLOCK;
import static io.lockstep.simulation.cluster.ImageCase.IMAGE;
import static io.lockstep.simulation.cluster.ImageCase.MIB;
import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.ErrorCode;
import io.lockstep.simulation.disk.SimMarkRules;
import io.lockstep.simulation.explore.RepairVariant;
import io.lockstep.storage.heal.HealRules;
import io.lockstep.storage.heal.SourceState;
import io.lockstep.storage.marks.MarkRules;
import io.lockstep.storage.marks.MarkedRegions;
import io.lockstep.storage.marks.ObjectMarks;
import io.lockstep.storage.marks.Regions;
import java.util.function.Consumer;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * One scenario for each rule of I13. Production ends with equal copies, and the mutant does not.
 */
@Tag("long")
class RegionMutantsTest {
  private static void assertCaught(Variants mutant, Consumer<ImageCase> scenario) {
    assertCaught(Variants.production(), mutant, scenario);
  }

  private static void assertCaught(Variants right, Variants mutant, Consumer<ImageCase> scenario) {
    assertThat(endsEqual(right, scenario)).as("production").isTrue();
    assertThat(endsEqual(mutant, scenario)).as("the mutant").isFalse();
  }

  private static boolean endsEqual(Variants variants, Consumer<ImageCase> scenario) {
    try (ImageCase image = new ImageCase(variants, MIB)) {
      scenario.accept(image);
      image.refuseNothing();
      return image.endsEqual();
    }
  }

  private static void writeUnsynced(ImageCase image) {
    for (long i = 0; i < 10; i++) {
      image.write(IMAGE, i * 10 * BLOCK, BLOCK, false);
    }
  }

  @Test
  void writingBeforeTheIntentIsDurableIsCaught() {
    MarkRules mutant =
        new SimMarkRules() {
          @Override
          protected boolean widensIntent(ObjectMarks before, ObjectMarks after) {
            return false;
          }
        };
    assertCaught(
        Variants.production().with(mutant),
        image -> {
          writeUnsynced(image);
          image.cutPower();
        });
  }

  @Test
  void forgettingTheRegionsOfAReplacedMarkIsCaught() {
    MarkRules mutant =
        new SimMarkRules() {
          @Override
          protected MarkedRegions afterRenewal(ObjectMarks marks) {
            return MarkedRegions.NONE;
          }
        };
    assertCaught(
        Variants.production().with(mutant),
        image -> {
          image.refuse((host, request) ->
              request.hasSyncObjects() && request.getSyncObjects().getAllocated());
          writeUnsynced(image);
          image.pass(2);
          image.write(IMAGE, 200 * BLOCK, BLOCK, false);
          image.cutPower();
        });
  }

  @Test
  void forgettingWhatAnAbsentMemberMissedIsCaught() {
    MarkRules mutant =
        new SimMarkRules() {
          @Override
          protected boolean keepsMissed(ObjectMarks marks) {
            return false;
          }
        };
    assertCaught(
        Variants.production().with(mutant),
        image -> {
          image.storage(3).kill(false);
          writeUnsynced(image);
          image.pass(3);
          image.storage(3).start();
        });
  }

  @Test
  void comparingOnlyTheRegionsOfTheSourceIsCaught() {
    HealRules mutant =
        new HealRules() {
          @Override
          public Regions scope(MarkedRegions own, SourceState source, boolean inStep) {
            return super.scope(MarkedRegions.NONE, source, inStep);
          }
        };
    assertCaught(
        Variants.production().with(mutant),
        image -> {
          image.dieWriting(0, "storage3");
          image.storage(3).kill(false);
          image.pass(15);
          image.storage(3).start();
        });
  }

  /** The second member copies a write from the first, which fails before the third has done so. */
  @Test
  void repairingWithoutMarkingIsCaught() {
    MarkRules mutant =
        new SimMarkRules() {
          @Override
          protected ObjectMarks withRepaired(ObjectMarks marks, Regions scope) {
            return marks;
          }
        };
    assertCaught(
        Variants.production().with(mutant),
        image -> {
          StorageNode source =
              image.cluster.storages().stream()
                  .filter(node -> image.cluster.masters().config().memberOn(node.id()).id() == 1)
                  .findAny()
                  .orElseThrow();
          String late = image.storage(source == image.storage(3) ? 2 : 3).host().name();
          image.write(IMAGE, 0, BLOCK, true);
          image.dieWriting(100 * BLOCK, source.host().name());
          image.refuse((host, request) -> host.equals(late) && request.hasSettleObject());
          image.pass(13);
          source.kill(false);
          image.refuseNothing();
          image.pass(10);
          source.start();
        });
  }

  /** A write begins during a heal. It reaches only the source, which fails after the heal. */
  @Test
  void unmarkingWhatWasHealedFromAWriteUnderWayIsCaught() {
    HealRules mutant = RepairVariant.DROPS_DIRTY_MARK.rules();
    assertCaught(
        Variants.production().with(mutant),
        image -> {
          image.storage(3).kill(false);
          image.write(IMAGE, MIB, BLOCK, true);
          image.pass(3);
          image.storage(3).start();
          ImageCase.Held comparison = image.hold(request -> request.hasHashObject());
          StorageNode source = image.storage(comparison.host().equals("storage1") ? 1 : 2);
          image.dieWriting(MIB, comparison.host());
          comparison.release().run();
          image.pass(1);
          source.kill(false);
          image.pass(20);
          source.start();
        });
  }

  /**
   * A write of an older release's mount reaches only a healing member, whose heal ends between the
   * seal and the settling.
   */
  @Test
  void unmarkingAWriteOfASealedLeaseIsCaught() {
    HealRules mutant = RepairVariant.UNMARKS_OWN_WRITES.rules();
    assertCaught(
        PlantedSizeRules.variants(HealDuringTruncationTest.ALL_AT_ONCE),
        PlantedSizeRules.variants(HealDuringTruncationTest.ALL_AT_ONCE).with(mutant),
        image -> {
          image.storage(3).kill(false);
          image.write(IMAGE, MIB, BLOCK, true);
          image.pass(3);
          image.storage(3).start();
          ImageCase.Held lastStep = image.hold(request -> request.hasClearPending());
          image.dieWriting(0, "storage3");
          image.seal(3);
          lastStep.release().run();
          image.pass(20);
        });
  }

  /** A member loses writes with its power, and a later cycle ends before its heal has begun. */
  @Test
  void clearingTheMarkOfAnEarlierRunIsCaught() {
    HealRules mutant = RepairVariant.CLEARS_RESIDUE.rules();
    assertCaught(
        Variants.production().with(mutant),
        image -> {
          image.refuse((host, request) -> request.hasListMarks());
          writeUnsynced(image);
          image.storage(3).kill(true);
          image.storage(3).start();
          image.pass(1.2);
          // The recall ends the cycle.
          assertThat(image.read(IMAGE)).isEqualTo(ErrorCode.OK);
          image.write(IMAGE, 200 * BLOCK, BLOCK, true);
          image.pass(3);
        });
  }

  /** The source of a heal loses writes with its power, and still counts as in step. */
  @Test
  void healingFromASourceThatHasRestartedIsCaught() {
    HealRules mutant = RepairVariant.SERVES_RESIDUE.rules();
    assertCaught(
        Variants.production().with(mutant),
        image -> {
          image.storage(3).kill(false);
          writeUnsynced(image);
          StorageNode source = image.storage(1 + (int) (image.inode() % 2));
          source.kill(true);
          source.start();
          image.storage(3).start();
        });
  }
}
