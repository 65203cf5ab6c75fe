package io.lockstep.lockd.posix;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.patch.Patch;
import java.util.HashMap;
import java.util.Map;
import java.util.TreeMap;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Tests the file lock table with random steps against {@link FileLockModel}. The test must also
 * notice each rule if its decision is reversed.
 */
class FileLockFuzzTest {
  private static final int SEEDS = Integer.getInteger("seeds", 8);
  private static final int STEPS = 600;
  private static final int MUTANT_SEEDS_MAX = 50;

  private static final Map<String, Patch> MUTANTS =
      new TreeMap<>(
          Map.of(
              "a holder that may be closing is not waited for",
              Patch.of(
                  FileLockTable.class,
                  "there.setClosing(holder, nowNs + limits.closingNs()); closing.add(place);",
                  ""),
              "a holder that is not closing is waited for like one that is",
              Patch.of(
                  FileLockTable.class,
                  "refuseHopeless(place); forgetIfEmpty(place);",
                  "forgetIfEmpty(place);"),
              "a cut takes the rest of the lock along",
              Patch.of(
                  InodeLocks.class,
                  "new LockedRanges()",
                  """
                  new LockedRanges() {
                    public void clear(long start, long end) {
                      overlapping(start, end).forEach(p -> super.clear(p.start(), p.end()));
                    }
                  }\
                  """),
              "readers do not keep a writer out",
              Patch.of(InodeLocks.class, "if (piece.write() ||", "if (piece.write() &&")
                  .and("|| request.writes()); if (blocks)", "&& request.writes()); if (blocks)"),
              "an interrupted wait stays in the queue",
              Patch.of(
                  FileLockTable.class,
                  "leave(wait); } operations.answer(session, operation, ErrorCode.INTERRUPTED);",
                  "}"),
              "a late duplicate is executed",
              Patch.of(
                  AnsweredOperations.class,
                  "Answered before =",
                  "if (true) return null; Answered before ="),
              "circles wait for ever",
              Patch.of(FileLockTable.class, "&& waits.closesCircle(there, request)", "&& false"),
              "the locks of a dead session stay",
              Patch.of(
                  FileLockTable.class,
                  "forgetRequests(session); takeAway(session, false);",
                  "forgetRequests(session);")));

  @Test
  void tableDoesWhatTheModelDoes() {
    Map<ErrorCode, Integer> outcomes = new HashMap<>();
    long first = Long.getLong("seed", 1);
    for (long seed = first; seed < first + SEEDS; seed++) {
      FileLockWorld world = new FileLockWorld(seed);
      world.run(STEPS);
      world.outcomes().forEach((code, count) -> outcomes.merge(code, count, Integer::sum));
    }
    System.out.println("outcomes: " + new TreeMap<>(outcomes));
    assertThat(outcomes)
        .containsKeys(
            ErrorCode.OK,
            ErrorCode.WOULD_BLOCK,
            ErrorCode.DEADLOCK,
            ErrorCode.INTERRUPTED,
            ErrorCode.BAD_HANDLE,
            ErrorCode.ANSWERED_BEFORE);
  }

  @Test
  @Tag("long")
  void everyMutantIsKilled() {
    MUTANTS.forEach((name, mutant) -> {
      String failure = mutant.call(FileLockFuzzTest::firstFailure);
      assertThat(failure).as(name).isNotEmpty();
      System.out.println(name + ": killed by " + failure.lines().findFirst().orElseThrow());
    });
  }

  /** Empty if all seeds pass. */
  private static String firstFailure() {
    for (long seed = 1; seed <= MUTANT_SEEDS_MAX; seed++) {
      try {
        new FileLockWorld(seed).run(STEPS);
      } catch (RuntimeException | Error killed) {
        return "seed " + seed + "\n" + killed;
      }
    }
    return "";
  }
}
