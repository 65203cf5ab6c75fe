package io.lockstep.metadata.server.sets;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Member;
import io.lockstep.core.Room;
import io.lockstep.core.SetConfig;
import io.lockstep.metadata.catalogue.Catalogue;
import io.lockstep.metadata.catalogue.Deletions;
import io.lockstep.metadata.catalogue.EventOperations;
import io.lockstep.metadata.catalogue.EventTable;
import io.lockstep.metadata.server.context.MasterContext;
import io.lockstep.wire.Convert;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.DaemonHeartbeat;
import io.lockstep.wire.message.DaemonHeartbeatReply;
import io.lockstep.wire.message.DeleteVolume;
import io.lockstep.wire.message.LogOperation;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.RetireVolume;
import io.lockstep.wire.message.UndeleteVolume;
import io.lockstep.wire.message.VolumeRecord;
import java.util.Collections;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Serves the deletion and undeletion of volumes, and ends those that have waited for a day, are too
 * many, or whose room a write or repair waits for (P48). Confined to the master agent.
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
  private final ReplicaSets board;
  private final Volumes volumes;
  private final Placement placement;

  /** By filesystem. */
  private final Map<String, DeletedVolumeEviction> disks = new HashMap<>();

  // As of the last tick.
  private Set<Long> yieldingSets = Set.of();
  private Daemons.FreedRoom yieldingRoom = _ -> Room.NONE;
  private Set<Long> endedSets = Set.of();

  /** The volumes whose end is on its way into the log. */
  private final Set<Long> ending = new HashSet<>();

  private final long beganNs;
  private long endedNs;

  public DeletedVolumes(
      MasterContext ports,
      Daemons daemons,
      ReplicaSets board,
      Volumes volumes,
      Placement placement) {
    this.ports = ports;
    this.daemons = daemons;
    this.board = board;
    this.volumes = volumes;
    this.placement = placement;
    this.beganNs = ports.nowNs();
    this.endedNs = beganNs;
    volumes.beforeRemoval(this::onRemoving);
  }

  /** The answer's row is DELETED if the volume waits. */
  public void delete(DeleteVolume request, Consumer<Reply> then) {
    if (request.getDeletion() != 0) {
      endOnOrder(request, then);
      return;
    }
    VolumeRecord volume = ports.catalogue(catalogue -> catalogue.volume(request.getName()));
    Set<UUID> holders = volume == null ? Set.of() : holders(volume);
    volumes.delete(
        request,
        reply -> {
          if (reply.getVolume().getVolume().getState().equals(Deletions.STATE)) {
            tick();
            afterTelling(holders, ports.nowNs(), () -> then.accept(reply));
          } else {
            then.accept(reply);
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
    volumes.retire(
        RetireVolume.newBuilder().setVolume(request.getVolume()).setDeletion(request.getDeletion()),
        reply -> then.accept(Replies.code(reply) == ErrorCode.NOT_FOUND ? Replies.OK : reply));
  }

  public void undelete(UndeleteVolume request, Consumer<Reply> then) {
    ports.log(LogOperation.newBuilder().setUndeleteVolume(request), then);
  }

  /** Notes what the daemon's changes lack, and tells it for how much room they may wait. */
  public void onHeartbeat(DaemonHeartbeat said, DaemonHeartbeatReply.Builder reply) {
    Daemon daemon = daemons.get(Convert.uuid(said.getDaemon()));
    Room lacking = lacking(said);
    disk(daemon).onHeartbeat(daemon.id(), lacking, ports.nowNs());
    Room supply = supply(daemon);
    if (supply.isNone()) {
      return;
    }
    // A daemon of version 0.6 reads only the first field.
    reply.setRoomCanCome(supply.covers(lacking)).setComingRoom(Convert.message(supply));
    ChangeLimits limits = new ChangeLimits(daemons, this::supply, ports.nowNs());
    for (long set : daemon.sets()) {
      SetConfig config = board.config(set);
      // No deleted volume ends for the repair of another.
      boolean live = config != null && !yieldingSets.contains(set);
      reply.putChangeLimits(set, Convert.message(live ? limits.of(config, daemon) : Room.NONE));
    }
  }

  /**
   * A daemon of version 0.6 names no amount. If it has room left, its change is a large one, and is
   * taken to need twice that room.
   */
  private static Room lacking(DaemonHeartbeat said) {
    return said.hasLacking() || !said.getAwaitsRoom()
        ? Convert.room(said.getLacking())
        : Room.ofBytes(Math.max(1, said.getFreeBytes()));
  }

  private Room supply(Daemon daemon) {
    return disk(daemon).supply(yieldingRoom.on(daemon), ports.nowNs());
  }

  /** Called about every half second. */
  public void tick() {
    List<VolumeRecord> all = ports.catalogue(Catalogue::volumes);
    if (all == null) {
      return;
    }
    List<VolumeRecord> yielding =
        Deletions.waiting(all).stream().filter(Deletions::yields).toList();
    measure(all, yielding);
    makeRoom(yielding);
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
    if (!yielding.isEmpty()
        && nowNs - endedNs >= REPAIR_PAUSE_NS
        && disks.values().stream().noneMatch(disk -> disk.isPaused(nowNs))
        && placement.isHelpedBy(yieldingSets)) {
      int index =
          DeletedVolumeEviction.lastNeeded(yielding, some -> placement.isHelpedBy(sets(some)));
      end(yielding.get(index), "a repair or drain needs its room");
    }
  }

  private void measure(List<VolumeRecord> all, List<VolumeRecord> yielding) {
    yieldingSets = sets(yielding);
    yieldingRoom = daemons.freedBy(yieldingSets, ports.nowNs());
    endedSets =
        sets(
            all.stream()
                .filter(volume -> volume.getState() == VolumeRecord.State.DELETING)
                .toList());
    onDeleting(endedSets);
    disks.keySet().retainAll(known().map(Daemon::filesystem).collect(Collectors.toSet()));
    // Without an inode, no file could be made while the room of an ended volume is on its way.
    known()
        .forEach(daemon ->
            daemon.onYielding(daemon.freeInodes() == 0 ? supply(daemon) : yieldingRoom.on(daemon)));
  }

  private void makeRoom(List<VolumeRecord> yielding) {
    long nowNs = ports.nowNs();
    for (Daemon daemon : known().filter(each -> isAlive(each.id())).toList()) {
      List<VolumeRecord> chosen =
          disk(daemon)
              .onLook(
                  yielding,
                  some -> daemons.freedBy(sets(some), nowNs).on(daemon),
                  this::isAlive,
                  nowNs);
      // Their other disks gain room, too, and may then need no further volume.
      onDeleting(sets(chosen));
      chosen.forEach(volume -> end(volume, "its room on " + daemon.name() + " is needed"));
    }
  }

  /** A quick deletion is over before the next tick, and before the disk has reported its room. */
  private void onRemoving(VolumeRecord volume) {
    onDeleting(Set.copyOf(volume.getSetsList()));
  }

  private void onDeleting(Set<Long> sets) {
    if (sets.isEmpty()) {
      return;
    }
    Set<Long> going = new HashSet<>(sets);
    going.addAll(endedSets);
    going.addAll(yieldingSets);
    Daemons.FreedRoom freed = daemons.freedBy(going, ports.nowNs());
    known()
        .filter(daemon -> isAlive(daemon.id()) && !Collections.disjoint(daemon.sets(), sets))
        .forEach(daemon -> disk(daemon).onDeleting(freed.on(daemon), ports.nowNs()));
  }

  private static Set<Long> sets(List<VolumeRecord> volumes) {
    return volumes.stream()
        .flatMap(volume -> volume.getSetsList().stream())
        .collect(Collectors.toSet());
  }

  private Stream<Daemon> known() {
    return daemons.addresses().keySet().stream().map(daemons::get);
  }

  private DeletedVolumeEviction disk(Daemon daemon) {
    return disks.computeIfAbsent(daemon.filesystem(), _ -> new DeletedVolumeEviction());
  }

  private boolean isAlive(UUID id) {
    return daemons.isAlive(id, ports.nowNs());
  }

  private Set<UUID> holders(VolumeRecord volume) {
    return volume.getSetsList().stream()
        .map(board::config)
        .filter(Objects::nonNull)
        .flatMap(set -> set.members().stream())
        .map(Member::daemon)
        .collect(Collectors.toSet());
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
                _ -> {});
          }
        });
  }
}
