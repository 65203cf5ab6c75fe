package io.lockstep.tools.cli.doctor;

import io.lockstep.core.FeatureLevel;
import io.lockstep.core.MemberMode;
import io.lockstep.core.Outcome;
import io.lockstep.core.Shell;
import io.lockstep.fs.vfs.SlowOperations;
import io.lockstep.tools.cli.output.Age;
import io.lockstep.tools.cli.output.Finding;
import io.lockstep.tools.cli.output.NextStep;
import io.lockstep.tools.cli.output.Words;
import io.lockstep.tools.cli.views.BackupViews;
import io.lockstep.tools.cli.views.ClassFindings;
import io.lockstep.tools.cli.views.DaemonWarnings;
import io.lockstep.tools.cli.views.HealViews;
import io.lockstep.tools.cli.views.HealViews.MemberView;
import io.lockstep.tools.cli.views.MirrorViews;
import io.lockstep.tools.cli.views.MountWaits;
import io.lockstep.tools.cli.views.QuotaViews;
import io.lockstep.tools.cli.views.Remedies;
import io.lockstep.tools.cli.views.RepairViews;
import io.lockstep.tools.cluster.LostStorage;
import io.lockstep.wire.identity.Authority;
import io.lockstep.wire.message.ClusterStatusReply;
import io.lockstep.wire.message.DaemonRow;
import io.lockstep.wire.message.FileLockRow;
import io.lockstep.wire.message.LeaseRow;
import io.lockstep.wire.message.ListLeasesReply;
import io.lockstep.wire.message.MoveRow;
import io.lockstep.wire.message.OperationRow;
import io.lockstep.wire.message.ReplicaRow;
import io.lockstep.wire.message.SetConfigMessage;
import io.lockstep.wire.message.VolumeRow;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.LongFunction;
import java.util.stream.Collector;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Finds what is wrong in the answers of masters, lockd and mounts. Immutable. */
public final class Diagnosis {
  /** Who waits for longer is worth a line. */
  private static final long LONG_MS = TimeUnit.NANOSECONDS.toMillis(SlowOperations.SLOW_NS);

  /** States that are explained by a finding about the process, the volume or a file. */
  private static final Set<String> SAID_ELSEWHERE =
      Set.of(
          "clean",
          HealViews.MOVING,
          HealViews.AWAY,
          HealViews.CLOSED,
          HealViews.FULL,
          HealViews.DAMAGED);

  private Diagnosis() {}

  /**
   * What is wrong with processes, disks, volumes and replicas, causes before their effects. Of what
   * is found about one thing, only the first is kept: it explains the others.
   *
   * @param processes those that are not well, full disks, and steps that keep failing
   * @param cluster the options that name the cluster in a command
   */
  public static Collection<Finding> cluster(
      ClusterStatusReply status, List<Finding> processes, String cluster) {
    List<Finding> found = new ArrayList<>();
    for (LostStorage each : LostStorage.of(status)) {
      found.add(
          new Finding(
              each.lost().getName(),
              "came back with an empty directory",
              "its disk or directory was lost, and the master takes it for a new daemon",
              each.next(status.getLeader())));
    }
    found.addAll(DaemonWarnings.of(status));
    found.addAll(processes);
    found.addAll(foreign(status));
    found.addAll(RestoreFindings.of(status, cluster));
    List<MemberView> members = HealViews.view(status, null).members();
    Map<Long, List<MemberView>> bySet =
        members.stream().collect(Collectors.groupingBy(MemberView::set));
    for (VolumeRow volume : status.getVolumesList()) {
      unusable(volume, bySet).ifPresent(found::add);
    }
    status.getVolumesList().forEach(volume -> found.addAll(QuotaViews.findings(volume, cluster)));
    found.addAll(ClassFindings.of(status, cluster));
    found.addAll(BackupViews.findings(status, System.currentTimeMillis(), cluster));
    found.addAll(MirrorViews.findings(status.getMirrorsList(), cluster));
    Map<String, Finding> first = new LinkedHashMap<>();
    found.forEach(each -> first.putIfAbsent(each.about(), each));
    for (List<MemberView> alike : outOfStep(members)) {
      Finding finding = outOfStep(alike, cluster);
      // A bad or full disk is the cause, and waiting would not help.
      if (!first.containsKey(DaemonWarnings.disk(finding.about()))) {
        first.putIfAbsent(finding.about(), finding);
      }
    }
    return first.values();
  }

