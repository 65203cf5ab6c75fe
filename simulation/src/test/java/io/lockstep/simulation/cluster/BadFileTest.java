package io.lockstep.simulation.cluster;

import static io.lockstep.simulation.cluster.ImageCase.BLOCK;
import static io.lockstep.simulation.cluster.ImageCase.IMAGE;
import static io.lockstep.simulation.cluster.ImageCase.SMALL;
import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.ErrorCode;
import io.lockstep.simulation.explore.RepairVariant;
import io.lockstep.storage.heal.HealRules;
import io.lockstep.wire.message.Request;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests I14: a file without enough good copies stops no other file, and deceives no program. */
class BadFileTest {
  private static void restart(ImageCase image, int member) {
    image.storage(member).kill(false);
    image.storage(member).start();
    image.pass(15);
  }

  @Test
  void failedSyncOnTheLastMemberInStepNeedsNoRestart() {
    try (ImageCase image = ImageCase.writtenOut(Variants.production())) {
      image.storage(1).kill(false);
      image.write(IMAGE, 0, BLOCK, true);
      image.storage(3).disk().failObjectSyncs(1);
      assertThat(image.tryWrite(IMAGE, 0, BLOCK, true)).isNotEqualTo(ErrorCode.OK);
      restart(image, 2);
      image.write(SMALL, 0, BLOCK, true);
      assertThat(image.read(IMAGE)).isEqualTo(ErrorCode.OK);
      image.storage(1).start();
      assertThat(image.endsEqual()).isTrue();
    }
  }

  /** The master cannot take the member out of step: too few would remain (P8). */
  @Test
  void failedSyncOnOneOfTwoMembersIsRepairedFromTheOther() {
    try (SizeCase it = new SizeCase(1, 2, SmallFiles.IN_FILES.variants())) {
      it.first.run(file -> file.append("old").fsync());
      it.cluster.storages().get(0).disk().failObjectSyncs(1);
      it.first.start(file -> file.append("new").fsync());
      assertThat(it.first.await()).isNotEqualTo(ErrorCode.OK);
      it.second.run(file -> file.append("!").fsync());
      assertThat(it.second.content()).matches("old(new)?!");
      assertThat(it.cluster.masters().config().lossEpoch()).isZero();
    }
  }

  /** The same fault ends a daemon if the file is a row. Its next run has a whole copy. */
  @ParameterizedTest
  @ValueSource(ints = {1, 2})
  void failedSyncOfARowCostsARestart(int failing) {
    try (SizeCase it = new SizeCase(1, 2, SmallFiles.IN_ROWS.variants())) {
      it.first.run(file -> file.append("old").fsync());
      List<StorageNode> nodes = it.cluster.storages().subList(0, failing);
      nodes.forEach(SmallFiles.IN_ROWS::failNextSync);
      it.first.start(file -> file.append("new").fsync());
      it.cluster.await(
          "the daemons to end", 5, () -> nodes.stream().noneMatch(node -> node.host().isUp()));
      nodes.forEach(StorageNode::killLosingUnsynced);
      nodes.forEach(StorageNode::start);
      boolean synced = it.first.await().isOk();
      it.second.run(file -> file.append("!").fsync());
      assertThat(it.second.content()).matches(synced ? "oldnew!" : "old(new)?!");
    }
  }

  @Test
  void latePostOpThatClearsTheMarkOfALostCopyIsCaught() {
    HealRules mutant = RepairVariant.CLEARS_LOST_COPY.rules();
    assertThat(isDirtyAfterLatePostOp(HealRules.DEFAULT)).isTrue();
    assertThat(isDirtyAfterLatePostOp(mutant)).isFalse();
  }

  /** Settling has sealed the copy, but not repaired it yet. */
  private static boolean isDirtyAfterLatePostOp(HealRules rules) {
    try (ImageCase image = ImageCase.writtenOut(Variants.production().with(rules))) {
      image.write(IMAGE, 0, BLOCK, false);
      image.refuse((host, request) -> request.hasSettleObject());
      image.storage(1).disk().failObjectSyncs(1);
      assertThat(image.syncsOn(1)).isFalse();
      image.seal(1, image.state(2).getNewestToken());
      image.hold(Request::hasClearDirty).release().run();
      image.pass(0.1);
      return image.state(1).getDirty();
    }
  }

  /** The first member is away. The second is back, and cannot read the dirty image of the third. */
  private static ImageCase sourceCannotRead(Variants variants) {
    ImageCase image = new ImageCase(variants, BLOCK);
    image.storage(1).kill(false);
    image.write(IMAGE, 0, BLOCK, true);
    image.write(IMAGE, 0, BLOCK, false);
    failAsSource(image, "storage3");
    restart(image, 2);
    return image;
  }

  private static void failAsSource(ImageCase image, String source) {
    image.refuse(
        ErrorCode.CORRUPT, (host, request) -> host.startsWith(source) && request.hasHashObject());
  }

