package io.lockstep.simulation.cluster;

import io.lockstep.core.patch.Patch;
import io.lockstep.simulation.cluster.ForgetfulDiskTest.Outage;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Each point of P55 is needed by a scene of {@link ForgetfulDiskTest}. */
@Tag("long")
class ForgetfulDiskMutantsTest {
  enum Mutant {
    IGNORES_TALLY("wire.DirectoryAges", "|| forgot", ""),
    POST_OP_TELLS_NOTHING("replication.writes.SetPostOps", "tallies.add(reply.getTally());", ""),
    LEADER_TELLS_NOTHING("metadata.server.context.MasterContext", "tallies.onHeard(tally);", ""),
    HEAL_CLEARS_FIRST(
        "storage.server.repair.HealRunner",
        "afterTally(() -> steps.run(clear), code -> onDone(clear.task(), code))",
        "steps.run(clear)"),
    HEAL_ENDS_FIRST(
        "storage.server.repair.HealRunner",
        "afterTally(this::report, code -> run(healer.onReported(code)))",
        "report()"),
    COUNTS_UNJUDGED("storage.rows.BatchTally", "if (!counting)", "if (false)"),
    TAKES_LATE_ANSWER(
        "metadata.server.context.MasterContext", "new StampTable(rows).isLate(tally)", "false"),
    CLEARS_AFTER_LATE_TALLY("replication.writes.Refresher", "&& !reply.getLateTally()", ""),
    BELIEVES_MOUNTS("metadata.catalogue.StampTable", "&& Tallies.isOf(tally, age)", ""),
    TAKES_EMPTY_SOURCE("metadata.server.sets.ObjectSettling", "|| state.hasResidue()", ""),
    TAKES_NARROW_SOURCE(
        "metadata.server.sets.ObjectSettling", ".thenComparingLong(this::coveredResidues)", "");

    private final String type;
    private final String piece;
    private final String replacement;

    Mutant(String type, String piece, String replacement) {
      this.type = type;
      this.piece = piece;
      this.replacement = replacement;
    }
  }

  private static void play(Mutant mutant, ForgetfulDiskTest scenes) {
    switch (mutant) {
      case IGNORES_TALLY -> scenes.forgottenWritesAndFilesComeBack(Outage.ALONE);
      case POST_OP_TELLS_NOTHING -> scenes.forgottenWritesAndFilesComeBack(Outage.ALL_MACHINES);
      case LEADER_TELLS_NOTHING -> scenes.forgottenObjectOfASnapshotComesBack(Outage.ALL_MACHINES);
      case HEAL_CLEARS_FIRST -> scenes.forgottenHealIsRepeated(/* logIsSlow= */ true);
      case HEAL_ENDS_FIRST -> scenes.forgottenEndOfAFullHealIsRepeated();
      case COUNTS_UNJUDGED -> scenes.runsThatTheLogHasNotJudgedDoNotCatchUp();
      case TAKES_LATE_ANSWER -> scenes.answerOfTheFormerRunConfirmsNoDeletion();
      case CLEARS_AFTER_LATE_TALLY -> scenes.tallyOfTheFormerRunClearsNoMark();
      case BELIEVES_MOUNTS -> scenes.mountCannotMakeADiskAnOldCopy();
      case TAKES_EMPTY_SOURCE -> scenes.onlyDirtyCopyIsNoSourceIfItForgotAllItsBytes();
      case TAKES_NARROW_SOURCE -> scenes.copyIsNoSourceIfItForgotThatItsMarkHasWidened(0);
    }
  }

  @ParameterizedTest
  @EnumSource
  void isCaught(Mutant mutant) {
    String failure =
        Patch.of("io.lockstep." + mutant.type, mutant.piece, mutant.replacement)
            .assertCaughtBy(() -> play(mutant, new ForgetfulDiskTest()));

    System.out.println(mutant + ": " + failure.replaceAll("[\\s\\x00]+", " "));
  }
}
