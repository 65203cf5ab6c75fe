package io.lockstep.repro;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.tools.UserError;
import io.lockstep.tools.cluster.AdminConnection;
import io.lockstep.tools.cluster.ClusterDirectory;
import io.lockstep.tools.config.SecretFile;
import io.lockstep.tools.local.LocalCluster;
import io.lockstep.wire.message.CreateVolume;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.VolumeRow;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;

/**
 * The directory and the processes of one reproduction. The processes end with the caller's process,
 * whatever happens. {@link #close} stops them and deletes the directory, and so do Ctrl-C and
 * SIGTERM. Confined to its caller.
 */
final class ScratchDirectory implements AutoCloseable {
  static final String VOLUME = "scratch";

  /**
   * For the steps that set the scene. No verdict depends on their speed, so a busy machine has
   * time.
   */
  static final long READY_NS = TimeUnit.MINUTES.toNanos(3);

  static final long ASK_NS = Slowness.HANG_NS;

  private static final long POLL_NS = TimeUnit.MILLISECONDS.toNanos(50);

  private final ClusterDirectory files;
  private final LocalCluster cluster;
  private final ScratchSweep sweep;

  ScratchDirectory(Path launcher) throws IOException, UserError {
    Path runs =
        Path.of(
            System.getenv()
                .getOrDefault(
                    "LOCKSTEP_RUNS", System.getProperty("java.io.tmpdir") + "/lockstep-repro"));
    Files.createDirectories(runs);
    this.files = new ClusterDirectory(Files.createTempDirectory(runs, "repro"));
    this.cluster = new LocalCluster(files, launcher, true, Map.of());
    this.sweep = ScratchSweep.atExit(files, cluster);
    SecretFile.ensure(files.secretFile());
  }

  ClusterDirectory files() {
    return files;
  }

  LocalCluster cluster() {
    return cluster;
  }

  /** Creates the volume. Retries while the storage daemons have not registered yet. */
  static void createVolume(AdminConnection connection, int replicas) throws Outcome {
    createVolume(connection, VOLUME, replicas);
  }

  /** The same, with this name. */
  static VolumeRow createVolume(AdminConnection connection, String name, int replicas)
      throws Outcome {
    Request create =
        Request.newBuilder()
            .setCreateVolume(
                CreateVolume.newBuilder()
                    .setName(name)
                    .setReplicas(replicas)
                    .setRequestId(AdminConnection.newRequestId()))
            .build();
    long deadlineNs = System.nanoTime() + READY_NS;
    while (true) {
      try {
        return connection.ask(create, ASK_NS).getVolume().getVolume();
      } catch (Outcome e) {
        boolean soon = e.code() == ErrorCode.NOT_ENOUGH_REPLICAS || e.code() == ErrorCode.TIMED_OUT;
        if (!soon || System.nanoTime() - deadlineNs >= 0) {
          throw e;
        }
        LockSupport.parkNanos(POLL_NS);
      }
    }
  }

  @Override
  public void close() throws IOException, UserError {
    sweep.run();
  }
}
