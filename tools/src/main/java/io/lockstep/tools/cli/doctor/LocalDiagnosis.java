package io.lockstep.tools.cli.doctor;

import io.lockstep.core.Shell;
import io.lockstep.fs.fuse.KilledMount;
import io.lockstep.tools.UserError;
import io.lockstep.tools.cli.output.Finding;
import io.lockstep.tools.cli.views.ClusterViews;
import io.lockstep.tools.cli.views.DaemonWarnings;
import io.lockstep.tools.cli.views.DownFindings;
import io.lockstep.tools.cli.views.DownView;
import io.lockstep.tools.cli.views.LastCopies;
import io.lockstep.tools.cli.views.MasterViews;
import io.lockstep.tools.cli.views.Remedies;
import io.lockstep.tools.cluster.AdminConnection;
import io.lockstep.tools.cluster.ClusterDirectory;
import io.lockstep.tools.disks.DiskPlace;
import io.lockstep.tools.disks.HiddenData;
import io.lockstep.tools.local.LocalCluster;
import io.lockstep.tools.local.LocalProcesses;
import io.lockstep.tools.machine.KnownMasters;
import io.lockstep.tools.machine.MachineFile;
import io.lockstep.tools.mounts.MountProbe;
import io.lockstep.tools.records.ProcessState;
import io.lockstep.tools.records.ReadyFile;
import io.lockstep.tools.records.StoppedMount;
import io.lockstep.wire.message.DownReason;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/**
 * Finds what is wrong with the processes of this machine. Their directories and logs show more than
 * their silence. Immutable.
 */
public final class LocalDiagnosis {
  private static final String COMPLAINT = "lockstep: ";
  private static final int TAIL_BYTES = 4096;
  private static final String BY_SYSTEMD = "start its unit again with systemctl; without systemd";

  private LocalDiagnosis() {}

  /**
   * @param cluster null if no master leads; otherwise it knows the mount of a quickstart better
   */
  public static List<Finding> processes(
      ClusterDirectory directory,
      ClusterViews.@Nullable StatusView cluster,
      AdminConnection connection,
      MountProbe probe)
      throws UserError, IOException {
    LocalCluster local = new LocalCluster(directory, LocalCluster.launcher(), false, Map.of());
    List<Finding> found = new ArrayList<>();
    for (LocalProcesses.Row row : new LocalProcesses(local, _ -> {}).status(connection, probe)) {
      boolean mount = row.role().equals(ClusterDirectory.MOUNT);
      if (!row.isWell() && (cluster == null || !mount)) {
        found.add(mount ? mount(row) : daemon(row, directory, cluster));
      }
    }
    return found;
  }

  /**
   * The loss of the directory of this machine's master.
   *
   * @param masters null if no master leads
   */
  public static Optional<Finding> lostMaster(
      ClusterDirectory directory, List<MasterViews.MasterView> masters)
      throws UserError, IOException {
    KnownMasters known = new KnownMasters(directory);
    if (!directory.isMachine() || !known.isOwnLost()) {
      return Optional.empty();
    }
    String name = name(ClusterDirectory.MASTER, directory);
    if (masters != null && masters.stream().noneMatch(master -> master.named().equals(name))) {
      // The cluster no longer counts on it.
      return Optional.empty();
    }
    Optional<Finding> hidden = HiddenDirectories.ofMaster(name, directory);
    if (hidden.isPresent()) {
      return hidden;
    }
    boolean mayBeHidden = DiskPlace.here().isMountPoint(known.own()) && !HiddenData.canLook();
    return Optional.of(
        new Finding(
            name,
            "has lost its data",
            "its directory "
                + known.own()
                + " is gone or empty"
                + (mayBeHidden ? ", or the mount there hides it, which only root can see" : ""),
            masters != null
                ? "lockstep cluster start --dir " + Shell.quote(directory.top())
                : known.advice()));
  }

  /** Fewer masters than the cluster should have, and has machines for. */
  public static Optional<Finding> tooFewMasters(
      ClusterDirectory directory, List<MasterViews.MasterView> masters, List<String> machines)
      throws UserError, IOException {
    if (!directory.isMachine()) {
      return Optional.empty();
    }
    Set<String> without = new TreeSet<>(machines);
    long wanted = Math.min(new KnownMasters(directory).wanted(), without.size());
    if (masters.size() >= wanted) {
      return Optional.empty();
    }
    masters.forEach(master -> without.remove(master.master()));
    return Optional.of(
        new Finding(
            "the cluster",
            "has " + masters.size() + " of its " + wanted + " masters",
            "the others were lost or removed",
            "on machines without a master ("
                + String.join(", ", without)
                + "): lockstep master add, which says what to do with a former directory; if fewer are enough, change the number in "
                + directory.wantedMastersFile()));
  }

