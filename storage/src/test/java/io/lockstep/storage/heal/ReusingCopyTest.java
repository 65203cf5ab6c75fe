package io.lockstep.storage.heal;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Token;
import io.lockstep.storage.marks.Regions;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.Test;

class ReusingCopyTest {
  @Test
  void staleCopyReuses() {
    assertThat(firstStep(Map.of(1, 7L, 2, 7L))).isInstanceOf(HealEffect.Reuse.class);
  }

  @Test
  void copyThatMayBeTheLastGoodOneTakesNoUncomparedBlocks() {
    assertThat(firstStep(Map.of(2, 7L))).isInstanceOf(HealEffect.Compare.class);
  }

  private static HealEffect firstStep(Map<Integer, Long> pendingVersions) {
    ObjectRepair repair = new ObjectRepair(9, 1, List.of(1, 2), pendingVersions, null, null);
    repair.reuseFirst();
    repair.onStat(ErrorCode.OK, new SourceState(true, false, 1 << 20, Token.NONE, Set.of()));
    return repair.onBegun(ErrorCode.OK, Regions.ALL);
  }
}
