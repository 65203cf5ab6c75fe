package io.lockstep.tools.local;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.tools.UserError;
import io.lockstep.tools.cluster.AdminConnection;
import io.lockstep.tools.cluster.ClusterAddress;
import io.lockstep.tools.config.MountSettings;
import io.lockstep.tools.process.PrivateDirectory;
import io.lockstep.tools.records.MountRecord;
import io.lockstep.tools.records.ProcessIdentity;
import io.lockstep.tools.records.ProcessRecords;
import io.lockstep.wire.message.GetVolume;
import io.lockstep.wire.message.Request;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;

/** The option {@code bg}: a mount that comes when its cluster does. Immutable. */
public record LateMount(MountSettings settings) {
  private static final long ASK_NS = TimeUnit.SECONDS.toNanos(5);
  private static final long PAUSE_NS = TimeUnit.SECONDS.toNanos(1);
  private static final int TRIES_MAX = 3;
  private static final String WAITER = "waiter";

  /** Waits for a leading master, with {@code fg} without end. Returns false if none has come. */
  public boolean awaitLeader() throws UserError {
    long deadlineNs = System.nanoTime() + settings.waitNs();
    ClusterAddress address = new ClusterAddress(settings.masters(), settings.secretFile());
    try (AdminConnection connection = AdminConnection.open(address)) {
      while (!answers(connection)) {
        if (!settings.options().contains("fg") && System.nanoTime() - deadlineNs >= 0) {
          return false;
        }
        LockSupport.parkNanos(PAUSE_NS);
      }
      return true;
    }
  }

  /**
   * Mounts. With {@code bg}, it tries again: while machines boot, the leader may leave before the
   * mount's process has reached it.
   */
  public void start(Path launcher, Path state) throws IOException, UserError {
    for (int tries = 1; ; tries++) {
      try {
        BackgroundMount.start(launcher, settings, state);
        return;
      } catch (UserError e) {
        if (!settings.options().contains("bg") || tries == TRIES_MAX || !awaitLeader()) {
          throw e;
        }
      }
    }
  }

  /** A refusal is an answer: waiting would not change it, and the mount will report it. */
  private boolean answers(AdminConnection connection) {
    GetVolume.Builder volume = GetVolume.newBuilder().setName(settings.source().volume());
    try {
      connection.ask(Request.newBuilder().setGetVolume(volume).build(), ASK_NS);
      return true;
    } catch (Outcome e) {
      return e.code().advice() != ErrorCode.Advice.RETRY;
    }
  }

  /**
   * Leaves the wait to another process, and returns the file of its output. That process locks the
   * bare directory, so that a repeated {@code mount -a} adds no second one.
   */
  public Path detach(Path launcher, Path state) throws IOException {
    Path mounts = MountRecord.directory(state);
    PrivateDirectory.make(mounts);
    Path log = BackgroundMount.logFile(settings, mounts).toAbsolutePath();

    ProcessRecords waiting = waiting(state, settings.directory());
    if (waiting.live(WAITER).isEmpty()) {
      List<String> command = new ArrayList<>(List.of(launcher.toString(), "mount", "-o", "fg"));
      command.addAll(BackgroundMount.arguments(settings, log, settings.readyFile()));
      Optional<ProcessIdentity> waiter =
          ProcessIdentity.of(detachOnce(settings.directory(), command, log).pid());
      if (waiter.isPresent()) {
        waiting.clear();
        waiting.started(WAITER, waiter.get());
      }
    }
    return log;
  }

  /** Runs a command in the background, unless another one has locked the directory. */
  public static Process detachOnce(Path directory, List<String> command, Path log)
      throws IOException {
    ProcessBuilder builder =
        new ProcessBuilder("setsid", "flock", "--nonblock", "--close", directory.toString());
    builder.command().addAll(command);
    BackgroundMount.leaveWorkingDirectory(builder);
    Process process =
        builder
            .redirectErrorStream(true)
            .redirectOutput(ProcessBuilder.Redirect.appendTo(log.toFile()))
            .start();
    process.getOutputStream().close();
    return process;
  }

  /** Ends the process that waits to mount on this directory. Returns false if there is none. */
  public static boolean tryCancel(Path state, Path directory) throws IOException, UserError {
    Optional<ProcessIdentity> waiter = waiting(state, directory).live(WAITER);
    if (waiter.isEmpty()) {
      return false;
    }
    Set<ProcessIdentity> all = new LinkedHashSet<>(List.of(waiter.get()));
    ProcessHandle.of(waiter.get().pid()).stream()
        .flatMap(ProcessHandle::children)
        .forEach(child -> ProcessIdentity.of(child.pid()).ifPresent(all::add));
    LocalCluster.end(all);
    return true;
  }

  private static ProcessRecords waiting(Path state, Path directory) {
    UUID name = UUID.nameUUIDFromBytes(directory.toString().getBytes(StandardCharsets.UTF_8));
    return new ProcessRecords(state.resolve("waiting").resolve(name.toString()));
  }
}
