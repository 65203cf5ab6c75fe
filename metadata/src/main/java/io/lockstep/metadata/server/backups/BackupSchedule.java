package io.lockstep.metadata.server.backups;

import io.lockstep.core.ErrorCode;
import io.lockstep.metadata.catalogue.LastChanges;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.AutomaticBackup;
import io.lockstep.wire.message.AutomaticBackupsRow;
import io.lockstep.wire.message.Reply;
import java.time.Duration;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.UUID;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Decides when an automatic backup begins, and which daemons get it (P53). It compares the backups
 * that the daemons report with the last changes in the log. So a new leader needs nothing from the
 * former one, and a daemon that is new or was away is simply due. Confined to the master agent.
 */
final class BackupSchedule {
  private static final long INTERVAL_SECONDS = Duration.ofHours(1).toSeconds();

  /** Lets a new leader hear all daemons, and volumes that are made together share a backup. */
  private static final long GATHER_NS = Duration.ofSeconds(2).toNanos();

  /** Also lets the heartbeats report the last backup, before the next one is considered. */
  private static final long PAUSE_NS = Duration.ofSeconds(10).toNanos();

  /** A pause lasts at least so many times as long as the backup before it. */
  private static final int PAUSE_FACTOR = 4;

  private static final long RETRY_NS_MAX = Duration.ofMinutes(10).toNanos();
  private static final long OVERDUE_NS = Duration.ofMinutes(30).toNanos();

  /**
   * The cluster at one moment. Immutable.
   *
   * @param isRunning whether a daemon runs, and stays in the cluster
   */
  record View(LastChanges changes, Predicate<UUID> isRunning, long nowNs, long wallTimeNs) {}

  /** The disk of one daemon. Confined to the master agent. */
  private static final class Disk {
    AutomaticBackup newest = AutomaticBackup.getDefaultInstance();

    /** The result of the last try. */
    Reply result = Replies.OK;

    long triedNs;
    long retryNs;

    boolean lacks(long index) {
      return newest.getIndex() < Math.max(1, index);
    }

    boolean isDue(View view) {
      // If a clock was set back, a backup from the future must not put off the next one.
      long ageSeconds =
          Math.abs(TimeUnit.NANOSECONDS.toSeconds(view.wallTimeNs) - newest.getTakenSeconds());
      return lacks(view.changes.urgentIndex())
          || (lacks(view.changes.index()) && ageSeconds >= INTERVAL_SECONDS);
    }

    boolean hasFailed() {
      return !Replies.isOk(result);
    }

    boolean mayBeTried(long nowNs) {
      return !hasFailed() || nowNs - triedNs >= retryNs;
    }
  }

  private final Map<UUID, Disk> disks = new TreeMap<>();
  private @Nullable Long dueSinceNs;
  private @Nullable Long unprotectedSinceNs;

  /** Null while no backup is under way. */
  private @Nullable Long beganNs;

  private long endedNs;
  private long pauseNs;

  BackupSchedule(long nowNs) {
    endedNs = nowNs;
  }

  /** A daemon's heartbeat names its newest backup. */
  void onReport(UUID daemon, AutomaticBackup newest) {
    disks.computeIfAbsent(daemon, _ -> new Disk()).newest = newest;
  }

  /** Returns the daemons for which a backup should begin now, usually none. */
  List<UUID> onTick(View view) {
    List<Disk> running = running(view);
    List<Disk> due = running.stream().filter(disk -> disk.isDue(view)).toList();
    unprotectedSinceNs =
        since(unprotectedSinceNs, !due.isEmpty() && due.size() == running.size(), view.nowNs);
    dueSinceNs =
        since(dueSinceNs, due.stream().anyMatch(d -> d.mayBeTried(view.nowNs)), view.nowNs);
    if (beganNs != null || dueNs(view.nowNs) < GATHER_NS || view.nowNs - endedNs < pauseNs) {
      return List.of();
    }
    // All disks get the same backup. But one that keeps failing must not cause backups on the
    // others.
    boolean isRetry = due.stream().allMatch(Disk::hasFailed);
    return disks.keySet().stream()
        .filter(view.isRunning)
        .filter(daemon -> {
          Disk disk = disks.get(daemon);
          return isRetry
              ? disk.isDue(view) && disk.mayBeTried(view.nowNs)
              : disk.lacks(view.changes.index());
        })
        .toList();
  }

  /** For how long a backup has been waiting to begin. */
  long dueNs(long nowNs) {
    return dueSinceNs == null ? 0 : nowNs - dueSinceNs;
  }

  void onBegun(long nowNs) {
    beganNs = nowNs;
  }

  /** The backup has ended, with one result for each of its daemons. */
  void onEnded(Map<UUID, Reply> results, long nowNs) {
    pauseNs = Math.max(PAUSE_NS, PAUSE_FACTOR * (nowNs - beganNs));
    endedNs = nowNs;
    beganNs = null;
    dueSinceNs = null;
    results.forEach((daemon, result) -> {
      Disk disk = disks.get(daemon);
      disk.retryNs = disk.hasFailed() ? Math.min(2 * disk.retryNs, RETRY_NS_MAX) : PAUSE_NS;
      disk.result = result;
      disk.triedNs = nowNs;
    });
  }

  AutomaticBackupsRow row(View view) {
    List<Disk> running = running(view);
    AutomaticBackupsRow.Builder row = AutomaticBackupsRow.newBuilder();
    running.stream()
        .map(disk -> disk.newest)
        .max(Comparator.comparingLong(AutomaticBackup::getIndex))
        .ifPresent(row::setNewest);
    row.setCurrentCopies((int) running.stream().filter(disk -> !disk.isDue(view)).count());
    if (row.getCurrentCopies() == 0 && !running.isEmpty()) {
      row.setOverdue(unprotectedSinceNs != null && view.nowNs - unprotectedSinceNs >= OVERDUE_NS);
      if (running.stream().allMatch(Disk::hasFailed)) {
        row.setFailure(running.getFirst().result.getMessage());
        row.setLacksRoom(
            running.stream().allMatch(disk -> Replies.code(disk.result) == ErrorCode.NO_SPACE));
      }
    }
    return row.build();
  }

  private List<Disk> running(View view) {
    return disks.keySet().stream().filter(view.isRunning).map(disks::get).toList();
  }

  private static @Nullable Long since(@Nullable Long sinceNs, boolean holds, long nowNs) {
    if (!holds) {
      return null;
    }
    return sinceNs == null ? Long.valueOf(nowNs) : sinceNs;
  }
}
