package io.lockstep.tools.cli;

import io.lockstep.fs.vfs.SlowOperations;
import io.lockstep.tools.cli.HealCommand.MemberView;
import io.lockstep.tools.cluster.LostStorage;
import io.lockstep.wire.message.ClusterStatusReply;
import io.lockstep.wire.message.FileLockRow;
import io.lockstep.wire.message.LeaseRow;
import io.lockstep.wire.message.ListLeasesReply;
import io.lockstep.wire.message.MemberMessage;
import io.lockstep.wire.message.OperationRow;
import io.lockstep.wire.message.SetConfigMessage;
import io.lockstep.wire.message.VolumeRow;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.LongFunction;
import java.util.stream.Collector;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Finds what is wrong in the answers of masters, lockd and mounts. Immutable. */
final class Diagnosis {
  /** Who waits for longer is worth a line. */
  private static final long LONG_MS = TimeUnit.NANOSECONDS.toMillis(SlowOperations.SLOW_NS);

  /** What {@link #cluster} says of the process or the volume instead. */
  private static final Set<String> SAID_ELSEWHERE =
      Set.of("clean", HealCommand.AWAY, HealCommand.CLOSED, HealCommand.FULL);

  private Diagnosis() {}

  /**
   * Lost directories, processes that are not well, closed volumes, and replicas that are not
   * complete. Of what is found about one process, only the first is kept: it explains the others.
   *
   * @param processes those that are not well
   */
  static Collection<Finding> cluster(ClusterStatusReply status, List<Finding> processes) {
    List<Finding> found = new ArrayList<>();
    for (LostStorage each : LostStorage.of(status)) {
      found.add(
          new Finding(
              each.lost().getName(),
              "came back with an empty directory",
              "its disk or directory was lost, and the master takes it for a new daemon",
              each.next(status.getLeader())));
    }
    found.addAll(processes);
    for (VolumeRow volume : status.getVolumesList()) {
      for (SetConfigMessage set : volume.getSetsList()) {
        if (!set.getOpen()) {
          found.add(closed(volume, set));
        }
      }
    }
    found.addAll(outOfStep(status));
    Map<String, Finding> first = new LinkedHashMap<>();
    found.forEach(each -> first.putIfAbsent(each.about(), each));
    return first.values();
  }

  private static Finding closed(VolumeRow volume, SetConfigMessage set) {
    String members =
        set.getMembersList().stream().map(MemberMessage::getName).collect(Collectors.joining(", "));
    return new Finding(
        "volume " + volume.getName(),
        "is closed: its files can be neither read nor written",
        "no replica in step was left; it opens when "
            + set.getMinReplicas()
            + " of these are back and have compared what they have: "
            + members,
        "start those that do not run (lockstep heal status names them)");
  }

  /** One finding for each daemon and state. */
  private static List<Finding> outOfStep(ClusterStatusReply status) {
    Map<String, List<MemberView>> ill = new LinkedHashMap<>();
    for (MemberView member : HealCommand.view(status, null).members()) {
      if (!SAID_ELSEWHERE.contains(member.state())) {
        String state = member.name() + " " + member.state();
        ill.computeIfAbsent(state, key -> new ArrayList<>()).add(member);
      }
    }
    return ill.values().stream().map(Diagnosis::outOfStep).toList();
  }

  private static Finding outOfStep(List<MemberView> members) {
    MemberView first = members.get(0);
    String volumes = members.stream().map(MemberView::volume).distinct().collect(joined());
    String note = first.note().isEmpty() ? "" : ": " + first.note();
    if (first.state().equals(HealCommand.LOST)) {
      return new Finding(
          first.name(),
          "has lost its replica, for volume " + volumes,
          first.note(),
          NextStep.forLostReplica(first.name()));
    }
    if (first.state().equals(HealCommand.DAMAGED)) {
      return new Finding(
          first.name(),
          "is damaged, for volume " + volumes,
          "it has wrong blocks that no other replica could replace" + note,
          "lockstep scrub " + first.volume());
    }
    return new Finding(
        first.name(),
        (first.state().equals("waiting") ? "waits to be healed" : "is " + first.state())
            + ", for volume "
            + volumes,
        "it was away or its disk failed, so it has missed writes" + note,
        "wait: it heals by itself, and lockstep heal status shows how far it is");
  }

