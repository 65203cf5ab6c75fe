package io.lockstep.tools.cli.views;

import io.lockstep.tools.cli.output.Finding;
import io.lockstep.tools.cli.output.Words;
import io.lockstep.tools.cli.views.HealViews.MemberView;
import io.lockstep.wire.message.ClusterStatusReply;
import io.lockstep.wire.message.DaemonRow;
import io.lockstep.wire.message.ListMovesReply;
import io.lockstep.wire.message.MoveRow;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;

/** How far repairs and moves are, and what holds them up. Immutable. */
public final class RepairViews {
  private static final int LINES_MAX = 5;
  private static final String NO_ROOM = "no storage daemon on another machine has room for it";

  private RepairViews() {}

  /**
   * @param heldBecause why no repair or move begins; empty = they do
   * @param repairsLeft replicas to be rebuilt, because their daemon has failed or retires
   * @param movesLeft replicas to be moved into their class, or so that the disks fill evenly or the
   *     zones differ
   */
  public record RepairView(
      long repairAfterMs,
      boolean paused,
      String heldBecause,
      int repairsLeft,
      int movesLeft,
      long bytesLeft) {}

  public static RepairView view(ListMovesReply all) {
    return new RepairView(
        all.getRepairAfterMs(),
        all.getPaused(),
        all.getHeldBecause(),
        all.getMovesCount(),
        all.getMovesLeft(),
        all.getBytesLeft());
  }

  /** The first few copies, then the sum of all. None if there is nothing to do. */
  public static List<String> lines(ListMovesReply all) {
    List<String> lines = new ArrayList<>();
    all.getMovesList().stream()
        .map(RepairViews::progress)
        .distinct()
        .limit(LINES_MAX)
        .forEach(lines::add);
    if (all.getMovesCount() > 1 || all.getMovesLeft() > 0) {
      lines.add(
          String.format(
              Locale.ROOT,
              "replicas left: %d to rebuild, %d to move to other disks, %s in all",
              all.getMovesCount(),
              all.getMovesLeft(),
              Words.bytes(all.getBytesLeft())));
    }
    lines.addAll(SurplusViews.lines(all));
    if (!all.getHeldBecause().isEmpty()) {
      lines.add("no repair or move begins: " + all.getHeldBecause());
    }
    return lines;
  }

  /** Whether the replica waits for a disk. Each version of the master adds advice of its own. */
  public static boolean lacksRoom(MoveRow move) {
    return move.getSuccessor().isEmpty() && move.getWaitsFor().startsWith(NO_ROOM);
  }

  /** Why a replica waits, without advice. */
  public static String waitsFor(MoveRow move) {
    return lacksRoom(move) ? NO_ROOM : move.getWaitsFor();
  }

  /** Describes how far a replica is, like {@code 12 of 40 files, 1.0 MiB of 3.5 MiB}. */
  public static String progress(MoveRow move) {
    String what =
        "volume "
            + move.getVolume()
            + (move.getName().isEmpty()
                ? " has a replica too few"
                : ": " + move.getName() + " is being replaced");
    if (move.getSuccessor().isEmpty()) {
      return what + (move.getWaitsFor().isEmpty() ? "" : ": " + move.getWaitsFor());
    }
    return String.format(
        "%s %s: %d of %d files, %s of %s",
        what + (move.getName().isEmpty() ? ", and gets one on" : " by"),
        move.getSuccessor(),
        move.getObjectsDone(),
        move.getObjectsTotal(),
        Words.bytes(move.getBytesDone()),
        Words.bytes(move.getBytesTotal()));
  }

  /**
   * Groups members into lines. Of a volume with several sets, all clean ones share a line, and the
   * others have one for each daemon and state.
   */
  public static Collection<List<MemberView>> alike(List<MemberView> members) {
    Map<String, Set<Long>> sets =
        members.stream()
            .collect(
                Collectors.groupingBy(
                    MemberView::volume, Collectors.mapping(MemberView::set, Collectors.toSet())));
    Map<List<?>, List<MemberView>> lines = new LinkedHashMap<>();
    for (MemberView member : members) {
      boolean quiet =
          sets.get(member.volume()).size() > 1
              && member.state().equals("clean")
              && member.note().isEmpty();
      List<?> key =
          List.of(member.volume(), quiet ? "" : member.name(), member.state(), member.stalled());
      lines.computeIfAbsent(key, _ -> new ArrayList<>()).add(member);
    }
    return lines.values();
  }

  /** A forgotten pause would leave the next lost disk unrepaired. */
  public static Optional<Finding> pause(ListMovesReply all, String cluster) {
    return all.getPaused()
        ? Optional.of(
            new Finding(
                "repair",
                "is paused",
                "the replicas of a lost disk are not rebuilt, and disks are not evened out",
                "when the maintenance is over: lockstep repair resume" + cluster))
        : Optional.empty();
  }

  /**
   * Adds to a finding about a silent storage daemon what becomes of its replicas, and how to give
   * it up.
   */
  public static Finding withOutlook(
      Finding finding, ClusterStatusReply status, ListMovesReply all, String cluster) {
    return status.getDaemonsList().stream()
        .filter(row -> !row.getAlive() && row.getName().equals(finding.about()))
        .findAny()
        .map(row ->
            new DaemonLoss(status, row)
                .addTo(
                    finding.because(finding.why() + "; " + outlook(row, status, all)),
                    all.getMovesList().stream().filter(RepairViews::lacksRoom).toList(),
                    cluster))
        .orElse(finding);
  }

  private static String outlook(DaemonRow daemon, ClusterStatusReply status, ListMovesReply all) {
    boolean member =
        status.getVolumesList().stream()
            .flatMap(volume -> volume.getSetsList().stream())
            .flatMap(set -> set.getMembersList().stream())
            .anyMatch(each -> each.getDaemon().equals(daemon.getDaemon()));
    if (!member) {
      return "no volume needs it any more";
    }
    if (!LastCopies.of(status).on(daemon.getName()).isEmpty()) {
      return "some of its replicas cannot be rebuilt, because no other copy in step answers";
    }
    if (!all.getHeldBecause().isEmpty()) {
      return "no repair begins while " + all.getHeldBecause();
    }
    long left =
        all.getMovesList().stream()
            .filter(row -> row.getDaemon().equals(daemon.getDaemon()))
            .count();
    return left > 0
        ? "replicas still to be rebuilt elsewhere: " + left
        : "after "
            + duration(all.getRepairAfterMs())
            + " of silence, its replicas are rebuilt where there is room";
  }

  /** Like {@code 1h30m}, which {@code --repair-after} reads. */
  public static String duration(long ms) {
    return Duration.ofMillis(ms).toString().substring("PT".length()).toLowerCase(Locale.ROOT);
  }
}
