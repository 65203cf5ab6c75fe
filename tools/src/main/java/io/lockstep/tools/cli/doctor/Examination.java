package io.lockstep.tools.cli.doctor;

import io.lockstep.core.Outcome;
import io.lockstep.fs.fuse.MountTable;
import io.lockstep.tools.UserError;
import io.lockstep.tools.cli.options.ClusterOptions;
import io.lockstep.tools.cli.output.Finding;
import io.lockstep.tools.cli.output.NextStep;
import io.lockstep.tools.cli.views.ClusterViews;
import io.lockstep.tools.cli.views.MasterViews;
import io.lockstep.tools.cli.views.MountReport;
import io.lockstep.tools.cli.views.MountWaits;
import io.lockstep.tools.cli.views.Remedies;
import io.lockstep.tools.cli.views.RepairViews;
import io.lockstep.tools.cli.views.SizeFindings;
import io.lockstep.tools.cli.views.StallFindings;
import io.lockstep.tools.cli.views.SurplusViews;
import io.lockstep.tools.cluster.AdminConnection;
import io.lockstep.tools.cluster.Clients;
import io.lockstep.tools.cluster.ClusterAddress;
import io.lockstep.tools.cluster.ClusterDirectory;
import io.lockstep.tools.cluster.FileNames;
import io.lockstep.tools.cluster.Probe;
import io.lockstep.tools.cluster.Rebuild;
import io.lockstep.tools.mounts.MountProbe;
import io.lockstep.tools.records.MountRecord;
import io.lockstep.tools.records.ProcessState;
import io.lockstep.tools.records.ReadyFile;
import io.lockstep.wire.message.ClusterStatusReply;
import io.lockstep.wire.message.DaemonRow;
import io.lockstep.wire.message.FileLockRow;
import io.lockstep.wire.message.ListLeases;
import io.lockstep.wire.message.ListLeasesReply;
import io.lockstep.wire.message.ListMovesReply;
import io.lockstep.wire.message.ListOperationsReply;
import io.lockstep.wire.message.OperationRow;
import io.lockstep.wire.message.Request;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.LongFunction;
import java.util.stream.Stream;

/** Asks all processes of a cluster once, and collects what is wrong. Confined to its caller. */
public final class Examination {
  /** What the leading master has said. */
  public record Answers(
      ClusterStatusReply status,
      ClusterViews.StatusView view,
      ListMovesReply moves,
      ListLeasesReply lockd) {}

  private final ClusterOptions cluster;
  private final MountProbe probe;
  private final List<Finding> found = new ArrayList<>();
  private Answers answers;

  private Examination(ClusterOptions cluster, MountProbe probe) {
    this.probe = probe;
    this.cluster = cluster;
  }

  public static Examination of(
      ClusterOptions cluster, ClusterAddress address, AdminConnection connection, MountProbe probe)
      throws UserError, Outcome, IOException {
    Examination examination = new Examination(cluster, probe);
    examination.examine(address, connection);
    FstabMounts.missing(Path.of("/etc/fstab"), MountTable.read()).forEach(examination::add);
    return examination;
  }

  /** Causes before their effects. */
  public List<Finding> findings() {
    return List.copyOf(found);
  }

  /** Empty if no master leads. */
  public Optional<Answers> answers() {
    return Optional.ofNullable(answers);
  }

