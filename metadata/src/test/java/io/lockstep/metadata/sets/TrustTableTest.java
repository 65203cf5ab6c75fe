package io.lockstep.metadata.sets;

import io.lockstep.core.Combinations;
import org.junit.jupiter.api.Test;

/** What the rows must achieve is checked by {@code simulation.explore.TrustExplorerTest}. */
class TrustTableTest {
  @Test
  void eachCombinationHasExactlyOneRow() {
    Combinations.assertEachHasOneRow(TrustTable.PRODUCTION);
  }
}
