package io.lockstep.tools.cli.views;

import io.lockstep.tools.cli.output.Age;
import io.lockstep.tools.cli.output.Finding;
import io.lockstep.tools.cli.output.Words;
import io.lockstep.wire.message.ClusterStatusReply;
import io.lockstep.wire.message.DaemonRow;
import io.lockstep.wire.message.ReplicaRow;
import io.lockstep.wire.message.StallRow;
import java.util.ArrayList;
import java.util.List;
import java.util.function.LongFunction;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Describes the steps of healing and settling that fail again and again. Immutable. */
public final class StallFindings {
  private static final String NEXT =
      "mend that cause, since waiting has not helped; the step is then repeated by itself. ";

  private StallFindings() {}

  /** The files that {@link #of} names. */
  public static Stream<Long> inodes(ClusterStatusReply status) {
    Stream<StallRow> heals = status.getDaemonsList().stream().flatMap(StallFindings::heals);
    Stream<Long> stalled =
        Stream.concat(heals, status.getSettleStallsList().stream()).map(StallRow::getInode);
    Stream<Long> missing =
        status.getDaemonsList().stream()
            .flatMap(StallFindings::incomplete)
            .flatMap(replica -> replica.getMissingInodesList().stream());
    return Stream.concat(stalled, missing).filter(inode -> inode != 0);
  }

  private static Stream<ReplicaRow> incomplete(DaemonRow daemon) {
    return daemon.getReplicasList().stream()
        .filter(replica -> daemon.getAlive() && replica.getMissingObjects() > 0);
  }

  private static Finding missing(String daemon, ReplicaRow replica, LongFunction<String> file) {
    return new Finding(
        daemon,
        "cannot heal "
            + replica.getMissingInodesList().stream()
                .map(file::apply)
                .collect(Collectors.joining(", ")),
        whyMissing(replica),
        "mend that cause, and the daemon fetches each file within a minute. If no replica has a good copy, delete the file and restore it from a backup");
  }

  private static String whyMissing(ReplicaRow replica) {
    String cause = replica.getNote().isEmpty() ? "" : "; " + replica.getNote();
    return "the replica goes on without " + replica.getMissingObjects() + " of its files" + cause;
  }

  private static Stream<StallRow> heals(DaemonRow daemon) {
    return daemon.getReplicasList().stream()
        .filter(replica -> daemon.getAlive() && replica.hasHealStall())
        .map(ReplicaRow::getHealStall);
  }

  public static List<Finding> of(ClusterStatusReply status, LongFunction<String> file) {
    List<Finding> found = new ArrayList<>();
    for (DaemonRow daemon : status.getDaemonsList()) {
      String name = Words.name(daemon.getName(), daemon.getDaemon());
      incomplete(daemon).forEach(replica -> found.add(missing(name, replica, file)));
      heals(daemon)
          .forEach(stall ->
              found.add(
                  new Finding(
                      name,
                      "cannot heal " + subject(status, stall, file),
                      why(stall),
                      NEXT + "The log of " + name + " says more")));
    }
    for (StallRow stall : status.getSettleStallsList()) {
      found.add(
          new Finding(
              "the replicas of " + subject(status, stall, file),
              "cannot be made equal after an interrupted write",
              why(stall),
              NEXT + "The logs of the storage daemons say more"));
    }
    return found;
  }

  /** Why the heal of this replica, or the settling of its set, does not get on; or empty. */
  static String note(ClusterStatusReply status, ReplicaRow replica) {
    if (replica.hasHealStall()) {
      return "heal: " + why(replica.getHealStall());
    }
    if (replica.getMissingObjects() > 0) {
      return whyMissing(replica);
    }
    return status.getSettleStallsList().stream()
        .filter(stall -> stall.getSet() == replica.getSet())
        .map(stall -> "settling: " + why(stall))
        .findFirst()
        .orElse("");
  }

  private static String why(StallRow stall) {
    return "the same step has failed "
        + stall.getFailures()
        + " times in "
        + Age.text(stall.getAgeMs())
        + ": "
        + stall.getCause();
  }

  private static String subject(
      ClusterStatusReply status, StallRow stall, LongFunction<String> file) {
    if (stall.getInode() != 0) {
      return file.apply(stall.getInode());
    }
    return status.getVolumesList().stream()
        .filter(row -> row.getSetsList().stream().anyMatch(set -> set.getSet() == stall.getSet()))
        .map(row -> "volume " + row.getName())
        .findFirst()
        .orElse("a deleted volume");
  }
}
