package io.lockstep.storage.server.disk;

import static java.util.concurrent.TimeUnit.MILLISECONDS;
import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.ManualAgent;
import io.lockstep.core.patch.Patch;
import org.junit.jupiter.api.Test;

/** A disk that makes even RWF_NOWAIT wait takes under a tenth of the event loops' time (P49). */
class AgentBorrowingTest {
  @Test
  void aSlowLoanIsTheLastForTenTimesItsLength() {
    borrowSlowly();
    Patch.of(AgentBorrowing.class, "PAUSE_FACTOR * (nowNs - beginNs)", "0")
        .assertCaughtBy(AgentBorrowingTest::borrowSlowly);
  }

  private static void borrowSlowly() {
    ManualAgent agent =
        new ManualAgent() {
          @Override
          public boolean tryRunHere(Runnable task) {
            task.run();
            return true;
          }
        };
    AgentBorrowing loans = new AgentBorrowing(agent);
    assertThat(loans.tryRunHere(() -> agent.pass(MILLISECONDS.toNanos(2)))).isTrue();
    assertThat(loans.tryRunHere(() -> agent.pass(MILLISECONDS.toNanos(4)))).isTrue();
    agent.pass(MILLISECONDS.toNanos(39));
    assertThat(loans.tryRunHere(() -> {})).isFalse();
    agent.pass(MILLISECONDS.toNanos(1));
    assertThat(loans.tryRunHere(() -> {})).isTrue();
  }
}
