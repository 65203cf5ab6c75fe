package io.lockstep.metadata.server.sets;

import io.lockstep.core.FeatureLevel;
import io.lockstep.core.Member;
import io.lockstep.core.SetConfig;
import io.lockstep.metadata.catalogue.Catalogue;
import io.lockstep.metadata.catalogue.PlacementRules;
import io.lockstep.metadata.growth.DiskPool;
import io.lockstep.metadata.growth.SetChoice;
import io.lockstep.metadata.server.context.MasterContext;
import io.lockstep.metadata.server.sessions.Sessions;
import io.lockstep.wire.message.ReplicaRow;
import io.lockstep.wire.message.SessionRecord;
import io.lockstep.wire.message.VolumeRecord;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Stream;

/**
 * Lets volumes grow with the cluster. It shows {@link SetChoice} what the daemons report, tells the
 * sessions which sets take new files, and has {@link NewSets} add those that are wanted. Confined
 * to the master agent.
 */
public final class Growth {
  /** For disks that have no limit of inodes. */
  private static final int BYTES_PER_FREE_INODE = 4096;

  private static final long ROOM_BYTES_MIN = 1L << 30;

  /** More files than mounts make between a heartbeat and the return of their delegations. */
  private static final long ROOM_INODES_MIN = 32_768;

  private final MasterContext ports;
  private final ReplicaSets.Keeping keeping;
  private final Daemons daemons;
  private final Sessions sessions;
  private final ReplicaSets board;
  private final NewSets newSets;

  /** Since when each of these sets has taken no writes. */
  private final Map<Long, Long> unwritableNs = new HashMap<>();

  private final long beganNs;

  public Growth(
      MasterContext ports,
      ReplicaSets.Keeping keeping,
      Daemons daemons,
      Sessions sessions,
      ReplicaSets board,
      Volumes volumes) {
    this.ports = ports;
    this.beganNs = ports.nowNs();
    this.keeping = keeping;
    this.daemons = daemons;
    this.sessions = sessions;
    this.board = board;
    this.newSets = new NewSets(ports, volumes);
  }

  /** Called about every half second. */
  public void tick() {
    List<VolumeRecord> volumes = ports.catalogue(Catalogue::volumes);
    List<SessionRecord> open = ports.catalogue(Catalogue::sessions);
    if (volumes == null || open == null) {
      return;
    }
    Map<Long, Integer> mounts = new HashMap<>();
    open.stream()
        .filter(session -> !session.getReadOnly())
        .forEach(session -> mounts.merge(session.getVolume(), 1, Integer::sum));
    unwritableNs
        .keySet()
        .removeIf(set -> board.config(set) == null || board.config(set).isWritable());
    boolean heardAll = ports.nowNs() - beganNs >= keeping.times().heardNs();
    DiskPool pool = pool();
    Map<Long, List<SetConfig>> offers = new HashMap<>();
    for (VolumeRecord volume : volumes) {
      List<SetChoice.Filled> sets = configs(volume).map(this::filled).toList();
      if (sets.isEmpty()) {
        continue;
      }
      SetChoice choice =
          new SetChoice(pool, volume.getReplicas(), sets, keeping.rules().targetObjects());
      offers.put(volume.getVolume(), choice.offers());
      if (heardAll && mayGrow()) {
        newSets.tick(volume, choice.wanted(mounts.getOrDefault(volume.getVolume(), 0)));
      }
    }
    sessions.onOffers(offers, ports.nowNs());
  }

  private boolean mayGrow() {
    return ports.level() >= FeatureLevel.SECOND;
  }

  /** The space of all disks that the volume can use. */
  public DiskPool.Space space(VolumeRecord volume) {
    DiskPool pool = pool();
    List<DiskPool.Disk> disks = pool.usable();
    if (!mayGrow() || disks.size() <= volume.getReplicas()) {
      disks = configs(volume).flatMap(set -> pool.of(set.readers()).stream()).distinct().toList();
    }
    return DiskPool.space(disks, volume.getReplicas());
  }

  /** How much a new volume could store. */
  public long freeBytesFor(int replicas) {
    List<DiskPool.Disk> disks = pool().usable();
    return disks.size() < replicas ? 0 : DiskPool.space(disks, replicas).freeBytes();
  }

  /** Whether the set takes writes, and its fullest member has room for what mounts may buffer. */
  public boolean hasRoom(long set) {
    SetConfig config = board.config(set);
    if (config == null || !config.isWritable()) {
      return false;
    }
    List<Daemons.Daemon> members = reporting(config.readers()).toList();
    return !members.isEmpty()
        && members.stream()
            .allMatch(
                each ->
                    each.freeBytes() >= ROOM_BYTES_MIN
                        && each.freeInodesAmong(members) >= ROOM_INODES_MIN);
  }

  private Stream<SetConfig> configs(VolumeRecord volume) {
    return volume.getSetsList().stream().map(board::config).filter(Objects::nonNull);
  }

  private Stream<Daemons.Daemon> reporting(List<Member> members) {
    return members.stream()
        .map(member -> daemons.get(member.daemon()))
        .filter(daemon -> daemon != null && daemon.capacityBytes() > 0);
  }

  private SetChoice.Filled filled(SetConfig config) {
    long bytes = 0;
    long objects = 0;
    for (Daemons.Daemon daemon : reporting(config.members()).toList()) {
      ReplicaRow row = daemon.replica(config.set());
      if (row != null) {
        bytes = Math.max(bytes, daemon.bytes(config.set()));
        objects = Math.max(objects, row.getObjects());
      }
    }
    long nowNs = ports.nowNs();
    long sinceNs =
        config.isWritable() ? nowNs : unwritableNs.computeIfAbsent(config.set(), set -> nowNs);
    return new SetChoice.Filled(
        config, bytes, objects, nowNs - sinceNs > ports.times().operationNs());
  }

  private DiskPool pool() {
    return new DiskPool(
        daemons.places(ports.nowNs()).values().stream()
            .map(this::disk)
            .filter(disk -> disk.space().totalBytes() > 0)
            .toList());
  }

  private DiskPool.Disk disk(PlacementRules.Place place) {
    Daemons.Daemon daemon = daemons.get(place.daemon());
    String own = place.daemon().toString();
    // Never 0 without a limit: an empty file can still be made on a full disk.
    long inodes =
        daemon.freeInodes() == Long.MAX_VALUE
            ? Math.max(1, daemon.freeBytes() / BYTES_PER_FREE_INODE)
            : daemon.freeInodes();
    return new DiskPool.Disk(
        place.daemon(),
        place.machine().isEmpty() ? own : place.machine(),
        daemon.disk().isEmpty() ? own : daemon.disk(),
        place.heard(),
        place.retirement() == null,
        new DiskPool.Space(daemon.capacityBytes(), daemon.usedBytes(), daemon.freeBytes(), inodes),
        place.zone());
  }
}