  /** The named disks that are on the root filesystem or in memory, which may be meant. */
  public static List<String> doubtfulDisks(ClusterDirectory directory) throws IOException {
    DiskPlace place = DiskPlace.here();
    List<String> notes = new ArrayList<>();
    for (String role : directory.storages()) {
      Path disk = directory.data(role).getParent();
      if (directory.disks().isNamed(role) && directory.records().live(role).isPresent()) {
        place
            .doubt(disk)
            .ifPresent(
                doubt -> notes.add("the disk " + disk + " " + doubt + "; " + DiskPlace.ADVICE));
      }
    }
    return notes;
  }

  private static Finding mount(LocalProcesses.Row row) {
    Finding finding = Finding.of("the mount of the quickstart", row.state(), row.next());
    boolean waits =
        row.state() == ProcessState.NOT_ANSWERING && !row.next().equals("kill -CONT " + row.pid());
    return waits ? finding.because("it waits for a master") : finding;
  }

  /** What the process has left here, or else has told the masters; or null. */
  private static @Nullable DownView reason(
      ClusterDirectory directory, LocalProcesses.Row row, ClusterViews.@Nullable StatusView cluster)
      throws UserError, IOException {
    Optional<DownView> left = directory.whyEnded(row.role()).map(DownView::of);
    if (left.isPresent() || cluster == null || row.state() == ProcessState.STARTING) {
      return left.orElse(null);
    }
    Map<String, DownView> told = new HashMap<>();
    cluster.daemons().forEach(daemon -> told.put(daemon.name(), daemon.down()));
    cluster.masters().forEach(master -> told.put(master.named(), master.down()));
    return told.get(name(row.role(), directory));
  }

  private static Finding daemon(
      LocalProcesses.Row row, ClusterDirectory directory, ClusterViews.@Nullable StatusView cluster)
      throws UserError, IOException {
    DownView down = reason(directory, row, cluster);
    String role = row.role();
    Finding finding = Finding.of(name(role, directory), row.state(), row.next());
    Path data = directory.data(role);
    boolean isTold =
        down != null
            && down.kind() != DownReason.Kind.FAILED
            && down.kind() != DownReason.Kind.STOPPED;
    // A disk that hangs would hold up this command, too.
    if (isTold && (down.kind() == DownReason.Kind.DISK_HANGS || !Files.notExists(data))) {
      return directory.masters().contains(role)
          ? DownFindings.master(finding.about(), row.state(), down, Remedies.here(directory))
          : DownFindings.daemon(
              finding.about(),
              row.state(),
              down,
              remedies(role, directory, cluster),
              cluster == null ? LastCopies.UNKNOWN : ClusterViews.lastCopies(cluster));
    }
    if (directory.disks().isMissing(role)) {
      Path disk = data.getParent();
      if (FoundData.hiddenAt(data).isPresent()) {
        return FoundData.hidden(finding.about(), data, remedies(role, directory, cluster));
      }
      if (DiskPlace.here().isMountPoint(disk)) {
        return FoundData.emptyDisk(finding, data, remedies(role, directory, cluster));
      }
      return finding
          .because("its disk " + disk + " is not mounted, or has lost its data")
          .after(
              "for a new disk there: "
                  + remedies(role, directory, cluster).storageAdd(disk.toString())
                  + "; otherwise mount it, then");
    }
    if (row.state() == ProcessState.STARTING
        && cluster == null
        && directory.storages().contains(role)) {
      return finding
          .because("it waits for a master to lead, which needs more than half of the masters")
          .after("first follow the advice about the masters; if it still waits then");
    }
    if (row.state() != ProcessState.DEAD) {
      return finding;
    }
    if (Files.notExists(data)) {
      Finding gone = finding.because("its directory " + data + " is gone");
      return LostMetadata.withoutMajority(directory)
          .filter(_ -> cluster == null && directory.masters().contains(role))
          .map(next -> new Finding(gone.about(), gone.state(), gone.why(), next))
          .orElse(gone.after("put it back; if it is lost for good"));
    }
    if (down != null) {
      Finding told =
          down.kind() == DownReason.Kind.STOPPED
              ? finding.because(down.text())
              : byItself(finding, down.text());
      return Files.notExists(directory.errorFile(role)) ? told.after(BY_SYSTEMD) : told;
    }
    if (Files.getFileStore(directory.top()).getUsableSpace() < DaemonWarnings.ROOM_BYTES_MIN) {
      // Btrfs and ZFS need room even to overwrite a file.
      return finding
          .because("it has left no reason, and the disk of " + directory.top() + " is full")
          .after("make room there, then");
    }
    return Files.notExists(directory.errorFile(role))
        ? finding
            .because("a service manager ran it, whose journal has its last words")
            .after(BY_SYSTEMD)
        : ended(finding, tail(directory.errorFile(role)), tail(directory.logFile(role)));
  }

