package io.lockstep.console.view;

import io.lockstep.tools.cli.views.BackupViews;
import io.lockstep.tools.cli.views.HealViews;
import io.lockstep.tools.cli.views.HealViews.MemberView;
import io.lockstep.tools.cli.views.MountViews.MountView;
import io.lockstep.wire.message.ScrubRow;
import io.lockstep.wire.message.VolumeOptions;
import io.lockstep.wire.message.VolumeRow;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * One volume. Immutable.
 *
 * @param scrubbedMs when the replica that has waited longest was last scrubbed; 0 = never
 */
public record VolumeDetail(
    Summary summary, int sets, long scrubbedMs, List<Share> disks, List<MountView> mounts) {
  /** So soon after the creation of a volume, its daemons have scrubbed their empty replicas. */
  private static final long NEW_MS = 60_000;

  /**
   * Its line in the list. Limits are 0 if there are none.
   *
   * @param takenBytes by one replica, with all snapshots; null = not measured yet
   */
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
      List<BackupViews.BackupView> backups,
      long liveBytes,
      long liveFiles,
      @Nullable Long takenBytes) {}

  /** Its replicas that are on one disk and in one state. */
  public record Share(String disk, String state, int replicas) {}

  static VolumeDetail of(
      VolumeRow row,
      List<MemberView> members,
      Map<String, Redundancy.Location> running,
      Map<Long, List<ScrubRow>> scrubs,
      List<MountView> allMounts) {
    Map<String, Share> shares = new TreeMap<>();
    for (MemberView member : members) {
      String state = running.containsKey(member.name()) ? member.state() : HealViews.AWAY;
      shares.merge(
          member.name() + " " + state,
          new Share(member.name(), state, 1),
          (some, _) -> new Share(some.disk(), state, some.replicas() + 1));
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
            row.getBackupsList().stream().map(BackupViews.BackupView::of).toList(),
            row.getChargedBytes(),
            row.getChargedFiles(),
            row.hasTakenBytes() ? row.getTakenBytes() : null);

    return new VolumeDetail(
        summary, row.getSetsCount(), scrubbedMs(row, scrubs), List.copyOf(shares.values()), mounts);
  }

  private static long scrubbedMs(VolumeRow volume, Map<Long, List<ScrubRow>> bySet) {
    List<ScrubRow> unknown = List.of(ScrubRow.getDefaultInstance());
    List<ScrubRow> scrubs =
        volume.getSetsList().stream()
            .flatMap(set -> bySet.getOrDefault(set.getSet(), unknown).stream())
            .toList();
    return scrubbedMs(volume.getCreatedMs(), scrubs);
  }

  /** The scrub with which a new volume begins has read no file, and does not count. */
  static long scrubbedMs(long createdMs, List<ScrubRow> scrubs) {
    long oldestMs = scrubs.stream().mapToLong(ScrubRow::getFinishedMs).min().orElse(0);
    boolean readFiles =
        scrubs.stream().allMatch(scrub -> !scrub.getRunning() && scrub.getObjectsDone() > 0);
    return readFiles || oldestMs > createdMs + NEW_MS ? oldestMs : 0;
  }
}
