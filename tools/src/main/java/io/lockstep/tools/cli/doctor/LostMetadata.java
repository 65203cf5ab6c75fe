package io.lockstep.tools.cli.doctor;

import io.lockstep.core.DurableFiles;
import io.lockstep.core.Shell;
import io.lockstep.metadata.store.MasterDirectory;
import io.lockstep.tools.UserError;
import io.lockstep.tools.cli.output.Finding;
import io.lockstep.tools.cluster.ClusterDirectory;
import io.lockstep.tools.disks.DiskPlace;
import io.lockstep.tools.disks.FoundBackup;
import io.lockstep.tools.disks.StoredDaemon;
import io.lockstep.tools.machine.KnownMasters;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.stream.Collectors;

/**
 * Names the automatic metadata backup that would bring a cluster back whose masters are silent.
 * This machine cannot tell a lost master from one that is off. So each text says first what helps
 * without a loss, and then when a restore is right. Immutable.
 */
public final class LostMetadata {
  private LostMetadata() {}

  /** For a server that had no master, while none answers. */
  static Optional<Finding> ofServer(ClusterDirectory directory) throws IOException, UserError {
    KnownMasters known = new KnownMasters(directory);
    if (!directory.isMachine() || !known.hasOnlyStorage() || known.isOwnLost()) {
      return Optional.empty();
    }
    return directory
        .newestBackup()
        .map(backup ->
            finding(
                backup,
                "start the masters, or mend the network; if the metadata was restored on another server: lockstep cluster start --masters ADDRESS",
                known.own()));
  }

  /** The way back for a quickstart that has some of its masters, but too few for an election. */
  static Optional<String> withoutMajority(ClusterDirectory directory) {
    List<Path> all = directory.masters().stream().map(directory::data).toList();
    List<Path> left = all.stream().filter(Files::exists).toList();
    if (left.isEmpty() || 2 * left.size() > all.size()) {
      return Optional.empty();
    }
    return Optional.of(
        ("put it back; if it is lost for good, too few masters are left, so give up the last changes that only"
                + " the lost ones have: lockstep quickstart stop --dir %1$s, then lockstep metadata restore"
                + " %2$s --data %2$s, then lockstep quickstart --dir %1$s")
            .formatted(Shell.quote(directory.top()), Shell.quote(left.getFirst())));
  }

  /**
   * For processes that were started by hand, whose directories often lie beside their secret.
   *
   * @param served the cluster of a master that answers, and has no storage daemon; 0 = none answers
   */
  static Optional<Finding> besideSecret(Path secretFile, long served) {
    Path top = secretFile.toAbsolutePath().getParent();
    List<Path> beside;
    try {
      beside = DurableFiles.list(top);
    } catch (IOException _) {
      return Optional.empty();
    }
    String first =
        served == 0
            ? "start the masters with their directories"
            : "stop the master that runs, which is of another cluster, and start it with its former directory";
    return FoundBackup.newestIn(beside.stream().filter(LostMetadata::isOfDaemon).toList())
        .filter(backup -> backup.cluster() != served)
        .filter(backup -> beside.stream().noneMatch(data -> isMasterOf(backup.cluster(), data)))
        .map(backup ->
            finding(backup, first, top.resolve(served == 0 ? "master" : "master-restored")));
  }

  private static boolean isOfDaemon(Path data) {
    return StoredDaemon.in(data).isPresent();
  }

  private static boolean isMasterOf(long cluster, Path data) {
    try {
      return MasterDirectory.clusterOf(data) == cluster;
    } catch (IOException _) {
      return false;
    }
  }

  private static Finding finding(FoundBackup backup, String first, Path master) {
    return new Finding(
        "the metadata",
        "is out of reach",
        "no master of this cluster answers; this machine has a backup of " + backup.taken(),
        ("%s; a restore gives up all later changes of names, so only if the directories of all masters are lost"
                + " for good, and only where doctor finds the newest backup: lockstep metadata restore %s --data %s")
            .formatted(first, Shell.quote(backup.file()), Shell.quote(master)));
  }

  /** For a machine that belongs to no cluster, as after a reinstall. Looks at all mounted disks. */
  public static Optional<String> ofUnusedDisks() throws IOException {
    List<Path> disks = DiskPlace.here().mountedDisks();
    return FoundBackup.newestIn(disks.stream().map(StoredDaemon::directoryOn).toList())
        .map(backup -> reinstalled(backup, disks));
  }

  private static String reinstalled(FoundBackup backup, List<Path> mounted) {
    String disks =
        mounted.stream()
            .filter(disk ->
                StoredDaemon.in(StoredDaemon.directoryOn(disk))
                    .filter(daemon -> daemon.cluster() == backup.cluster())
                    .isPresent())
            .map(disk -> " --disk " + Shell.quote(disk))
            .collect(Collectors.joining());
    return ("this machine has disks of cluster %016x, with a metadata backup of %s; if a server of that cluster"
            + " is left, run lockstep doctor there, and then join with%s; only if none is left:"
            + " lockstep cluster init --listen ADDRESS%s --restore %s")
        .formatted(backup.cluster(), backup.taken(), disks, disks, Shell.quote(backup.file()));
  }
}
