package io.lockstep.replication.client;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.core.Range;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

/** Tests the requests that a long fallocate becomes. */
class ZeroStepsTest {
  private static final long STEP = ZeroSteps.STEP_BYTES;

  private static List<Range> steps(Range range, Range data) throws Outcome {
    List<Range> steps = new ArrayList<>();
    ZeroSteps.run(
        range,
        new ZeroSteps.Target() {
          @Override
          public long nextData(long offset) throws Outcome {
            if (offset >= data.end()) {
              throw new Outcome(ErrorCode.NO_SUCH_DEVICE_OR_ADDRESS, "");
            }
            return Math.max(offset, data.offset());
          }

          @Override
          public void zero(Range step) {
            steps.add(step);
          }
        });
    return steps;
  }

  @Test
  void stepsCoverAllDataAndSplitNoBlock() throws Outcome {
    assertThat(steps(new Range(5, 2 * STEP + 9), Range.ALL))
        .containsExactly(
            new Range(5, STEP), new Range(STEP, 2 * STEP), new Range(2 * STEP, 2 * STEP + 9));
  }

  @Test
  void holesCostOnlyTheStepThatReachesTheEnd() throws Outcome {
    Range data = new Range(7 * STEP, 8 * STEP);
    assertThat(steps(new Range(0, 1L << 40), data))
        .containsExactly(data, new Range((1L << 40) - 1, 1L << 40));
  }
}
