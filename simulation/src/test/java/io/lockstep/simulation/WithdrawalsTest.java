package io.lockstep.simulation;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

class WithdrawalsTest {
  private final Withdrawals sums = new Withdrawals();

  @Test
  void eachReasonHasItsCountAndItsShareOfTheSeeds() {
    sums.add(Workload.AGED_FILE, Map.of("a block", 3, "a disk", 1));
    sums.add(Workload.AGED_FILE, Map.of("a block", 2));
    sums.add(Workload.AGED_FILE, Map.of());
    sums.add(Workload.TREES, Map.of("a disk", 2));

    assertThat(sums.toString().lines())
        .containsExactly(
            "promises that checkers have withdrawn:",
            "  5 in 2 of 3 seeds of AGED_FILE: a block",
            "  3 in 2 of 4 seeds: a disk");
  }

  @Test
  void seedsThatWereJudgedInFullSaySo() {
    sums.add(Workload.TREES, Map.of());

    assertThat(sums).hasToString("promises that checkers have withdrawn: none");
  }

  @Test
  @Tag("long")
  void resultOfASeedHasWhatItsCheckersHaveWithdrawn() {
    long seed = Seeds.of(Workload.AGED_FILE).and(Recipe::hasShippedSettings).firstSeed();

    assertThat(Seeds.assertPasses(seed).withdrawals())
        .containsEntry("the checksums at rest, since disks flip bits", 1);
  }
}
