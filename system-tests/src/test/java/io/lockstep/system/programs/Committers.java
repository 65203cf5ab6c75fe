package io.lockstep.system.programs;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Await;
import io.lockstep.system.rig.FaultCluster;
import io.lockstep.system.rig.TestCluster;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.BiPredicate;
import tools.jackson.core.type.TypeReference;
import tools.jackson.databind.ObjectMapper;

/**
 * The databases of {@code committers.py}, which commit without a pause. They end when this is
 * closed, or with this JVM. Confined to its test.
 */
final class Committers implements AutoCloseable {
  /**
   * What one program has done since its start.
   *
   * @param failed commits that it has not confirmed
   * @param longestMs the longest commit since {@link #mark}, also one that is still under way
   * @param checked confirmed commits that were found on the fresh mount
   * @param wrong what the checks have found
   */
  record Tally(
      int confirmed, int failed, int restarts, long longestMs, int checked, List<String> wrong) {}

  private static final ObjectMapper JSON = new ObjectMapper();
  private static final Duration WAIT_TIME = Duration.ofMinutes(5);

  private final Process process;

  /** Installs the programs in a new {@code directory} in the root of a mount, and starts them. */
  Committers(FaultCluster faults, Path directory, List<String> programs) throws IOException {
    Path top = faults.cluster().top();
    // PostgreSQL does not run as root.
    TestCluster.shell("chmod o+x \"$1\"", top);
    Path script =
        TestCluster.launcher()
            .resolveSibling("system-tests/src/test/resources/programs/committers.py");
    Path local = Files.createDirectory(top.resolve(directory.getFileName()));
    List<String> words =
        new ArrayList<>(
            List.of("python3", script.toString(), directory.toString(), local.toString()));
    words.addAll(programs);
    process = new ProcessBuilder(words).redirectError(ProcessBuilder.Redirect.INHERIT).start();
    faults.started("committers", process);
    report().forEach((program, tally) -> assertThat(tally.wrong()).as(program).isEmpty());
  }

  Map<String, Tally> status() throws IOException {
    return ask("status");
  }

  void mark() throws IOException {
    ask("mark");
  }

  /** Returns when PostgreSQL has synced its log, but not the pages that it has just written. */
  void pausePostgres() throws IOException {
    ask("pause");
  }

  void resumePostgres() throws IOException {
    ask("resume");
  }

  /** Lets PostgreSQL make a checkpoint now, and then every few seconds. */
  void allowCheckpoints() throws IOException {
    ask("checkpoint");
  }

  /** Checks the running programs, checks them again after a restart, and stops them. */
  void finish() throws IOException {
    ask("finish");
  }

  /** Checks the stopped programs once more. Call it when the mount is a fresh one. */
  Map<String, Tally> audit() throws IOException {
    return ask("audit");
  }

  /**
   * Waits until {@code reached} holds for each program, given its tallies in {@code before} and
   * now. Returns the programs for which it never did.
   */
  List<String> await(Map<String, Tally> before, BiPredicate<Tally, Tally> reached) {
    List<String> behind = new CopyOnWriteArrayList<>(before.keySet());
    try {
      Await.until(
          "the programs get there",
          WAIT_TIME,
          () -> {
            Map<String, Tally> now = status();
            behind.removeIf(program -> reached.test(before.get(program), now.get(program)));
            return behind.isEmpty();
          });
    } catch (AssertionError e) {
      System.out.println(e.getMessage());
    }
    return behind;
  }

  private Map<String, Tally> ask(String command) throws IOException {
    process.outputWriter().append(command).append('\n').flush();
    return report();
  }

  private Map<String, Tally> report() throws IOException {
    String line = process.inputReader().readLine();
    assertThat(line).as("the report of the programs").isNotNull();
    return JSON.readValue(line, new TypeReference<Map<String, Tally>>() {});
  }

  @Override
  public void close() {
    Await.exit(process.destroyForcibly());
  }
}
