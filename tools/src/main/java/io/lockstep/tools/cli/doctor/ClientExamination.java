package io.lockstep.tools.cli.doctor;

import io.lockstep.core.Build;
import io.lockstep.core.FeatureLevel;
import io.lockstep.core.Outcome;
import io.lockstep.core.Shell;
import io.lockstep.fs.fuse.MountTable;
import io.lockstep.tools.UserError;
import io.lockstep.tools.cli.output.Finding;
import io.lockstep.tools.cli.output.NextStep;
import io.lockstep.tools.cli.views.MountReport;
import io.lockstep.tools.cli.views.MountViews;
import io.lockstep.tools.cli.views.MountWaits;
import io.lockstep.tools.cluster.AdminConnection;
import io.lockstep.tools.cluster.Clients;
import io.lockstep.tools.cluster.ClusterAddress;
import io.lockstep.tools.cluster.ClusterDirectory;
import io.lockstep.tools.cluster.ClusterIdFile;
import io.lockstep.tools.cluster.Probe;
import io.lockstep.tools.mounts.MountProbe;
import io.lockstep.tools.records.MountRecord;
import io.lockstep.tools.records.ProcessState;
import io.lockstep.tools.records.ReadyFile;
import io.lockstep.wire.identity.Validity;
import io.lockstep.wire.message.DescribeClientReply;
import io.lockstep.wire.message.KnownMount;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;

/**
 * Collects what is wrong with a machine that only mounts: with its certificate, its way to each
 * master and storage daemon, and this user's mounts. A client may not ask for the state of the
 * cluster. Confined to its caller.
 */
public final class ClientExamination {
  private static final String ON_SERVER = "run lockstep doctor on a server of the cluster";

  private final ClusterAddress address;
  private final Optional<ClusterDirectory> local;
  private final AdminConnection connection;
  private final List<Finding> found = new ArrayList<>();
  private final List<String> notes = new ArrayList<>();

  private ClientExamination(
      ClusterAddress address, Optional<ClusterDirectory> local, AdminConnection connection) {
    this.address = address;
    this.local = local;
    this.connection = connection;
  }

  /**
   * @param validity of the client's certificate, which is valid now
   */
  public static ClientExamination of(
      ClusterAddress address,
      Optional<ClusterDirectory> local,
      AdminConnection connection,
      Validity validity)
      throws IOException, UserError {
    ClientExamination examination = new ClientExamination(address, local, connection);
    ExpiryFindings.endsSoon(validity, Instant.now()).ifPresent(examination.found::add);
    Optional<DescribeClientReply> told = examination.askLeader();
    examination.examineMounts(told);
    return examination;
  }

  /** Causes before their effects. */
  public List<Finding> findings() {
    return List.copyOf(found);
  }

  /** What is no fault today, and what was not checked. */
  public List<String> notes() {
    return List.copyOf(notes);
  }

  private Optional<DescribeClientReply> askLeader() {
    try {
      DescribeClientReply told = Clients.self(connection);
      examineWays(told.getMastersList(), told.getDaemonsList());
      if (local.isPresent() && !address.masters().containsAll(told.getMastersList())) {
        notes.add(
            "new mounts would not try all masters; to tell them the others: lockstep cluster start --masters "
                + Shell.quote(String.join(",", told.getMastersList())));
      }
      notes.add("this machine is a client; for the state of disks and replicas, " + ON_SERVER);
      return Optional.of(told);
    } catch (Outcome e) {
      onRefusal(e);
      return Optional.empty();
    }
  }

  private void onRefusal(Outcome refusal) {
    switch (refusal.code()) {
      case UNAUTHENTICATED, WRONG_CLUSTER ->
          found.add(
              new Finding(
                  "the certificate of this machine",
                  "is not accepted",
                  refusal.getMessage(),
                  "run 'lockstep client add NAME' on a server of the cluster, and here the command"
                      + " that it prints; a revoked client needs a new NAME"));
      case WRONG_VERSION ->
          found.add(
              new Finding(
                  "the version of this machine",
                  "does not fit that of the masters",
                  refusal.getMessage(),
                  "install their version of Lockstep here; then end each mount with 'lockstep"
                      + " umount --force DIR', and mount it again"));
      default -> {
        if (examineWays(address.masters(), List.of()) > 0) {
          found.add(new Finding("no master", "leads", refusal.getMessage(), ON_SERVER));
        }
      }
    }
  }

