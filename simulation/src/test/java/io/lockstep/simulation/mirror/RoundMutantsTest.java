package io.lockstep.simulation.mirror;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.patch.Patch;
import java.util.function.Consumer;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Wrong rules of rounds (P51), and the test that catches each. */
@Tag("long")
class RoundMutantsTest {
  private static Patch patch(String type, String piece, String replacement) {
    return Patch.of("io.lockstep.mirror." + type, piece, replacement);
  }

  /** Random seeds find these. */
  enum Fuzzed {
    KEEPS_FLAGS("TreeWriter", "if (vfs.attributes(inode).getFlags() != 0)", "if (false)"),
    FORGETS_FLAGS_OF_LINKS("StagingArea", "words.length == 2 &&", "false &&"),
    SPLITS_LINKS("Round", "wanted.getNlink() == 1", "true"),
    MISSES_HOLES("FileCopy", "punch(hole);", ""),
    KEEPS_SURPLUS("Round", "if (!staging.contains(entry.getInode()))", "if (false)"),
    KEEPS_XATTRS("TreeWriter", "vfs.removeXattr(ROOT, inode, each.getKey());", "");

    final String type;
    final String piece;
    final String replacement;

    Fuzzed(String type, String piece, String replacement) {
      this.type = type;
      this.piece = piece;
      this.replacement = replacement;
    }
  }

  @ParameterizedTest
  @EnumSource
  @Tag("soak")
  @Timeout(600)
  void seedsFindIt(Fuzzed mutant) {
    String found =
        patch(mutant.type, mutant.piece, mutant.replacement)
            .assertCaughtBy(() -> {
              for (long seed = 101; seed <= 140; seed++) {
                MirrorFuzzTest.play(seed, MirrorFuzzTest.Crashes.NEVER, 8);
              }
            });
    System.out.println(mutant + ": " + found);
  }

  private static void scene(Consumer<MirrorScenesTest> scene) {
    MirrorScenesTest test = new MirrorScenesTest();
    try {
      scene.accept(test);
    } finally {
      test.close();
    }
  }

  private static void cost(Consumer<MirrorCostsTest> scene) {
    MirrorCostsTest test = new MirrorCostsTest();
    try {
      scene.accept(test);
    } finally {
      test.close();
    }
  }

  @Test
  void positionIsLoggedWithoutASync() {
    assertThat(
            patch("Rounds", "sites.mirror().vfs().syncFilesystem();", "")
                .assertCaughtBy(
                    () -> scene(MirrorScenesTest::positionPassesNoBytesThatAPowerCutLoses)))
        .contains("P51 pair");
  }

  @Test
  @Tag("soak")
  void positionPassesRunningTasks() {
    assertThat(
            patch(
                    "WalkCheckpoints",
                    "tasks.finish();",
                    "if (position.getOffset() == 0) tasks.finish();")
                .assertCaughtBy(
                    () -> scene(MirrorScenesTest::positionPassesNoBytesThatAPowerCutLoses)))
        .contains("P51 pair");
  }

  @Test
  void renumberedFileIsSentAsAWhole() {
    patch(
            "Round",
            "base.source.number(before.getInode())",
            "before.getInode() == after.getInode() ? base.source.number(before.getInode()) : 0")
        .assertCaughtBy(
            () -> cost(MirrorCostsTest::imageThatARevertHasRenumberedCostsOnlyItsChanges));
  }

  @Test
  void checkIgnoresBytes() {
    patch("PairCheck", "if (!differing.isEmpty())", "if (false)")
        .assertCaughtBy(() -> scene(MirrorScenesTest::serviceChecksByItselfAfterADay));
  }
}