  /** The third member is lost, and the first takes its place. */
  private static boolean readsWithoutTheSource(ImageCase image) {
    image.storage(3).kill(true);
    image.storage(1).start();
    image.pass(45);
    return image.read(IMAGE).isOk();
  }

  @ParameterizedTest
  @EnumSource
  @Tag("long")
  void badSourceStopsNoOtherFileAndCostsNoGoodCopy(SmallFiles small) {
    try (ImageCase image = sourceCannotRead(small.variants())) {
      image.write(SMALL, 0, BLOCK, true);
      assertThat(readsWithoutTheSource(image)).isTrue();
      assertThat(image.fsync(IMAGE))
          .as("the unsynced write is in doubt")
          .isNotEqualTo(ErrorCode.OK);
    }
  }

  @ParameterizedTest
  @EnumSource
  void givingUpAGoodCopyForABadSourceIsCaught(SmallFiles small) {
    HealRules mutant = RepairVariant.GIVES_UP_GOOD_COPY.rules();
    try (ImageCase image = sourceCannotRead(small.variants().with(mutant))) {
      assertThat(readsWithoutTheSource(image)).isFalse();
    }
  }

  @ParameterizedTest
  @EnumSource
  @Tag("long")
  void keepingACopyThatMissedASyncIsCaught(SmallFiles small) {
    HealRules mutant =
        new HealRules() {
          @Override
          public boolean notesMissedSyncs() {
            return false;
          }
        };
    for (boolean healing : List.of(false, true)) {
      assertThat(keepsCopyThatMissedASync(small.variants(), healing)).isFalse();
      assertThat(keepsCopyThatMissedASync(small.variants().with(mutant), healing)).isTrue();
    }
  }

  /** The second member loses power between a write and its sync, and is away or healing then. */
  private static boolean keepsCopyThatMissedASync(Variants variants, boolean healing) {
    try (ImageCase image = new ImageCase(variants, BLOCK)) {
      image.write(IMAGE, 0, BLOCK, false);
      failAsSource(image, "storage");
      image.storage(2).kill(true);
      if (healing) {
        image.storage(2).start();
        image.pass(0.5);
      }
      assertThat(image.fsync(IMAGE)).isEqualTo(ErrorCode.OK);
      image.storage(1).kill(false);
      restart(image, 2);
      image.pass(10);
      image.write(SMALL, 0, BLOCK, true);
      return !image.state(2).getMissing();
    }
  }

  @Test
  void copyThatMayHaveLostASyncedWriteIsNotTheLastGoodOne() {
    assertThat(keepsCopyThatLostPower(Variants.production())).isFalse();
  }

  @Test
  void givingUpWithoutMarksAboutOthersIsCaught() {
    HealRules mutant = RepairVariant.GIVES_UP_UNMARKED.rules();
    assertThat(keepsCopyThatLostPower(Variants.production().with(mutant))).isTrue();
  }

  private static boolean keepsCopyThatLostPower(Variants variants) {
    try (ImageCase image = ImageCase.writtenOut(variants)) {
      image.write(IMAGE, 0, BLOCK, false);
      image.refuse((host, request) -> request.hasStatObject());
      image.storage(1).kill(true);
      image.storage(1).start();
      image.pass(0.5);
      assertThat(image.fsync(IMAGE)).isEqualTo(ErrorCode.OK);
      image.storage(1).kill(false);
      image.refuse((host, request) -> request.hasSealObject());
      image.storage(2).disk().breakFiles(image.file(2)::equals);
      restart(image, 2);
      assertThat(image.state(2).getMissing()).isTrue();
      image.storage(3).kill(true);
      image.storage(1).start();
      image.pass(20);
      assertThat(image.cluster.masters().config().readers()).hasSize(2);
      return !image.state(1).getMissing();
    }
  }

  @Test
  void fsyncFailsWhileTooFewCopiesAreWhole() {
    assertThat(syncsOnOneCopy(Variants.production())).isFalse();
  }

  @Test
  void confirmingASyncWithoutTheObjectIsCaught() {
    HealRules mutant =
        new HealRules() {
          @Override
          public boolean tellsOfSkippedSyncs() {
            return false;
          }
        };
    assertThat(syncsOnOneCopy(Variants.production().with(mutant))).isTrue();
  }

  private static boolean syncsOnOneCopy(Variants variants) {
    try (ImageCase image = ImageCase.writtenOut(variants)) {
      image.storage(1).kill(false);
      image.write(IMAGE, 0, BLOCK, true);
      image.write(IMAGE, 0, BLOCK, false);
      image.storage(2).disk().breakFiles(image.file(2)::equals);
      restart(image, 2);
      assertThat(image.state(2).getMissing()).isTrue();
      return image.fsync(IMAGE).isOk();
    }
  }
}
