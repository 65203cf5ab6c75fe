package io.lockstep.tools.backup;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.lockstep.core.IoReason;
import io.lockstep.tools.UserError;
import io.lockstep.tools.cluster.ClusterDirectory;
import io.lockstep.tools.records.Json;
import java.io.BufferedReader;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.OffsetDateTime;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;
import java.time.format.DateTimeParseException;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Consumer;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import tools.jackson.core.JacksonException;
import tools.jackson.databind.JsonNode;

/**
 * Runs restic on one target, and turns its failures into one sentence. Confined to the thread of
 * its job.
 */
final class Restic {
  /** restic takes times without a zone, so it runs in UTC. */
  static final DateTimeFormatter TIME =
      DateTimeFormatter.ofPattern("yyyy-MM-dd HH:mm:ss.SSS").withZone(ZoneOffset.UTC);

  private static final Pattern VERSION = Pattern.compile("restic (\\d+)\\.(\\d+)\\.");
  private static final int OLDEST_MINOR = 14;
  private static final int NOT_FOUND = 127;
  private static final int KILLED = 137;
  private static final int LINES_MAX = 4;
  private static final long LOCK_WAIT_NS = TimeUnit.HOURS.toNanos(6);
  private static final long LOCK_PAUSE_NS = TimeUnit.SECONDS.toNanos(5);

  /** The exit codes for done, failed, and files missing. */
  private static final Set<Integer> ORDERLY = Set.of(0, 1, 3);

  /** Longer than restic's own retries, and shorter than others watch its lock. */
  private static final long STALL_NS = TimeUnit.MINUTES.toNanos(20);

  /** A newer restic tries a server that is away for 15 minutes. */
  private static final int BRIEF_S = 90;

  /** Keeps the device number out of directories. Each mount has another one. */
  private static final String NO_DEVICES = "device-id-for-hardlinks";

  /** After these, restic would retry for many minutes, or succeed with a part missing. */
  private static final Pattern FATAL =
      Pattern.compile(
          "can not obtain extended attribute"
              + "|specified bucket does not exist|(?i:key id you provided)|signature we calculated");

  /**
   * @param errors the first and last lines of stderr
   * @param symptoms of all its lines
   */
  record Ended(int exitCode, String errors, Set<Symptom> symptoms) {
    boolean failedWith(Symptom symptom) {
      return exitCode != 0 && symptoms.contains(symptom);
    }

    /** For a check. restic also says "repository contains errors" if it could not read a part. */
    boolean showsDamage() {
      return failedWith(Symptom.DAMAGED) || (exitCode == 1 && symptoms.isEmpty());
    }
  }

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

