package io.lockstep.simulation.cluster;

import io.lockstep.core.patch.Patch;

/** A scene that builds its own cluster, and fails if the product behaves wrongly. */
interface ScriptedScene extends Patch.Scenario {
  @Override
  void run();

  /**
   * A row for a table of mutants: this scene must fail with that {@link Patch}.
   *
   * @param type the patched class, without {@code io.lockstep.}
   */
  default Mutant catches(String name, String type, String piece, String replacement) {
    return new Mutant(name, this, type, piece, replacement);
  }

  record Mutant(String name, ScriptedScene scene, String type, String piece, String replacement) {
    void assertCaught() {
      Patch.of("io.lockstep." + type, piece, replacement).assertCaughtBy(scene);
    }

    @Override
    public String toString() {
      return name;
    }
  }
}
