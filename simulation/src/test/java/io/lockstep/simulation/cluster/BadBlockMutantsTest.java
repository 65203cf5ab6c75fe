package io.lockstep.simulation.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.patch.Patch;
import io.lockstep.simulation.cluster.BadBlocksTest.Harm;
import java.io.IOException;
import java.io.Serializable;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests that the scenes of {@link BadBlocksTest} catch planted bugs (I16). */
@Tag("long")
class BadBlockMutantsTest {
  private interface Scene extends Serializable {
    void play(BadBlocksTest test) throws IOException;
  }

  @Test
  void agentWaitsForTheSector() {
    assertThat(
            caught(
                "server.disk.DiskOperation",
                "prefetch == null",
                "true",
                test -> test.scrubMendsOffTheAgent(0)))
        .contains("no agent has waited");
  }

  @Test
  void lastBlockIsWrittenInPart() {
    assertThat(
            caught(
                "store.BadSectorAvoidingFile",
                "bad.all().contains(bytes.end() / BLOCK)",
                "false",
                test -> test.scrubMendsOffTheAgent(BadBlocksTest.LAST)))
        .contains("no agent has waited");
  }

  @Test
  void writeMeetsTheLastBlockOnTheAgent() {
    caught(
        "server.objects.PartialBlocks",
        "object.sizeBytes() % BLOCK != 0",
        "false",
        BadBlocksTest::writeOverAllOfTheLastBlockMendsIt);
  }

  @Test
  void freedBlockIsNotFlushed() {
    assertThat(
            caught(
                "store.BadSectorAvoidingFile",
                "head.force(false);",
                "head.size();",
                BadBlocksTest::powerCutAfterAPassingErrorKeepsTheLastBlock))
        .contains("the synced byte");
  }

  @Test
  void objectGoesOnWithAFreedBlock() {
    assertThat(
            caught(
                "store.BadSectorAvoidingFile",
                "StoreFailure.code(e) == ErrorCode.NO_SPACE",
                "false",
                test -> test.lastBlockIsNotLeftAHoleOnFullDisks(BadBlocksTest.LAST)))
        .contains("the synced byte");
  }

  @Test
  void repairIsNotRecorded() {
    assertThat(
            caught(
                "server.repair.ObjectScrub",
                "intents.begin(key, block);",
                "",
                test -> test.repairWhoseSyncFailsIsRepeated(0, true)))
        .contains("first wrong byte on the disk");
  }

  @Test
  void freedBlockIsNotKept() {
    assertThat(
            caught(
                "store.ObjectAudit",
                "freed.keep(block, whole);",
                "",
                test -> test.freedBlockComesBackWithoutOtherMembers(false, true)))
        .contains("the synced byte");
  }

  @Test
  void freedBlockOutlivesItsRepair() {
    assertThat(
            caught(
                "store.ObjectAudit",
                "freed.forget();",
                "",
                BadBlocksTest::freedBlockDoesNotUndoALaterWrite))
        .contains("first wrong byte");
  }

  @Test
  void startForgetsARecordedRepair() {
    assertThat(
            caught(
                "server.ReplicaLifecycle",
                "replica.scrub::onInterrupted",
                "(key, block) -> {}",
                BadBlocksTest::repairThatAKillLeavesUnsyncedIsRepeated))
        .contains("first wrong byte on the disk");
  }

  @Test
  void cachedBytesCountAsRepaired() {
    assertThat(
            caught(
                "server.repair.ObjectScrub",
                "object.audit().rewriteBlock(block)",
                "true",
                test -> test.repairWhoseSyncFailsIsRepeated(0, false)))
        .contains("first wrong byte on the disk");
  }

  @Test
  void headHidesTheFailedSyncOfALayer() {
    assertThat(
            caught(
                "store.BadSectorAvoidingFile",
                "written = true;",
                "",
                BadBlocksTest::repairOfALayerWhoseSyncFailsIsRepeated))
        .contains("the synced byte");
  }

  @Test
  void layerStaysBad() {
    assertThat(
            caught(
                "store.BadSectorAvoidingFile",
                "!bad.all().contains(block)",
                "true",
                BadBlocksTest::sectorOfALayerIsMendedOnceForAllWhoShareIt))
        .contains("2L", "4L");
  }

  @Test
  void changeDoesNotMendItsBlock() {
    assertThat(
            caught(
                "server.objects.ChangeOperation",
                "partialBlocks.mend(agent, object);",
                "",
                test -> test.changesThatKeepAPartOfTheBlockMendIt(Harm.FLIPPED)))
        .contains("dropped out");
  }

  @Test
  void blockOfAnotherMemberUndoesAWrite() {
    assertThat(
            caught(
                "server.objects.PartialBlocks",
                "!replaceable.test(bytes(block))",
                "false",
                BadBlocksTest::writeOnItsWayToTheOthersIsNotUndone))
        .contains("first wrong byte");
  }

  @Test
  void partialWriteGivesAFlippedBlockAChecksum() {
    assertThat(
            caught(
                "store.BlockChecks",
                "checkSum(block, readSum(open, block));",
                "",
                BadBlocksTest::writeOnItsWayToTheOthersIsNotUndone))
        .contains("first wrong byte");
  }

  @Test
  void waitingChangeIsOvertaken() {
    assertThat(
            caught(
                "server.objects.ChangeOperation",
                "agent.changeOrder().keepTurn(key, this);",
                "",
                BadBlocksTest::changeThatWaitsForItsBlockIsNotOvertaken))
        .contains("the later write");
  }

  @Test
  void healCutsABadBlock() {
    caught(
        "server.repair.RepairBegin",
        "partialBlocks.mend(agent, object());",
        "",
        test -> test.healMendsItsTargetAndItsSource(0, -50));
  }

  @Test
  void silenceCountsAsLoss() {
    assertThat(
            caught(
                "server.repair.ObjectScrub",
                "failure = Result.POSTPONED;",
                "",
                BadBlocksTest::blockIsNotLostWhileTheOthersAreSilent))
        .contains("lost blocks");
  }

  private static String caught(String type, String piece, String replacement, Scene scene) {
    return Patch.of("io.lockstep.storage." + type, piece, replacement)
        .assertCaughtBy(() -> {
          try (BadBlocksTest test = new BadBlocksTest()) {
            scene.play(test);
          }
        });
  }
}
