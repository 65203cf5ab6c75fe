package io.lockstep.metadata.server.sets;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.FeatureLevel;
import io.lockstep.core.Member;
import io.lockstep.metadata.catalogue.Catalogue;
import io.lockstep.metadata.catalogue.Deletions;
import io.lockstep.metadata.catalogue.EventOperations;
import io.lockstep.metadata.catalogue.EventTable;
import io.lockstep.metadata.server.context.MasterContext;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.DeleteVolume;
import io.lockstep.wire.message.LogOperation;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.RetireVolume;
import io.lockstep.wire.message.SetRecord;
import io.lockstep.wire.message.UndeleteVolume;
import io.lockstep.wire.message.VolumeRecord;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Serves the deletion and undeletion of volumes, and ends those that have waited for a day, are too
 * many, or whose room is needed (P48). Confined to the master agent.
 */
public final class DeletedVolumes {
  private static final Logger LOG = LoggerFactory.getLogger(DeletedVolumes.class);
  private static final int WAITING_MAX = 256;
  private static final long POLL_NS = TimeUnit.MILLISECONDS.toNanos(100);
  private static final long TELL_NS = TimeUnit.SECONDS.toNanos(3);

  /** So long after its start, a leader has heard whether its log is an old one (P30). */
  private static final long SILENCE_NS = TimeUnit.SECONDS.toNanos(10);

  /** Long enough for the planner to see the room of a volume that has ended. */
  private static final long REPAIR_PAUSE_NS = TimeUnit.SECONDS.toNanos(5);

  private final MasterContext ports;
  private final Daemons daemons;
  private final Volumes volumes;
  private final Placement placement;
  private final Map<UUID, RoomYield> disks = new HashMap<>();

  /** The volumes whose end is on its way into the log. */
  private final Set<Long> ending = new HashSet<>();

  private final long beganNs;
  private long endedNs;

  public DeletedVolumes(
      MasterContext ports, Daemons daemons, Volumes volumes, Placement placement) {
    this.ports = ports;
    this.daemons = daemons;
    this.volumes = volumes;
    this.placement = placement;
    this.beganNs = ports.nowNs();
    this.endedNs = beganNs;
    volumes.beforeRemoval(this::onRemoving);
  }

  /**
   * The answer's row is DELETED if the volume waits. If a full disk prevents that, its message says
   * so.
   */
  public void delete(DeleteVolume request, Consumer<Reply> then) {
    if (request.getDeletion() != 0) {
      endOnOrder(request, then);
      return;
    }
    VolumeRecord volume = ports.catalogue(catalogue -> catalogue.volume(request.getName()));
    Set<UUID> holders = volume == null ? Set.of() : holders(volume).keySet();
    boolean mayWait = ports.level() >= FeatureLevel.SIXTH && !request.getNow();
    // Room that is on its way, or that of an older deleted volume, may be enough.
    String full =
        holders.stream()
            .filter(id ->
                mayWait
                    && isAlive(id)
                    && !(disks.containsKey(id) && disks.get(id).isPaused(ports.nowNs()))
                    && fill(id).excessBytes() > daemons.yieldingBytes(daemons.get(id)))
            .map(id -> "the disk of " + daemons.get(id).name() + " is nearly full")
            .findFirst()
            .orElse("");
    volumes.delete(
        request,
        mayWait && full.isEmpty(),
        reply -> {
          if (reply.getVolume().getVolume().getState().equals(Deletions.STATE)) {
            tick();
            afterTelling(holders, ports.nowNs(), () -> then.accept(reply));
          } else {
            then.accept(Replies.isOk(reply) ? reply.toBuilder().setMessage(full).build() : reply);
          }
        });
  }

  /** Until its next heartbeat, a daemon would still fail a write for which room can come. */
  private void afterTelling(Set<UUID> holders, long sinceNs, Runnable then) {
    if (ports.nowNs() - sinceNs >= TELL_NS
        || holders.stream()
            .noneMatch(id -> isAlive(id) && daemons.get(id).heardNs() - sinceNs <= 0)) {
      then.run();
    } else {
      ports.after(POLL_NS, () -> afterTelling(holders, sinceNs, then));
    }
  }

  private void endOnOrder(DeleteVolume request, Consumer<Reply> then) {
    if (ports.level() < FeatureLevel.SIXTH) {
      then.accept(needsLevel());
    } else {
      volumes.retire(
          RetireVolume.newBuilder()
              .setVolume(request.getVolume())
              .setDeletion(request.getDeletion()),
          reply -> then.accept(Replies.code(reply) == ErrorCode.NOT_FOUND ? Replies.OK : reply));
    }
  }

  public void undelete(UndeleteVolume request, Consumer<Reply> then) {
    if (ports.level() < FeatureLevel.SIXTH) {
      then.accept(needsLevel());
    } else {
      ports.log(LogOperation.newBuilder().setUndeleteVolume(request), then);
    }
  }

  private static Reply needsLevel() {
    return Replies.failure(
        ErrorCode.NOT_SUPPORTED,
        "below feature level 6, a deletion is final: run lockstep cluster upgrade");
  }

  /** Returns whether a write that does not fit on this daemon's disk shall wait. */
  public boolean onHeartbeat(UUID daemon, boolean awaitsRoom) {
    return disks.containsKey(daemon) && disks.get(daemon).onHeartbeat(awaitsRoom, ports.nowNs());
  }

