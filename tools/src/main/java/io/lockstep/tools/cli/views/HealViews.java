package io.lockstep.tools.cli.views;

import io.lockstep.storage.heal.HealRate;
import io.lockstep.tools.UserError;
import io.lockstep.tools.check.ScrubRun;
import io.lockstep.tools.cli.output.Finding;
import io.lockstep.tools.cli.output.NextStep;
import io.lockstep.tools.cli.output.Words;
import io.lockstep.wire.message.ClusterStatusReply;
import io.lockstep.wire.message.DaemonRow;
import io.lockstep.wire.message.MemberMessage;
import io.lockstep.wire.message.ReplicaRow;
import io.lockstep.wire.message.ScrubRow;
import io.lockstep.wire.message.SetConfigMessage;
import io.lockstep.wire.message.VolumeRow;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Collectors;

/** The state of each member of a replica set, and what to do about it. Immutable. */
public final class HealViews {
  public static final long UNLIMITED = Long.MAX_VALUE;
  public static final String AWAY = "away";
  public static final String CLOSED = "closed";
  public static final String DAMAGED = "damaged";
  public static final String LOST = "lost";
  public static final String FULL = "full";
  public static final String MOVING = "moving";
  private static final String CLEAN = "clean";
  private static final String VERIFYING = "verifying";
  private static final Set<String> BEHIND = Set.of("healing", "waiting", "out of step");
  private static final long FIRST_EPOCH = 1;

  /** A heal needs about as long for each file as for so many bytes. */
  private static final double BYTES_PER_FILE = 256 << 10;

  /** Until a heal has done this share of its work, or has run so long, its pace says nothing. */
  private static final double EARLY_SHARE = 0.05;

  private static final long EARLY_MS = 60_000;

  private HealViews() {}

  /**
   * One member of a replica set.
   *
   * @param state clean, healing, waiting (to be healed), verifying (after a rebuild), damaged,
   *     lost, full, closed, out of step, away, or moving (beside a set that is complete)
   * @param healLeftMs at the pace of the files and bytes so far; 0 = unknown
   * @param settleLeftBytes still to be compared after an unclean end
   * @param stalled whether a step keeps failing; the note says why
   */
  public record MemberView(
      String volume,
      long set,
      int member,
      String name,
      String mode,
      String address,
      String state,
      long dirty,
      long pending,
      long healDone,
      long healTotal,
      long healBytes,
      long healLeftMs,
      long settleLeftBytes,
      String note,
      boolean stalled) {}

  /**
   * The members of all replica sets.
   *
   * @param clean whether every member is RW and clean, and no pending marks exist
   * @param bytesPerSecond how much each storage daemon may heal
   */
  public record HealView(boolean clean, long bytesPerSecond, List<MemberView> members) {}

  /**
   * @param only the volume to show; null = all
   */
  public static HealView view(ClusterStatusReply status, VolumeRow only) {
    List<MemberView> members = new ArrayList<>();
    for (VolumeRow volume : status.getVolumesList()) {
      if (only == null || only.getVolume() == volume.getVolume()) {
        for (SetConfigMessage set : volume.getSetsList()) {
          for (MemberMessage member : set.getMembersList()) {
            members.add(view(status, volume, set, member));
          }
        }
      }
    }
    Set<Long> moving =
        members.stream()
            .filter(m -> m.state().equals(MOVING))
            .map(MemberView::set)
            .collect(Collectors.toSet());
    boolean clean =
        members.stream()
            .filter(m -> m.stalled() || !m.state().equals(MOVING))
            .allMatch(m ->
                m.mode().equals("RW")
                    && m.state().equals(CLEAN)
                    && (m.pending() == 0 || moving.contains(m.set()))
                    && !m.stalled());
    return new HealView(clean, bytesPerSecond(status), members);
  }

  private static MemberView view(
      ClusterStatusReply status, VolumeRow volume, SetConfigMessage set, MemberMessage member) {
    DaemonRow daemon = daemon(status, member);
    ReplicaRow replica = replica(daemon, set);
    String mode = Words.mode(member);
    long left = replica.getHealing() ? objectsLeft(status, set, replica) : 0;
    long done = replica.getHealDone();
    String stall = StallFindings.note(status, replica);
    String state = state(daemon, mode, set, replica);
    boolean blocked = !daemon.getAlive() || state.equals(FULL) || !stall.isEmpty();
    boolean surplus =
        BEHIND.contains(state) && !mode.equals("RW") && isComplete(status, volume, set);
    return new MemberView(
        volume.getName(),
        set.getSet(),
        member.getId(),
        Words.name(member.getName(), member.getDaemon()),
        mode,
        member.getAddress(),
        surplus ? MOVING : state,
        replica.getDirty(),
        replica.getPending(),
        done,
        done + left,
        replica.getHealBytes(),
        blocked ? 0 : leftMs(status, set, replica, left),
        replica.getSettleLeftBytes(),
        stall.isEmpty() ? note(replica) : stall,
        !stall.isEmpty());
  }

