package io.lockstep.tools.cli.doctor;

import com.google.protobuf.ByteString;
import io.lockstep.core.Shell;
import io.lockstep.tools.cli.output.Finding;
import io.lockstep.tools.cli.output.Words;
import io.lockstep.wire.message.AwaitedDaemon;
import io.lockstep.wire.message.ClusterStatusReply;
import io.lockstep.wire.message.ForkedReplica;
import io.lockstep.wire.message.LostNamesRow;
import io.lockstep.wire.message.SetConfigMessage;
import io.lockstep.wire.message.VolumeRow;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;

/** Says what the volumes of a restored master wait for, and what they have lost. Immutable. */
final class RestoreFindings {
  private RestoreFindings() {}

  /**
   * @param cluster the options that name the cluster in a command
   */
  static List<Finding> of(ClusterStatusReply status, String cluster) {
    List<Finding> found = new ArrayList<>();
    for (VolumeRow volume : status.getVolumesList()) {
      Set<Long> sets =
          volume.getSetsList().stream().map(SetConfigMessage::getSet).collect(Collectors.toSet());
      List<AwaitedDaemon> awaited =
          status.getAwaitedDaemonsList().stream()
              .filter(row -> sets.contains(row.getSet()))
              .toList();
      List<ForkedReplica> forked =
          status.getForkedReplicasList().stream()
              .filter(row -> sets.contains(row.getSet()))
              .toList();
      if (!forked.isEmpty()) {
        found.add(forked(volume, forked, cluster));
      }
      if (!awaited.isEmpty()) {
        found.add(closed(volume, awaited, cluster));
      } else if (volume.getMissingSets() > 0) {
        found.add(incomplete(volume, cluster));
      }
      if (volume.hasLostNames()) {
        found.add(lost(volume));
      }
    }
    return found;
  }

  private static Finding lost(VolumeRow volume) {
    LostNamesRow list = volume.getLostNames();
    List<String> paths = list.getSomePathsList().stream().map(ByteString::toStringUtf8).toList();
    return new Finding(
        "volume " + volume.getName(),
        "has lost %s%d %s: %s%s"
            .formatted(
                list.getFull() ? "at least " : "",
                list.getCount(),
                list.getCount() == 1 ? "file" : "files",
                String.join(", ", paths),
                list.getCount() > paths.size() ? ", ..." : ""),
        "no replica had their bytes after a metadata restore or volume accept-old, so their names were removed;"
            + " a file that a program had replaced after the backup has its new bytes in lost+found,"
            + " and what remains of a large file is inode-NUMBER.incomplete in its directory",
        "in a mount of the volume, list them with ls -l %s, and bring back those that you need; then end this finding with rm -r %1$s"
            .formatted(Shell.quote(list.getDirectory())));
  }

  private static Finding forked(VolumeRow volume, List<ForkedReplica> replicas, String cluster) {
    String histories =
        replicas.stream()
            .collect(
                Collectors.groupingBy(ForkedReplica::getUsedNs, TreeMap::new, Collectors.toList()))
            .values()
            .stream()
            .map(RestoreFindings::history)
            .collect(Collectors.joining("; "));
    return new Finding(
        "volume " + volume.getName(),
        "is closed, because the history of the cluster has forked",
        "an old copy of the master has served: " + histories,
        "name a disk with the bytes to keep, and replicas of another history go to quarantine: lockstep volume choose-history "
            + volume.getName()
            + " --of DAEMON"
            + cluster);
  }

  private static String history(List<ForkedReplica> replicas) {
    return "the history that was in use at "
        + Instant.ofEpochSecond(TimeUnit.NANOSECONDS.toSeconds(replicas.get(0).getUsedNs()))
        + " is on "
        + Words.some(replicas.stream().map(ForkedReplica::getName).distinct().sorted().toList())
        + (replicas.stream().anyMatch(ForkedReplica::getForeignNames)
            ? ", and does not fit the restored metadata"
            : "");
  }

  private static Finding incomplete(VolumeRow volume, String cluster) {
    return new Finding(
        "volume " + volume.getName(),
        "lacks " + volume.getMissingSets() + " of its replica sets, so large files fail with EIO",
        "the master was restored from a backup, and no running storage daemon has the sets that were added after it",
        "start all storage daemons, also those that are newer than the backup; if their disks are lost for good, let the missing parts read as zeros: lockstep metadata accept-loss "
            + volume.getName()
            + cluster);
  }

  private static Finding closed(VolumeRow volume, List<AwaitedDaemon> awaited, String cluster) {
    String names =
        Words.some(awaited.stream().map(AwaitedDaemon::getName).distinct().sorted().toList());
    long closed = awaited.stream().map(AwaitedDaemon::getSet).distinct().count();
    String part =
        closed == volume.getSetsCount()
            ? ""
            : ", in " + closed + " of its " + volume.getSetsCount() + " replica sets";
    String otherwise =
        awaited.stream()
            .filter(AwaitedDaemon::getDispensable)
            .findFirst()
            .map(row ->
                "; if "
                    + row.getName()
                    + " is lost for good, go on without the writes that only it has: lockstep storage remove --gone "
                    + Shell.quote(row.getName())
                    + cluster)
            .orElse("");
    return new Finding(
        "volume " + volume.getName(),
        "is closed: its files can be neither read nor written" + part,
        "the master was restored from a backup, and waits for "
            + names
            + ", which may have the newest writes",
        "bring back " + names + otherwise);
  }
}
