package io.lockstep.tools.cli.views;

import com.google.protobuf.ByteString;
import io.lockstep.core.Phrases;
import io.lockstep.core.Shell;
import io.lockstep.tools.cli.output.Finding;
import io.lockstep.tools.cli.output.NextStep;
import io.lockstep.tools.cli.output.Words;
import io.lockstep.tools.cluster.LostStorage;
import io.lockstep.wire.message.ClusterStatusReply;
import io.lockstep.wire.message.DaemonRow;
import io.lockstep.wire.message.DownReason;
import io.lockstep.wire.message.MemberMessage;
import io.lockstep.wire.message.MoveRow;
import io.lockstep.wire.message.SetConfigMessage;
import io.lockstep.wire.message.VolumeRow;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** What it costs to give up one silent storage daemon, and how that is done. Immutable. */
public final class DaemonLoss {
  private final ClusterStatusReply status;
  private final DaemonRow daemon;
  private final Set<ByteString> running;

  public DaemonLoss(ClusterStatusReply status, DaemonRow daemon) {
    this.status = status;
    this.daemon = daemon;
    this.running = daemons(DaemonRow::getAlive);
  }

  private Set<ByteString> daemons(Predicate<DaemonRow> which) {
    return status.getDaemonsList().stream()
        .filter(which)
        .map(DaemonRow::getDaemon)
        .collect(Collectors.toSet());
  }

  /** Such a daemon runs, but waits for a newer replica (P30). */
  private static boolean isOldCopy(DaemonRow row) {
    return row.getDown().getKind() == DownReason.Kind.OLD_COPY;
  }

  /** What may be lost with it; empty if running replicas have all of it. */
  public Optional<String> cost() {
    List<String> outdated = volumesWith(set -> !hasRunningInStep(set) || isRestored(set));
    if (!outdated.isEmpty()) {
      return Optional.of(
          "the writes to volume "
              + Words.some(outdated)
              + " that the running replicas have missed");
    }
    List<String> closed = volumesWith(set -> !set.getOpen());
    return closed.isEmpty()
        ? Optional.empty()
        : Optional.of("the last unsynced writes to volume " + Words.some(closed));
  }

  /** Adds the way out to a finding about this daemon. A failed disk has advice of its own. */
  Finding addTo(Finding finding, List<MoveRow> withoutRoom, String cluster) {
    if (isOldCopy(daemon)) {
      List<String> silent = withRivals();
      String first = "start " + Phrases.some(silent, " and ") + ", which may have newer bytes";
      return silent.isEmpty()
          ? finding
          : withSteps(
              new Finding(finding.about(), finding.state(), finding.why(), first),
              withoutRoom,
              cluster);
    }
    if (cost().isPresent() && LostStorage.isSuperseded(status, daemon)) {
      String next = "stop the new daemon, put the former directory back, and start it";
      Finding lost = new Finding(finding.about(), "has lost its directory", finding.why(), next);
      return withSteps(lost, withoutRoom, cluster);
    }
    boolean explained = daemon.hasDown() && daemon.getDown().getKind() != DownReason.Kind.STOPPED;
    Set<ByteString> heard = daemons(row -> row.getAlive() || isOldCopy(row));
    if ((explained && !daemon.getGivenUp())
        || !volumesWith(set -> !hasMember(set, heard)).isEmpty()) {
      return finding;
    }
    boolean local = Remedies.on(daemon.getMachine(), status.getLeader()).directory().isPresent();
    if (local && cost().isEmpty() && !daemon.getGivenUp() && !volumesWith(_ -> true).isEmpty()) {
      // Its directory has shown what to do.
      return finding;
    }
    return withSteps(finding, withoutRoom, cluster);
  }

  private Finding withSteps(Finding finding, List<MoveRow> withoutRoom, String cluster) {
    List<String> steps = new ArrayList<>();
    List<String> names = withRivals();
    names.forEach(
        name -> steps.add("lockstep storage remove --gone " + Shell.quote(name) + cluster));
    volumesWith(set -> !hasRunningInStep(set) && !isRestored(set))
        .forEach(volume -> steps.add("lockstep volume accept-old " + volume + cluster));
    if (names.isEmpty()) {
      return new Finding(
          finding.about(),
          "is given up",
          "it leaves its volumes when enough other replicas are in step",
          steps.isEmpty() ? forSuccessor(withoutRoom) : String.join("; then: ", steps));
    }
    return finding.unlessLost(
        names,
        cost().map(writes -> ", give up " + writes).orElse("")
            + ": "
            + String.join("; then: ", steps));
  }

  private String forSuccessor(List<MoveRow> withoutRoom) {
    return withoutRoom.stream()
        .filter(move -> move.getDaemon().equals(daemon.getDaemon()))
        .findAny()
        .map(move -> Remedies.forNoRoom(status, move))
        .orElse(NextStep.BY_ITSELF);
  }

  /** This daemon, and the silent ones whose return could spare the cost; none that is given up. */
  private List<String> withRivals() {
    Set<ByteString> members =
        status.getVolumesList().stream()
            .flatMap(this::setsIn)
            .filter(set -> !set.getOpen() || !hasRunningInStep(set))
            .flatMap(set -> set.getMembersList().stream())
            .map(MemberMessage::getDaemon)
            .collect(Collectors.toSet());
    return status.getDaemonsList().stream()
        .filter(row -> row.equals(daemon) || (!row.getAlive() && members.contains(row.getDaemon())))
        .filter(row -> !row.getGivenUp() && !isOldCopy(row))
        .map(DaemonRow::getName)
        .sorted()
        .toList();
  }

  private List<String> volumesWith(Predicate<SetConfigMessage> which) {
    return status.getVolumesList().stream()
        .filter(volume -> setsIn(volume).anyMatch(which))
        .map(VolumeRow::getName)
        .toList();
  }

  private Stream<SetConfigMessage> setsIn(VolumeRow volume) {
    return volume.getSetsList().stream().filter(set -> hasMember(set, Set.of(daemon.getDaemon())));
  }

  /** The modes of such a set are those of a backup. */
  private boolean isRestored(SetConfigMessage set) {
    return status.getAwaitedDaemonsList().stream().anyMatch(row -> row.getSet() == set.getSet());
  }

  private boolean hasRunningInStep(SetConfigMessage set) {
    return set.getMembersList().stream()
        .anyMatch(
            member -> Words.mode(member).equals("RW") && running.contains(member.getDaemon()));
  }

  private static boolean hasMember(SetConfigMessage set, Set<ByteString> daemons) {
    return set.getMembersList().stream().anyMatch(member -> daemons.contains(member.getDaemon()));
  }
}
