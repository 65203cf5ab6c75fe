package io.lockstep.simulation.cluster;

import io.lockstep.core.patch.Patch;
import java.util.function.Consumer;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Each rule of cuts (P26) is needed by a scene of {@link SegmentTruncationsTest}. */
@Tag("long")
class TruncationMutantsTest {
  enum Mutant {
    NEVER_CUTS("replication.segments.Reshape", "earlier < SegmentTruncations.MAX", "false"),
    LABEL_LACKS_CUTS("replication.segments.Reshape", ".addAllCuts(former.getCutsList())", ""),
    REST_STAYS("metadata.server.names.Reaper", "if (!cutting)", "if (false)"),
    JOINS_CUT_SEGMENT("metadata.namespace.FoundObjects", "return discard(item);", ""),
    KEEPS_CUT_SEGMENT_OF_BACKUP(
        "metadata.namespace.FoundObjects",
        "coveredBy(file.id(), cuts,",
        "coveredBy(file.id(), List.of(),"),
    REST_CUTS_LATER_SEGMENTS(
        "metadata.namespace.SegmentTruncation",
        "rest.getNext(), 0",
        "rest.getNext(), change.rows().nextInode()"),
    CUT_MISSES_NEW_INODES(
        "metadata.namespace.SegmentTruncation", "Math.max(below, entry.inode() + 1)", "belowInode");

    private final String type;
    private final String piece;
    private final String replacement;

    Mutant(String type, String piece, String replacement) {
      this.type = type;
      this.piece = piece;
      this.replacement = replacement;
    }
  }

  private static Consumer<SegmentTruncationsTest> scene(Mutant mutant) {
    return switch (mutant) {
      case NEVER_CUTS -> SegmentTruncationsTest::stepsOfATruncationDoNotGrowWithItsSegments;
      case LABEL_LACKS_CUTS, JOINS_CUT_SEGMENT ->
          test -> test.restoreTellsCutSegmentsFromLaterOnes(0);
      case REST_STAYS -> SegmentTruncationsTest::restIsFreedWithoutItsMountAndByTheNextLeader;
      case KEEPS_CUT_SEGMENT_OF_BACKUP -> test -> test.restoreTellsCutSegmentsFromLaterOnes(1);
      case REST_CUTS_LATER_SEGMENTS ->
          SegmentTruncationsTest::restoredMasterDropsItsRestBeforeItHearsOfLaterSegments;
      case CUT_MISSES_NEW_INODES -> SegmentTruncationsTest::restOfARevertedFileStaysCut;
    };
  }

  @ParameterizedTest
  @EnumSource
  void isCaught(Mutant mutant) {
    String failure =
        Patch.of("io.lockstep." + mutant.type, mutant.piece, mutant.replacement)
            .assertCaughtBy(() -> {
              try (SegmentTruncationsTest test = new SegmentTruncationsTest()) {
                scene(mutant).accept(test);
              }
            });
    System.out.println(mutant + ": " + failure.replaceAll("\\s+", " "));
  }
}
