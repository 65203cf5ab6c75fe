package io.lockstep.console.view;

import io.lockstep.tools.cli.views.HealViews;
import io.lockstep.tools.cli.views.HealViews.MemberView;
import io.lockstep.wire.message.ClusterStatusReply;
import io.lockstep.wire.message.DaemonRow;
import io.lockstep.wire.message.ListMovesReply;
import io.lockstep.wire.message.ReplicaRow;
import io.lockstep.wire.message.ScrubRow;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Consumer;

/**
 * What the disks copy or read in the background. Immutable.
 *
 * @param held why repairs do not begin; or empty
 * @param afterMs the silence after which a disk is rebuilt; 0 = never
 * @param leftMs for {@code bytesLeft}, if the receiving disks reach the heal rate; 0 = unknown
 */
public record RepairView(
    boolean paused,
    String held,
    long afterMs,
    int repairsLeft,
    int movesLeft,
    long bytesLeft,
    long leftMs,
    List<Work> work) {
  /**
   * One kind of work on one disk, counted in files.
   *
   * @param leftMs at the pace so far; 0 = unknown
   */
  public record Work(String disk, String kind, long done, long total, long leftMs) {
    private Work plus(Work other) {
      return new Work(
          disk, kind, done + other.done, total + other.total, Math.max(leftMs, other.leftMs));
    }
  }

  static RepairView of(ClusterStatusReply status, HealViews.HealView heal, ListMovesReply moves) {
    Map<String, Work> work = new TreeMap<>();
    Consumer<Work> add = each -> work.merge(each.kind() + " " + each.disk(), each, Work::plus);
    for (MemberView member : heal.members()) {
      if (Set.of("healing", "waiting", HealViews.MOVING).contains(member.state())) {
        String kind = member.state().equals(HealViews.MOVING) ? "Moving to" : "Healing";
        add.accept(
            new Work(
                member.name(), kind, member.healDone(), member.healTotal(), member.healLeftMs()));
      }
    }
    long receivers = work.values().stream().map(Work::disk).distinct().count();
    for (DaemonRow daemon : status.getDaemonsList()) {
      for (ReplicaRow replica : daemon.getReplicasList()) {
        ScrubRow scrub = replica.getScrub();
        if (daemon.getAlive() && scrub.getRunning()) {
          add.accept(
              new Work(
                  daemon.getName(),
                  "Scrubbing",
                  scrub.getObjectsDone(),
                  scrub.getObjectsTotal(),
                  0));
        }
      }
    }
    return new RepairView(
        moves.getPaused(),
        moves.getHeldBecause(),
        moves.getRepairAfterMs(),
        moves.getMovesCount(),
        moves.getMovesLeft(),
        moves.getBytesLeft(),
        receivers == 0 ? 0 : moves.getBytesLeft() / receivers / heal.bytesPerSecond() * 1000,
        List.copyOf(work.values()));
  }
}