  private static Collector<CharSequence, ?, String> joined() {
    return Collectors.joining(", ");
  }

  /**
   * Locks of applications that others have waited for long. One finding for each file.
   *
   * @param file names an inode
   */
  static List<Finding> locks(ListLeasesReply lockd, LongFunction<String> file) {
    Map<Long, List<FileLockRow>> waiting =
        lockd.getLocksList().stream()
            .filter(row -> row.getWaiting() && row.getAgeMs() > LONG_MS)
            .sorted(Comparator.comparingLong(FileLockRow::getAgeMs).reversed())
            .collect(
                Collectors.groupingBy(
                    FileLockRow::getInode, LinkedHashMap::new, Collectors.toList()));
    return waiting.values().stream().map(rows -> lock(rows, lockd, file)).toList();
  }

  private static Finding lock(
      List<FileLockRow> waiting, ListLeasesReply lockd, LongFunction<String> file) {
    FileLockRow first = waiting.get(0);
    List<FileLockRow> holders =
        lockd.getLocksList().stream().filter(row -> isInTheWay(row, first)).toList();
    String others = waiting.size() == 1 ? "" : " (" + (waiting.size() - 1) + " more wait, too)";
    String state =
        "has waited "
            + Age.text(first.getAgeMs())
            + " for a lock on "
            + file.apply(first.getInode())
            + others;
    String who = "process " + first.getPid() + " of " + first.getHolder();
    if (holders.isEmpty()) {
      return new Finding(
          who, state, "nobody holds it any more: it was released just now", "repeat this command");
    }
    FileLockRow holder = holders.get(0);
    return new Finding(
        who,
        state,
        "process " + holder.getPid() + " of " + holder.getHolder() + " holds it",
        "end that process; if it is gone: lockstep lock clear --client " + holder.getSession());
  }

  private static boolean isInTheWay(FileLockRow held, FileLockRow wanted) {
    return !held.getWaiting()
        && held.getInode() == wanted.getInode()
        && held.getFlock() == wanted.getFlock()
        && (held.getWrite() || wanted.getWrite())
        && held.getStart() < wanted.getEnd()
        && wanted.getStart() < held.getEnd()
        && (held.getSession() != wanted.getSession() || held.getOwner() != wanted.getOwner());
  }

  /**
   * Operations of one mount that have lasted for long.
   *
   * @param lockd what lockd says; empty if no master answers
   */
  static List<Finding> operations(
      String mountPoint,
      List<OperationRow> rows,
      ListLeasesReply lockd,
      LongFunction<String> file) {
    return rows.stream()
        .filter(row -> row.getAgeMs() > LONG_MS)
        .map(
            row ->
                new Finding(
                    "process " + row.getPid(),
                    String.format(
                        "has waited %s in %s: %s of %s",
                        Age.text(row.getAgeMs()),
                        mountPoint,
                        row.getKind(),
                        file.apply(row.getInode())),
                    why(row, lockd),
                    "mend what else is named here; the call fails by itself after 30 s, and the log"
                        + " of the mount says where it waits"))
        .toList();
  }

  private static String why(OperationRow row, ListLeasesReply lockd) {
    if (row.getPhase().equals("master")) {
      return "no master has answered";
    }
    return Stream.concat(lockd.getRowsList().stream(), lockd.getDirectoriesList().stream())
        .filter(lease -> lease.getInode() == row.getInode() && lease.getWaiters() > 0)
        .map(LeaseRow::getHolder)
        .filter(holder -> !holder.isEmpty())
        .findFirst()
        .map(holder -> "it waits for the lease of that file, which " + holder + " has")
        .orElse(
            row.getPhase().equals("content")
                ? "the storage daemons or lockd have not answered"
                : "another operation on the same file has not ended");
  }
}