    /** For a command that reads little, and takes no lock. */
    static Call brief(List<String> words, Consumer<String> out) {
      Call call = of(Stream.concat(words.stream(), Stream.of("--no-lock")).toList(), out);
      var _ =
          call.abort.completeOnTimeout("no answer in " + BRIEF_S + " s", BRIEF_S, TimeUnit.SECONDS);
      return call;
    }
  }

  private final Target target;
  private final Consumer<String> notes;
  private final Map<String, String> environment;
  private final S3Keys.Found keys;
  private final OwnRestics own;
  private final StaleLocks stale;
  private final long stallNs;
  private final int minor;

  Restic(Target target, Consumer<String> notes) throws UserError, IOException {
    this(target, notes, ClusterDirectory.state(), STALL_NS);
  }

  Restic(Target target, Consumer<String> notes, Path state, long stallNs)
      throws UserError, IOException {
    this.own = new OwnRestics(state, target.location());
    this.stale = new StaleLocks(own, this::readLock);
    this.stallNs = stallNs;
    this.target = target;
    this.notes = notes;
    this.keys = target.keys();
    this.environment = target.environmentWith(keys);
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
    run(Call.brief(List.of(command), out::append));
    return out.toString();
  }

  /** A line of {@code --json}. Other text gives a missing node. */
  static JsonNode json(String line) {
    try {
      return Json.MAPPER.readTree(line.replaceFirst("^\\e\\[2K", ""));
    } catch (JacksonException _) {
      return Json.MAPPER.missingNode();
    }
  }

  void run(Call call) throws UserError, IOException {
    check(call.words.getFirst(), runInTurn(call));
  }

  /** Removes {@link StaleLocks} if they are in the way, and waits for other locks. */
  Ended runInTurn(Call call) throws UserError, IOException {
    long startNs = System.nanoTime();
    boolean waits = false;
    Ended ended = tryRun(call);
    while (ended.failedWith(Symptom.LOCKED)
        && !call.abort.isDone()
        && System.nanoTime() - startNs < LOCK_WAIT_NS) {
      if (!removeStaleLocks() && !waits) {
        notes.accept(
            "waiting for another user of "
                + target.location()
                + ", or until its lock has not been renewed for 30 minutes: "
                + ended.errors);
        waits = true;
      }
      LockSupport.parkNanos(
          ThreadLocalRandom.current().nextLong(waits ? LOCK_PAUSE_NS : LOCK_PAUSE_NS / 10));
      ended = tryRun(call);
    }
    if (ended.exitCode == KILLED && takesLock(call)) {
      try {
        // Other machines would wait 30 minutes for it.
        removeStaleLocks();
      } catch (UserError e) {
        notes.accept("a lock may be left for the next run: " + e.getMessage());
      }
    }
    return ended;
  }

  private static boolean takesLock(Call call) {
    return !call.words.contains("--no-lock");
  }

  /** Returns whether no lock is left. */
  boolean removeStaleLocks() throws UserError, IOException {
    List<String> ids = new ArrayList<>();
    check("list", tryRun(Call.brief(List.of("list", "locks"), ids::add)));
    ids.removeIf(line -> !line.matches("[0-9a-f]{64}"));
    List<String> removable = stale.among(ids, System.nanoTime());
    for (String id : removable) {
      try {
        if (target.directory().isPresent()) {
          Files.deleteIfExists(target.directory().get().resolve("locks").resolve(id));
        } else {
          new S3Delete(target.location(), target.keys().variables(), new HttpRoute(environment))
              .delete("locks/" + id, environment.getOrDefault("AWS_DEFAULT_REGION", "us-east-1"));
        }
      } catch (IOException e) {
        throw UserError.failed(
            "cannot remove the stale lock %s/locks/%s (%s): delete that file",
            target.location(), id, target.withoutKeys(IoReason.withFile(e), keys));
      }
    }
    return removable.size() == ids.size();
  }

  private Optional<OwnRestics.Writer> readLock(String id) throws IOException {
    StringBuilder text = new StringBuilder();
    tryRun(Call.brief(List.of("cat", "lock", id), text::append));
    JsonNode lock = json(text.toString());
    try {
      long timeMs = OffsetDateTime.parse(lock.path("time").asString()).toInstant().toEpochMilli();
      return Optional.of(
          new OwnRestics.Writer(
              lock.path("hostname").asString(),
              lock.path("uid").asLong(),
              lock.path("pid").asLong(),
              timeMs));
    } catch (DateTimeParseException _) {
      return Optional.empty();
    }
  }

  void check(String command, Ended ended) throws UserError {
    if (ended.exitCode == NOT_FOUND) {
      throw UserError.failed("backups need restic on the path: install the package restic");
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
    ResticWatch watch = new ResticWatch(own, stallNs);
    Set<Symptom> symptoms = EnumSet.noneOf(Symptom.class);
    Process process = builder.start();
    try (BufferedReader out = process.inputReader(UTF_8)) {
      process.getOutputStream().close();
      var _ = call.abort.thenRun(() -> kill(process));
      Executor thread = task -> new Thread(task, "restic").start();
      CompletableFuture<String> errors =
          CompletableFuture.supplyAsync(() -> errors(process, call.abort, symptoms), thread);
      CompletableFuture<Void> watched =
          takesLock(call)
              ? CompletableFuture.runAsync(() -> watch.watch(process, call.abort), thread)
              : CompletableFuture.completedFuture(null);
      out.lines().forEach(call.out.andThen(watch::onLine));
      int exitCode = process.onExit().join().exitValue();
      String said = errors.join();
      watched.join();
      boolean cleanedUp = ORDERLY.contains(exitCode) && !symptoms.contains(Symptom.UNREACHABLE);
      if (cleanedUp || symptoms.contains(Symptom.LOCKED)) {
        watch.onUnlocked();
      }
      String aborted = call.abort.getNow(null);
      return aborted == null
          ? new Ended(exitCode, said, symptoms)
          : new Ended(KILLED, said.isEmpty() ? aborted : aborted + "; " + said, symptoms);
    } finally {
      process.destroyForcibly();
    }
  }

  /** Its children, such as a password command, would keep its output open. */
  private static void kill(Process process) {
    if (process.isAlive()) {
      List<ProcessHandle> children = process.descendants().toList();
      process.toHandle().destroyForcibly();
      children.forEach(ProcessHandle::destroyForcibly);
    }
  }

  private String errors(Process process, CompletableFuture<String> abort, Set<Symptom> symptoms) {
    List<String> kept = new ArrayList<>();
    process
        .errorReader(UTF_8)
        .lines()
        .map(Restic::plain)
        .map(line -> target.withoutKeys(line, keys))
        .filter(line -> !line.isEmpty())
        .forEach(line -> {
          Stream.of(Symptom.values()).filter(each -> each.isIn(line)).forEach(symptoms::add);
          if (Symptom.FULL.isIn(line) || FATAL.matcher(line).find()) {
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
                ? "cannot read " + error.path("item") + " " + error.at("/error/message").asString()
                : error.path("message").asString(line);
    return text.replaceFirst("^Fatal: ", "").replace("\n", "; ").strip();
  }
}