  private static List<Finding> foreign(ClusterStatusReply status) {
    return status.getForeignDaemonsList().stream()
        .filter(row -> row.getRefusedMsAgo() < DaemonWarnings.RECENT_MS)
        .map(row ->
            new Finding(
                "storage daemon " + Words.shortId(row.getDaemon()),
                "was refused " + Age.text(row.getRefusedMsAgo()) + " ago",
                String.format(
                    "its directory belongs to cluster %016x, not to this one", row.getCluster()),
                "start it with the masters of that cluster, or with an empty directory"))
        .toList();
  }

  /** One finding for the volume, about the worst of its sets. */
  private static Optional<Finding> unusable(VolumeRow volume, Map<Long, List<MemberView>> bySet) {
    List<Finding> found =
        volume.getSetsList().stream()
            .sorted(Comparator.comparing(SetConfigMessage::getOpen))
            .flatMap(
                set -> unusable(volume, set, bySet.getOrDefault(set.getSet(), List.of())).stream())
            .toList();
    if (found.isEmpty()) {
      return Optional.empty();
    }
    Finding worst = found.getFirst();
    long alike = found.stream().filter(each -> each.state().equals(worst.state())).count();
    String part =
        alike == volume.getSetsCount()
            ? ""
            : ", in " + alike + " of its " + volume.getSetsCount() + " replica sets";
    return Optional.of(new Finding(worst.about(), worst.state() + part, worst.why(), worst.next()));
  }

  /** A set that is closed, or has too few replicas in step for a write. */
  private static Optional<Finding> unusable(
      VolumeRow volume, SetConfigMessage set, List<MemberView> members) {
    List<String> away =
        members.stream().filter(Diagnosis::isAway).map(MemberView::name).sorted().toList();
    long inStep =
        members.stream().filter(each -> !isAway(each) && each.mode().equals("RW")).count();
    String about = "volume " + volume.getName();
    String next =
        away.isEmpty()
            ? NextStep.BY_ITSELF
            : "bring back " + String.join(", ", away) + ", as said above";
    if (!set.getOpen()) {
      List<String> last =
          members.stream().filter(each -> each.mode().equals("RW")).map(MemberView::name).toList();
      return Optional.of(
          new Finding(
              about,
              "is closed: its files can be neither read nor written",
              "no replica in step was left; it opens when "
                  + Math.min(set.getMinReplicas(), last.size())
                  + " of these are back and have compared what they have: "
                  + last.stream().sorted().collect(joined()),
              next));
    }
    if (inStep >= set.getMinReplicas()) {
      return Optional.empty();
    }
    return Optional.of(
        new Finding(
            about,
            inStep == 0 ? "can be neither read nor written" : "takes no writes",
            "a write needs " + set.getMinReplicas() + " replicas in step, and it has " + inStep,
            next));
  }

  private static boolean isAway(MemberView member) {
    return member.state().equals(HealViews.AWAY);
  }

  /** The members of each daemon and state. */
  private static Collection<List<MemberView>> outOfStep(List<MemberView> members) {
    Map<String, List<MemberView>> ill = new LinkedHashMap<>();
    for (MemberView member : members) {
      if (!SAID_ELSEWHERE.contains(member.state())) {
        String state = member.name() + " " + member.state();
        ill.computeIfAbsent(state, _ -> new ArrayList<>()).add(member);
      }
    }
    return ill.values();
  }

  private static Finding outOfStep(List<MemberView> members, String cluster) {
    MemberView first = members.getFirst();
    String volumes =
        ", for volume " + Words.some(members.stream().map(MemberView::volume).distinct().toList());
    String note = first.note().isEmpty() ? "" : ": " + first.note();
    if (first.state().equals(HealViews.LOST)) {
      return new Finding(
          first.name(),
          "has lost its replica" + volumes,
          first.note(),
          NextStep.forLostReplica(first.name()));
    }
    String watch = "; to see how far it is: lockstep heal status" + cluster;
    if (first.state().equals("verifying")) {
      return new Finding(
          first.name(),
          "is verifying" + volumes,
          "its replica was rebuilt, and is read back from its disk" + note,
          "wait: it is in step already" + watch);
    }
    long filesDone = members.stream().mapToLong(MemberView::healDone).sum();
    long files = members.stream().mapToLong(MemberView::healTotal).sum();
    String done = filesDone == 0 ? "" : ", and has done " + filesDone + " of " + files + " files";
    return new Finding(
        first.name(),
        (first.state().equals("waiting") ? "waits to be healed" : "is " + first.state()) + volumes,
        "it has missed writes, because it was away, too slow, or is new" + note,
        "wait: it heals by itself" + done + watch);
  }