  private void examine(ClusterAddress address, AdminConnection connection)
      throws UserError, Outcome, IOException {
    ProcessState masters = Probe.masters(connection, address.masters(), ClusterOptions.ASK_NS);
    List<Finding> refusal = new ArrayList<>();
    ClusterStatusReply status = null;
    try {
      status = masters == ProcessState.RUNNING ? connection.status(ClusterOptions.ASK_NS) : null;
    } catch (Outcome e) {
      refusal.add(Diagnosis.refusal(e, address.secretFile(), silent(connection, address)));
    }
    ClusterViews.StatusView view =
        status == null ? null : ClusterViews.view(connection, status, probe);
    Optional<ClusterDirectory> local = cluster.local(address);
    if (local.isPresent()) {
      LocalDiagnosis.lostMaster(local.get(), view == null ? null : view.masters())
          .ifPresent(found::add);
      LocalDiagnosis.processes(local.get(), view, connection, probe).forEach(this::add);
      LocalDiagnosis.stoppedMounts(local.get()).forEach(this::add);
    }
    if (status != null) {

      examineCluster(connection, status, view);
      if (local.isPresent()) {
        List<String> machines =
            view.daemons().stream().map(ClusterViews.DaemonView::machine).toList();
        LocalDiagnosis.tooFewMasters(local.get(), view.masters(), machines).ifPresent(found::add);
      }
      if (local.isEmpty() && status.getDaemonsCount() == 0) {
        // A master that finds its directory empty begins a new cluster.
        LostMetadata.besideSecret(address.secretFile(), status.getCluster()).ifPresent(this::add);
      }
      lookForData(local, status);
      return;
    }
    if (!refusal.isEmpty()) {
      examineWithoutLeader(connection);
    }
    refusal.forEach(this::add);
    if (refusal.isEmpty() && found.stream().noneMatch(each -> each.about().startsWith("master"))) {
      String all = String.join(",", address.masters());
      add(Finding.of("master " + all, masters, NextStep.forMaster(masters, all, null)));
    }
    if (masters != ProcessState.RUNNING) {
      (local.isPresent()
              ? LostMetadata.ofServer(local.get())
              : LostMetadata.besideSecret(address.secretFile(), 0))
          .ifPresent(this::add);
    }
    examineWaits(connection);
  }

  private void lookForData(Optional<ClusterDirectory> local, ClusterStatusReply status)
      throws UserError, IOException {
    FoundData data = FoundData.NONE;
    if (local.isPresent()) {
      data = FoundData.search(local.get(), status);
    } else if (!status.getDaemonsList().stream().allMatch(DaemonRow::getAlive)) {
      data = new FoundData(HiddenDirectories.ofMachine(cluster.namedDirectory()), List.of());
    }
    String machine = local.isPresent() ? Remedies.here(local.get()).machine() : "";
    List<Finding> corrected = data.correct(found, status, machine);
    found.clear();
    found.addAll(corrected);
  }

  /** Each master knows what the others have reported. */
  private void examineWithoutLeader(AdminConnection connection) {
    try {
      List<MasterViews.MasterView> masters = MasterViews.of(connection);
      MasterViews.down(masters).forEach(this::add);
      OldLogFindings.of(connection).forEach(this::add);
      MasterLoss.ofMajority(masters).ifPresent(this::add);
    } catch (Outcome _) {
      // The refusal of the first question says why.
    }
  }

  private static List<String> silent(AdminConnection connection, ClusterAddress address) {
    Map<String, Probe> probes = new LinkedHashMap<>();
    address.masters().forEach(master -> probes.put(master, Probe.master(connection, master)));
    probes.values().removeIf(probe -> probe.await() == ProcessState.RUNNING);
    return List.copyOf(probes.keySet());
  }

  /** Adds it unless something is known about the same process, from a closer look. */
  private void add(Finding finding) {
    if (found.stream().noneMatch(other -> other.about().equals(finding.about()))) {
      found.add(finding);
    }
  }

  /** As {@link #add}, but an earlier finding that only waits gets the next step of this one. */
  private void addRemedy(Finding finding) {
    found.replaceAll(other ->
        other.about().equals(finding.about()) && other.next().equals(NextStep.BY_ITSELF)
            ? new Finding(other.about(), other.state(), other.why(), finding.next())
            : other);
    add(finding);
  }

