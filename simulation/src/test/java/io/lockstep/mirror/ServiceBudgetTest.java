package io.lockstep.mirror;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import org.junit.jupiter.api.Test;

class ServiceBudgetTest {
  private static final long MIB = 1 << 20;

  private final ServiceBudget budget = new ServiceBudget();

  private void among(int volumes, ServiceBudget.Work work) throws Outcome {
    budget.use(volumes == 1 ? work : () -> among(volumes - 1, work));
  }

  private void assertShare(int tasks, long sizeBytes) {
    assertThat(budget.allows(tasks, sizeBytes)).isTrue();
    assertThat(budget.allows(tasks + 1, sizeBytes)).isFalse();
    assertThat(budget.allows(tasks, sizeBytes + 1)).isFalse();
  }

  @Test
  void volumesThatCopyAtOnceShareEvenly() throws Outcome {
    among(1, () -> assertShare(64, 32 * MIB));
    among(16, () -> assertShare(16, 2 * MIB));
  }

  @Test
  void failedRoundGivesItsShareBack() throws Outcome {
    ServiceBudget.Work fails =
        () -> {
          throw new Outcome(ErrorCode.TIMED_OUT, "no link");
        };
    assertThatThrownBy(() -> among(3, fails)).isInstanceOf(Outcome.class);

    among(1, () -> assertShare(64, 32 * MIB));
  }
}
