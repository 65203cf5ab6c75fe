package io.lockstep.tools.cli.doctor;

import io.lockstep.core.DaemonThreads;
import io.lockstep.core.Shell;
import io.lockstep.tools.UserError;
import io.lockstep.tools.cli.output.Finding;
import io.lockstep.tools.cli.output.Words;
import io.lockstep.tools.cli.views.Remedies;
import io.lockstep.tools.cluster.ClusterDirectory;
import io.lockstep.tools.disks.DiskPlace;
import io.lockstep.tools.disks.HiddenData;
import io.lockstep.tools.disks.StoredDaemon;
import io.lockstep.wire.message.ClusterStatusReply;
import io.lockstep.wire.message.DaemonRow;
import io.lockstep.wire.message.DownReason;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * The data of silent storage daemons that lies on this machine. While there is some, no advice may
 * give data up. Immutable.
 *
 * @param astray daemons whose data is beneath a mount, or on a disk that this machine does not use
 * @param stopped the names of those whose data is in its place, and that only need a start
 */
record FoundData(List<Finding> astray, List<String> stopped) {
  static final FoundData NONE = new FoundData(List.of(), List.of());

  private static final long SEARCH_S = 15;

  /** The end of a next step, from where it gives up data. */
  private static final Pattern GIVING_UP =
      Pattern.compile(
          "(?:^|; (?:only )?if [^;]*lost[^;]*)"
              + "lockstep (?:storage remove --gone|volume accept-old|metadata accept-loss).*");

  /** Finds nothing if a disk hangs. */
  static FoundData search(ClusterDirectory directory, ClusterStatusReply status) {
    if (status.getDaemonsList().stream().allMatch(DaemonRow::getAlive)
        && !StoredDaemon.awaitsStrangers(status)) {
      return NONE;
    }
    CompletableFuture<FoundData> found = new CompletableFuture<>();
    DaemonThreads.start(
        "disk-search",
        () -> {
          try {
            found.complete(look(directory, status));
          } catch (IOException | UserError _) {
            // The findings about this machine's processes name what cannot be read.
            found.complete(NONE);
          }
        });
    return found.completeOnTimeout(NONE, SEARCH_S, TimeUnit.SECONDS).join();
  }

  private static FoundData look(ClusterDirectory directory, ClusterStatusReply status)
      throws IOException, UserError {
    List<Finding> astray = new ArrayList<>();
    List<String> stopped = new ArrayList<>();
    Set<StoredDaemon> seen = new HashSet<>();
    Remedies remedies = Remedies.here(directory);
    List<String> roles =
        directory.storages().stream().filter(role -> !hangs(directory, role)).toList();
    for (String role : roles) {
      Optional<StoredDaemon> own = StoredDaemon.in(directory.data(role)).filter(seen::add);
      if (own.isPresent() && own.get().isMissed(status) && onlyNeedsStart(directory, role)) {
        stopped.add(name(own.get(), status));
      }
    }
    for (String role : roles) {
      Path data = directory.data(role);
      if (directory.disks().isNamed(role)) {
        hiddenAt(data)
            .filter(daemon -> daemon.isMissed(status) && seen.add(daemon))
            .ifPresent(daemon -> astray.add(hidden(name(daemon, status), data, remedies)));
      } else {
        Optional<StoredDaemon> daemon =
            hiddenAt(data).filter(each -> each.isMissed(status) && seen.add(each));
        if (daemon.isPresent()) {
          HiddenDirectories.look(
                  name(daemon.get(), status),
                  data,
                  view -> StoredDaemon.in(view).equals(daemon),
                  directory)
              .ifPresent(astray::add);
        }
      }
    }
    for (Path disk : unusedDisks(directory)) {
      StoredDaemon.in(disk.resolve(StoredDaemon.DIRECTORY))
          .filter(daemon -> daemon.isMissed(status) && seen.add(daemon))
          .ifPresent(daemon -> astray.add(unused(name(daemon, status), disk, remedies)));
    }
    return new FoundData(astray, stopped);
  }

  private static boolean hangs(ClusterDirectory directory, String role) {
    try {
      return directory
          .whyEnded(role)
          .filter(why -> why.getKind() == DownReason.Kind.DISK_HANGS)
          .isPresent();
    } catch (IOException _) {
      return false;
    }
  }

