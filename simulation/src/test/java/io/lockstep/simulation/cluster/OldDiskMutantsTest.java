package io.lockstep.simulation.cluster;

import io.lockstep.core.patch.Patch;
import java.util.function.Consumer;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * Each rule about old copies of a daemon's directory (P30) is needed by a scene of {@link
 * OldDiskTest}.
 */
@Tag("long")
class OldDiskMutantsTest {
  enum Mutant {
    IGNORES_STAMP("wire.DirectoryAges", "own.getStamp() < remembered.getStamp()", "false"),
    IGNORES_REPEATED_RUN("wire.DirectoryAges", "|| repeatsRun", ""),
    KEEPS_MEMBER_WHOLE(
        "storage.server.replicas.AdoptedConfigs", "renumbering.before(replica.set);", ""),
    KEEPS_POSITION_OF_HEAL("storage.server.ReplicaLifecycle", "compared(set) != 0", "false"),
    KEEPS_DELETED_OBJECTS(
        "storage.heal.Healer", "ListOwn(sweep, cursor, listsAll)", "ListOwn(sweep, cursor, false)"),
    NEEDS_NO_SOURCE("metadata.sets.TrustTable", "!accepted rw none WAIT", "!accepted rw none HEAL"),
    OVERWRITES_UNKNOWN_COPY("metadata.catalogue.CopyJudge", "mayHaveForked ||", ""),
    OVERWRITES_LATE_REPLICA(
        "metadata.sets.TrustTable", "newer * !rw * QUARANTINE", "newer * !rw * KEEP"),
    CHOOSES_A_HISTORY("metadata.server.sets.RestoredSets", "forks.needsChoice(set)", "false"),
    IGNORES_FORKED_NAMES("metadata.server.sets.Forks", "hasRival(choice, ofNames)", "false"),
    OVERWRITES_LATE_HISTORY("metadata.catalogue.Lineage", "&& !haveForked(one, other)", ""),
    ADOPTS_UNJUDGED(
        "storage.server.replicas.AdoptedConfigs",
        "EpochJumps.isBetween(replica.view().epoch(), message.getEpoch())",
        "false"),
    REMEMBERS_DELETIONS("metadata.server.Leadership", "operation.hasFallBack()", "false"),
    COMPARES_ONCE(
        "metadata.server.sets.RestoredObjects",
        "Pass(config.set(), record.getRestoredEpoch(),",
        "Pass(config.set(), 0,"),
    HIDES_HALF_HEALED_FILE(
        "metadata.server.sets.HalfHealedFiles", "!record.hasFallbackEpoch()", "true"),
    ACCEPTS_ANY_COPY("metadata.catalogue.Fallbacks", "order.getStamp()", "0"),
    KEEPS_NEWER_SIZES(
        "metadata.catalogue.Fallbacks", "anew(set, epoch,", "anew(set, set.getRestoredEpoch(),");

    private final String type;
    private final String piece;
    private final String replacement;

    Mutant(String type, String piece, String replacement) {
      this.type = type;
      this.piece = piece;
      this.replacement = replacement;
    }
  }

  private static Consumer<OldDiskTest> scene(Mutant mutant) {
    return switch (mutant) {
      case IGNORES_STAMP -> OldDiskTest::oldCopyIsKnownAtTheSixthLevel;
      case KEEPS_MEMBER_WHOLE, KEEPS_DELETED_OBJECTS ->
          OldDiskTest::oldCopyIsHealedInFullEachTimeThatItReturns;
      case HIDES_HALF_HEALED_FILE -> OldDiskTest::acceptedCopyNamesTheFileWhoseHealHadNotEnded;
      case ACCEPTS_ANY_COPY -> OldDiskTest::olderCopyThanTheAcceptedOneNeedsAnotherOrder;
      case IGNORES_REPEATED_RUN -> OldDiskTest::copyFromBeforeTheLastStartIsKnownAtOnce;
      case KEEPS_POSITION_OF_HEAL -> OldDiskTest::replicaIsRebuiltOnRequestUnlessItIsTheLast;
      case NEEDS_NO_SOURCE -> OldDiskTest::lastCopyWaitsUntouchedAndTheTrueDiskCanReturn;
      case OVERWRITES_UNKNOWN_COPY -> OldDiskTest::copyThatIsOlderThanTheLineageGoesToQuarantine;
      case OVERWRITES_LATE_REPLICA ->
          OldDiskTest::replicaThatARestoreCouldNotKnowOfGoesToQuarantine;
      case CHOOSES_A_HISTORY -> _ -> new ForkTest().restoreWaitsForTheOperatorsChoice();
      case IGNORES_FORKED_NAMES ->
          _ -> new ForkTest().trueHistoryCanBeChosenWithNamesFromBeforeTheFork();
      case OVERWRITES_LATE_HISTORY, ADOPTS_UNJUDGED ->
          _ -> new ForkTest().lateDiskOfTheOtherHistoryGoesToQuarantineThoughItIsScrubbed();
      case KEEPS_NEWER_SIZES, REMEMBERS_DELETIONS, COMPARES_ONCE ->
          OldDiskTest::acceptedCopyGivesTheFilesItsSizes;
    };
  }

  @ParameterizedTest
  @EnumSource
  void isCaught(Mutant mutant) {
    String failure =
        Patch.of("io.lockstep." + mutant.type, mutant.piece, mutant.replacement)
            .assertCaughtBy(() -> scene(mutant).accept(new OldDiskTest()));

    System.out.println(mutant + ": " + failure.replaceAll("[\\s\\x00]+", " "));
  }
}
