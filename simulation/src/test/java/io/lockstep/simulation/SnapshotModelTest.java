package io.lockstep.simulation;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Limits;
import io.lockstep.core.patch.Patch;
import io.lockstep.simulation.cluster.Variants;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Test;

class SnapshotModelTest {
  @Test
  void onlyTheModelSeesThatASnapshotKeepsNoSegment() {
    String wanted = "SnapshotOperations.isWanted(namespace, state, inode)";
    Patch mutant =
        Patch.of(
            "io.lockstep.metadata.server.snapshots.ObjectKeeper",
            wanted,
            wanted + " && namespace.fileOf(state, inode) == inode");

    assertThat(problems(true)).isEmpty();
    assertThat(mutant.<String>call(() -> problems(false))).isEmpty();
    assertThat(mutant.<String>call(() -> problems(true)))
        .containsPattern("P16|before its write began");
  }

  private static String problems(boolean modelled) {
    Variants variants = Variants.production().withSegments(Limits.BLOCK_BYTES);
    Simulation simulation =
        new Simulation(1, 150, variants, Set.of(), new Simulation.Shape(1, 1, 2, 1))
            .withSnapshots()
            .withSnapshotModel(modelled);
    List<String> problems = simulation.run(note -> {}).problems();
    assertThat(simulation.snapshots()).isPositive();
    return String.join("\n", problems);
  }
}