  /** Without a master, nobody knows paths and leases. */
  private void examineWaits(AdminConnection connection) throws IOException {
    Map<ReadyFile, ListOperationsReply> local =
        MountWaits.askLocal(connection, MountRecord.live(ClusterDirectory.state()));
    found.addAll(Diagnosis.waits(MountWaits.of(local)));
    addOperations(local, ListLeasesReply.getDefaultInstance(), inode -> "inode " + inode);
  }

  private void examineCluster(
      AdminConnection connection, ClusterStatusReply status, ClusterViews.StatusView view)
      throws UserError, Outcome, IOException {
    StateFindings.of(connection, view.masters()).forEach(this::add);
    List<Finding> ill = new ArrayList<>(ClusterViews.ill(view));
    ill.addAll(MasterViews.lowSpace(view.masters()));
    ill.addAll(StallFindings.of(status, files(connection, StallFindings.inodes(status))));
    Diagnosis.cluster(status, ill, cluster.words()).forEach(this::add);
    Stream<Long> damaged = Diagnosis.damaged(status).map(row -> row.getScrub().getLostInode());
    found.addAll(Diagnosis.damage(status, files(connection, damaged), cluster.words()));
    found.addAll(SizeFindings.of(connection, status.getWrongSizesList(), cluster.words()));
    ListMovesReply moves = Rebuild.all(connection);
    found.replaceAll(each -> RepairViews.withOutlook(each, status, moves, cluster.words()));
    found.replaceAll(each -> MasterLoss.addTo(each, view.masters(), cluster.words()));
    RepairViews.pause(moves, cluster.words())
        .ifPresentOrElse(
            this::add,
            () -> Diagnosis.moves(status, moves.getMovesList()).forEach(this::addRemedy));
    found.sort(Comparator.comparing(each -> each.next().equals(NextStep.BY_ITSELF)));
    SurplusViews.findings(moves, cluster.words()).forEach(this::add);
    List<ReadyFile> mounts = MountRecord.ofCluster(ClusterDirectory.state(), status.getCluster());
    LocalDiagnosis.keepers(mounts).forEach(this::add);
    BackupFindings.overdue(status.getAutomaticBackups(), cluster.words()).ifPresent(this::add);
    VersionGaps.of(status, view.masters()).forEach(this::add);
    found.addAll(
        ExpiryFindings.ofClients(Clients.list(connection), Instant.now(), cluster.words()));
    Request list = Request.newBuilder().setListLeases(ListLeases.getDefaultInstance()).build();
    ListLeasesReply lockd = connection.ask(list, ClusterOptions.ASK_NS).getListLeases();
    answers = new Answers(status, view, moves, lockd);
    Stream<Long> locked =
        lockd.getLocksList().stream().filter(FileLockRow::getWaiting).map(FileLockRow::getInode);
    found.addAll(Diagnosis.locks(lockd, files(connection, locked), cluster.words()));
    Map<ReadyFile, ListOperationsReply> local = MountWaits.askLocal(connection, mounts);
    List<MountReport> reports = MountReport.of(local, connection, status);
    found.addAll(Diagnosis.waits(MountWaits.waiting(reports)));
    found.addAll(LossFindings.of(reports));
    Stream<Long> used =
        local.values().stream()
            .flatMap(reply -> reply.getRowsList().stream())
            .map(OperationRow::getInode);
    addOperations(local, lockd, files(connection, used));
  }

  private void addOperations(
      Map<ReadyFile, ListOperationsReply> local,
      ListLeasesReply lockd,
      LongFunction<String> files) {
    local.forEach((mount, reply) ->
        found.addAll(Diagnosis.operations(mount.address(), reply.getRowsList(), lockd, files)));
  }

  /** Names inodes by their paths. */
  private static LongFunction<String> files(AdminConnection connection, Stream<Long> inodes)
      throws Outcome {
    FileNames names = FileNames.of(connection, inodes.toList());
    return inode -> {
      FileNames.Name name = names.of(inode);
      return name.volume().isEmpty() ? name.path() : name.path() + " in volume " + name.volume();
    };
  }
}
