package io.lockstep.repro;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.lockstep.tools.cluster.ClusterDirectory;
import io.lockstep.tools.records.ProcessIdentity;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.file.Path;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;

/**
 * Starts the process of a {@link StormHost}, and passes orders to it. That process also runs {@code
 * umount}: a child of this one would hold the load's files open for a moment. Any thread may call
 * it, one at a time for each volume.
 */
final class ScratchMounts {
  private static final String ROLE = "mounts";

  /** The host gives up its own waits before. */
  private static final long ANSWER_MS = 2 * Slowness.HANG_MS;

  private final ScratchDirectory scratch;
  private final Process process;
  private final PrintStream orders;

  /** By volume. Each is completed with the failure in words, or with an empty text. */
  private final Map<String, CompletableFuture<String>> waiting = new ConcurrentHashMap<>();

  private final CompletableFuture<String> death = new CompletableFuture<>();
  private volatile long races;

  ScratchMounts(ScratchDirectory scratch, StormVariant variant, Path launcher) throws IOException {
    this.scratch = scratch;
    ClusterDirectory directory = scratch.files();
    this.process =
        new ProcessBuilder(
                launcher.toString(),
                "repro-mounts",
                "--variant=" + variant,
                directory.top().toString())
            .redirectError(directory.errorFile(ROLE).toFile())
            .start();
    Optional<ProcessIdentity> started = ProcessIdentity.of(process.pid());
    if (started.isPresent()) {
      directory.records().started(ROLE, started.get());
    }
    this.orders = new PrintStream(process.getOutputStream(), true, UTF_8);
    Thread reader = new Thread(this::readAnswers, "answers");
    reader.setDaemon(true);
    reader.start();
  }

  private void readAnswers() {
    try (BufferedReader answers = process.inputReader(UTF_8)) {
      for (String line = answers.readLine(); line != null; line = answers.readLine()) {
        String[] words = line.split(" ", 3);
        CompletableFuture<String> answer = waiting.remove(words[0]);
        // The JVM itself may write lines, too.
        if (answer != null) {
          races = Math.max(races, Long.parseLong(words[1]));
          answer.complete(words[2]);
        }
      }
      death.complete("the process of the mounts has ended: " + scratch.cluster().lastWords(ROLE));
    } catch (IOException e) {
      death.complete("the process of the mounts cannot be read: " + e);
    }
    waiting.values().forEach(answer -> answer.complete(death.join()));
  }

  long pid() {
    return process.pid();
  }

  /** How often a background worker was the last user of a mount that was closed. */
  long races() {
    return races;
  }

  /** Returns when the order is executed. */
  void ask(String volume, StormOrder order) throws IOException {
    CompletableFuture<String> answer = new CompletableFuture<>();
    waiting.put(volume, answer);
    orders.println(volume + " " + order);
    String failure =
        death.isDone()
            ? death.join()
            : answer.completeOnTimeout("no answer", ANSWER_MS, TimeUnit.MILLISECONDS).join();
    if (!failure.isEmpty()) {
      throw new IOException(failure);
    }
  }
}