  /** Returns how many of these processes answer. */
  private int examineWays(List<String> masters, List<DescribeClientReply.Daemon> daemons) {
    Map<String, Probe> probes = new LinkedHashMap<>();
    masters.forEach(each -> probes.put("the master at " + each, Probe.master(connection, each)));
    for (DescribeClientReply.Daemon each : daemons) {
      probes.put(
          "storage daemon " + each.getName() + " at " + each.getAddress(),
          Probe.any(connection, each.getAddress()));
    }
    int answering = 0;
    for (Map.Entry<String, Probe> probe : probes.entrySet()) {
      ProcessState state = probe.getValue().await();
      if (state == ProcessState.RUNNING) {
        answering++;
      } else {
        found.add(
            new Finding(
                probe.getKey(),
                "cannot be reached from this machine",
                state == ProcessState.DEAD
                    ? "the connection is refused: the process does not run, or a firewall rejects it"
                    : "it does not answer: it hangs, its machine is off, or the network or a firewall drops the packets",
                ON_SERVER
                    + "; if that finds nothing, open the way from this machine to that address"));
      }
    }
    return answering;
  }

  private void examineMounts(Optional<DescribeClientReply> told) throws IOException, UserError {
    long cluster = told.isPresent() ? told.get().getCluster() : keptCluster();
    List<ReadyFile> mounts = MountRecord.ofCluster(ClusterDirectory.state(), cluster);
    Map<ReadyFile, CompletableFuture<ProcessState>> states = new LinkedHashMap<>();
    for (ReadyFile mount : mounts) {
      states.put(mount, MountViews.state(mount, MountProbe.OPEN));
    }
    String masters = String.join(",", address.masters());
    boolean explained = !found.isEmpty();
    for (ReadyFile mount : mounts) {
      ProcessState state = states.get(mount).join();
      boolean runs = mount.process().isAlive() && !mount.process().isSuspended();
      String remount =
          NextStep.forMount(mount, ProcessState.DEAD, masters).replaceFirst("^next: ", "");
      Optional<Finding> shutOut =
          told.filter(_ -> runs).flatMap(reply -> withoutSession(mount, reply, remount));
      if (shutOut.isPresent()) {
        found.add(shutOut.get());
      } else if (state == ProcessState.NOT_ANSWERING && runs && explained) {
        found.add(
            new Finding(
                about(mount), "is " + state, "it waits for the cluster", NextStep.BY_ITSELF));
      } else if (state != ProcessState.RUNNING) {
        found.add(Finding.of(about(mount), state, NextStep.forMount(mount, state, masters)));
      }
    }
    found.addAll(LocalDiagnosis.keepers(mounts));
    found.addAll(LossFindings.of(MountReport.of(MountWaits.askLocal(connection, mounts))));
    if (local.isPresent()) {
      found.addAll(LocalDiagnosis.stoppedMounts(local.get()));
    }
    FstabMounts.missing(Path.of("/etc/fstab"), MountTable.read()).stream()
        .filter(missing -> found.stream().noneMatch(each -> each.about().equals(missing.about())))
        .toList()
        .forEach(found::add);
  }

  private long keptCluster() throws IOException {
    return local.isPresent() ? new ClusterIdFile(local.get()).read() : 0;
  }

  /**
   * Present if the leader answers this command, and has no session of a mount that runs.
   *
   * @param remount the command that mounts the same again
   */
  static Optional<Finding> withoutSession(
      ReadyFile mount, DescribeClientReply told, String remount) {
    if (told.getMountsList().stream().anyMatch(known -> isOf(mount, known))) {
      return Optional.empty();
    }
    String again = "lockstep umount --force " + Shell.quote(mount.address()) + "; then: " + remount;
    Optional<Build> old =
        told.getAwayList().stream()
            .filter(known -> isOf(mount, known))
            .map(known -> Build.parse(known.getVersion()))
            .filter(build -> build.level() < told.getLevel())
            .findAny();
    return Optional.of(
        old.isPresent()
            ? new Finding(
                about(mount),
                "runs version " + old.get().version() + ", and its programs hang or fail",
                "the cluster was upgraded while it was away: "
                    + FeatureLevel.refusal(told.getLevel(), old.get().level()),
                "give up its unsent work, and mount with this version: " + again)
            : new Finding(
                about(mount),
                "has no session, so its programs wait",
                "it has just come back; or it was away while the cluster was upgraded, its"
                    + " certificate was replaced, or the masters moved; its log says which",
                "repeat this command in some seconds; if it stays so, give up its unsent work: "
                    + again));
  }

  private static boolean isOf(ReadyFile mount, KnownMount known) {
    return known.getPid() == mount.process().pid() && known.getMountPoint().equals(mount.address());
  }

  private static String about(ReadyFile mount) {
    return "the mount on " + mount.address();
  }
}
