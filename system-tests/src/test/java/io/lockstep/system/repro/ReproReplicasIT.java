package io.lockstep.system.repro;

import static io.lockstep.core.Need.FUSE;
import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Needs;
import io.lockstep.system.rig.TestCluster;
import io.lockstep.system.rig.TestCluster.Said;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import tools.jackson.databind.JsonNode;

/**
 * The reproductions of Longhorn's issues 9953 and 9942, as a user runs them. The crash loop and
 * Longhorn's variants run in {@code verify --soak}; VerifyInterleavingsTest and RegistryMutantTest
 * have the same mutants.
 */
@Tag("long")
@Needs(FUSE)
class ReproReplicasIT {
  private static final int ROUNDS = Integer.getInteger("crash.rounds", 1);
  private static final Duration TIMEOUT = Duration.ofMinutes(5).plusSeconds(15L * ROUNDS);

  private static JsonNode repro(int exitCode, String... words) throws Exception {
    List<String> all = new ArrayList<>(List.of("repro"));
    all.addAll(List.of(words));
    all.add("--output=json");
    Said said = TestCluster.run(Map.of(), all, TIMEOUT);
    System.out.println(said.out());
    assertThat(said.exitCode()).as(said.out() + said.err()).isEqualTo(exitCode);
    return said.json();
  }

  @Test
  void checkTakesAwayNoReplicaThatIsBeingCreated() throws Exception {
    JsonNode report = repro(0, "create-verify", "--seconds=3", "--threads=4");
    assertThat(report.path("overlapped").asLong()).as("the case in question").isPositive();
    assertThat(report.path("lost").asLong()).isZero();
  }

  @Test
  @Tag("soak")
  void volumesComeBackAfterEveryCrash() throws Exception {
    // With fewer rounds than moments of a crash, the command says INCONCLUSIVE.
    JsonNode report = repro(ROUNDS < 5 ? 1 : 0, "crash-loop", "--rounds=" + ROUNDS);
    assertThat(report.path("problem").asString()).isEmpty();
    assertThat(report.path("rounds")).hasSize(ROUNDS);
    assertThat(report.path("wrong")).isEmpty();
  }

  @Test
  @Tag("soak")
  void longhornBeforeItsFixTakesAwayReplicasInUse() throws Exception {
    JsonNode report = repro(1, "create-verify", "--variant=longhorn-before");
    assertThat(report.path("lost").asLong()).isPositive();
  }

  @Test
  @Tag("soak")
  void longhornBeforeItsFixNeverComesBack() throws Exception {
    JsonNode report = repro(1, "crash-loop", "--variant=longhorn-before");
    assertThat(report.path("problem").asString())
        .contains("creating it failed", "is there already");
  }
}
