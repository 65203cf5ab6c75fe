package io.lockstep.tools.local;

import io.lockstep.fs.fuse.MountTable;
import io.lockstep.tools.UserError;
import io.lockstep.tools.config.MountSettings;
import io.lockstep.tools.process.Lifetime;
import io.lockstep.tools.process.PrivateDirectory;
import io.lockstep.tools.records.MountRecord;
import io.lockstep.tools.records.ProcessIdentity;
import io.lockstep.tools.records.ReadyFile;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import org.jspecify.annotations.Nullable;

/**
 * Starts a mount that outlives the command that asked for it. The mount runs in a session of its
 * own; the command waits until it answers, or reports its error. Immutable.
 */
public final class BackgroundMount {
  private static final long READY_SLACK_NS = TimeUnit.SECONDS.toNanos(30);
  private static final int NAME_BYTES_MAX = 255;
  private static final long POLL_NS = TimeUnit.MILLISECONDS.toNanos(10);

  private BackgroundMount() {}

  /**
   * Returns when the mount answers.
   *
   * @param launcher the script {@code lockstep}
   */
  public static void start(Path launcher, MountSettings settings, Path state)
      throws IOException, UserError {
    Path mounts = MountRecord.directory(state);
    PrivateDirectory.make(mounts);
    Path log = logFile(settings, mounts);
    Path ready =
        settings.readyFile() == null
            ? Files.createTempFile(mounts, "wait", ".ready")
            : settings.readyFile();
    Files.deleteIfExists(ready);
    try {
      Process child = launch(launcher, settings, log, ready);
      // If this process ends before, the mount's stdin ends, and the mount with it. Signals alone
      // would not do: Ctrl-C does not reach the mount's session.
      try (OutputStream stdin = child.getOutputStream()) {
        stdin.write(Lifetime.STAY);
      }
    } finally {
      if (settings.readyFile() == null) {
        // The mount has another ready file among the records of this user's mounts.
        Files.deleteIfExists(ready);
      }
    }
  }

  /**
   * Starts a mount that ends with this process, or when its stdin is closed. Returns when it
   * answers.
   *
   * @param settings with a ready file and a log file
   */
  public static Process startTied(Path launcher, MountSettings settings)
      throws IOException, UserError {
    Files.deleteIfExists(settings.readyFile());
    return launch(launcher, settings, settings.logFile(), settings.readyFile());
  }

  private static Process launch(Path launcher, MountSettings settings, Path log, Path ready)
      throws IOException, UserError {
    Path errors = log.resolveSibling(log.getFileName() + ".err");
    ProcessBuilder builder = new ProcessBuilder(command(launcher, settings, log, ready));
    leaveWorkingDirectory(builder);
    Process child = builder.redirectErrorStream(true).redirectOutput(errors.toFile()).start();
    await(child, ready, errors, settings.waitNs() + READY_SLACK_NS);
    return child;
  }

  /** The mount must not keep the caller's filesystem busy. So it gets only absolute paths. */
  static void leaveWorkingDirectory(ProcessBuilder builder) {
    builder.directory(Path.of("/").toFile());
    for (String variable : List.of("HOME", "LOCKSTEP_DIST")) {
      builder
          .environment()
          .computeIfPresent(
              variable,
              (_, path) -> path.isEmpty() ? path : Path.of(path).toAbsolutePath().toString());
    }
  }

  static Path logFile(MountSettings settings, Path mounts) {
    String name = settings.source().volume() + settings.directory().toString().replace('/', '-');
    if ((name + ".log.err").getBytes(StandardCharsets.UTF_8).length > NAME_BYTES_MAX) {
      name = settings.source().volume() + "-" + Integer.toHexString(name.hashCode());
    }
    return settings.logFile() == null ? mounts.resolve(name + ".log") : settings.logFile();
  }

  private static List<String> command(Path launcher, MountSettings settings, Path log, Path ready)
      throws IOException {
    List<String> command = new ArrayList<>();
    // Until an automounter has mounted, autofs blocks every process outside its process group.
    if (!MountTable.read().isAutomounted(settings.directory())) {
      command.add("setsid");
    }
    command.addAll(List.of(launcher.toString(), "mount", "--foreground", "--stop-with-stdin"));
    command.addAll(arguments(settings, log, ready));
    return command;
  }

  static List<String> arguments(MountSettings settings, Path log, @Nullable Path ready) {
    List<String> command = new ArrayList<>();
    command.add("--master=" + String.join(",", settings.masters()));
    command.add("--secret-file=" + settings.secretFile());
    command.add("--wait=" + TimeUnit.NANOSECONDS.toMillis(settings.waitNs()) + "ms");
    if (ready != null) {
      command.add("--ready-file=" + ready.toAbsolutePath());
    }
    command.add("--log-file=" + log.toAbsolutePath());
    for (String option : settings.options()) {
      command.add("-o");
      command.add(option);
    }
    command.add(settings.source().text());
    command.add(settings.directory().toString());
    return command;
  }

  private static void await(Process child, Path ready, Path errors, long timeoutNs)
      throws IOException, UserError {
    long deadlineNs = System.nanoTime() + timeoutNs;
    Optional<ProcessIdentity> identity = ProcessIdentity.of(child.pid());
    while (ReadyFile.readLive(ready).isEmpty()) {
      if (!child.isAlive()) {
        throw UserError.failed("%s", lastLine(errors));
      }
      if (System.nanoTime() - deadlineNs >= 0) {
        identity.ifPresent(ProcessIdentity::kill);
        throw UserError.failed(
            "the mount does not answer after %d s", TimeUnit.NANOSECONDS.toSeconds(timeoutNs));
      }
      LockSupport.parkNanos(POLL_NS);
    }
  }

  private static String lastLine(Path errors) throws IOException {
    String last =
        Files.readString(errors).lines().reduce((_, b) -> b).orElse("the mount said nothing");
    return last.startsWith("lockstep: ") ? last.substring("lockstep: ".length()) : last;
  }
}
