package io.lockstep.simulation.cluster;

import static io.lockstep.simulation.cluster.ImageCase.BLOCK;
import static io.lockstep.simulation.cluster.ImageCase.IMAGE;
import static io.lockstep.simulation.cluster.ImageCase.MIB;
import static io.lockstep.simulation.cluster.ImageCase.SMALL;
import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.SetConfig;
import io.lockstep.simulation.disk.SimMarkRules;
import io.lockstep.simulation.explore.RepairVariant;
import io.lockstep.simulation.explore.SizeVariant;
import io.lockstep.storage.heal.HealRules;
import io.lockstep.storage.marks.Copy;
import io.lockstep.storage.marks.MarkRules;
import io.lockstep.storage.marks.ObjectMarks;
import io.lockstep.wire.message.Request;
import java.util.List;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests I14: members get in step without an object that they cannot heal. */
class MissingObjectTest {
  private static void breakImage(ImageCase image, int member) {
    String name = String.format("%016x.0", image.inode());
    image.storage(member).disk().breakFiles(file -> file.toString().endsWith(name));
  }

  /** The member misses a write of the image, and cannot open that file when it is back. */
  private static void spoil(ImageCase image, int member) {
    image.storage(member).kill(false);
    image.write(IMAGE, MIB, BLOCK, true);
    image.pass(3);
    breakImage(image, member);
    image.storage(member).start();
    image.pass(15);
  }

  /** Only the first member has the image. */
  private static ImageCase twoMissIt(Variants variants) {
    ImageCase image = new ImageCase(variants, MIB);
    image.storage(3).kill(false);
    image.write(IMAGE, MIB, BLOCK, true);
    image.storage(2).kill(false);
    for (int member : List.of(2, 3)) {
      breakImage(image, member);
      image.storage(member).start();
    }
    image.pass(25);
    return image;
  }

  private static void mendDisks(ImageCase image) {
    image.cluster.storages().forEach(node -> node.disk().heal());
  }

  @Test
  @Tag("long")
  void otherFilesGoOnAndTheObjectIsFetchedOnceTheCauseIsGone() {
    try (ImageCase image = twoMissIt(Variants.production())) {
      SetConfig config = image.cluster.masters().config();
      assertThat(config.readers()).hasSize(3);
      image.write(SMALL, 0, BLOCK, true);
      assertThat(image.read(IMAGE)).isEqualTo(ErrorCode.OK);
      image.pass(40);
      mendDisks(image);
      assertThat(image.endsEqual()).isTrue();
      assertThat(image.cluster.masters().config()).as("no member was blamed").isEqualTo(config);
    }
  }

  @Test
  void fileWithEnoughGoodCopiesTakesWrites() {
    try (ImageCase image = new ImageCase(Variants.production(), MIB)) {
      spoil(image, 3);
      assertThat(image.cluster.masters().config().readers()).hasSize(3);
      image.write(IMAGE, 0, BLOCK, true);
      mendDisks(image);
      assertThat(image.endsEqual()).isTrue();
    }
  }

  @Test
  @Tag("long")
  void badSourceDoesNotKeepTheOthersOut() {
    try (ImageCase image = new ImageCase(Variants.production(), MIB)) {
      image.storage(3).kill(false);
      image.write(IMAGE, 0, BLOCK, true);
      image.pass(3);
      image.storage(2).kill(false);
      breakImage(image, 1);
      image.storage(3).start();
      image.pass(20);
      image.write(SMALL, 0, BLOCK, true);
      image.storage(2).start();
      image.pass(10);
      mendDisks(image);
      assertThat(image.endsEqual()).isTrue();
    }
  }

  @Test
  @Tag("long")
  void memberThatMissesTheObjectStillKnowsWhoElseIsStale() {
    try (ImageCase image = new ImageCase(Variants.production(), MIB)) {
      image.storage(3).kill(false);
      image.write(IMAGE, 0, BLOCK, true);
      image.storage(2).kill(false);
      breakImage(image, 2);
      image.storage(2).start();
      image.pass(20);
      image.storage(1).kill(false);
      image.storage(3).start();
      image.pass(20);
      image.write(SMALL, 0, BLOCK, true);
      assertThat(image.read(IMAGE)).isNotEqualTo(ErrorCode.OK);
      image.storage(1).start();
      mendDisks(image);
      assertThat(image.endsEqual()).isTrue();
    }
  }

  @Test
  @Tag("long")
  void takingAMissingCopyForAHalfSettledOneIsCaught() {
    MarkRules mutant =
        new SimMarkRules() {
          @Override
          protected Copy afterGivingUp() {
            return Copy.HALF;
          }
        };
    assertThat(readsWithoutAGoodCopy(Variants.production())).isFalse();
    assertThat(readsWithoutAGoodCopy(Variants.production().with(mutant))).isTrue();
  }

  private static boolean readsWithoutAGoodCopy(Variants variants) {
    try (ImageCase image = twoMissIt(variants)) {
      image.cluster.storages().forEach(node -> node.kill(true));
      image.pass(4);
      mendDisks(image);
      image.storage(2).start();
      image.storage(3).start();
      image.pass(40);
      assertThat(image.read(SMALL)).isEqualTo(ErrorCode.OK);
      return image.read(IMAGE).isOk();
    }
  }

