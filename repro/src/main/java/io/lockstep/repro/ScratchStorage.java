package io.lockstep.repro;

import io.lockstep.core.Outcome;
import io.lockstep.tools.UserError;
import io.lockstep.tools.cluster.AdminConnection;
import io.lockstep.tools.cluster.ClusterAddress;
import io.lockstep.tools.cluster.ClusterDirectory;
import io.lockstep.tools.local.LocalCluster;
import io.lockstep.tools.records.ProcessIdentity;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/**
 * One master, storage daemons that follow the variant, and mounts. Confined to its caller, but for
 * the connection.
 */
final class ScratchStorage implements AutoCloseable {
  private final ScratchDirectory scratch;
  private final ClusterDirectory directory;
  private final LocalCluster cluster;
  private final Path launcher;
  private final ReplicaVariant variant;
  private final boolean watchesCheck;
  private String master;
  private AdminConnection connection;

  /**
   * @param watchesCheck whether the replica check runs all the time, and reports
   */
  ScratchStorage(ReplicaVariant variant, boolean watchesCheck, Path launcher)
      throws IOException, UserError {
    this.launcher = launcher;
    this.variant = variant;
    this.watchesCheck = watchesCheck;
    this.scratch = new ScratchDirectory(launcher);
    this.directory = scratch.files();
    this.cluster = scratch.cluster();
  }

  Path top() {
    return directory.top();
  }

  /** Starts the master and so many storage daemons. */
  void start(int daemons) throws IOException, UserError, Outcome {
    int port = directory.masterPort().choose(ClusterDirectory.HOST);
    master = ClusterDirectory.HOST + ":" + port;
    cluster.startMaster(port);
    List<String> roles = ClusterDirectory.STORAGES.subList(0, daemons);
    for (String role : roles) {
      startStorage(role);
    }
    cluster.awaitReady(ClusterDirectory.MASTER, ScratchDirectory.READY_NS);
    for (String role : roles) {
      awaitReady(role);
    }
    connection = AdminConnection.open(new ClusterAddress(List.of(master), directory.secretFile()));
  }

  void startStorage(String role) throws IOException {
    List<String> words =
        new ArrayList<>(
            List.of(
                "repro-storage",
                "--variant=" + variant,
                "--data=" + directory.data(role),
                "--masters=" + master,
                "--secret-file=" + directory.secretFile()));
    if (watchesCheck) {
      words.add("--report=" + reportFile(role));
    }
    cluster.start(role, words);
  }

  void awaitReady(String role) throws IOException, UserError {
    cluster.awaitReady(role, ScratchDirectory.READY_NS);
  }

  /** Whether the newest process of this daemon has registered with the master. */
  boolean isReady(String role) throws IOException {
    return cluster.ready(role).isPresent();
  }

  /** Kills the daemon with SIGKILL. Returns when it is gone. */
  void kill(String role) throws IOException, UserError {
    cluster.live(role).ifPresent(ProcessIdentity::kill);
    cluster.stop(List.of(role));
  }

  /** Mounts a volume and returns its mount point. */
  Path mount(String volume) throws IOException, UserError {
    Path point = directory.top().resolve(volume);
    Files.createDirectories(point);
    String role = "mount-" + volume;
    cluster.startMount(role, master, volume, point, List.of("-o", "soft"));
    cluster.awaitReady(role, ScratchDirectory.READY_NS);
    return point;
  }

  /** Starts a program that writes these files. */
  ScratchWriter writer(List<Path> files) throws IOException {
    return new ScratchWriter(launcher, directory, files);
  }

  CheckReport report(String role) throws IOException {
    return CheckReport.read(reportFile(role));
  }

  private Path reportFile(String role) {
    return directory.run().resolve(role + ".report");
  }

  Path data(String role) {
    return directory.data(role);
  }

  String masterAddress() {
    return master;
  }

  AdminConnection connection() {
    return connection;
  }

  @Override
  public void close() throws IOException, UserError {
    if (connection != null) {
      connection.close();
    }
    scratch.close();
  }
}
