package io.lockstep.repro;

import io.lockstep.fs.fuse.FuseControl;
import io.lockstep.fs.fuse.MountPath;
import io.lockstep.fs.fuse.MountTable;
import io.lockstep.tools.UserError;
import io.lockstep.tools.cluster.ClusterDirectory;
import io.lockstep.tools.local.LocalCluster;
import io.lockstep.tools.mounts.MountPoint;
import io.lockstep.tools.records.ProcessIdentity;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CancellationException;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.slf4j.LoggerFactory;

/**
 * Removes the processes, mounts and files of a reproduction, once and in bounded time. Runs on a
 * thread of its own.
 */
final class ScratchSweep {
  private final ClusterDirectory files;
  private final LocalCluster cluster;
  private final FutureTask<Void> task =
      new FutureTask<>(() -> {
        sweep();
        return null;
      });

  private ScratchSweep(ClusterDirectory files, LocalCluster cluster) {
    this.files = files;
    this.cluster = cluster;
  }

  /** Returns a sweep that runs at the end of this process at the latest. */
  static ScratchSweep atExit(ClusterDirectory files, LocalCluster cluster) {
    ScratchSweep sweep = new ScratchSweep(files, cluster);
    Runtime.getRuntime().addShutdownHook(new Thread(sweep::onExit, "repro-exit"));
    return sweep;
  }

  private void onExit() {
    try {
      if (!task.isDone()) {
        run();
        removeAfterExit();
      }
    } catch (UserError | IOException e) {
      LoggerFactory.getLogger(ScratchSweep.class).warn("{}", e.getMessage());
    }
  }

  /** An interrupted reproduction runs until this process ends, and may make its directory again. */
  private void removeAfterExit() throws IOException {
    String script = "read -r _; rm -rf --one-file-system \"$0\"";
    new ProcessBuilder("setsid", "sh", "-c", script, files.top().toString()).start();
  }

  void run() throws UserError {
    Thread thread = new Thread(task, "repro-sweep");
    thread.setDaemon(true);
    thread.start();
    try {
      task.get(Slowness.HANG_MS, TimeUnit.MILLISECONDS);
    } catch (ExecutionException e) {
      throw left(e.getCause().getMessage());
    } catch (TimeoutException | CancellationException _) {
      task.cancel(false);
      throw left("the clean-up does not end");
    } catch (InterruptedException _) {
      Thread.currentThread().interrupt();
      throw left("interrupted");
    }
  }

  private UserError left(String reason) {
    return UserError.failed(
        "%s is left (%s): unmount what is below it by force, and delete it", files.top(), reason);
  }

  private void sweep() throws IOException, UserError, InterruptedException {
    // After Ctrl-C, the reproduction may still be starting a process.
    Map<String, ProcessIdentity> processes;
    do {
      processes = files.records().processes();
      processes.values().forEach(ProcessIdentity::kill);
      abortConnections();
      cluster.stop(List.copyOf(processes.keySet()));
    } while (!processes.equals(files.records().processes()));
    for (Path point : files.records().mounts()) {
      unmount(new MountPoint(point));
    }
    // A thread of the load may yet make a file. By its old path, it now finds no directory.
    Path doomed = Files.move(files.top(), Path.of(files.top() + ".ended"));
    // In a session of its own, which a late Ctrl-C does not reach.
    ProcessBuilder remove =
        new ProcessBuilder("setsid", "-w", "rm", "-rf", "--one-file-system", doomed.toString());
    if (remove.inheritIO().start().waitFor() != 0) {
      throw new IOException("could not remove " + doomed);
    }
  }

  /** Before any child starts: it would close the load's files, and wait for a mount that hangs. */
  private void abortConnections() throws IOException {
    for (Path point : files.records().mounts()) {
      rowOn(point)
          .ifPresent(
              row -> FuseControl.abort(row.device(), () -> rowOn(point).equals(Optional.of(row))));
    }
  }

  private static void unmount(MountPoint point) throws IOException, UserError {
    try {
      if (point.isThere()) {
        point.unmount(MountPoint.How.FORCE);
      }
    } catch (UserError e) {
      // A child of a killed process may have been faster.
      if (point.isThere()) {
        throw e;
      }
    }
  }

  private static Optional<MountTable.Row> rowOn(Path point) {
    try {
      return MountTable.read().ofLockstepOn(MountPath.of(point));
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }
}
