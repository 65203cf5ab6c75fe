package io.lockstep.tools.backup;

import io.lockstep.core.Outcome;
import io.lockstep.core.Times;
import io.lockstep.tools.UserError;
import io.lockstep.tools.cluster.ClusterDirectory;
import io.lockstep.tools.config.MountSettings;
import io.lockstep.tools.config.MountSource;
import io.lockstep.tools.local.BackgroundMount;
import io.lockstep.tools.local.LocalCluster;
import io.lockstep.tools.mounts.MountPoint;
import io.lockstep.tools.records.MountRecord;
import io.lockstep.tools.records.ReadyFile;
import io.lockstep.wire.Calls;
import io.lockstep.wire.message.ListOperations;
import io.lockstep.wire.message.ListOperationsReply;
import io.lockstep.wire.message.Request;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;

/**
 * The mount through which restic reads or writes. It ends with this process. Confined to the main
 * thread.
 */
final class PrivateMount implements AutoCloseable {
  private static final long END_S = 60;

  private final ClusterAccess cluster;
  private final MountSettings settings;
  private final Process process;

  /**
   * @param name of the mount point among the files of the workspace
   */
  PrivateMount(ClusterAccess cluster, String source, Workspace workspace, String name)
      throws UserError, IOException {
    this.cluster = cluster;
    this.settings =
        new MountSettings(
            MountSource.parse(source),
            Files.createDirectory(workspace.files().resolve(name)),
            cluster.address().masters(),
            cluster.address().secretFile().toAbsolutePath(),
            List.of("soft"),
            Times.DEFAULT.operationNs(),
            workspace.file("mount.ready"),
            workspace.file("mount.log"));
    this.process = BackgroundMount.startTied(LocalCluster.launcher(), settings);
  }

  /** How the masters will know such a mount. */
  static String place(Workspace workspace, String name) {
    return MountRecord.hostName() + ":" + workspace.files().resolve(name);
  }

  Path directory() {
    return settings.directory();
  }

  /** Completes with a sentence when the process has ended. */
  CompletableFuture<String> ended() {
    return process.onExit().thenApply(_ -> problem("has ended").getMessage());
  }

  /** What the mount has done. Fails if it is gone: restic may then have seen an empty directory. */
  ListOperationsReply report() throws UserError, IOException, Outcome {
    Optional<ReadyFile> ready = ReadyFile.readLive(settings.readyFile());
    if (ready.isEmpty() || !new MountPoint(directory()).isThere()) {
      throw problem("has ended");
    }
    Request list =
        Request.newBuilder().setListOperations(ListOperations.getDefaultInstance()).build();
    return Calls.await(
            cluster.connection().peer(ready.get().mount().admin()),
            list,
            Times.DEFAULT.operationNs())
        .getListOperations();
  }

  /** Ends the mount. Fails unless the cluster has all that was written. */
  void finish() throws UserError, IOException {
    close();
    Path state = ClusterDirectory.state();
    if (process.isAlive()
        || process.exitValue() != 0
        || Files.deleteIfExists(MountRecord.lossOf(state, process.pid()))) {
      throw problem("has lost writes");
    }
  }

  private UserError problem(String what) {
    return UserError.failed(
        "the mount of %s %s (see %s)", settings.source().volume(), what, settings.logFile());
  }

  @Override
  public void close() throws IOException {
    process.getOutputStream().close();
    process.onExit().completeOnTimeout(process, END_S, TimeUnit.SECONDS).join().destroyForcibly();
  }
}
