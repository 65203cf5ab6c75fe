package io.lockstep.console.view;

import io.lockstep.tools.cli.views.BackupViews;
import io.lockstep.tools.cli.views.HealViews;
import io.lockstep.tools.cli.views.HealViews.MemberView;
import io.lockstep.tools.cli.views.MountViews.MountView;
import io.lockstep.wire.message.VolumeOptions;
import io.lockstep.wire.message.VolumeRow;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/**
 * One volume. Immutable.
 *
 * @param scrubbedMs when the replica that has waited longest was last scrubbed; 0 = never
 */
public record VolumeDetail(
    Summary summary, int sets, long scrubbedMs, List<Share> disks, List<MountView> mounts) {
  /** Its line in the list. Limits are 0 if there are none. */
  public record Summary(
      String name,
      String state,
      int replicas,
      Redundancy redundancy,
      long bytes,
      long quotaBytes,
      long files,
      long filesMax,
      int mounts,
      List<BackupViews.BackupView> backups) {}

  /** Its replicas that are on one disk and in one state. */
  public record Share(String disk, String state, int replicas) {}

  static VolumeDetail of(
      VolumeRow row,
      List<MemberView> members,
      Map<String, String> running,
      Map<Long, Long> scrubbedMs,
      List<MountView> allMounts) {
    Map<String, Share> shares = new TreeMap<>();
    for (MemberView member : members) {
      String state = running.containsKey(member.name()) ? member.state() : HealViews.AWAY;
      shares.merge(
          member.name() + " " + state,
          new Share(member.name(), state, 1),
          (some, one) -> new Share(some.disk(), state, some.replicas() + 1));
    }
    List<MountView> mounts =
        allMounts.stream().filter(mount -> mount.volume().equals(row.getName())).toList();
    VolumeOptions limits = row.getOptions();
    Summary summary =
        new Summary(
            row.getName(),
            BackupViews.state(row),
            row.getReplicas(),
            Redundancy.of(row, members, running),
            limits.getQuotaBytes() == 0 ? row.getBytes() : row.getChargedBytes(),
            limits.getQuotaBytes(),
            limits.getFilesMax() == 0 ? row.getInodes() : row.getChargedFiles(),
            limits.getFilesMax(),
            mounts.size(),
            row.getBackupsList().stream().map(BackupViews.BackupView::of).toList());
    long oldestMs =
        members.stream()
            .mapToLong(member -> scrubbedMs.getOrDefault(member.set(), 0L))
            .min()
            .orElse(0);
    return new VolumeDetail(
        summary, row.getSetsCount(), oldestMs, List.copyOf(shares.values()), mounts);
  }
}
