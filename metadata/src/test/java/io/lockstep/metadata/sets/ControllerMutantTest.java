package io.lockstep.metadata.sets;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.patch.Patch;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Tests that the scenarios notice each rule of {@link ControllerRules} if its decision is reversed.
 */
class ControllerMutantTest {
  private static final Path SCENARIOS = Path.of("src/test/resources/scenarios/controller");

  private static final Map<String, ControllerRules> MUTANTS =
      new TreeMap<>(
          Map.of(
              "P3: a new run of a member stays in step",
              new ControllerRules() {
                @Override
                protected boolean isOutOfStep(boolean restarted) {
                  return false;
                }
              },
              "P8: any report condemns a member",
              new ControllerRules() {
                @Override
                protected boolean mayCondemn(int readersLeft, int minReplicas, boolean heard) {
                  return readersLeft >= 1;
                }
              },
              "P9: no barrier before heal",
              new ControllerRules() {
                @Override
                protected boolean isBarrierUp(boolean allAdopted) {
                  return true;
                }
              },
              "P9: in step with pending marks left",
              new ControllerRules() {
                @Override
                protected boolean isHealed(boolean noPendingMarkLeft) {
                  return true;
                }
              }));

  @Test
  void everyMutantIsKilled() throws IOException {
    List<String> survivors = new ArrayList<>();
    for (Map.Entry<String, ControllerRules> mutant : MUTANTS.entrySet()) {
      int kills = 0;
      for (String name : ReplicaSetControllerTest.scenarios()) {
        kills += differs(Files.readString(SCENARIOS.resolve(name)), mutant.getValue()) ? 1 : 0;
      }
      System.out.println(mutant.getKey() + ": noticed by " + kills + " scenarios");
      if (kills == 0) {
        survivors.add(mutant.getKey());
      }
    }
    assertThat(survivors).isEmpty();
  }

  @Test
  @Tag("long")
  void leavingASetToSilentMembersIsCaught() throws IOException {
    String script = Files.readString(SCENARIOS.resolve("report-while-the-others-are-silent.txt"));
    Patch mutant = Patch.of(ReplicaSetController.class, "lonely && !begins", "false");
    assertThat(mutant.<String>call(() -> ControllerScript.run(script)))
        .isNotEqualTo(ControllerScript.run(script));
  }

  private static boolean differs(String script, ControllerRules rules) {
    try {
      return !ControllerScript.run(script, rules).equals(ControllerScript.run(script));
    } catch (RuntimeException | Error broken) {
      return true;
    }
  }
}