  private static boolean onlyNeedsStart(ClusterDirectory directory, String role)
      throws IOException {
    return directory.records().live(role).isEmpty()
        && directory
            .whyEnded(role)
            .filter(why -> why.getKind() != DownReason.Kind.STOPPED)
            .isEmpty();
  }

  private static List<Path> unusedDisks(ClusterDirectory directory) throws IOException {
    List<Path> disks = new ArrayList<>(DiskPlace.here().mountedDisks());
    directory.storages().forEach(role -> disks.remove(directory.data(role).getParent()));
    return disks;
  }

  static Optional<StoredDaemon> hiddenAt(Path data) throws IOException {
    Optional<HiddenData> hidden = HiddenData.at(data);
    Optional<StoredDaemon> daemon = hidden.flatMap(HiddenData::daemon);
    hidden.ifPresent(HiddenData::close);
    return daemon;
  }

  private static String name(StoredDaemon daemon, ClusterStatusReply status) {
    return daemon
        .row(status)
        .map(row -> Words.name(row.getName(), row.getDaemon()))
        .orElse("storage daemon " + daemon.id().toString().substring(0, 8));
  }

  static Finding hidden(String name, Path data, Remedies remedies) {
    return new Finding(
        name,
        "has its data beneath a mount",
        "a disk was mounted after " + data + " was made, and hides it; nothing is lost",
        "to copy the data onto that disk, and start the daemon: "
            + remedies.storageAdd(data.getParent().toString()));
  }

  /** For a disk that is mounted, but has no data. */
  static Finding emptyDisk(Finding finding, Path data, Remedies remedies) {
    Path disk = data.getParent();
    Finding empty =
        finding
            .because("the disk that is mounted at " + disk + " has no data of it")
            .after(
                "for a new disk there: "
                    + remedies.storageAdd(disk.toString())
                    + "; otherwise mount the right one, then");
    return HiddenData.canLook()
        ? empty
        : empty.after(
            "the mount may hide the data; to look, run as root: "
                + HiddenData.beneath(List.of(disk.toString()), "ls " + Shell.quote(data))
                + "; if it is there, unmount the disk, and start again; if not");
  }

  private static Finding unused(String name, Path disk, Remedies remedies) {
    return new Finding(
        name,
        "has its data on a disk that is not in use",
        disk.resolve(StoredDaemon.DIRECTORY) + " has it, but is not among this machine's disks",
        remedies.storageAdd(disk.toString()));
  }

  /**
   * Puts what was found in the place of guesses, and takes back each advice to give up data.
   *
   * @param machine this one, which was searched; empty = none
   */
  List<Finding> correct(List<Finding> findings, ClusterStatusReply status, String machine) {
    List<String> names = new ArrayList<>(stopped);
    astray.forEach(each -> names.add(each.about()));
    List<Finding> corrected = new ArrayList<>(astray);
    for (Finding each : findings) {
      if (astray.stream().noneMatch(found -> found.about().equals(each.about()))) {
        Matcher loss = GIVING_UP.matcher(each.next());
        corrected.add(
            loss.find() ? withStep(each, loss.start(), names, others(status, machine)) : each);
      }
    }
    return corrected;
  }

  private static Finding withStep(
      Finding finding, int lossIndex, List<String> found, List<String> unsearched) {
    String loss = finding.next().substring(lossIndex).replaceFirst("^; ", "");
    List<String> steps = new ArrayList<>(List.of(finding.next().substring(0, lossIndex)));
    if (!found.isEmpty()) {
      steps.add("give nothing up while the data of " + Words.some(found) + " is on this machine");
    } else {
      if (!unsearched.isEmpty()) {
        steps.add("doctor on " + Words.some(unsearched) + " looks for the data there");
        steps.add("after a reinstall, join with --disk brings whole disks back");
      }
      steps.add(loss);
    }
    steps.remove("");
    return new Finding(finding.about(), finding.state(), finding.why(), String.join("; ", steps));
  }

  /** The other machines with silent daemons. */
  private static List<String> others(ClusterStatusReply status, String machine) {
    return status.getDaemonsList().stream()
        .filter(row -> !row.getAlive())
        .map(DaemonRow::getMachine)
        .filter(name -> !name.isEmpty() && !name.equals(machine))
        .distinct()
        .sorted()
        .toList();
  }
}
