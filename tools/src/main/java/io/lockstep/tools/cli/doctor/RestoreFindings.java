package io.lockstep.tools.cli.doctor;

import com.google.protobuf.ByteString;
import io.lockstep.core.Shell;
import io.lockstep.tools.cli.output.Finding;
import io.lockstep.tools.cli.output.Words;
import io.lockstep.wire.message.AwaitedDaemon;
import io.lockstep.wire.message.ClusterStatusReply;
import io.lockstep.wire.message.DaemonRow;
import io.lockstep.wire.message.ForkedReplica;
import io.lockstep.wire.message.FoundFilesRow;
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
  private static final String CLOSED = "is closed: its files can be neither read nor written";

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
      long absent =
          volume.getSetsList().stream().filter(set -> isAbsent(status, set, awaited)).count();
      if (absent > 0) {
        found.add(absent(volume, absent, cluster));
      } else if (!awaited.isEmpty()) {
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

  /** What a restore has left for people to look at, though the volumes work. */
  static List<Finding> notes(ClusterStatusReply status, String cluster) {
    List<Finding> notes = new ArrayList<>();
    for (VolumeRow volume : status.getVolumesList()) {
      if (volume.hasFoundFiles()) {
        notes.add(nameless(volume));
      }
      if (!volume.getLossySnapshot().isEmpty()) {
        notes.add(lossySnapshots(volume, cluster));
      }
    }
    return notes;
  }

  private static Finding nameless(VolumeRow volume) {
    FoundFilesRow files = volume.getFoundFiles();
    return new Finding(
        "volume " + volume.getName(),
        "has %s%d %s in %s"
            .formatted(
                files.getMore() ? "more than " : "",
                files.getCount(),
                files.getCount() == 1 ? "file without its name" : "files without their names",
                files.getDirectory()),
        "the restored metadata backup did not have these names, so each file is called inode-NUMBER",
        "in a mount of the volume, move them to their places, or delete them");
  }

  private static Finding lossySnapshots(VolumeRow volume, String cluster) {
    return new Finding(
        "volume " + volume.getName(),
        "has lost files of its snapshots, perhaps in "
            + volume.getLossySnapshot()
            + " and all older ones",
        "a metadata restore or volume accept-old has found their bytes changed or gone, so reading them there fails with EIO, and such a snapshot cannot be reverted to or cloned",
        "copy the files that you need from .snapshots, and then delete those snapshots: see lockstep snapshot list "
            + volume.getName()
            + cluster);
  }

  /** Whether all daemons that a restored set waits for are running, and no daemon has a replica. */
  private static boolean isAbsent(
      ClusterStatusReply status, SetConfigMessage set, List<AwaitedDaemon> awaited) {
    // A restored set has epoch 0 until its replicas are found (P31).
    if (set.getEpoch() != 0) {
      return false;
    }
    Set<ByteString> running =
        status.getDaemonsList().stream()
            .filter(daemon -> daemon.getAlive() && !daemon.hasDown())
            .map(DaemonRow::getDaemon)
            .collect(Collectors.toSet());
    return set.getMembersList().stream().allMatch(member -> running.contains(member.getDaemon()))
        && awaited.stream().allMatch(row -> running.contains(row.getDaemon()))
        && status.getDaemonsList().stream()
            .flatMap(daemon -> daemon.getReplicasList().stream())
            .noneMatch(replica -> replica.getSet() == set.getSet());
  }

  private static Finding absent(VolumeRow volume, long sets, String cluster) {
    // A deletion would destroy the sets that are still there.
    boolean all = sets == volume.getSetsCount();
    return new Finding(
        "volume " + volume.getName(),
        CLOSED + part(volume, sets),
        "the storage daemons that the restored backup names are running, but have no replica of "
            + (all
                ? "it: after the backup, the volume was probably destroyed, or else it has moved to daemons that are off"
                : "those sets: after the backup, they have probably moved to daemons that are off"),
        "start all other storage daemons, also those that are newer than the backup"
            + (all
                ? "; if there are none, unmount the volume, and remove what is left of it: lockstep volume delete "
                    + volume.getName()
                    + " --now --force"
                    + cluster
                : ""));
  }

  private static String part(VolumeRow volume, long sets) {
    return sets == volume.getSetsCount()
        ? ""
        : ", in " + sets + " of its " + volume.getSetsCount() + " replica sets";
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
        + Instant.ofEpochSecond(TimeUnit.NANOSECONDS.toSeconds(replicas.getFirst().getUsedNs()))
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
        CLOSED + part(volume, closed),
        "the master was restored from a backup, and waits for "
            + names
            + ", which may have the newest writes",
        "bring back " + names + otherwise);
  }
}
