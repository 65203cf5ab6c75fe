package io.lockstep.tools.cli.output;

import io.lockstep.core.Shell;
import io.lockstep.tools.UserError;
import io.lockstep.tools.cluster.ClusterDirectory;
import io.lockstep.tools.local.LocalCluster;
import io.lockstep.tools.records.ProcessState;
import io.lockstep.tools.records.ReadyFile;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;

/**
 * What to do when a process of a cluster does not run well. For a cluster with processes on this
 * machine, that is a command. Immutable.
 */
public final class NextStep {
  /** For a mount of another machine or user. */
  public static final String ELSEWHERE = "next: look at that process on its host";

  /** For what needs no step of its own. */
  public static final String BY_ITSELF =
      "mend what is named above, if anything; the rest happens by itself";

  /** For a full disk. */
  public static final String FULL =
      "delete files in the volume and the snapshots that keep them, add a disk, or make that disk larger";

  private static final String GENERAL =
      "to start a process again, repeat the command that started it; its log says why it ended";

  private NextStep() {}

  /**
   * The next step when no master answers.
   *
   * @param directory of the quickstart, if the user named one; else null
   */
  public static String forMaster(ProcessState state, String master, Path directory)
      throws UserError {
    String command = state == ProcessState.DEAD ? " quickstart" : " quickstart status";
    return toStart(command, local(master, directory));
  }

  /** The next step when storage daemons of the cluster of this master are not well. */
  public static String forStorage(String master) throws UserError {
    return toStart(" quickstart status", local(master, null));
  }

  /** The next step when a running daemon no longer finds the directory of a replica. */
  public static String forLostReplica(String daemon) {
    return "put that directory back and restart the daemon, or rebuild on another one: lockstep"
        + " storage replace "
        + Shell.quote(daemon)
        + " NEW";
  }

  private static String toStart(String ofQuickstart, Optional<ClusterDirectory> local)
      throws UserError {
    if (local.isPresent() && local.get().isClient()) {
      return "next: run lockstep doctor on a server of the cluster";
    }
    return local.filter(ClusterDirectory::isMachine).isPresent()
        ? "next: lockstep cluster start --dir "
            + Shell.quote(local.get().top())
            + "; on each other machine concerned: lockstep cluster start"
        : of(ofQuickstart, local);
  }

  private static String of(String command, Optional<ClusterDirectory> quickstart) throws UserError {
    return quickstart.isEmpty()
        ? GENERAL
        : "next: "
            + Shell.quote(LocalCluster.launcher())
            + command
            + " --dir "
            + Shell.quote(quickstart.get().top());
  }

  /** The next step when a mount of this machine is not well. */
  public static String forMount(ReadyFile mount, ProcessState state, String master)
      throws UserError, IOException {
    if (state != ProcessState.DEAD) {
      return mount.process().isSuspended()
          ? "next: kill -CONT " + mount.process().pid()
          : "it may be slow; if not: "
              + Shell.quote(LocalCluster.launcher())
              + " umount --force "
              + Shell.quote(mount.address());
    }
    Optional<ClusterDirectory> quickstart = local(master, null);
    boolean own =
        quickstart.isPresent()
            && quickstart.get().mountPoint().equals(Optional.of(Path.of(mount.address())));
    return of(own ? " quickstart" : " mount " + mount.mountArguments(), quickstart);
  }

  /**
   * The directory of this user's quickstart or machine whose masters have that address.
   *
   * @param directory of a quickstart that may not be in the list; null = none
   */
  public static Optional<ClusterDirectory> local(String master, Path directory) throws UserError {
    try {
      List<ClusterDirectory> quickstarts = new ArrayList<>(ClusterDirectory.started());
      quickstarts.addAll(ClusterDirectory.machines());
      // A client of a former cluster may know the same address.
      quickstarts.sort(Comparator.comparing(ClusterDirectory::isClient));
      if (directory != null) {
        quickstarts.addFirst(new ClusterDirectory(directory));
      }
      for (ClusterDirectory each : quickstarts) {
        boolean started = each.isMachine() || each.masterPort().kept() != 0;
        if (started && each.masterAddress().contains(master)) {
          return Optional.of(each);
        }
      }
    } catch (IOException _) {
      // The quickstarts cannot be read: the general advice has to do.
    }
    return Optional.empty();
  }
}