  /** Called about every half second. */
  public void tick() {
    List<VolumeRecord> all =
        ports.level() < FeatureLevel.SIXTH ? null : ports.catalogue(Catalogue::volumes);
    if (all == null) {
      return;
    }
    List<VolumeRecord> yielding =
        Deletions.waiting(all).stream().filter(Deletions::yields).toList();
    daemons.onYielding(
        yielding.stream()
            .flatMap(volume -> volume.getSetsList().stream())
            .collect(Collectors.toSet()));
    makeRoom(all, yielding);
    long nowNs = ports.nowNs();
    if (nowNs - beganNs < SILENCE_NS
        || daemons.addresses().keySet().stream().noneMatch(this::isAlive)) {
      return;
    }
    for (int i = 0; i < yielding.size(); i++) {
      VolumeRecord volume = yielding.get(i);
      if (ports.wallTimeNs() - volume.getDeletion().getTimeNs() >= Deletions.WAIT_NS) {
        end(volume, "its day is over");
      } else if (yielding.size() - i > WAITING_MAX) {
        end(volume, WAITING_MAX + " volumes were deleted after it");
      }
    }
    if (placement.waitsForDeleted()
        && !yielding.isEmpty()
        && nowNs - endedNs >= REPAIR_PAUSE_NS
        && disks.values().stream().noneMatch(disk -> disk.isPaused(nowNs))) {
      end(yielding.get(0), "a repair or drain needs its room");
    }
  }

  private void makeRoom(List<VolumeRecord> all, List<VolumeRecord> yielding) {
    Map<Long, VolumeRecord> byId = new HashMap<>();
    Map<UUID, List<RoomYield.Share>> shares = new HashMap<>();
    for (VolumeRecord volume : yielding) {
      byId.put(volume.getVolume(), volume);
      holders(volume)
          .forEach((id, bytes) ->
              shares
                  .computeIfAbsent(id, any -> new ArrayList<>())
                  .add(new RoomYield.Share(volume.getVolume(), bytes)));
    }
    List<Long> ended =
        all.stream()
            .filter(volume -> volume.getState() == VolumeRecord.State.DELETING)
            .flatMap(volume -> volume.getSetsList().stream())
            .toList();
    Set<UUID> known = daemons.addresses().keySet();
    disks.keySet().retainAll(known);
    for (UUID id : known) {
      Daemons.Daemon daemon = daemons.get(id);
      RoomYield disk = disk(id);
      if (!isAlive(id)) {
        disk.onHeartbeat(/* awaitsRoom= */ false, ports.nowNs());
      } else if (ended.stream().anyMatch(set -> daemon.replica(set) != null)) {
        disk.onDeleting(ports.nowNs());
      }
      for (long volume : disk.onLook(fill(id), shares.getOrDefault(id, List.of()), ports.nowNs())) {
        end(byId.get(volume), "its room on " + daemon.name() + " is needed");
      }
    }
  }

  /** A quick deletion is over before the next tick, and before the disk has reported its room. */
  private void onRemoving(VolumeRecord volume) {
    holders(volume)
        .forEach((id, bytes) -> {
          if (bytes > 0) {
            disk(id).onDeleting(ports.nowNs());
          }
        });
  }

  private RoomYield disk(UUID id) {
    return disks.computeIfAbsent(id, any -> new RoomYield());
  }

  private boolean isAlive(UUID id) {
    return daemons.isAlive(id, ports.nowNs());
  }

  /** A silent disk counts as empty: nothing could be deleted from it. */
  private RoomYield.Fill fill(UUID id) {
    Daemons.Daemon daemon = daemons.get(id);
    return isAlive(id)
        ? new RoomYield.Fill(daemon.usedBytes(), daemon.freeBytes(), daemon.hasFewInodes())
        : new RoomYield.Fill(0, 0, false);
  }

  /** The volume's daemons, with its bytes there. A high estimate spares the next volume. */
  private Map<UUID, Long> holders(VolumeRecord volume) {
    Map<UUID, Long> holders = new LinkedHashMap<>();
    for (long set : volume.getSetsList()) {
      SetRecord record = ports.set(set);
      for (Member member :
          record == null ? List.<Member>of() : Catalogue.config(record).members()) {
        Daemons.Daemon daemon = daemons.get(member.daemon());
        if (daemon != null) {
          holders.merge(
              member.daemon(), Math.max(daemon.bytes(set), daemon.allocatedBytes(set)), Long::sum);
        }
      }
    }
    return holders;
  }

  private void end(VolumeRecord volume, String why) {
    if (!ending.add(volume.getVolume())) {
      return;
    }
    endedNs = ports.nowNs();
    long deletion = volume.getDeletion().getId();
    volumes.retire(
        Volumes.order(volume).setDeletion(deletion),
        reply -> {
          ending.remove(volume.getVolume());
          if (Replies.isOk(reply)) {
            String text = "the deleted volume " + volume.getName() + " is gone for good: " + why;
            LOG.info("{}", text);
            ports.log(
                EventOperations.once(
                    EventTable.notice("volume-ended", volume.getName(), text),
                    deletion,
                    ports.wallTimeNs()),
                logged -> {});
          }
        });
  }
}
