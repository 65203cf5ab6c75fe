package io.lockstep.console.view;

import io.lockstep.tools.cli.output.Words;
import io.lockstep.tools.cli.views.HealViews;
import io.lockstep.wire.message.ClusterStatusReply;
import io.lockstep.wire.message.DaemonRow;
import io.lockstep.wire.message.ReplicaRow;
import io.lockstep.wire.message.ScrubRow;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * One disk, with its replicas. Immutable.
 *
 * @param directory empty if the leader has not heard it
 * @param error the last one in this run of its daemon, or why that is down; or empty
 * @param flushUs what a test write usually takes; 0 = not known
 * @param peersFlushUs the same on the other disks, if this one is slow; else 0
 */
public record DiskDetail(
    String machine,
    MachineView.DiskView disk,
    String directory,
    String error,
    long flushUs,
    long peersFlushUs,
    List<ReplicaLine> replicas) {
  /**
   * @param scrubbedMs 0 = never
   */
  public record ReplicaLine(
      String volume,
      String state,
      long bytes,
      long scrubbedMs,
      long repairedBlocks,
      long lostBlocks) {}

  /** The disks of one machine. */
  public static List<DiskDetail> of(MachineView machine, ClusterStatusReply status) {
    List<HealViews.MemberView> members = HealViews.view(status, null).members();
    Map<String, DaemonRow> rows = new HashMap<>();
    status.getDaemonsList().forEach(row -> rows.put(Words.id(row.getDaemon()), row));
    Map<String, Long> createdMs = new HashMap<>();
    status.getVolumesList().forEach(row -> createdMs.put(row.getName(), row.getCreatedMs()));
    return machine.disks().stream()
        .map(disk -> of(machine.name(), disk, rows.get(disk.daemon().daemon()), members, createdMs))
        .toList();
  }

  private static DiskDetail of(
      String machine,
      MachineView.DiskView disk,
      DaemonRow row,
      List<HealViews.MemberView> members,
      Map<String, Long> createdMs) {
    Map<Long, ReplicaRow> bySet = new HashMap<>();
    row.getReplicasList().forEach(replica -> bySet.put(replica.getSet(), replica));
    return new DiskDetail(
        machine,
        disk,
        row.getDirectory().isEmpty() ? row.getDown().getDirectory() : row.getDirectory(),
        row.hasDown() ? row.getDown().getText() : row.getDiskError(),
        row.hasSlow() ? row.getSlow().getOwnUs() : row.getFlushUs(),
        row.getSlow().getPeersUs(),
        members.stream()
            .filter(member -> member.name().equals(disk.daemon().name()))
            .map(member ->
                line(
                    member,
                    bySet.getOrDefault(member.set(), ReplicaRow.getDefaultInstance()),
                    createdMs.get(member.volume())))
            .toList());
  }

  private static ReplicaLine line(HealViews.MemberView member, ReplicaRow row, long createdMs) {
    ScrubRow scrub = row.getScrub();
    return new ReplicaLine(
        member.volume(),
        member.state(),
        row.getBytes(),
        VolumeDetail.scrubbedMs(createdMs, List.of(scrub)),
        scrub.getRepairedBlocks(),
        scrub.getLostBlocks());
  }
}