  @Test
  @Tag("long")
  void forgettingAFetchInAPowerCutIsCaught() {
    HealRules mutant =
        new HealRules() {
          @Override
          public boolean syncsEndOfFetch() {
            return false;
          }
        };
    assertThat(fetchedCopiesOutliveTheirSource(Variants.production())).containsOnly(true);
    assertThat(fetchedCopiesOutliveTheirSource(Variants.production().with(mutant))).contains(false);
  }

  private static List<Boolean> fetchedCopiesOutliveTheirSource(Variants variants) {
    try (ImageCase image = twoMissIt(variants)) {
      mendDisks(image);
      image.cluster.await(
          "both copies to be fetched",
          60,
          () -> {
            image.pass(0.1);
            return !image.state(2).getMissing() && !image.state(3).getMissing();
          });
      image.cluster.storages().forEach(StorageNode::killLosingUnsynced);
      image.pass(4);
      image.refuse((host, request) -> request.hasHashObject());
      image.storage(2).start();
      image.storage(3).start();
      image.pass(40);
      return List.of(!image.state(2).getMissing(), !image.state(3).getMissing());
    }
  }

  @Test
  @Tag("long")
  void fetchingAnUnfinishedWriteIsCaught() {
    HealRules mutant = RepairVariant.DROPS_DIRTY_MARK.rules();
    assertThat(fetchEndsBesideAWrite(Variants.production())).isFalse();
    assertThat(fetchEndsBesideAWrite(Variants.production().with(mutant))).isTrue();
  }

  private static boolean fetchEndsBesideAWrite(Variants variants) {
    try (ImageCase image = new ImageCase(variants, MIB)) {
      spoil(image, 3);
      mendDisks(image);
      ImageCase.Held comparison = image.hold(Request::hasHashObject);
      image.dieWriting(0, comparison.host());
      comparison.release().run();
      image.pass(1);
      boolean fetched = !image.state(3).getMissing();
      assertThat(image.endsEqual()).isTrue();
      return fetched;
    }
  }

  @Test
  @Tag("long")
  void givingUpTheLastGoodCopyIsCaught() {
    HealRules mutant = RepairVariant.GIVES_UP_LAST_COPY.rules();
    assertThat(readsAfterItsHolderWasAway(Variants.production())).isTrue();
    assertThat(readsAfterItsHolderWasAway(Variants.production().with(mutant))).isFalse();
  }

  private static boolean readsAfterItsHolderWasAway(Variants variants) {
    try (ImageCase image = twoMissIt(variants)) {
      image.dieWriting(0, "storage1");
      image.storage(1).kill(true);
      image.pass(40);
      image.storage(1).start();
      image.pass(10);
      return image.read(IMAGE).isOk();
    }
  }

  /** The holder is away when a healing member is sealed, which later is its only source. */
  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  @Tag("long")
  void sealOfAHealingMemberDoesNotDiscreditTheLastCopy(boolean givenUpBefore) {
    try (ImageCase image = new ImageCase(Variants.production(), MIB)) {
      image.storage(2).kill(false);
      image.write(IMAGE, 0, BLOCK, true);
      breakImage(image, 3);
      restart(image, 3);
      image.storage(1).kill(false);
      image.refuse((host, request) ->
          givenUpBefore
              ? request.hasClearPending()
              : request.hasStatObject() && host.equals("storage3"));
      image.storage(2).start();
      image.pass(70);
      assertThat(image.state(2).getMissing()).isEqualTo(givenUpBefore);
      assertThat(image.cluster.masters().config().readers()).hasSize(1);
      image.refuseNothing();
      image.pass(40);
      image.storage(3).kill(false);
      image.storage(1).start();
      image.pass(40);

      assertThat(image.state(1).getMissing()).isFalse();
      assertThat(image.read(IMAGE)).isEqualTo(ErrorCode.OK);
    }
  }

  private static void restart(ImageCase image, int member) {
    image.storage(member).kill(false);
    image.storage(member).start();
    image.pass(10);
  }

  /** The first member is away, and a sync of the image has failed on the third. */
  private static ImageCase syncFailsOnOneOfTwo(Variants variants) {
    ImageCase image = ImageCase.writtenOut(variants);
    image.storage(1).kill(false);
    image.write(IMAGE, 0, BLOCK, true);
    image.storage(3).disk().failObjectSyncs(1);
    assertThat(image.tryWrite(IMAGE, 0, BLOCK, true)).isNotEqualTo(ErrorCode.OK);
    return image;
  }

  @Test
  void fileOutlivesAFailedSyncOnTheLastMemberInStep() {
    try (ImageCase image = syncFailsOnOneOfTwo(Variants.production())) {
      restart(image, 2);
      restart(image, 3);
      image.storage(1).start();
      assertThat(image.endsEqual()).isTrue();
      assertThat(image.read(IMAGE)).isEqualTo(ErrorCode.OK);
    }
  }