  /** Whether the member serves reads, if its daemon runs. */
  public static boolean isInStep(MemberView member) {
    return member.mode().equals("RW") && !Set.of(LOST, CLOSED).contains(member.state());
  }

  private static boolean isComplete(
      ClusterStatusReply status, VolumeRow volume, SetConfigMessage set) {
    return set.getMembersList().stream()
            .filter(member -> Words.mode(member).equals("RW") && daemon(status, member).getAlive())
            .count()
        >= Math.max(1, volume.getReplicas());
  }

  private static String note(ReplicaRow replica) {
    if (replica.getSettleLeftBytes() > 0) {
      return "settling: " + Words.bytes(replica.getSettleLeftBytes()) + " left to compare";
    }
    if (!replica.getNote().isEmpty()) {
      return replica.getNote();
    }
    ScrubRow scrub = replica.getScrub();
    return scrub.getRunning() && scrub.getProblem().isEmpty()
        ? "scrub: " + ScrubRun.progress(scrub)
        : scrub.getProblem();
  }

  private static DaemonRow daemon(ClusterStatusReply status, MemberMessage member) {
    return status.getDaemonsList().stream()
        .filter(row -> row.getDaemon().equals(member.getDaemon()))
        .findFirst()
        .orElse(DaemonRow.getDefaultInstance());
  }

  /** The default instance if the daemon has not reported this replica yet. */
  private static ReplicaRow replica(DaemonRow daemon, SetConfigMessage set) {
    return daemon.getReplicasList().stream()
        .filter(row -> row.getSet() == set.getSet())
        .findFirst()
        .orElse(ReplicaRow.getDefaultInstance());
  }

  /** A healing member knows only the objects that it has listed so far. Its sources know all. */
  private static long objectsLeft(
      ClusterStatusReply status, SetConfigMessage set, ReplicaRow healing) {
    long left = healing.getHealTotal() - healing.getHealDone();
    for (MemberMessage member : set.getMembersList()) {
      if (Words.mode(member).equals("RW")) {
        ReplicaRow source = replica(daemon(status, member), set);
        left =
            Math.max(
                left, Math.max(source.getPending(), source.getObjects() - healing.getObjects()));
      }
    }
    return left;
  }

  private static long leftMs(
      ClusterStatusReply status, SetConfigMessage set, ReplicaRow healing, long filesLeft) {
    long files = healing.getHealDone();
    long bytes = healing.getHealCopiedBytes();
    // The marks of a member that was away do not tell how much it has missed of each file.
    double bytesLeft =
        healing.getScrub().getRebuilt() || files == 0 ? 0 : (double) bytes * filesLeft / files;
    for (MemberMessage member : set.getMembersList()) {
      if (Words.mode(member).equals("RW") && healing.hasHealCopiedBytes()) {
        bytesLeft =
            Math.max(
                bytesLeft, (double) lackingBytes(healing, replica(daemon(status, member), set)));
      }
    }
    double done = bytes + BYTES_PER_FILE * files;
    double left = bytesLeft + BYTES_PER_FILE * filesLeft;
    boolean tooEarly = done < EARLY_SHARE * left && healing.getHealMs() < EARLY_MS;
    return done == 0 || tooEarly ? 0 : Math.round(healing.getHealMs() * left / done);
  }

  /** Holes and shared blocks are not copied, so the room counts if the source has measured it. */
  private static long lackingBytes(ReplicaRow healing, ReplicaRow source) {
    boolean measured = source.getAllocatedBytes() > 0;
    long present = measured ? healing.getAllocatedBytes() : healing.getBytes();
    return (measured ? source.getAllocatedBytes() : source.getBytes())
        - Math.max(present, healing.getHealCopiedBytes());
  }