  /** The replicas with blocks that no other replica could replace. */
  public static Stream<ReplicaRow> damaged(ClusterStatusReply status) {
    return status.getDaemonsList().stream()
        .filter(DaemonRow::getAlive)
        .flatMap(daemon -> daemon.getReplicasList().stream())
        .filter(replica -> replica.getScrub().getLostBlocks() > 0);
  }

  /**
   * One finding for each volume with {@link #damaged} replicas. It names one of the files. And one
   * for each daemon whose repairs wait.
   */
  public static List<Finding> damage(
      ClusterStatusReply status, LongFunction<String> file, String cluster) {
    List<Finding> found = new ArrayList<>();
    for (VolumeRow volume : status.getVolumesList()) {
      List<Long> sets = volume.getSetsList().stream().map(SetConfigMessage::getSet).toList();
      damaged(status)
          .filter(replica -> sets.contains(replica.getSet()))
          .map(replica -> replica.getScrub().getLostInode())
          .findFirst()
          .map(inode -> damage(file.apply(inode), volume.getName() + cluster, isAllInStep(volume)))
          .ifPresent(found::add);
    }
    for (DaemonRow daemon : status.getDaemonsList()) {
      long blocks =
          daemon.getReplicasList().stream()
              .mapToLong(row -> row.getScrub().getPostponedBlocks())
              .sum();
      if (daemon.getAlive() && blocks > 0) {
        found.add(
            new Finding(
                daemon.getName(),
                "has damaged blocks that are not repaired yet: " + blocks,
                "the other replicas have not delivered them yet, or its disk has not taken them",
                "wait a minute, since the daemon tries again; if they stay, read its log, and replace its disk"));
      }
    }
    return found;
  }

  private static boolean isAllInStep(VolumeRow volume) {
    return volume.getSetsList().stream()
        .flatMap(set -> set.getMembersList().stream())
        .allMatch(member -> member.getMode() == MemberMode.RW.number());
  }

  private static Finding damage(String file, String arguments, boolean allInStep) {
    return new Finding(
        file,
        "is damaged, and a part of it cannot be read",
        "a disk has changed its bytes, and no replica in step had the right ones",
        !allInStep
            ? "keep the file, and bring all replicas in step: one of them may have the right bytes"
            : "with all replicas in step: lockstep scrub "
                + arguments
                + "; if that does not help, copy what can be read, delete the file or write it anew,"
                + " delete the snapshots that keep it, and scrub again");
  }

  /** Replicas that are missing, or have to leave their daemon, and cannot be rebuilt. */
  public static List<Finding> moves(ClusterStatusReply status, List<MoveRow> moves) {
    // Of many sets that wait alike, one speaks for all.
    Set<List<String>> named = new HashSet<>();
    return moves.stream()
        .filter(move -> move.getSuccessor().isEmpty() && !move.getWaitsFor().isEmpty())
        .filter(move -> named.add(List.of(move.getVolume(), move.getName())))
        .map(move ->
            new Finding(
                "volume " + move.getVolume(),
                move.getName().isEmpty()
                    ? "has a replica too few"
                    : "cannot leave " + move.getName(),
                RepairViews.waitsFor(move),
                RepairViews.lacksRoom(move)
                    ? Remedies.forNoRoom(status, move) + wayBack(status, move)
                    : NextStep.BY_ITSELF))
        .toList();
  }

  /** A set with a replica too few could also use any disk that is being drained. */
  private static String wayBack(ClusterStatusReply status, MoveRow move) {
    return status.getDaemonsList().stream()
        .filter(row -> move.getName().isEmpty() || row.getDaemon().equals(move.getDaemon()))
        .filter(row -> row.getRetiring() && row.getAlive())
        .map(row -> "; or keep the disk: lockstep storage drain " + Shell.quote(row.getName()))
        .findFirst()
        .map(command -> command + " --cancel")
        .orElse("");
  }

