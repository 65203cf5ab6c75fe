package io.lockstep.system.machines;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.lockstep.system.rig.TestCluster;
import io.lockstep.system.rig.TestCluster.Said;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.io.Writer;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import tools.jackson.databind.ObjectMapper;

/**
 * One JVM on a machine, which runs command after command. That saves the start of a process for
 * each. Confined to its test.
 */
final class CommandShell implements AutoCloseable {
  private static final ObjectMapper JSON = new ObjectMapper();

  private final Process process;
  private final Writer lines;
  private final BufferedReader answers;

  /**
   * @param machine the words before a command that runs on the machine
   */
  CommandShell(List<String> machine, Map<String, String> environment) throws IOException {
    List<String> command = new ArrayList<>(machine);
    command.addAll(TestCluster.java(CommandShell.class));
    ProcessBuilder builder =
        new ProcessBuilder(command).redirectError(ProcessBuilder.Redirect.INHERIT);
    builder.environment().putAll(TestCluster.environment());
    builder.environment().put("LOCKSTEP_HOME", TestCluster.launcher().getParent().toString());
    builder.environment().putAll(environment);
    process = builder.start();
    lines = process.outputWriter(UTF_8);
    answers = process.inputReader(UTF_8);
  }

  /**
   * Runs {@code lockstep} with these words, which are separated by spaces. {@code ~/} is the home.
   */
  Said run(String line) throws IOException {
    lines.write(line + "\n");
    lines.flush();
    String answer = answers.readLine();
    if (answer == null) {
      throw new IOException("the process has ended in: " + line);
    }
    return JSON.readValue(answer, Said.class);
  }

  @Override
  public void close() {
    process.destroyForcibly();
  }

  public static void main(String[] arguments) throws IOException {
    PrintStream answers = System.out;
    System.setOut(System.err);
    Thread.currentThread()
        .setUncaughtExceptionHandler((thread, failure) -> {
          failure.printStackTrace();
          System.exit(1);
        });
    ScheduledExecutorService timer = Executors.newSingleThreadScheduledExecutor();
    BufferedReader lines = new BufferedReader(new InputStreamReader(System.in, UTF_8));
    for (String line = lines.readLine(); line != null; line = lines.readLine()) {
      Future<?> deadline = timer.schedule(() -> Runtime.getRuntime().halt(1), 2, TimeUnit.MINUTES);
      line = line.replace(" ~/", " " + System.getenv("HOME") + "/");
      answers.println(JSON.writeValueAsString(TestCluster.askAlone(List.of(line.split(" ")))));
      answers.flush();
      deadline.cancel(false);
    }
    System.exit(0);
  }
}