  /** The master's class goes first, because {@code storage set} changes only that. */
  private static Remedies remedies(
      String role, ClusterDirectory directory, ClusterViews.@Nullable StatusView cluster)
      throws UserError, IOException {
    String name = name(role, directory);
    String diskClass = directory.disks().classes().of(role);
    if (cluster != null) {
      diskClass =
          cluster.daemons().stream()
              .filter(daemon -> daemon.name().equals(name))
              .map(ClusterViews.DaemonView::diskClass)
              .findFirst()
              .orElse(diskClass);
    }
    return Remedies.here(directory).inClass(diskClass);
  }

  /** The name by which the master knows the process. */
  private static String name(String role, ClusterDirectory directory) throws UserError {
    if (role.equals(ClusterDirectory.MIRROR)) {
      return "the mirror service of this machine";
    }
    if (!directory.isMachine()) {
      return role;
    }
    MachineFile self = MachineFile.read(directory.machineFile());
    return role.equals(ClusterDirectory.MASTER)
        ? MasterViews.named(self.name())
        : self.storageName(role);
  }

  /** Says why a process has ended, by the last lines of its output and of its log. */
  public static Finding ended(Finding dead, List<String> output, List<String> log) {
    for (String line : output.reversed()) {
      if (line.startsWith(COMPLAINT) || line.contains("OutOfMemoryError")) {
        return byItself(dead, line.replace(COMPLAINT, ""));
      }
    }
    return dead.because(
        !log.isEmpty() && log.getLast().endsWith(" stopped")
            ? "it was told to stop, by SIGTERM or Ctrl-C"
            : "it was killed, by kill -9 or for lack of memory, or the machine was restarted");
  }

  private static Finding byItself(Finding dead, String words) {
    return dead.because("it ended by itself, saying: " + words).after("mend that, then");
  }

  private static List<String> tail(Path file) throws IOException {
    if (!Files.isReadable(file)) {
      return List.of();
    }
    try (RandomAccessFile open = new RandomAccessFile(file.toFile(), "r")) {
      long size = open.length();
      byte[] bytes = new byte[(int) Math.min(size, TAIL_BYTES)];
      open.seek(size - bytes.length);
      open.readFully(bytes);
      return new String(bytes, StandardCharsets.UTF_8).lines().toList();
    }
  }

  /** What {@code cluster stop} has unmounted, and no start has mounted again. */
  static List<Finding> stoppedMounts(ClusterDirectory directory) throws IOException {
    List<Finding> found = new ArrayList<>();
    for (StoppedMount mount : StoppedMount.of(ClusterDirectory.state(), directory.top())) {
      if (mount.isBare()) {
        found.add(
            new Finding(
                "the mount on " + mount.directory(),
                "is missing",
                "cluster stop has unmounted it, so files that are saved there go to the local disk",
                "lockstep cluster start --dir "
                    + Shell.quote(directory.top())
                    + "; to give it up: lockstep umount "
                    + Shell.quote(mount.directory())));
      }
    }
    return found;
  }

  public static Finding killed(KilledMount mount) {
    return new Finding(
        "the mount on " + mount.directory(),
        "was killed, and programs that use it hang",
        "its process " + mount.pid() + " waits in the kernel, and has no helper left to end that",
        "lockstep umount --force " + Shell.quote(mount.directory()));
  }

  /** Mounts with {@code -o handover} that would not outlive their process. */
  public static List<Finding> keepers(List<ReadyFile> mounts) {
    return mounts.stream()
        .filter(mount ->
            mount.keeper() != null && mount.liveKeeper().isEmpty() && mount.process().isAlive())
        .map(mount ->
            new Finding(
                "the mount on " + mount.address(),
                "has no keeper, and would not outlive its process",
                "its keeper was killed, and the mount has not started another one yet",
                "repeat this command in some seconds; if it stays so, the log of the mount says why"))
        .toList();
  }
}
