package io.lockstep.simulation.disk;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Outcome;
import io.lockstep.core.patch.Patch;
import io.lockstep.storage.files.BufferPool;
import io.lockstep.storage.rows.InlineLimits;
import io.lockstep.storage.store.GrowingLayer;
import io.lockstep.storage.store.LayerSweep;
import io.lockstep.storage.store.Relocation;
import java.io.IOException;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Moves blocks beside writes, shared ranges, sweeps, full disks and crashes (I12). {@code
 * -Dlayers.seeds=N} runs N times as many seeds in the soak.
 */
class RelocationFuzzTest {
  private static final int SEEDS = 300 * Integer.getInteger("layers.seeds", 1);
  private static final int FEW_SEEDS = 40;
  private static final int MUTANT_SEEDS_MAX = 20_000;

  /** Returns the number of relocations. */
  private static int run(long first, int seeds) {
    BufferPool buffers = new BufferPool();
    SimLayerRules rules = new SimLayerRules(0, InlineLimits.NO_ROOM, /* compactsEagerly= */ true);
    int relocations = 0;
    for (long seed = first; seed < first + seeds; seed++) {
      try {
        LayerCase run = new LayerCase(seed, rules, buffers).withRelocations();
        run.run(seed * 7 % 600);
        relocations += run.relocations();
      } catch (IOException | Outcome | AssertionError e) {
        throw new AssertionError("seed " + seed + ": " + e, e);
      }
    }
    return relocations;
  }

  @Test
  @Tag("long")
  void noByteChangesInAFewSeeds() {
    assertThat(run(1, FEW_SEEDS)).isPositive();
  }

  @Test
  @Tag("soak")
  void noByteChangesAndAllRoomReturns() {
    assertThat(run(1, SEEDS)).isGreaterThan(SEEDS);
  }

  static Stream<Patch> mutants() {
    return Stream.of(
        Patch.of(LayerSweep.class, "spared |= frozen.remove(layers.growing());", ""),
        Patch.of(GrowingLayer.class, "file.sync(false);", ""),
        Patch.of(
            GrowingLayer.class,
            "DurableFiles.sync(Files.createFile(path()).getParent());",
            "Files.createFile(path());"),
        Patch.of(Relocation.class, "withHead ? group.all : group.frozen", "group.all"),
        Patch.of(Relocation.class, "&& object.backing().unsynced().changes() == changes", ""),
        Patch.of(Relocation.class, "layers.db().sync();", ""),
        Patch.of(Relocation.class, "from[index] = BlockMap.HOLE;", ""),
        Patch.of("io.lockstep.storage.store.BlockMap", "&& layers[i] == from[i]", ""));
  }

  @ParameterizedTest
  @MethodSource("mutants")
  @Tag("long")
  void mutantIsCaught(Patch mutant) {
    assertCaught(mutant, 1);
  }

  /** Few seeds show this one. */
  @Test
  @Tag("long")
  void switchingAnUnsyncedMapIsCaught() {
    assertCaught(Patch.of(Relocation.class, "if (object.isUnsynced()) {", "if (false) {"), 1136);
  }

  private static void assertCaught(Patch mutant, long first) {
    String caught = mutant.assertCaughtBy(() -> run(first, MUTANT_SEEDS_MAX));
    System.out.println(mutant + " is caught by " + caught);
    assertThat(caught).startsWith("seed ");
  }
}
