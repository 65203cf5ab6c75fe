package io.lockstep.metadata.server.snapshots;

import io.lockstep.metadata.catalogue.Schedules;
import io.lockstep.metadata.server.context.MasterContext;
import io.lockstep.metadata.server.sets.Daemon;
import io.lockstep.metadata.server.sets.Daemons;
import io.lockstep.metadata.server.sets.ReplicaSets;
import io.lockstep.wire.message.SnapshotRecord;
import io.lockstep.wire.message.VolumeRecord;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Deletes snapshots early for the schedules that allow it, and those that undo a revert: in each
 * volume with a disk under {@link DiskPressure}, one a minute. A new leader first watches the disks
 * for a minute, so it also waits for the deletions of the former one. Confined to the master agent.
 */
public final class SnapshotEviction {
  private static final Logger LOG = LoggerFactory.getLogger(SnapshotEviction.class);
  private static final long LOOK_NS = TimeUnit.MINUTES.toNanos(1);

  private final MasterContext context;
  private final Snapshots snapshots;
  private final ReplicaSets sets;
  private final Daemons daemons;
  private final DiskPressure pressure = new DiskPressure();
  private long lookedNs;

  public SnapshotEviction(
      MasterContext context, Snapshots snapshots, ReplicaSets sets, Daemons daemons) {
    this.context = context;
    this.snapshots = snapshots;
    this.sets = sets;
    this.daemons = daemons;
    this.lookedNs = context.nowNs();
  }

  /** Called about every half second. */
  public void tick(List<VolumeRecord> volumes) {
    if (context.nowNs() - lookedNs < LOOK_NS) {
      return;
    }
    lookedNs = context.nowNs();
    Set<UUID> pressed = pressure.onLook(fills());
    for (VolumeRecord volume : volumes) {
      if (volume.getState() == VolumeRecord.State.LIVE
          && !volume.hasDeletion()
          && usesAny(volume, pressed)) {
        Schedules.expendable(snapshots.snapshots(volume.getVolume()))
            .ifPresent(oldest -> giveUp(volume, oldest));
      }
    }
  }

  public boolean isAnyDiskNearlyFull() {
    return fills().values().stream().anyMatch(DiskPressure.Fill::isNearlyFull);
  }

  boolean usesNearlyFullDisk(VolumeRecord volume) {
    Map<UUID, DiskPressure.Fill> full = fills();
    full.values().removeIf(fill -> !fill.isNearlyFull());
    return usesAny(volume, full.keySet());
  }

  private Map<UUID, DiskPressure.Fill> fills() {
    Map<UUID, DiskPressure.Fill> fills = new HashMap<>();
    for (UUID id : daemons.addresses().keySet()) {
      if (daemons.isAlive(id, context.nowNs())) {
        Daemon daemon = daemons.get(id);
        // Deleted volumes give up their room when a write needs it (P48).
        long yielding = daemon.yielding().bytes();
        fills.put(
            id,
            new DiskPressure.Fill(daemon.usedBytes() - yielding, daemon.freeBytes() + yielding));
      }
    }
    return fills;
  }

  private boolean usesAny(VolumeRecord volume, Set<UUID> disks) {
    return !disks.isEmpty()
        && volume.getSetsList().stream()
            .map(sets::config)
            .filter(Objects::nonNull)
            .flatMap(set -> set.members().stream())
            .anyMatch(member -> disks.contains(member.daemon()));
  }

  private void giveUp(VolumeRecord volume, SnapshotRecord snapshot) {
    String text =
        "volume %s: a disk is nearly full, so the %s deletes snapshot '%s' early"
            .formatted(
                volume.getName(),
                snapshot.getEverySeconds() == 0 ? "master" : "schedule",
                snapshot.getName());
    LOG.warn("{}", text);
    // The warning goes first, as the leader may die in between.
    context.warn("snapshot-dropped", volume.getName(), text, snapshot.getSnapshot(), _ -> {});
    snapshots.retire(volume.getVolume(), snapshot.getSnapshot(), _ -> {});
  }
}
