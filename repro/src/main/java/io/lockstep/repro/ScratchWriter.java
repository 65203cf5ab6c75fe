package io.lockstep.repro;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.lockstep.tools.cluster.ClusterDirectory;
import io.lockstep.tools.records.ProcessIdentity;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;

/**
 * A process that writes files with an fsync after each block ({@code FsyncedWriter}). This process
 * must not have them open: each start of another process would close them there, too, and a close
 * waits for a replica that is away. Confined to its caller.
 */
final class ScratchWriter implements AutoCloseable {
  private static final long POLL_NS = TimeUnit.MILLISECONDS.toNanos(20);

  private final Process process;
  private final BufferedReader answers;
  private final PrintStream commands;

  /** Returns when it writes. */
  ScratchWriter(Path launcher, ClusterDirectory directory, List<Path> files) throws IOException {
    List<String> words = new ArrayList<>(List.of(launcher.toString(), "repro-writer"));
    files.forEach(file -> words.add(file.toString()));
    this.process = new ProcessBuilder(words).redirectError(ProcessBuilder.Redirect.INHERIT).start();
    Optional<ProcessIdentity> started = ProcessIdentity.of(process.pid());
    if (started.isPresent()) {
      directory.records().started("writer", started.get());
    }
    this.answers = process.inputReader(UTF_8);
    this.commands = new PrintStream(process.getOutputStream(), true, UTF_8);
    answer();
  }

  private List<String> answer() throws IOException {
    List<String> lines = new ArrayList<>();
    while (true) {
      String line = answers.readLine();
      if (line == null) {
        throw new IOException("the program that writes has ended");
      }
      if (line.isEmpty()) {
        return lines;
      }
      lines.add(line);
    }
  }

  private List<String> ask(String command) throws IOException {
    commands.println(command);
    return answer();
  }

  /** Returns when nothing is written any more. */
  void pause() throws IOException {
    ask("pause");
  }

  void resume() throws IOException {
    ask("resume");
  }

  /** The blocks that are not what an fsync had confirmed, in words. */
  List<String> check() throws IOException {
    return ask("check");
  }

  /** The number of writes that an fsync has confirmed. */
  long synced() throws IOException {
    return counts().stream().mapToLong(Long::longValue).sum();
  }

  private List<Long> counts() throws IOException {
    return ask("synced").stream().map(Long::valueOf).toList();
  }

  /** Waits until each file was written once more. */
  void awaitProgress() throws IOException {
    List<Long> before = counts();
    for (int i = 0; i < before.size(); i++) {
      while (counts().get(i) <= before.get(i)) {
        LockSupport.parkNanos(POLL_NS);
      }
    }
  }

  /** Ends the process. It may still wait for the mounts, so they have to end, too. */
  @Override
  public void close() {
    process.destroyForcibly();
  }
}
