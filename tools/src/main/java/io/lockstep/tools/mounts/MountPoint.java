package io.lockstep.tools.mounts;

import io.lockstep.core.Shell;
import io.lockstep.fs.fuse.FuseControl;
import io.lockstep.fs.fuse.KilledMount;
import io.lockstep.fs.fuse.Liveness;
import io.lockstep.fs.fuse.MountPath;
import io.lockstep.fs.fuse.MountTable;
import io.lockstep.tools.UserError;
import io.lockstep.tools.records.MountRecord;
import io.lockstep.tools.records.ProcessState;
import io.lockstep.tools.records.ReadyFile;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.Stream;

/** A directory to mount on. Checks its state, removes a dead mount, and unmounts. Immutable. */
public final class MountPoint {
  private static final long UNMOUNT_TIMEOUT_S = 20;

  private final Path directory;

  public MountPoint(Path directory) {
    this.directory = MountPath.of(directory);
  }

  public Path directory() {
    return directory;
  }

  private static Optional<Path> fusermount() {
    return Stream.of("fusermount3", "fusermount")
        .flatMap(name ->
            Stream.of(System.getenv().getOrDefault("PATH", "/bin:/usr/bin").split(":"))
                .map(directory -> Path.of(directory, name)))
        .filter(Files::isExecutable)
        .findFirst();
  }

  /** Whether a Lockstep mount is here and answers. */
  public boolean isMounted() throws IOException {
    return isThere() && Liveness.of(directory) == Liveness.ANSWERS;
  }

  /** The state of the mount here, whose process runs. Another thread checks if it answers. */
  public CompletableFuture<ProcessState> state(long waitNs) throws IOException {
    if (!isThere()) {
      return CompletableFuture.completedFuture(ProcessState.NOT_MOUNTED);
    }
    return CompletableFuture.supplyAsync(
        () ->
            switch (Liveness.of(directory, TimeUnit.NANOSECONDS.toSeconds(waitNs))) {
              case ANSWERS -> ProcessState.RUNNING;
              case DEAD -> ProcessState.DEAD;
              case SILENT -> ProcessState.NOT_ANSWERING;
            },
        // With Java 25 on two cores, the common pool has one thread for all silent mounts.
        task -> new Thread(task, "mount-state").start());
  }

  /** Whether the mount table lists a Lockstep mount here, dead or alive. Never waits. */
  public boolean isThere() throws IOException {
    return row().isPresent();
  }

  private Optional<MountTable.Row> row() throws IOException {
    return MountTable.read().ofLockstepOn(directory);
  }

  /** Frees the programs that hang in killed mounts of this directory, also in detached ones. */
  public List<KilledMount> freeKilled() throws IOException {
    return KilledMount.free(directory.toString()::equals);
  }

  /**
   * Removes a mount whose process has died; processes that still wait for it get errors. A live
   * mount stays, however slow it is.
   *
   * @param records the state directory, which lists the mounts of this user
   * @throws UserError if the mount does not answer but may be alive
   */
  public void clearIfDead(Path records) throws IOException, UserError {
    freeKilled();
    for (MountTable.Row row = row().orElse(null); row != null; row = row().orElse(null)) {
      switch (Liveness.of(directory)) {
        case ANSWERS -> {
          return;
        }
        case DEAD -> unmount(How.LAZY);
        case SILENT -> {
          refuseIfServed(row, records);
          if (row().equals(Optional.of(row))) {
            unmount(How.FORCE);
          }
        }
      }
    }
  }

  /**
   * Refuses to remove a silent mount that may be alive. Silence proves nothing: normally the kernel
   * ends a connection when its last descriptor is closed. But a mount that is killed while it drops
   * pages that are being read never closes it, as its thread waits for a page, and the page for an
   * answer. {@link #freeKilled} misses it if it has an earlier version, or no access to fusectl. So
   * this checks whose mount it is, which processes could still answer, and that its own was killed.
   */
  private void refuseIfServed(MountTable.Row row, Path records) throws IOException, UserError {
    if (row.owner() != thisUser()) {
      throw silent("of user " + row.owner());
    }
    Set<Long> elsewhere = new HashSet<>();
    for (ReadyFile mount : MountRecord.live(records)) {
      if (Path.of(mount.address()).equals(directory)) {
        throw silent("of process " + mount.process().pid());
      }
      elsewhere.add(mount.process().pid());
      mount.liveKeeper().ifPresent(keeper -> elsewhere.add(keeper.pid()));
    }
    List<Long> servers = FuseServers.of(row.device(), elsewhere);
    if (!servers.isEmpty()) {
      throw silent("of process " + servers.getFirst());
    }
    if (MountRecord.naming(records, row).stream()
        .filter(mount -> Path.of(mount.address()).equals(directory))
        .noneMatch(mount -> KilledMount.isStuck(mount.process().pid()))) {
      // It may live in another container.
      throw silent("of an unknown process");
    }
  }

