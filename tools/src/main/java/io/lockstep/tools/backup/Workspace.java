package io.lockstep.tools.backup;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.lockstep.core.DirectoryLock;
import io.lockstep.fs.fuse.MountTable;
import io.lockstep.tools.UserError;
import io.lockstep.tools.mounts.MountPoint;
import io.lockstep.tools.process.PrivateDirectory;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;

/**
 * A directory that one run has for itself. It is emptied first, of what a killed run has left. On
 * SIGTERM or SIGINT it ends the run's processes, and gives the run time to clean up. Confined to
 * the thread of its job.
 */
final class Workspace implements AutoCloseable {
  private static final long CLEAN_UP_S = 20;

  private final Path top;
  private final DirectoryLock lock;
  private final CompletableFuture<Void> closed = new CompletableFuture<>();

  private Workspace(Path top, DirectoryLock lock) {
    this.top = top;
    this.lock = lock;
  }

  /**
   * @param work names the run, for the error if another one has the directory
   */
  static Workspace take(Path top, String work) throws UserError, IOException {
    if (!Files.isSymbolicLink(top)) {
      PrivateDirectory.make(top);
    }
    if (Files.isSymbolicLink(top)
        || !Files.getOwner(top).equals(Files.getOwner(Path.of("/proc/self")))) {
      throw UserError.failed("%s is a link, or belongs to another user: move it away", top);
    }
    DirectoryLock lock = DirectoryLock.tryLock(top);
    if (lock == null) {
      throw UserError.failed("another %s is running: wait for its end", work);
    }
    Workspace taken = new Workspace(top.toRealPath(), lock);
    Runtime.getRuntime().addShutdownHook(new Thread(taken::onSignal, "clean-up"));
    taken.empty();
    return taken;
  }

  /** Removes all mounts and files below {@link #files}. */
  void empty() throws UserError, IOException {
    clear();
    Files.createDirectory(files());
  }

  private void onSignal() {
    if (!closed.isDone()) {
      ProcessHandle.current().children().forEach(ProcessHandle::destroy);
      closed.completeOnTimeout(null, CLEAN_UP_S, TimeUnit.SECONDS).join();
    }
  }

  /** Where restic reads or writes the directory of a volume. */
  Path files() {
    return top.resolve("files");
  }

  Path file(String name) {
    return top.resolve(name);
  }

  private void clear() throws UserError, IOException {
    for (MountTable.Row row : MountTable.read().rows()) {
      if (row.directory().startsWith(files() + "/")) {
        unmount(Path.of(row.directory()));
      }
    }
    if (Files.exists(files())) {
      // Only root can empty a read-only directory.
      execute(
          "find",
          files().toString(),
          "-xdev",
          "-type",
          "d",
          "!",
          "-perm",
          "-700",
          "-exec",
          "chmod",
          "u+rwx",
          "{}",
          ";");
    }
    execute("rm", "-rf", "--one-file-system", files().toString());
  }

  private static void unmount(Path directory) throws UserError, IOException {
    MountPoint point = new MountPoint(directory);
    try {
      point.unmount(MountPoint.How.FORCE);
    } catch (UserError e) {
      // Its process may have unmounted it at the same moment.
      if (point.isThere()) {
        throw e;
      }
    }
  }

  static void execute(String... command) throws UserError, IOException {
    Process process = new ProcessBuilder(command).redirectErrorStream(true).start();
    String last =
        process
            .inputReader(UTF_8)
            .lines()
            .reduce((_, second) -> second)
            .orElse(command[0] + " has failed");
    if (process.onExit().join().exitValue() != 0) {
      throw UserError.failed("%s", last);
    }
  }

  @Override
  public void close() throws UserError, IOException {
    try (lock) {
      clear();
    } finally {
      closed.complete(null);
    }
  }
}
