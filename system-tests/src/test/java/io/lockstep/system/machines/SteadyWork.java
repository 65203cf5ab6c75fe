package io.lockstep.system.machines;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.system.rig.Machines;
import io.lockstep.system.rig.TestCluster;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.ObjectMapper;

/**
 * The programs of {@code steady-work.py} on machine 1 or 2. They end with their machine at the
 * latest.
 */
record SteadyWork(Process process) {
  static SteadyWork start(
      Machines machines, String name, int machine, double pauseSeconds, String programs)
      throws Exception {
    List<String> words = new ArrayList<>(machines.on(machine));
    Stream.of(
            "python3",
            TestCluster.launcher()
                .resolveSibling("system-tests/src/test/resources/programs/steady-work.py"),
            machines.home(machine, "demo").resolve(name),
            machines.home(3 - machine, "demo").resolve(name),
            machines.home(machine, name),
            pauseSeconds)
        .forEach(word -> words.add(word.toString()));
    words.addAll(List.of(programs.split(" ")));
    SteadyWork work =
        new SteadyWork(
            new ProcessBuilder(words).redirectError(ProcessBuilder.Redirect.INHERIT).start());
    assertThat(failed(work.step())).isEmpty();
    return work;
  }

  /** Waits until each program has begun and finished a new step. */
  JsonNode step() throws IOException {
    beginStep();
    return report();
  }

  void beginStep() throws IOException {
    process.outputWriter().append('\n').flush();
  }

  /** Ends the programs, and checks their files through the other mount. */
  JsonNode check() throws IOException {
    process.outputWriter().close();
    JsonNode report = report();
    System.out.println("checked: " + report);
    return report;
  }

  JsonNode report() throws IOException {
    String line = process.inputReader().readLine();
    assertThat(line).as("the report of the programs").isNotNull();
    return new ObjectMapper().readTree(line);
  }

  static List<String> failed(JsonNode report) {
    return report.path("errors").propertyStream().map(Map.Entry::getKey).toList();
  }
}
