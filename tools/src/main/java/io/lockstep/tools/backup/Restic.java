package io.lockstep.tools.backup;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.lockstep.tools.UserError;
import java.io.BufferedReader;
import java.io.IOException;
import java.nio.file.Path;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Consumer;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Runs restic on one target, and turns its failures into one sentence. Confined to the main thread.
 */
final class Restic {
  /** restic takes times without a zone, so it runs in UTC. */
  static final DateTimeFormatter TIME =
      DateTimeFormatter.ofPattern("yyyy-MM-dd HH:mm:ss.SSS").withZone(ZoneOffset.UTC);

  private static final ObjectMapper JSON = new ObjectMapper();
  private static final Pattern VERSION = Pattern.compile("restic (\\d+)\\.(\\d+)\\.");
  private static final int OLDEST_MINOR = 14;
  private static final int NOT_FOUND = 127;
  private static final int LINES_MAX = 4;
  private static final long LOCK_WAIT_NS = TimeUnit.HOURS.toNanos(6);
  private static final long LOCK_PAUSE_NS = TimeUnit.SECONDS.toNanos(5);

  /** Keeps the device number out of directories. Each mount has another one. */
  private static final String NO_DEVICES = "device-id-for-hardlinks";

  /** After these, restic would retry for many minutes, or succeed with a part missing. */
  private static final Pattern FATAL =
      Pattern.compile(
          "no space left on device|disk quota exceeded|can not obtain extended attribute"
              + "|specified bucket does not exist|(?i:key id you provided)|signature we calculated");

  /**
   * @param errors the first and last lines of stderr
   */
  record Ended(int exitCode, String errors) {}

  /**
   * @param directory to run in
   * @param abort ends restic when it completes, with the reason
   * @param out gets each line of stdout
   */
  record Call(
      List<String> words, Path directory, CompletableFuture<String> abort, Consumer<String> out) {
    static Call of(List<String> words, Consumer<String> out) {
      return new Call(words, Path.of("/"), new CompletableFuture<>(), out);
    }
  }

  private final Target target;
  private final Consumer<String> notes;
  private final Map<String, String> environment;
  private final int minor;

  Restic(Target target, Consumer<String> notes) throws UserError, IOException {
    target.checkKeys();
    this.target = target;
    this.notes = notes;
    this.environment = new HashMap<>(target.environment());
    environment.put("RESTIC_PROGRESS_FPS", "0.2");
    environment.put("TZ", "UTC");
    String text = output("version");
    Matcher version = VERSION.matcher(text);
    this.minor =
        version.find()
            ? 100 * Integer.parseInt(version.group(1)) + Integer.parseInt(version.group(2))
            : 0;
    if (minor < OLDEST_MINOR) {
      throw UserError.failed("backups need restic 0.%d or newer, found: %s", OLDEST_MINOR, text);
    }
    if (isAtLeast(17) && output("features").contains(NO_DEVICES)) {
      environment.putIfAbsent("RESTIC_FEATURES", NO_DEVICES);
    }
  }

  /** Whether this is version 0.{@code wanted} or a newer one. */
  boolean isAtLeast(int wanted) {
    return minor >= wanted;
  }

  private String output(String command) throws UserError, IOException {
    StringBuilder out = new StringBuilder();
    run(Call.of(List.of(command), out::append));
    return out.toString();
  }

  /** A line of {@code --json}. Other text gives a missing node. */
  static JsonNode json(String line) {
    try {
      return JSON.readTree(line.replaceFirst("^\\e\\[2K", ""));
    } catch (JsonProcessingException e) {
      return JSON.missingNode();
    }
  }

  /** Removes the locks of dead processes if they are in the way, and waits for those of others. */
  void run(Call call) throws UserError, IOException {
    long deadlineNs = System.nanoTime() + LOCK_WAIT_NS;
    Ended ended = tryRun(call);
    for (int tries = 0; isLocked(ended) && System.nanoTime() - deadlineNs < 0; tries++) {
      if (tries == 1) {
        notes.accept("waiting for another user of " + target.location() + ": " + ended.errors);
      }
      LockSupport.parkNanos(tries == 0 ? 0 : ThreadLocalRandom.current().nextLong(LOCK_PAUSE_NS));
      check("unlock", tryRun(Call.of(List.of("unlock"), line -> {})));
      ended = tryRun(call);
    }
    check(call.words.get(0), ended);
  }

  private static boolean isLocked(Ended ended) {
    return ended.exitCode != 0 && ended.errors.contains("repository is already locked");
  }

  void check(String command, Ended ended) throws UserError {
    if (ended.exitCode == NOT_FOUND) {
      throw UserError.failed("backups need restic on the path: apt-get install restic");
    }
    if (ended.errors.contains("wrong password or no key found")) {
      throw UserError.failed("wrong password for the backups in %s", target.location());
    }
    if (ended.exitCode != 0) {
      throw UserError.failed(
          "restic %s has failed on %s: %s",
          command,
          target.location(),
          ended.errors.isEmpty() ? "exit code " + ended.exitCode : ended.errors);
    }
  }

  Ended tryRun(Call call) throws IOException {
    // If this process is killed, restic must not go on under a mount that ends.
    List<String> command = new ArrayList<>(List.of("setpriv", "--pdeathsig", "INT", "restic"));
    command.addAll(call.words);
    ProcessBuilder builder = new ProcessBuilder(command).directory(call.directory.toFile());
    builder.environment().clear();
    builder.environment().putAll(environment);
    Process process = builder.start();
    try (BufferedReader out = process.inputReader(UTF_8)) {
      process.getOutputStream().close();
      var unused = call.abort.thenRun(process.toHandle()::destroyForcibly);
      CompletableFuture<String> errors =
          CompletableFuture.supplyAsync(
              () -> errors(process, call.abort), task -> new Thread(task, "restic").start());
      out.lines().forEach(call.out);
      int exitCode = process.onExit().join().exitValue();
      String said = errors.join();
      String aborted = call.abort.getNow(null);
      return aborted == null
          ? new Ended(exitCode, said)
          : new Ended(1, said.isEmpty() ? aborted : aborted + "; " + said);
    } finally {
      process.destroyForcibly();
    }
  }

  private String errors(Process process, CompletableFuture<String> abort) {
    List<String> kept = new ArrayList<>();
    process
        .errorReader(UTF_8)
        .lines()
        .map(Restic::plain)
        .map(target::withoutKeys)
        .filter(line -> !line.isEmpty())
        .forEach(
            line -> {
              if (FATAL.matcher(line).find()) {
                abort.complete(line);
              } else {
                kept.add(line);
              }
              if (kept.size() > LINES_MAX) {
                kept.remove(LINES_MAX - 1);
              }
            });
    return String.join("; ", kept);
  }

  private static String plain(String line) {
    JsonNode error = json(line);
    String text =
        !error.isObject()
            ? line
            : error.has("item")
                ? "cannot read " + error.path("item") + " " + error.at("/error/message").asText()
                : error.path("message").asText(line);
    return text.replaceFirst("^Fatal: ", "").replace("\n", "; ").strip();
  }
}
