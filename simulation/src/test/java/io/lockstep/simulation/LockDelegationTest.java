package io.lockstep.simulation;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.fs.locks.LockDelegationRules;
import io.lockstep.simulation.cluster.Variants;
import io.lockstep.simulation.faults.Fault;
import io.lockstep.wire.message.Request;
import java.util.EnumSet;
import java.util.List;
import java.util.Set;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Simulates mounts that ask for the delegation of file locks with every operation (P21). */
@Tag("long")
class LockDelegationTest {
  private static final LockDelegationRules GREEDY =
      new LockDelegationRules() {
        @Override
        protected int operationsToAsk() {
          return 1;
        }

        @Override
        protected long pauseNs() {
          return 0;
        }
      };

  private int reportedLocks;

  @Test
  void locksHoldUnderFaults() {
    int seeds = Integer.getInteger("locks.seeds", 1);
    for (int seed = 1; seed <= seeds || (reportedLocks == 0 && seed <= 20); seed++) {
      assertThat(problems(seed, Tamper.sends("mount", this::count), Fault.usual()))
          .as("seed " + seed)
          .isEmpty();
    }
    System.out.println("locks reported with delegations: " + reportedLocks);
    assertThat(reportedLocks).isPositive();
  }

  @Test
  void returningADelegationWithoutItsLocksIsCaught() {
    assertThat(IntStream.rangeClosed(1, 20).anyMatch(LockDelegationTest::showsTwoHolders)).isTrue();
  }

  private static boolean showsTwoHolders(int seed) {
    Variants mutant = Tamper.sends("mount", LockDelegationTest::withoutLocks);
    return problems(seed, mutant, EnumSet.noneOf(Fault.class)).stream()
        .anyMatch(problem -> problem.contains("held it exclusively"));
  }

  private Request count(Request request) {
    if (request.getReclaimLocks().hasReturned()) {
      reportedLocks += request.getReclaimLocks().getLocksCount();
    }
    return request;
  }

  private static Request withoutLocks(Request request) {
    return request.getReclaimLocks().hasReturned()
        ? request.toBuilder()
            .setReclaimLocks(request.getReclaimLocks().toBuilder().clearLocks())
            .build()
        : request;
  }

  private static List<String> problems(int seed, Variants variants, Set<Fault> faults) {
    return new Simulation(seed, 400, variants.with(GREEDY), faults).run(note -> {}).problems();
  }
}
