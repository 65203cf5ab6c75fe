package io.lockstep.system.repro;

import static io.lockstep.core.Need.FUSE;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Await;
import io.lockstep.core.Needs;
import io.lockstep.core.Promises;
import io.lockstep.fs.fuse.MountTable;
import io.lockstep.system.rig.TestCluster;
import io.lockstep.system.rig.TestCluster.Said;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import tools.jackson.databind.JsonNode;

/**
 * The reproduction of OpenZFS's issue 17138, as a user runs it. The gate has the same mutant on
 * real mounts in MountEndsIT.
 */
@Tag("soak")
@Needs(FUSE)
class ReproMountStormIT {
  private static JsonNode repro(String variant, int exitCode, String... size) throws Exception {
    List<String> words = new ArrayList<>(List.of("repro", "mount-storm", "--output=json"));
    words.add("--variant=" + variant);
    words.add("--minutes=" + System.getProperty("storm.minutes", "0.1"));
    words.addAll(List.of(size));
    Said said = TestCluster.run(Map.of(), words);
    System.out.println(said.out());
    assertThat(said.exitCode()).as(said.out() + said.err()).isEqualTo(exitCode);
    return said.json();
  }

  @Test
  void smallStormLeavesNothing() throws Exception {
    assertThat(repro("lockstep", 0, "--mounts=3", "--threads=8").path("races").asLong())
        .isPositive();
  }

  @Test
  void everyMountOfOursComesBack() throws Exception {
    assertThat(repro("lockstep", 0).path("races").asLong()).isPositive();
  }

  @Test
  void mountOfZfsWaitsForTheOneBeforeIt() throws Exception {
    assertThat(repro("zfs-before", 1).path("violation").asString()).contains("has no user left");
  }

  @Test
  void signalLeavesNothing(@TempDir Path runs) throws Exception {
    ProcessBuilder builder =
        new ProcessBuilder(
            TestCluster.launcher().toString(), "repro", "mount-storm", "--mounts=2", "--threads=4");
    builder.environment().put("LOCKSTEP_RUNS", runs.toString());
    Process storm = builder.start();
    try {
      Await.until(
          "both volumes are mounted",
          () ->
              MountTable.read().rows().stream()
                      .filter(row -> row.directory().startsWith(runs + "/"))
                      .count()
                  == 2);
      List<ProcessHandle> children = storm.children().toList();
      storm.toHandle().destroy();
      Promises.within(
          "the storm ends", 60_000, Await.until("the storm ends", () -> !storm.isAlive()));
      assertThat(storm.inputReader(UTF_8).readLine()).startsWith("INCONCLUSIVE: interrupted");
      assertThat(children).isNotEmpty().noneMatch(ProcessHandle::isAlive);
      assertThat(runs).isEmptyDirectory();
    } finally {
      storm.destroy();
    }
  }
}