  /** The state in words. A killed member counts as alive until the master notices its silence. */
  private static String state(
      DaemonRow daemon, String mode, SetConfigMessage set, ReplicaRow replica) {
    if (!daemon.getAlive()) {
      return AWAY;
    }
    if (replica.getState().equals("LOST")) {
      return LOST;
    }
    if (!set.getOpen()) {
      return CLOSED;
    }
    boolean lacksBytes =
        daemon.getCapacityBytes() > 0 && daemon.getFreeBytes() < DaemonWarnings.ROOM_BYTES_MIN;
    if (lacksBytes || DaemonWarnings.lacksInodes(daemon)) {
      return FULL;
    }
    return switch (mode) {
      case "RW" -> inStep(set, replica);
      case "WO" -> replica.getHealing() ? "healing" : "waiting";
      default -> "out of step";
    };
  }

  /** A copy is clean only if no block is lost, and if it was read back after its rebuild. */
  private static String inStep(SetConfigMessage set, ReplicaRow replica) {
    if (replica.getHealing()) {
      return "healing";
    }
    if (replica.getScrub().getLostBlocks() > 0 || replica.getMissingObjects() > 0) {
      return DAMAGED;
    }
    // A small rebuild ends before its daemon has reported the replica. A new set has had none.
    boolean unread = replica.getScrub().getRebuilt() || replica.getSet() == 0;
    return unread && set.getEpoch() != FIRST_EPOCH ? VERIFYING : CLEAN;
  }

  /** Like {@link #next(HealView, String)}, with what the daemons have said about their disks. */
  public static String next(HealView view, ClusterStatusReply status) throws UserError {
    Set<String> away =
        view.members().stream()
            .filter(member -> member.state().equals(AWAY))
            .map(MemberView::name)
            .collect(Collectors.toCollection(TreeSet::new));
    for (Finding down : DownFindings.of(status)) {
      if (away.contains(down.about())) {
        return down.about() + " does not answer; " + Words.oneLine(down.next());
      }
    }
    List<String> absent =
        status.getDaemonsList().stream()
            .filter(row -> !row.getMachine().isEmpty() && isAway(view, row.getName()))
            .map(DaemonRow::getMachine)
            .distinct()
            .toList();
    return absent.isEmpty()
        ? next(view, status.getLeader())
        : whoIsAway(view) + Remedies.forAbsent(absent);
  }

  private static boolean isAway(HealView view, String daemon) {
    return view.members().stream()
        .anyMatch(member -> member.name().equals(daemon) && member.state().equals(AWAY));
  }

  private static String whoIsAway(HealView view) {
    return view.members().stream()
        .filter(member -> member.state().equals(AWAY))
        .map(MemberView::name)
        .distinct()
        .collect(Collectors.joining(", ", "", " does not answer; "));
  }

  /** What to do about the member that needs it most; empty if all are clean. */
  public static String next(HealView view, String master) throws UserError {
    List<String> states = view.members().stream().map(MemberView::state).toList();
    if (states.contains(AWAY)) {
      return whoIsAway(view) + NextStep.forStorage(master);
    }
    for (MemberView member : view.members()) {
      if (member.state().equals(LOST)) {
        return String.format(
            "%s has lost its replica of volume '%s': %s; %s",
            member.name(), member.volume(), member.note(), NextStep.forLostReplica(member.name()));
      }
      if (member.state().equals(FULL)) {
        return "the disk of " + member.name() + " is full; " + NextStep.FULL;
      }
      if (member.stalled()) {
        return String.format(
            "volume '%s' does not recover: %s; next: lockstep doctor",
            member.volume(), Words.oneLine(member.note()));
      }
      if (member.state().equals(DAMAGED)) {
        return String.format(
            "%s has blocks of volume '%s' that no other replica has; next: lockstep scrub %s",
            member.name(), member.volume(), member.volume());
      }
    }
    if (states.contains(CLOSED)) {
      return "a volume waits until enough of its replicas are back and have been compared;"
          + " this ends by itself";
    }
    if (states.contains(VERIFYING) && Set.of(CLEAN, MOVING, VERIFYING).containsAll(states)) {
      return "a replica is read back from its disk; this ends by itself";
    }
    return view.clean()
        ? ""
        : "a replica has missed writes; this heals by itself, "
            + rate(view.bytesPerSecond())
            + " on each storage daemon: lockstep heal status shows how far it is";
  }

  /** The rate that holds now. */
  public static long bytesPerSecond(ClusterStatusReply status) {
    long set = status.getHealBytesPerSecond();
    return set == 0 ? HealRate.DEFAULT_BYTES_PER_SECOND : set;
  }

  /** Says it for people. */
  public static String rate(long bytesPerSecond) {
    return bytesPerSecond == UNLIMITED
        ? "without a limit"
        : "up to " + Words.bytes(bytesPerSecond) + "/s";
  }
}
