package io.lockstep.system.repro;

import static io.lockstep.core.Need.FUSE;
import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Needs;
import io.lockstep.system.rig.TestCluster;
import io.lockstep.system.rig.TestCluster.Said;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import tools.jackson.databind.JsonNode;

/**
 * Tests the reproduction of GlusterFS's issue 4425 as a user runs it, each variant on a cluster of
 * its own. In the gate, LeaseHolderIT looks for stale leases after such a load.
 */
@Tag("soak")
@Needs(FUSE)
class ReproEagerLockIT {
  private static Said repro(String variant) throws Exception {
    Said said =
        TestCluster.run(
            Map.of(),
            List.of(
                "repro",
                "eager-lock",
                "--variant=" + variant,
                "--seconds=4",
                "--delay=wake=5..30",
                "--output=json"));
    System.out.println(said.out());
    return said;
  }

  /** This variant has the bug. In the gate, EagerLockExplorerTest has the same mutant. */
  @Test
  void afrBeforeItsFixLeavesALockThatBlocksAThirdMount() throws Exception {
    Said said = repro("afr-before");
    assertThat(said.exitCode()).as(said.err()).isEqualTo(1);
    JsonNode report = said.json();
    assertThat(report.path("violations").asLong()).isPositive();
    assertThat(report.path("first").asString()).startsWith("I2: held without owners");
    assertThat(report.path("stale")).isNotEmpty();
    assertThat(report.path("thirdMountMs").asLong()).isEqualTo(-1);
  }

  @Test
  void oursLeavesNone() throws Exception {
    Said said = repro("lockstep");
    assertThat(said.exitCode()).as(said.out() + said.err()).isZero();
    JsonNode report = said.json();
    assertThat(report.path("races").asLong()).as("the case in question").isPositive();
    assertThat(report.path("violations").asLong()).isZero();
    assertThat(report.path("stale")).isEmpty();
    assertThat(report.path("load").path("bad").asLong()).isZero();
  }
}