  private UserError silent(String whose) {
    return UserError.failed(
        "the mount %s on %s does not answer; lockstep umount --force %s takes it away",
        whose, directory, Shell.quote(directory));
  }

  private static long thisUser() throws IOException {
    return (int) Files.getAttribute(Path.of("/proc/self"), "unix:uid");
  }

  /** How to unmount. */
  public enum How {
    /** Only if the mount is not in use. */
    PLAIN,
    /** Detaches the mount at once; it ends with its last user. */
    LAZY,
    /** Like LAZY, but its users get errors. For a mount whose process is dead. */
    FORCE
  }

  /** Unmounts the topmost mount. */
  public void unmount(How how) throws IOException, UserError {
    boolean root = "root".equals(System.getProperty("user.name"));
    String name = directory.toString();
    if (how == How.FORCE && !root) {
      abortConnection();
    }
    List<String> command = root ? umount(how, name) : fusermount(how, name);
    Process unmount = new ProcessBuilder(command).redirectErrorStream(true).start();
    unmount.getOutputStream().close();
    try {
      if (!unmount.waitFor(UNMOUNT_TIMEOUT_S, TimeUnit.SECONDS)) {
        unmount.destroyForcibly();
        throw UserError.failed("umount of %s does not end; try --lazy or --force", directory);
      }
      String said =
          new String(
                  unmount.getInputStream().readAllBytes(), java.nio.charset.StandardCharsets.UTF_8)
              .trim();
      if (unmount.exitValue() != 0) {
        List<String> users = how == How.PLAIN ? MountUsers.of(directory) : List.of();
        throw users.isEmpty()
            ? UserError.failed("%s", said.lines().reduce((_, b) -> b).orElse("umount failed"))
            : UserError.failed(
                "%s is in use by %s; with --lazy it ends with its last user",
                directory, String.join(", ", users));
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new IOException("interrupted", e);
    }
  }

  /**
   * With -i, umount(8) does not call our helper, which would call this again. With -c, it does not
   * look at the directory first, for which the mount would need the master.
   */
  private static List<String> umount(How how, String name) {
    return switch (how) {
      case PLAIN -> List.of("umount", "-i", "-c", name);
      case LAZY -> List.of("umount", "-i", "-c", "-l", name);
      case FORCE -> List.of("umount", "-i", "-c", "-f", "-l", name);
    };
  }

  private static List<String> fusermount(How how, String name) throws UserError {
    return how == How.PLAIN
        ? List.of(fusermountName(), "-u", name)
        : List.of(fusermountName(), "-u", "-z", name);
  }

  /** Aborts the FUSE connection. The owner of the mount may do so where the kernel shows it. */
  private void abortConnection() throws IOException {
    Optional<MountTable.Row> row = MountTable.read().on(directory);
    if (row.isPresent()) {
      FuseControl.abort(row.get().device(), () -> isListed(row.get()));
    }
  }

  private static boolean isListed(MountTable.Row row) {
    try {
      return MountTable.read().rows().contains(row);
    } catch (IOException _) {
      return false;
    }
  }

  private static String fusermountName() throws UserError {
    return fusermount()
        .map(Path::toString)
        .orElseThrow(() -> UserError.failed("no fusermount on the path: install fuse3"));
  }

  /** Waits until nothing is mounted here. */
  public boolean awaitUnmounted(long timeoutNs) throws IOException {
    long deadlineNs = System.nanoTime() + timeoutNs;
    while (isThere()) {
      if (System.nanoTime() - deadlineNs >= 0) {
        return false;
      }
      LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(10));
    }
    return true;
  }
}
