package io.lockstep.core;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.stream.Stream;

/** Tries all inputs of a {@link DecisionTable}. Immutable. */
public final class Combinations {
  private Combinations() {}

  public static void assertEachHasOneRow(DecisionTable<?> table) {
    Stream<List<Object>> combinations = Stream.of(List.of());
    for (Object[] column : table.columns()) {
      combinations =
          combinations.flatMap(left ->
              Stream.of(column)
                  .map(value -> Stream.concat(left.stream(), Stream.of(value)).toList()));
    }
    assertThat(combinations)
        .isNotEmpty()
        .allSatisfy(values ->
            assertThat(table.rows().stream().filter(row -> row.matches(values.toArray())).count())
                .as("rows for %s", values)
                .isOne());
  }
}
