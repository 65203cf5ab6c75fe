package io.lockstep.tools.cli.doctor;

import io.lockstep.core.Outcome;
import io.lockstep.tools.cli.options.ClusterOptions;
import io.lockstep.tools.cli.output.Finding;
import io.lockstep.tools.cli.output.Words;
import io.lockstep.tools.cluster.AdminConnection;
import io.lockstep.tools.events.EventSource;
import io.lockstep.wire.message.ClusterStatusReply;
import io.lockstep.wire.message.ListEvents;
import io.lockstep.wire.message.ListMoves;
import io.lockstep.wire.message.ListSnapshots;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.UnfitRebuild;
import io.lockstep.wire.message.VolumeRow;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;

/** What is no fault today, but would make a later one costly. Immutable. */
public final class Precautions {
  /** Each costs a request. */
  private static final int VOLUMES_MAX = 50;

  private Precautions() {}

  /**
   * None if the master does not tell.
   *
   * @param cluster the options that name the cluster in a command
   */
  public static List<Finding> of(
      AdminConnection connection, Examination.Answers answers, String cluster) {
    List<VolumeRow> live =
        answers.status().getVolumesList().stream()
            .filter(row -> row.getState().equals("LIVE"))
            .toList();
    List<VolumeRow> used = live.stream().filter(row -> row.getBytes() > 0).toList();
    List<Finding> found = new ArrayList<>();
    live.stream()
        .filter(row -> 2 * row.getMinReplicas() <= row.getReplicas())
        .forEach(row -> found.add(fewReplicas(row, cluster)));
    BackupFindings.failing(answers.status().getAutomaticBackups(), cluster).ifPresent(found::add);
    shortOfHeap(answers.status()).ifPresent(found::add);
    found.addAll(RestoreFindings.notes(answers.status(), cluster));
    answers.status().getHeldVolumesList().forEach(row -> found.add(held(row, cluster)));
    try {
      unfitRebuild(forecastLosses(connection)).ifPresent(found::add);
      List<String> bare = withoutCopy(connection, used);
      if (!bare.isEmpty()) {
        found.add(
            new Finding(
                (bare.size() == 1 ? "volume " : "volumes ") + Words.some(bare),
                (bare.size() == 1 ? "has" : "have") + " no snapshot or backup",
                "replicas do not bring back a file that was deleted or overwritten",
                "see lockstep help snapshot schedule"));
      }
      if (!used.isEmpty()
          && !answers.status().hasAutomaticBackups()
          && answers.view().masters().size() == 1
          && !hasMetadataBackup(connection)) {
        found.add(
            new Finding(
                "the only master",
                "has no metadata backup on record",
                "if its directory is lost, so are all files",
                "with FILE on another disk: lockstep metadata backup FILE" + cluster));
      }
    } catch (Outcome _) {
      // The findings say why, or the cluster keeps no history yet.
    }
    return found;
  }

  static Optional<Finding> shortOfHeap(ClusterStatusReply status) {
    if (!status.getShortOfHeap()) {
      return Optional.empty();
    }
    return Optional.of(
        new Finding(
            "the master " + status.getLeader(),
            "has no room for more leases",
            "its heap limits the files and directories that mounts cache, which slows programs",
            "on each master's machine, raise -Xmx in LOCKSTEP_JVM_OPTS, as in -Xmx1g, and restart"
                + " the master"));
  }

  private static List<UnfitRebuild> forecastLosses(AdminConnection connection) throws Outcome {
    ListMoves.Builder forecast = ListMoves.newBuilder().setForecastsLosses(true);
    return connection
        .ask(Request.newBuilder().setListMoves(forecast).build(), ClusterOptions.ASK_NS)
        .getListMoves()
        .getUnfitList();
  }

  /** One finding for all such disks, of which the first is the worst. */
  static Optional<Finding> unfitRebuild(List<UnfitRebuild> disks) {
    if (disks.isEmpty()) {
      return Optional.empty();
    }
    UnfitRebuild worst = disks.getFirst();
    String replicas = Words.bytes(worst.getBytes()) + " of the replicas of " + worst.getName();
    return Optional.of(
        new Finding(
            "a rebuild of " + Words.some(disks.stream().map(UnfitRebuild::getName).toList()),
            "would not fit",
            worst.getNeedsLargerDisk()
                ? "a new disk of the same size would have no room for " + replicas
                : "no other disk has room for " + replicas,
            worst.getNeedsLargerDisk()
                ? "keep a larger disk ready, or delete files, snapshots or clones"
                : "add a disk (lockstep storage add DIR), or delete files, snapshots or clones"));
  }

  private static Finding held(VolumeRow volume, String cluster) {
    String which = volume.getName() + " --id " + volume.getVolume();
    return new Finding(
        "the deleted volume " + volume.getName(),
        "does not expire",
        "the master was restored from a backup, and the volume may have been undeleted since",
        "if it is wanted: lockstep volume undelete "
            + which
            + cluster
            + "; if not: lockstep volume delete "
            + which
            + " --now"
            + cluster);
  }

  private static Finding fewReplicas(VolumeRow volume, String cluster) {
    return new Finding(
        "volume " + volume.getName(),
        "takes writes with %d of its %d replicas"
            .formatted(volume.getMinReplicas(), volume.getReplicas()),
        "its min-replicas was lowered, so new writes have few copies while disks are away",
        "unless that is meant: lockstep volume set "
            + volume.getName()
            + " --min-replicas "
            + (volume.getReplicas() / 2 + 1)
            + cluster);
  }

  private static List<String> withoutCopy(AdminConnection connection, List<VolumeRow> volumes)
      throws Outcome {
    List<String> bare = new ArrayList<>();
    for (VolumeRow volume :
        volumes.stream().filter(row -> row.getBackupsCount() == 0).limit(VOLUMES_MAX).toList()) {
      ListSnapshots.Builder list = ListSnapshots.newBuilder().setVolume(volume.getName());
      Reply reply =
          connection.ask(
              Request.newBuilder().setListSnapshots(list).build(), ClusterOptions.ASK_NS);
      if (reply.getListSnapshots().getSnapshotsList().stream()
          .allMatch(row -> row.getState().equals("RESTORED") || row.getExpiresMs() != 0)) {
        bare.add(volume.getName());
      }
    }
    return bare;
  }

  private static boolean hasMetadataBackup(AdminConnection connection) throws Outcome {
    Set<String> kinds = new HashSet<>();
    EventSource.of(connection)
        .read(ListEvents.getDefaultInstance(), event -> kinds.add(event.getKind()));
    return kinds.contains("backup-metadata");
  }
}