  @Test
  @Tag("long")
  void givingUpThoughTheSourceCannotSyncIsCaught() {
    HealRules mutant = RepairVariant.TRUSTS_UNSYNCED_SOURCE.rules();
    assertThat(reopensAfterTheSourceLostWrites(Variants.production())).isTrue();
    assertThat(reopensAfterTheSourceLostWrites(Variants.production().with(mutant))).isFalse();
  }

  /** Only a reopening tells the mounts that unsynced writes are lost (P3). */
  private static boolean reopensAfterTheSourceLostWrites(Variants variants) {
    try (ImageCase image = syncFailsOnOneOfTwo(variants)) {
      // Settling would reopen the set, too, if it came before the heal.
      image.refuse((host, request) -> request.hasSettleObject());
      long epoch = image.cluster.masters().config().epoch();
      image.storage(2).kill(true);
      image.storage(1).start();
      image.pass(20);
      restart(image, 3);
      return image.cluster.masters().config().reopenedEpoch() > epoch;
    }
  }

  @Test
  void errorThatHasPassedDoesNotMakeAGoodCopyBad() {
    try (ImageCase image = ImageCase.writtenOut(Variants.production())) {
      image.storage(1).kill(false);
      image.write(IMAGE, 0, BLOCK, true);
      image.refuse(ErrorCode.CORRUPT, (host, request) -> request.hasHashObject());
      image.storage(2).kill(false);
      String name = String.format("%016x.0", image.inode());
      AtomicBoolean failed = new AtomicBoolean();
      image
          .storage(2)
          .disk()
          .breakFiles(file -> file.toString().endsWith(name) && !failed.getAndSet(true));
      image.storage(2).start();
      image.pass(10);
      assertThat(failed).isTrue();
      assertThat(image.state(2).getMissing()).isFalse();
      image.refuseNothing();
      image.storage(1).start();
      assertThat(image.endsEqual()).isTrue();
    }
  }

  @Test
  @Tag("long")
  void emptyingTheLastCopyIsCaught() {
    HealRules mutant = RepairVariant.EMPTIES_UNASKED.rules();
    assertThat(readsAfterASyncOfTheLastCopyFailed(Variants.production())).isTrue();
    assertThat(readsAfterASyncOfTheLastCopyFailed(Variants.production().with(mutant))).isFalse();
  }

  private static boolean readsAfterASyncOfTheLastCopyFailed(Variants variants) {
    try (ImageCase image = twoMissIt(variants)) {
      image.storage(1).disk().failObjectSyncs(1);
      image.dieWriting(0, "storage1");
      assertThat(image.syncsOn(1)).isFalse();
      image.storage(1).kill(false);
      breakImage(image, 1);
      image.storage(1).start();
      image.pass(2);
      // The first sync stops the copy of the healing member, and the second would empty it.
      image.syncsOn(1);
      image.syncsOn(1);
      image.storage(1).disk().heal();
      image.pass(45);
      return image.read(IMAGE).isOk();
    }
  }

  @Test
  @Tag("long")
  void keepingAnEmptiedCopyIsCaught() {
    MarkRules mutant =
        new SimMarkRules() {
          @Override
          public ObjectMarks onEmptying(ObjectMarks marks) {
            return marks;
          }
        };
    assertThat(readsFromAnEmptiedCopy(Variants.production())).isFalse();
    assertThat(readsFromAnEmptiedCopy(Variants.production().with(mutant))).isTrue();
  }

  private static boolean readsFromAnEmptiedCopy(Variants variants) {
    try (ImageCase image = ImageCase.writtenOut(variants)) {
      spoil(image, 3);
      // Heal puts the second copy aside, and cannot fill the new one before its source is gone.
      image.dieWriting(0, "storage2");
      image.refuse((host, request) ->
          request.hasPullObject() || request.hasSealObject() || request.hasStatObject());
      breakImage(image, 2);
      image.storage(2).kill(false);
      image.storage(2).start();
      image.pass(2);
      image.syncsOn(2);
      image.refuse((host, request) -> request.hasPullObject() || request.hasSealObject());
      image.syncsOn(2);
      image.storage(2).disk().heal();
      image.pass(5);
      image.storage(1).kill(false);
      image.pass(25);
      image.refuseNothing();
      image.pass(35);
      return image.read(IMAGE).isOk();
    }
  }

  @Test
  @Tag("long")
  void confirmingAWriteWithOneGoodCopyIsCaught() {
    HealRules mutant =
        new HealRules() {
          @Override
          public boolean refusesChangesOfMissing() {
            return false;
          }
        };
    assertThat(writesToOneCopy(Variants.production())).isFalse();
    // The check of the length would refuse this write, too.
    Variants unchecked = PlantedSizeRules.variants(SizeVariant.UNCHECKED_FIRST.rules());
    assertThat(writesToOneCopy(unchecked.with(mutant))).isTrue();
  }

  private static boolean writesToOneCopy(Variants variants) {
    try (ImageCase image = twoMissIt(variants)) {
      image.refuse((host, request) -> request.hasPullObject());
      mendDisks(image);

      return image.tryWrite(IMAGE, 0, BLOCK, true).isOk();
    }
  }
}
