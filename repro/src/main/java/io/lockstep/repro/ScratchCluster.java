package io.lockstep.repro;

import io.lockstep.core.Outcome;
import io.lockstep.replication.eagerlock.EagerLockVariant;
import io.lockstep.tools.UserError;
import io.lockstep.tools.cluster.AdminConnection;
import io.lockstep.tools.cluster.ClusterAddress;
import io.lockstep.tools.cluster.ClusterDirectory;
import io.lockstep.tools.local.LocalCluster;
import io.lockstep.wire.message.LeaseRow;
import io.lockstep.wire.message.ListLeases;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * A cluster for one reproduction: a master with the variant's lockd, three storage daemons, and
 * mounts with the variant's eager lock. Confined to its caller.
 */
final class ScratchCluster implements AutoCloseable {
  private final ScratchDirectory scratch;
  private final ClusterDirectory directory;
  private final LocalCluster cluster;
  private final EagerLockVariant variant;
  private final Delays delays;
  private final List<String> mounts = new ArrayList<>();
  private AdminConnection connection;

  ScratchCluster(EagerLockVariant variant, Delays delays, Path launcher)
      throws IOException, UserError {
    this.variant = variant;
    this.delays = delays;
    this.scratch = new ScratchDirectory(launcher);
    this.directory = scratch.files();
    this.cluster = scratch.cluster();
  }

  ClusterDirectory directory() {
    return directory;
  }

  /** Starts everything; the mounts have the roles mount-1, mount-2 and so on. */
  void start(List<List<String>> optionsOfMounts) throws IOException, UserError, Outcome {
    int port = directory.masterPort().choose(ClusterDirectory.HOST);
    String master = ClusterDirectory.HOST + ":" + port;
    cluster.start(
        ClusterDirectory.MASTER,
        List.of(
            "repro-master",
            "--variant=" + variant,
            "--data=" + directory.data(ClusterDirectory.MASTER),
            "--port=" + port,
            "--secret-file=" + directory.secretFile()));
    for (String role : ClusterDirectory.STORAGES) {
      cluster.startStorage(role, master);
    }
    cluster.awaitReady(ClusterDirectory.MASTER, ScratchDirectory.READY_NS);
    connection = AdminConnection.open(new ClusterAddress(List.of(master), directory.secretFile()));
    ScratchDirectory.createVolume(connection, ClusterDirectory.STORAGES.size());
    for (List<String> options : optionsOfMounts) {
      startMount(master, options);
    }
    for (String role : ClusterDirectory.STORAGES) {
      cluster.awaitReady(role, ScratchDirectory.READY_NS);
    }
    for (String role : mounts) {
      cluster.awaitReady(role, ScratchDirectory.READY_NS);
    }
  }

  private void startMount(String master, List<String> options) throws IOException {
    String role = "mount-" + (mounts.size() + 1);
    mounts.add(role);
    Path point = mountPoint(mounts.size());
    Files.createDirectories(point);
    directory.records().mounting(point);
    List<String> words =
        new ArrayList<>(
            List.of(
                "repro-mount",
                "--variant=" + variant,
                "--master=" + master,
                "--secret-file=" + directory.secretFile(),
                "--report=" + reportFile(mounts.size())));
    delays.texts().forEach(text -> words.add("--delay=" + text));
    // Idle leases end after a second, so any that remain later are stale.
    words.addAll(List.of("-o", "lease-idle=1,soft"));
    options.forEach(option -> words.addAll(List.of("-o", option)));
    words.add(ScratchDirectory.VOLUME);
    words.add(point.toString());
    cluster.start(role, words);
  }

  /** The mount point of a mount; the first mount is 1. */
  Path mountPoint(int mount) {
    return directory.top().resolve("mount-" + mount + "-point");
  }

  private Path reportFile(int mount) {
    return directory.run().resolve("mount-" + mount + ".report");
  }

  Optional<MountReport> reportIfAny(int mount) throws IOException {
    return MountReport.read(reportFile(mount));
  }

  MountReport report(int mount) throws IOException, UserError {
    return reportIfAny(mount).orElseThrow(() -> UserError.failed("mount-%d tells nothing", mount));
  }

  /** The leases on that inode, as lockd lists them. */
  List<LeaseRow> leases(long inode) throws Outcome {
    Reply reply =
        connection.ask(
            Request.newBuilder().setListLeases(ListLeases.getDefaultInstance()).build(),
            ScratchDirectory.ASK_NS);
    return reply.getListLeases().getRowsList().stream()
        .filter(row -> row.getInode() == inode)
        .toList();
  }

  @Override
  public void close() throws IOException, UserError {
    if (connection != null) {
      connection.close();
    }
    scratch.close();
  }
}
