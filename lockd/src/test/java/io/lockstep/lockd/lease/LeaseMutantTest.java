package io.lockstep.lockd.lease;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.patch.Patch;
import java.util.Map;
import java.util.TreeMap;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests that the fuzz test notices each rule of the lease table if its decision is reversed. */
@Tag("long")
class LeaseMutantTest {
  private static final int SEEDS_MAX = 200;
  private static final int STEPS = 3_000;

  private static final Map<String, Patch> MUTANTS =
      new TreeMap<>(
          Map.of(
              "P1: grants after an unclean end without settling",
              Patch.of(
                  InodeLeases.class, "mode == LeaseMode.EXCLUSIVE && !clean && set != 0", "false"),
              "P4: grants an id that has ended",
              Patch.of(
                  InodeLeases.class, "lease <= book.lastEnded(asked.session(), inode)", "false"),
              "P5: grants in grace",
              Patch.of(
                  LeaseTable.class, "setGranting(next == TermPhase.SERVING)", "setGranting(true)"),
              "P5: grants to an ended session",
              Patch.of(
                  LeaseTable.class, "return !openSessions.contains(session);", "return false;"),
              "clear: grants before the holder knows",
              Patch.of(
                  InodeLeases.class, "!untold.isEmpty() || isBlocked(waiter)", "isBlocked(waiter)"),
              "I1: grants to a reader beside a writer",
              Patch.of(
                  InodeLeases.class,
                  "if (held.session == waiter.session)",
                  """
                  if (waiter.mode != LeaseMode.EXCLUSIVE) return false;
                  if (held.session == waiter.session)\
                  """),
              "snapshot: grants to a writer while frozen",
              Patch.of(
                  InodeLeases.class, "return book.cuts.isFrozen(writer.set);", "return false;"),
              "snapshot: frozen before files are settled",
              Patch.of(InodeLeases.class, "isWrittenInFrozen() || settling", "isWrittenInFrozen()"),
              "snapshot: takes a reclaimed lease as proof that the bytes are kept",
              Patch.of(
                  InodeLeases.class,
                  "hold(lease, item.token(), nowNs);",
                  "hold(lease, item.token(), nowNs); if (lease.mode == LeaseMode.EXCLUSIVE && item.set() != 0) keeping.onGranted(item.set());"),
              "snapshot: grants before the bytes are kept",
              Patch.of(PreserveBeforeWrite.class, "inode < newest && kept < newest", "false")));

  @Test
  void everyMutantIsKilled() {
    MUTANTS.forEach((name, mutant) -> {
      String failure = mutant.call(LeaseMutantTest::firstFailure);
      assertThat(failure).as(name).isNotEmpty();
      System.out.println(name + ": killed by " + failure.lines().findFirst().orElseThrow());
    });
  }

  /** Empty if all seeds pass. */
  private static String firstFailure() {
    for (long seed = 1; seed <= SEEDS_MAX; seed++) {
      try {
        new LeaseWorld(seed).run(STEPS);
      } catch (RuntimeException | Error killed) {
        return "seed " + seed + "\n" + killed;
      }
    }
    return "";
  }
}
