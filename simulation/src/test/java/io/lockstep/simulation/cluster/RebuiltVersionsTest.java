package io.lockstep.simulation.cluster;

import static io.lockstep.simulation.cluster.RebuildCase.IMAGE_BYTES;
import static io.lockstep.simulation.cluster.RebuildCase.healedBytes;
import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.patch.Patch;
import io.lockstep.storage.heal.Healer;
import io.lockstep.storage.server.objects.SharedListing;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** A heal reads and stores once what versions and clones of an image share (P40, P41). */
@Tag("long")
class RebuiltVersionsTest {
  private static final long ONCE_MAX = 13 * IMAGE_BYTES / 10;
  private static final String REUSING = "io.lockstep.storage.server.repair.BlockReuse";
  private static final String DIFFERENT = "the copies of an object";

  @Test
  void rebuildReadsTenVersionsLikeOne() {
    try (RebuildCase scene = new RebuildCase(1)) {
      scene.addVersions(9);
      scene.it.pass(3);
      long before = scene.readBeside(scene.spares.get(0));
      scene.drainThird();
      scene.awaitInStep(scene.spares.get(0));

      // Once to compare, and once to copy.
      assertThat(scene.readBeside(scene.spares.get(0)) - before)
          .isBetween(IMAGE_BYTES, 2 * ONCE_MAX);
      assertThat(healedBytes(scene.spares.get(0))).isBetween(IMAGE_BYTES, ONCE_MAX);
      scene.assertEqualCopies();
    }
  }

  @Test
  void daemonThatWasAwayReadsTenVersionsLikeOne() {
    try (RebuildCase scene = new RebuildCase(0)) {
      scene.third.kill(false);
      scene.addVersions(10);
      scene.it.pass(3);
      long before = scene.readBeside(scene.third);
      scene.third.start();
      scene.awaitInStep(scene.third);

      assertThat(scene.readBeside(scene.third) - before).isBetween(1L, ONCE_MAX);
      scene.assertEqualCopies();
    }
  }

  @Test
  void drainKeepsAnImageAndItsClonesTogether() {
    try (RebuildCase scene = new RebuildCase(3)) {
      scene.addVersions(1);
      scene.addClones(9);
      // Otherwise the first heal might end before the others begin.
      Delays.Delay bytes = scene.delays.delayAnswers((_, request) -> request.hasPullObject());
      scene.drainThird();
      scene.it.cluster.await("the first bytes", 20, () -> !bytes.late().isEmpty());
      scene.it.pass(2.5);
      scene.delays.end(bytes, scene.it);
      scene.awaitDrained();

      assertThat(scene.spares.stream().mapToLong(RebuildCase::healedBytes).sum())
          .as("the copied bytes")
          .isBetween(IMAGE_BYTES, ONCE_MAX);
      scene.assertEqualCopies();
    }
  }

  @Test
  void leaderForetellsWhetherClonesFitOnAnotherDisk() {
    try (RebuildCase scene = new RebuildCase(1)) {
      scene.addVersions(1);
      scene.addClones(9);
      // The daemon keeps 1 MiB for itself.
      scene.spares.get(0).disk().capacity(5 * IMAGE_BYTES);
      scene.it.pass(3);
      assertThat(scene.unfitRebuilds()).isEmpty();
      scene.spares.get(0).disk().capacity(IMAGE_BYTES);
      scene.it.pass(3);
      assertThat(scene.unfitRebuilds()).hasSize(3);
    }
  }

  @Test
  void healingAnImageAndItsCloneAtOnceIsCaught() {
    assertThat(
            Patch.of(Healer.class, "busyKin.add(item.kin);", "")
                .assertCaughtBy(
                    () -> new RebuiltVersionsTest().drainKeepsAnImageAndItsClonesTogether()))
        .contains("the copied bytes");
  }

