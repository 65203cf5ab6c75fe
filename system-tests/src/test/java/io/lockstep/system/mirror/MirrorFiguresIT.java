package io.lockstep.system.mirror;

import static io.lockstep.core.Need.FUSE;
import static io.lockstep.core.Need.ROOT;
import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Needs;
import io.lockstep.system.rig.TestCluster;
import io.lockstep.system.rig.TestCluster.Said;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Runs {@code tools/bench/mirror}, which prints its rates, and fails if a count is too high. */
@Tag("soak")
@Needs({ROOT, FUSE})
class MirrorFiguresIT {
  private static final int MINUTES_MAX = 28;

  @Test
  @Timeout(value = MINUTES_MAX + 1, unit = TimeUnit.MINUTES)
  void slowLinkCarriesOnlyWhatHasChanged() throws Exception {
    String script = TestCluster.launcher().resolveSibling("tools/bench/mirror").toString();
    String directory = TestCluster.runDirectory("mirror-figures").toString();

    Said said =
        TestCluster.runProgram(
            Map.of(), List.of(script, "--dir", directory), Duration.ofMinutes(MINUTES_MAX));

    System.out.print(said.out());
    assertThat(said.exitCode()).as(said.out() + said.err()).isZero();
  }
}
