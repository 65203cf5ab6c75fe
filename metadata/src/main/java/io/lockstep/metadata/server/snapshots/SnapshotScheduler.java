package io.lockstep.metadata.server.snapshots;

import io.lockstep.metadata.catalogue.Schedules;
import io.lockstep.metadata.server.context.MasterContext;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.CreateSnapshot;
import io.lockstep.wire.message.SnapshotRecord;
import io.lockstep.wire.message.SnapshotSchedule;
import io.lockstep.wire.message.VolumeRecord;
import io.lockstep.wire.message.VolumeSnapshotsRecord;
import java.time.Instant;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;
import java.util.HashSet;
import java.util.Locale;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Makes the snapshots that {@link Schedules} want. It deletes only those beyond the number to keep,
 * so a volume keeps its snapshots while none can be made. Confined to the master agent.
 */
public final class SnapshotScheduler {
  private static final Logger LOG = LoggerFactory.getLogger(SnapshotScheduler.class);

  /** After a failure. Each try may hold up the writers of the volume. */
  private static final long PAUSE_SECONDS = 60;

  /** How the names of snapshots tell a time. */
  static final DateTimeFormatter TIME =
      DateTimeFormatter.ofPattern("uuuuMMdd'T'HHmmss'Z'", Locale.ROOT).withZone(ZoneOffset.UTC);

  private record Job(long volume, long everySeconds) {}

  private final MasterContext ports;
  private final Snapshots snapshots;

  /** Schedules whose snapshot is being made, or that pause. */
  private final Set<Job> busy = new HashSet<>();

  public SnapshotScheduler(MasterContext ports, Snapshots snapshots) {
    this.ports = ports;
    this.snapshots = snapshots;
  }

  /** Called about every half second for each volume, while this master leads. */
  public void tick(VolumeRecord volume, VolumeSnapshotsRecord all) {
    for (SnapshotSchedule schedule : all.getSchedulesList()) {
      Job job = new Job(volume.getVolume(), schedule.getEverySeconds());
      if (Schedules.isDue(all, job.everySeconds(), ports.wallTimeNs()) && busy.add(job)) {
        // In a volume that has all the snapshots it can have, only this makes room for a later try.
        deleteSurplus(volume.getName(), job);
        make(volume.getName(), job);
      }
    }
  }

  private void make(String volume, Job job) {
    String time = TIME.format(Instant.EPOCH.plusNanos(ports.wallTimeNs()));
    String name = "every-" + Schedules.text(job.everySeconds()) + "-" + time;
    snapshots.create(
        CreateSnapshot.newBuilder().setVolume(volume).setName(name).build(),
        job.everySeconds(),
        reply -> {
          if (Replies.isOk(reply)) {
            deleteSurplus(volume, job);
            busy.remove(job);
          } else {
            LOG.warn("volume {}: no snapshot '{}': {}", volume, name, reply.getMessage());
            long pauseSeconds = Math.min(PAUSE_SECONDS, job.everySeconds());
            ports.after(TimeUnit.SECONDS.toNanos(pauseSeconds), () -> busy.remove(job));
          }
        });
  }

  /** If a deletion fails, it is repeated when the next snapshot is due, at the latest. */
  private void deleteSurplus(String volume, Job job) {
    VolumeSnapshotsRecord all = snapshots.snapshots(job.volume());
    for (SnapshotRecord old : Schedules.surplus(all, job.everySeconds())) {
      LOG.info("volume {}: the schedule deletes snapshot '{}'", volume, old.getName());
      snapshots.retire(job.volume(), old.getSnapshot(), _ -> {});
    }
  }
}