  @Test
  void donorThatIsWrittenDuringASharedRangeProvesNothing() {
    try (RebuildCase scene = new RebuildCase(1)) {
      scene.addVersions(1);
      scene.it.pass(3);
      Delays.Delay answer = scene.delays.delayAnswers((to, r) -> r.hasListSharedBlocks());
      scene.drainThird();
      scene.it.cluster.await("a shared range", 20, () -> !answer.late().isEmpty());
      scene.write(0, 1);
      scene.it.pass(2.5);
      scene.delays.end(answer, scene.it);
      scene.awaitInStep(scene.spares.get(0));
      scene.assertEqualCopies();
    }
  }

  @Test
  void trustingTheFirstAnswerIsCaught() {
    assertThat(
            Patch.of(REUSING, "still.and(", "still.or(")
                .assertCaughtBy(() ->
                    new RebuiltVersionsTest().donorThatIsWrittenDuringASharedRangeProvesNothing()))
        .contains(DIFFERENT);
  }

  @Test
  void donorThatHasMissedAWriteProvesNothing() {
    try (RebuildCase scene = new RebuildCase(0)) {
      scene.third.kill(false);
      scene.write(0, 1);
      scene.addVersions(1);
      scene.it.pass(3);
      Delays.Delay donor = failHealOfImage(scene);
      scene.third.start();
      scene.it.pass(5);
      scene.delays.drop(donor);
      scene.awaitInStep(scene.third);
      scene.assertEqualCopies();
    }
  }

  private static Delays.Delay failHealOfImage(RebuildCase scene) {
    return scene.delays.refuse(
        (to, request) -> request.getStatObject().getInode() == scene.image());
  }

  @Test
  void ignoringThePendingMarkOfADonorIsCaught() {
    assertThat(
            Patch.of(SharedListing.class, "!isMissed(relative, marks)", "true")
                .assertCaughtBy(
                    () -> new RebuiltVersionsTest().donorThatHasMissedAWriteProvesNothing()))
        .contains(DIFFERENT);
  }

  @Test
  void donorThatWasNeverComparedProvesNothing() {
    try (RebuildCase scene = new RebuildCase(1)) {
      scene.addVersions(1);
      scene.it.pass(3);
      Delays.Delay donor = failHealOfImage(scene);
      Delays.Delay listing = scene.delays.delayAnswers((to, request) -> request.hasListObjects());
      scene.drainThird();
      scene.it.cluster.await("the heal", 20, () -> !listing.late().isEmpty());
      // The new member has only this block of the image, and no mark says so.
      scene.write(RebuildCase.BLOCKS, 1);
      scene.it.pass(2.5);
      scene.delays.end(listing, scene.it);
      scene.it.pass(2);
      scene.delays.drop(donor);
      scene.awaitInStep(scene.spares.get(0));
      scene.assertEqualCopies();
    }
  }

  @Test
  void trustingEveryDonorIsCaught() {
    assertThat(
            Patch.of(REUSING, "trusted ?", "true ?")
                .assertCaughtBy(
                    () -> new RebuiltVersionsTest().donorThatWasNeverComparedProvesNothing()))
        .contains(DIFFERENT);
  }

  @Test
  void versionsFromBeforeTheImageIsHealedAreLeftToTheHeal() {
    try (RebuildCase scene = new RebuildCase(1)) {
      Delays.Delay image = scene.delays.refuse((to, request) -> request.hasListObjects());
      scene.drainThird();
      scene.it.cluster.await("the heal", 20, () -> !image.late().isEmpty());
      long epoch = scene.config().epoch();
      scene.addVersions(3);
      assertThat(healedBytes(scene.spares.get(0))).isZero();
      scene.it.pass(3);
      scene.delays.drop(image);
      scene.awaitInStep(scene.spares.get(0));

      assertThat(scene.config().epoch()).isEqualTo(epoch + 1);
      assertThat(healedBytes(scene.spares.get(0))).isLessThan(ONCE_MAX);
      scene.assertEqualCopies();
    }
  }

