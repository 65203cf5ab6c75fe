package io.lockstep.simulation.disk;

import io.lockstep.core.Outcome;
import io.lockstep.core.patch.Patch;
import io.lockstep.simulation.disk.InlineCase.Crash;
import io.lockstep.simulation.disk.InlineCase.Step;
import java.io.IOException;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Crashes in each way after each disk operation in the life of an inline object (P35). */
class InlineCrashTest {
  private static final List<String> LIVES =
      List.of(
          "BIRTH_AND_WRITE OVERWRITE SYNC APPEND SHRINK SYNC DELETE",
          "BIRTH APPEND DRAFT REPLACE OVERWRITE SYNC",
          "BIRTH OUTGROW SYNC",
          "BIRTH OVERWRITE PUNCH SYNC DELETE",
          "BIRTH DRAFT OVERWRITE SYNC REPLACE SHRINK DRAFT REPLACE SYNC",
          "BIRTH DRAFT OUTGROW REPLACE SYNC",
          "BIRTH DRAFT DELETE REPLACE",
          "BIRTH DRAFT APPEND REPLACE DELETE",
          "BIRTH DRAFT WRITE_OUT_WITH_FAILED_SYNC REPLACE OUTGROW SYNC",
          "BIRTH DRAFT WRITE_OUT_ON_FULL_DISK REPLACE SHRINK SYNC");

  enum Bug {
    DUE_REMOVAL_IS_NOT_SYNCED("InlineObjects", "/* durably= */ true", "false"),
    URGENT_REMOVAL_IS_NOT_SYNCED("ObjectBacking", "/* durably= */ !owner.isDeleted()", "false"),
    START_DOES_NOT_SYNC_A_REMOVAL("InlineRows", "db.sync();", ""),
    CHANGED_ROW_IS_NOT_SYNCED("ObjectSync", "db.sync();", ""),
    BATCH_HAS_TWO_BIRTHS("InlineObjects", "&& object.marks().equals(ObjectMarks.NONE)", ""),
    DRAFT_OUTLIVES_A_CHANGE("InlineBytes", "changes++; draft = null;", "changes++;"),
    DRAFT_OUTLIVES_ITS_FILE("InlineBytes", "draft = null; draft =", "draft ="),
    DRAFT_REUSES_A_FILE("InlineDraft", "Files.deleteIfExists(path);", ""),
    NAME_OF_DRAFT_IS_NOT_SYNCED("InlineDraft", "DurableFiles.sync(path.getParent());", ""),
    URGENT_DRAFT_IS_NOT_SYNCED("ObjectBacking", "draft.sync();", ""),
    DELETION_LEAVES_A_DRAFT("ObjectBacking", "Files.deleteIfExists(path) ||", "");

    private final String type;
    private final String piece;
    private final String replacement;

    Bug(String type, String piece, String replacement) {
      this.type = type;
      this.piece = piece;
      this.replacement = replacement;
    }
  }

  @Test
  @Tag("long")
  void syncedBytesSurviveEachCrash() {
    for (String life : LIVES) {
      List<Step> steps = Stream.of(life.split(" ")).map(Step::valueOf).toList();
      for (Crash crash : Crash.values()) {
        int operations = 0;
        while (run(steps, operations, crash)) {
          operations++;
        }
      }
    }
  }

  @ParameterizedTest
  @EnumSource
  @Tag("long")
  void plantedBugIsCaught(Bug bug) {
    Patch patch = Patch.of("io.lockstep.storage.store." + bug.type, bug.piece, bug.replacement);
    String failure =
        patch.assertCaughtBy(() -> new InlineCrashTest().syncedBytesSurviveEachCrash());
    System.out.println(bug + ": " + failure.lines().findFirst().orElseThrow());
  }

  private static boolean run(List<Step> steps, int operations, Crash crash) {
    try {
      return new InlineCase(100L * steps.size() + operations).run(steps, operations, crash);
    } catch (AssertionError | IOException | Outcome e) {
      throw new AssertionError(
          "%s, %s after %d operations: %s".formatted(steps, crash, operations, e.getMessage()), e);
    }
  }
}
