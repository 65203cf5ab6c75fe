package io.lockstep.tools.it;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.lockstep.tools.it.TestCluster.Said;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * The reproduction of OpenZFS's issue 17138, as a user runs it. The gate has the same mutant on
 * real mounts in MountEndsIT.
 */
@Tag("soak")
class ReproMountStormIT {
  private static JsonNode repro(String variant, int exitCode) throws Exception {
    String minutes = "--minutes=" + System.getProperty("storm.minutes", "0.1");
    Said said =
        TestCluster.run(
            Map.of(),
            List.of("repro", "mount-storm", "--variant=" + variant, minutes, "--output=json"));
    System.out.println(said.out());
    assertThat(said.exitCode()).as(said.out() + said.err()).isEqualTo(exitCode);
    return said.json();
  }

  @Test
  void everyMountOfOursComesBack() throws Exception {
    assertThat(repro("lockstep", 0).path("races").asLong()).isPositive();
  }

  @Test
  void mountOfZfsWaitsForTheOneBeforeIt() throws Exception {
    assertThat(repro("zfs-before", 1).path("violation").asText()).contains("has no user left");
  }
}