  @Test
  void versionOfAnImageThatHasMissedAWriteIsNotShared() {
    try (RebuildCase scene = new RebuildCase(0)) {
      scene.third.kill(false);
      Delays.Delay listing = scene.delays.refuse((to, r) -> r.getListMarks().getForMember() != 0);
      scene.write(0, 1);
      scene.third.start();
      scene.it.cluster.await("the heal", 20, () -> !listing.late().isEmpty());
      scene.addVersions(1);
      scene.delays.drop(listing);
      scene.awaitInStep(scene.third);
      scene.assertEqualCopies();
    }
  }

  @Test
  void copyIsHealedWholeFromASourceThatLacksItsMark() {
    for (int source = 0; source < 2; source++) {
      try (RebuildCase scene = new RebuildCase(0)) {
        String late = scene.it.cluster.members(scene.config()).get(source).address();
        scene.third.kill(false);
        scene.write(0, 1);
        scene.snapshot();
        scene.it.pass(3);
        Delays.Delay heal = scene.delays.delay((to, r) -> r.getListMarks().getForMember() != 0);
        Delays.Delay mark =
            scene.delays.delay(
                (to, r) -> to.equals(late) && r.getSealObject().getMissedByCount() > 0);
        scene.third.start();
        scene.it.cluster.await("the heal", 20, () -> !heal.late().isEmpty());
        scene.startWrite(1, 1);
        scene.it.cluster.await("the copy", 3, () -> !mark.late().isEmpty());
        scene.it.pass(0.1);
        Delays.Delay report = scene.delays.delay((to, request) -> request.hasReportHealed());
        scene.delays.end(heal, scene.it);

        assertThat(report.late()).as("the end of the heal").isNotEmpty();
        scene.delays.end(report, scene.it);
        scene.assertEqualCopies();
      }
    }
  }

  @Test
  void versionsOfAHealedImageLeaveNoMarks() {
    try (RebuildCase scene = new RebuildCase(1)) {
      StorageNode healing = scene.spares.get(0);
      Delays.Delay sweep = scene.delays.refuse((to, r) -> r.getListMarks().getForMember() != 0);
      scene.drainThird();
      scene.it.cluster.await("the second sweep", 20, () -> !sweep.late().isEmpty());
      scene.addVersions(3);
      assertThat(scene.third.daemon().report().replicas().get(0).row().getPending()).isZero();
      scene.delays.drop(sweep);
      scene.awaitInStep(healing);

      assertThat(healedBytes(healing)).isLessThan(ONCE_MAX);
      scene.assertEqualCopies();
    }
  }

  @Test
  void healThatEndsBeforeTheMarksExistHasTheCopyMadeAgain() {
    try (RebuildCase scene = new RebuildCase(1)) {
      Delays.Delay heal = scene.delays.delayAnswers((to, request) -> request.hasListObjects());
      Delays.Delay marks = scene.delays.delay((to, r) -> r.getSealObject().getMissedByCount() > 0);
      Delays.Delay report = scene.delays.delay((to, request) -> request.hasReportHealed());
      scene.snapshot();
      scene.drainThird();
      scene.it.cluster.await("the heal", 20, () -> !heal.late().isEmpty());
      scene.startWrite(0, 1);
      scene.it.cluster.await("the copy", 3, () -> !marks.late().isEmpty());
      scene.delays.end(heal, scene.it);
      scene.it.cluster.await("the report", 3, () -> !report.late().isEmpty());
      // The master asks the sources for pending marks, and they have none yet.
      Delays.Delay noMarks = scene.delays.delayAnswers((to, request) -> request.hasListMarks());
      scene.delays.end(report, scene.it);
      scene.delays.end(marks, scene.it);
      scene.delays.end(noMarks, scene.it);
      assertThat(scene.it.first.await().isOk()).isTrue();
      scene.awaitInStep(scene.spares.get(0));
      scene.it.pass(5);
      scene.assertEqualCopies();
    }
  }

  @Test
  void takingMarksAfterTheReportIsCaught() {
    assertThat(
            Patch.of(Healer.class, "return !reported;", "return true;")
                .assertCaughtBy(() ->
                    new RebuiltVersionsTest().healThatEndsBeforeTheMarksExistHasTheCopyMadeAgain()))
        .contains(DIFFERENT);
  }
}
