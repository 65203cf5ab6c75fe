package io.lockstep.storage.repair;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.lockstep.core.Combinations;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

class RepairTableTest {
  private static final RepairTable TABLE = RepairTable.PRODUCTION;

  @ParameterizedTest
  @EnumSource
  void eachCombinationHasExactlyOneRow(Question question) {
    Combinations.assertEachHasOneRow(TABLE.tables.get(question));
  }

  @Test
  void impossibleCombinationIsABug() {
    assertThatThrownBy(() ->
            TABLE.ask(
                Question.HAS_RIGHT,
                Repair.Step.KEEP,
                Repair.Kind.HEAL,
                Columns.Owner.NOBODY,
                false,
                false))
        .hasMessageContaining("IMPOSSIBLE");
  }

  @Test
  void valuesInTheWrongOrderAreABug() {
    assertThatThrownBy(() -> TABLE.ask(Question.RESETS, true, Columns.Cause.SEAL))
        .hasMessageContaining("answers []");
  }

  @Test
  void changedRowLeavesProductionAlone() {
    RepairTable changed = TABLE.with(Question.RESETS, "seal yes NO");
    assertThat(changed.ask(Question.RESETS, Columns.Cause.SEAL, true)).isEqualTo(Verdict.NO);
    assertThat(TABLE.ask(Question.RESETS, Columns.Cause.SEAL, true)).isEqualTo(Verdict.RESET);
  }

  @Test
  void mistypedRowIsRefused() {
    assertThatThrownBy(() -> TABLE.with(Question.RESETS, "seal * NO"))
        .hasMessageContaining("has no row");
    assertThatThrownBy(() -> TABLE.with(Question.RESETS, "seel yes NO"))
        .hasMessageContaining("[seel]");
  }
}