  /**
   * Why a master that answers does not say how the cluster is.
   *
   * @param silent the addresses of the masters that do not answer
   */
  public static Finding refusal(Outcome refused, Path secretFile, List<String> silent) {
    if (refused.getMessage().contains(Authority.FOREIGN)) {
      return new Finding(
          "a master of another cluster",
          "answers at an address of this one",
          refused.getMessage(),
          "if a restore has made a new authority, run lockstep cluster token on that machine, and here the line that it prints; if a new cluster was begun on that machine, let it join this one, after this command there: lockstep cluster dissolve");
    }
    if (refused.getMessage().endsWith(FeatureLevel.TWO_WAYS)) {
      return new Finding(
          "the cluster",
          "awaits its upgrade",
          refused.getMessage().substring(0, refused.getMessage().lastIndexOf("; next: ")),
          FeatureLevel.TWO_WAYS);
    }
    return switch (refused.code()) {
      case UNAUTHENTICATED, ACCESS_DENIED, NOT_PERMITTED, WRONG_CLUSTER ->
          new Finding(
              "the secret in " + secretFile,
              "is not accepted",
              refused.getMessage(),
              "put the file back with which the masters were started, or name it with --secret-file");
      case WRONG_VERSION ->
          new Finding(
              "the version of this command",
              "does not fit that of the masters",
              refused.getMessage(),
              "install the same version of Lockstep here and on the machines of the masters");
      default ->
          silent.isEmpty()
              ? new Finding(
                  "no master",
                  "leads",
                  "the masters that were asked run, but do not reach a majority, or are still electing: "
                      + refused.getMessage(),
                  "repeat this command; if it stays so, look at the other masters and the network")
              : new Finding(
                  "no master",
                  "leads",
                  "more than half of the masters have to run, and these do not answer: "
                      + String.join(", ", silent),
                  "bring those back");
    };
  }

  private static Collector<CharSequence, ?, String> joined() {
    return Collectors.joining(", ");
  }

  /**
   * Locks of applications that others have waited for long. One finding for each file.
   *
   * @param file names an inode
   * @param cluster the options that name the cluster in a command
   */
  public static List<Finding> locks(
      ListLeasesReply lockd, LongFunction<String> file, String cluster) {
    Map<Long, List<FileLockRow>> waiting =
        lockd.getLocksList().stream()
            .filter(row -> row.getWaiting() && row.getAgeMs() > LONG_MS)
            .sorted(Comparator.comparingLong(FileLockRow::getAgeMs).reversed())
            .collect(
                Collectors.groupingBy(
                    FileLockRow::getInode, LinkedHashMap::new, Collectors.toList()));
    return waiting.values().stream().map(rows -> lock(rows, lockd, file, cluster)).toList();
  }

  private static Finding lock(
      List<FileLockRow> waiting, ListLeasesReply lockd, LongFunction<String> file, String cluster) {
    FileLockRow first = waiting.getFirst();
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
    FileLockRow holder = holders.getFirst();
    return new Finding(
        who,
        state,
        "process " + holder.getPid() + " of " + holder.getHolder() + " holds it",
        "end that process; if you cannot, this takes all locks from its mount: lockstep lock clear --client "
            + holder.getSession()
            + cluster);
  }

  /** Whether a request for a lock has to wait for this one. */
  public static boolean isInTheWay(FileLockRow held, FileLockRow wanted) {
    return !held.getWaiting()
        && held.getInode() == wanted.getInode()
        && held.getFlock() == wanted.getFlock()
        && (held.getWrite() || wanted.getWrite())
        && held.getStart() < wanted.getEnd()
        && wanted.getStart() < held.getEnd()
        && (held.getSession() != wanted.getSession() || held.getOwner() != wanted.getOwner());
  }

  /** Mounts whose calls have waited long for the cluster. */
  public static List<Finding> waits(List<MountWaits.WaitView> mounts) {
    return mounts.stream()
        .filter(mount -> mount.ageMs() > LONG_MS)
        .map(MountWaits.WaitView::finding)
        .toList();
  }

  /**
   * Operations of one mount that have lasted for long.
   *
   * @param lockd what lockd says; empty if no master answers
   */
  public static List<Finding> operations(
      String mountPoint,
      List<OperationRow> rows,
      ListLeasesReply lockd,
      LongFunction<String> file) {
    return rows.stream()
        .filter(row -> row.getAgeMs() > LONG_MS)
        .map(row ->
            new Finding(
                "process " + row.getPid(),
                String.format(
                    "has waited %s in %s: %s of %s",
                    Age.text(row.getAgeMs()),
                    mountPoint,
                    row.getKind(),
                    file.apply(row.getInode())),
                why(row, lockd),
                "mend what else is named here; the log of the mount says where it waits"))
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
                ? "the storage daemons or the leading master have not answered"
                : "another operation on the same file has not ended");
  }
}
