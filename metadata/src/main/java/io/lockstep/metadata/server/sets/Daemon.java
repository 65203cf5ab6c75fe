package io.lockstep.metadata.server.sets;

import io.lockstep.core.Limits;
import io.lockstep.core.Room;
import io.lockstep.metadata.growth.SlowDisks;
import io.lockstep.metadata.placement.Disk;
import io.lockstep.metadata.sets.PlacementRules;
import io.lockstep.wire.Convert;
import io.lockstep.wire.message.DaemonHeartbeat;
import io.lockstep.wire.message.DaemonRecord;
import io.lockstep.wire.message.DaemonRow;
import io.lockstep.wire.message.DiskInodes;
import io.lockstep.wire.message.DiskMedium;
import io.lockstep.wire.message.DownReason;
import io.lockstep.wire.message.FlushSample;
import io.lockstep.wire.message.RegisterDaemon;
import io.lockstep.wire.message.ReplicaRow;
import io.lockstep.wire.message.Retirement;
import io.lockstep.wire.message.SlowFlushes;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * One storage daemon as the leader knows it: its record in the log, its latest report, and whether
 * calls reach it. Confined to the master agent.
 */
public final class Daemon {
  private static final Logger LOG = LoggerFactory.getLogger(Daemon.class);

  /** A small object takes a block of its disk. */
  private static final long OBJECT_BYTES_MIN = 4096;

  /** With a smaller share of its inodes free, a disk is no better for having many free bytes. */
  private static final double FEW_INODES = 0.15;

  /** For so long after a failure, other daemons are preferred for new replicas. */
  private static final long SUSPECT_NS = TimeUnit.MINUTES.toNanos(1);

  /**
   * A daemon is unreachable if calls have failed for so long, and at least so often: after a pause
   * of the master itself, a single call seems to have taken long.
   */
  private static final long UNREACHABLE_NS = TimeUnit.SECONDS.toNanos(10);

  private static final int UNREACHABLE_CALLS = 3;

  private final UUID id;
  private DaemonRecord record;
  private boolean heard;
  private long heardNs;
  private final OverloadGrace crowding = new OverloadGrace();
  private long capacityBytes;
  private long freeBytes;
  private long usedBytes;
  private DiskInodes inodes = DiskInodes.getDefaultInstance();
  private Map<Long, ReplicaRow> replicas = Map.of();
  private double reportedBytes;
  private Room yielding = Room.NONE;
  private @Nullable Long failedNs;
  private boolean called;
  private int failedCalls;
  private long failingSinceNs;
  private String unreachable = "";
  private String zone;
  private String diskClass;
  private DiskMedium medium = DiskMedium.UNKNOWN_MEDIUM;
  private String directory = "";

  private long clockAheadMs;
  private String diskError = "";
  private long diskErrorNs;
  private boolean damaged;
  private List<FlushSample> flushes = List.of();

  Daemon(UUID id, DaemonRecord record) {
    this.id = id;
    this.record = record;
    this.zone = record.getZone();
    this.diskClass = record.getDiskClass();
  }

  UUID id() {
    return id;
  }

  DaemonRecord record() {
    return record;
  }

  public long incarnation() {
    return record.getIncarnation();
  }

  String address() {
    return record.getAddress();
  }

  OverloadGrace crowding() {
    return crowding;
  }

  /** When the daemon last reported to this leader. Valid only while the daemon is alive. */
  long heardNs() {
    return heardNs;
  }

  /** What deleted volumes would free on its filesystem. */
  public Room yielding() {
    return atMostUsed(yielding);
  }

  Room atMostUsed(Room room) {
    return new Room(Math.min(room.bytes(), usedBytes()), room.inodes());
  }

  Room freeAfterYielding() {
    return new Room(freeBytes, freeInodes()).plus(yielding);
  }

  void onYielding(Room room) {
    yielding = room;
  }

  public long capacityBytes() {
    return capacityBytes;
  }

  /** The free space that clients may fill. */
  public long freeBytes() {
    return freeBytes;
  }

  /** How many more files clients may make; {@code Long.MAX_VALUE} if no limit is known. */
  long freeInodes() {
    return inodes.getTotal() == 0 ? Long.MAX_VALUE : inodes.getFree();
  }

  /** The same if each file goes to all of these daemons, of which some may share this disk. */
  public long freeInodesAmong(List<Daemon> all) {
    if (inodes.getTotal() == 0 || inodes.getDisk().isEmpty()) {
      return freeInodes();
    }
    long sharing =
        all.stream().filter(each -> each.inodes.getDisk().equals(inodes.getDisk())).count();
    // Rounds up, so that files are refused only when the daemons report no inodes.
    return (freeInodes() + sharing - 1) / sharing;
  }

  /** Equal for daemons that share a filesystem; empty = not known. */
  String disk() {
    return inodes.getDisk();
  }

  /** The same, but never empty. */
  String filesystem() {
    return disk().isEmpty() ? id.toString() : disk();
  }

  long bytesForNewFiles() {
    return freeInodes() == 0 ? 0 : freeBytes;
  }

  String name() {
    return record.getName();
  }

  private String zone() {
    return record.hasAssignedZone() ? record.getAssignedZone() : zone;
  }

  String diskClass() {
    return record.hasAssignedClass() ? record.getAssignedClass() : diskClass;
  }

  /** What the daemon last reported about its replica of a set, or null. */
  @Nullable ReplicaRow replica(long set) {
    return replicas.get(set);
  }

  /**
   * Estimates the room that the replica of a set takes. Daemons report the sizes of objects, with
   * their holes and shared blocks, so those are scaled down to what the disk holds.
   */
  long bytes(long set) {
    ReplicaRow row = replica(set);
    return row == null
        ? 0
        : (long) (reported(row) * Math.min(1, usedBytes() / Math.max(1, reportedBytes)));
  }

  /** The same as the daemon has measured it, if it has. That is more exact, but comes later. */
  long allocatedBytes(long set) {
    ReplicaRow row = replica(set);
    return row == null || row.getAllocatedBytes() == 0 ? bytes(set) : row.getAllocatedBytes();
  }

  /** The sets of which it has reported replicas. */
  Set<Long> sets() {
    return replicas.keySet();
  }

  /** The room that the replica of a set takes, without the blocks that it shares with others. */
  Room ownRoom(long set) {
    ReplicaRow row = replica(set);
    return row == null
        ? Room.NONE
        : new Room(
            allocatedBytes(set) - row.getCommonBytes(), row.getObjects() + Limits.REPLICA_INODES);
  }

  /** Blocks that a clone shares with its origin become free only if both are deleted. */
  Room freedBy(Set<Long> sets) {
    Room freed = Room.NONE;
    Map<Long, Long> commonBytes = new HashMap<>();
    Set<Long> staying = new HashSet<>();
    for (ReplicaRow row : replicas.values()) {
      if (sets.contains(row.getSet())) {
        freed = freed.plus(ownRoom(row.getSet()));
        commonBytes.merge(row.getKinSet(), row.getCommonBytes(), Math::max);
      } else if (row.getCommonBytes() > 0) {
        staying.addAll(List.of(row.getSet(), row.getKinSet()));
      }
    }
    commonBytes.keySet().removeAll(staying);
    return commonBytes.values().stream().map(Room::ofBytes).reduce(freed, Room::plus);
  }

  private static long reported(ReplicaRow row) {
    return Math.max(row.getBytes(), row.getObjects() * OBJECT_BYTES_MIN);
  }

  /** The daemon could not make a replica, or its disk has failed. */
  void onFailed(long nowNs) {
    failedNs = nowNs;
  }

  /** Whether the daemon has a replica of this set, or is creating one. */
  boolean hasReplica(long set) {
    ReplicaRow row = replica(set);
    return row != null && !row.getState().equals("FAILED");
  }

  /** Space in use on the disk; if not reported, all space that clients may not fill. */
  public long usedBytes() {
    return usedBytes > 0 ? usedBytes : capacityBytes - freeBytes;
  }

  /** Takes the record that the log has stored. A new run has not been heard yet. */
  void onRegistered(DaemonRecord stored) {
    if (record.getIncarnation() != stored.getIncarnation()) {
      heard = false;
      replicas = Map.of();
      damaged = false;
      flushes = List.of();
    }
    record = stored;
  }

  void onRegister(RegisterDaemon said, long nowNs) {
    // It was called before it was registered.
    failedCalls = 0;
    unreachable = "";
    diskError = "";
    zone = said.getZone();
    diskClass = said.getDiskClass();
    hear(said.getReplicasList(), nowNs);
    capacityBytes = said.getCapacityBytes();
    freeBytes = said.getFreeBytes();
    usedBytes = said.getUsedBytes();
    inodes = said.getInodes();
  }

  void onHeartbeat(DaemonHeartbeat said, long nowNs) {
    hear(said.getReplicasList(), nowNs);
    capacityBytes = said.getCapacityBytes();
    freeBytes = said.getFreeBytes();
    usedBytes = said.getUsedBytes();
    inodes = said.getInodes();
    zone = said.getZone();
    diskClass = said.getDiskClass();
    medium =
        Objects.requireNonNullElse(
            DiskMedium.forNumber(said.getMediumValue()), DiskMedium.UNKNOWN_MEDIUM);
    flushes = said.getFlushesList();
    crowding.onHeartbeat(said.getCrowded(), nowNs);
    directory = said.getDirectory();
    damaged |= said.getDamaged();
    if (!said.getDiskError().isEmpty()) {
      diskError = said.getDiskError();
      diskErrorNs = nowNs;
      onFailed(nowNs);
    }
  }

  private void hear(List<ReplicaRow> rows, long nowNs) {
    heard = true;
    heardNs = nowNs;
    replicas = new LinkedHashMap<>();
    rows.forEach(row -> replicas.put(row.getSet(), row));
    reportedBytes = rows.stream().mapToDouble(Daemon::reported).sum();
  }

  /** Whether its present run has reported to this leader. */
  boolean isHeard() {
    return heard;
  }

  SlowDisks.Measured measured(boolean slow) {
    return new SlowDisks.Measured(id, diskClass(), medium, flushes, slow);
  }

  void onClock(long aheadMs) {
    clockAheadMs = aheadMs;
  }

  boolean tryCall() {
    if (called) {
      return false;
    }
    called = true;
    return true;
  }

  String unreachable() {
    return unreachable;
  }

  boolean isDamaged() {
    return damaged;
  }

  boolean isGivenUp(boolean alive) {
    return record.getRetirement().getGone() && !alive;
  }

  /**
   * @param why the daemon cannot be reached; empty = it has answered
   */
  void onCalled(String why, long nowNs) {
    called = false;
    if (why.isEmpty()) {
      failedCalls = 0;
      unreachable = "";
      return;
    }
    if (failedCalls == 0) {
      failingSinceNs = nowNs;
    }
    failedCalls++;
    if (failedCalls >= UNREACHABLE_CALLS && nowNs - failingSinceNs >= UNREACHABLE_NS) {
      if (unreachable.isEmpty()) {
        LOG.warn("{} is heard, but cannot be called at {}: {}", name(), address(), why);
      }
      unreachable = why;
    }
  }

  PlacementRules.Place place(boolean alive) {
    Retirement order = record.getRetirement();
    boolean named = !order.getSuccessor().isEmpty();
    return new PlacementRules.Place(
        id(),
        name(),
        incarnation(),
        alive,
        bytesForNewFiles(),
        record.getMachine(),
        zone(),
        record.hasRetirement()
            ? new PlacementRules.Retired(
                named ? Convert.uuid(order.getSuccessor()) : null, order.getGone())
            : null,
        diskClass());
  }

  Disk asDisk(boolean alive, boolean slow, long nowNs) {
    Map<Long, Disk.Replica> held = new HashMap<>();
    replicas.forEach((set, row) ->
        held.put(
            set,
            new Disk.Replica(
                row.getCounting() ? 0 : row.getEpoch(),
                allocatedBytes(set),
                row.getState().equals("LOST"),
                row.hasHealStall(),
                row.getMissingObjects() > 0,
                scrubbed(row),
                row.getKinSet(),
                row.getCommonBytes())));
    boolean fewInodes = freeInodes() < FEW_INODES * inodes.getTotal();
    boolean failed = failedNs != null && nowNs - failedNs < SUSPECT_NS;
    DownReason.Kind down = record.getDown().getKind();
    return new Disk(
        place(alive),
        usedBytes(),
        failed || fewInodes || slow,
        held,
        down == DownReason.Kind.DISK_FAILED || down == DownReason.Kind.DISK_HANGS);
  }

  private static Disk.Scrubbed scrubbed(ReplicaRow row) {
    if (row.getScrub().getLostBlocks() + row.getScrub().getPostponedBlocks() > 0) {
      return Disk.Scrubbed.DAMAGED;
    }
    if (row.getScrub().getRebuilt()) {
      return Disk.Scrubbed.UNREAD;
    }
    return row.getProven() ? Disk.Scrubbed.WHOLE : Disk.Scrubbed.UNKNOWN;
  }

  /** Its row of the cluster status. */
  DaemonRow row(boolean alive, @Nullable SlowFlushes slow, long nowNs) {
    return withTrouble(slow)
        .setDaemon(record.getDaemon())
        .setAddress(address())
        .setIncarnation(incarnation())
        .setAlive(alive)
        .setHeardMsAgo(heard ? (nowNs - heardNs) / 1_000_000 : 0)
        .setVersion(record.getVersion())
        .setMachine(record.getMachine())
        .setZone(zone())
        .setDiskClass(diskClass())
        .setMedium(medium)
        .setFlushUs(SlowDisks.usualUs(flushes))
        .setRetiring(record.hasRetirement())
        .setDirectory(directory)
        .setGivenUp(isGivenUp(alive))
        .setName(record.getName())
        .setCapacityBytes(capacityBytes)
        .setFreeBytes(freeBytes)
        .setUsedBytes(usedBytes)
        .setInodes(inodes)
        .setUnreachable(unreachable)
        .setClockAheadMs(clockAheadMs)
        .setDiskError(diskError)
        .setDiskErrorMsAgo(diskError.isEmpty() ? 0 : (nowNs - diskErrorNs) / 1_000_000)
        .addAllReplicas(replicas.values())
        .build();
  }

  private DaemonRow.Builder withTrouble(@Nullable SlowFlushes slow) {
    DaemonRow.Builder row =
        slow == null ? DaemonRow.newBuilder() : DaemonRow.newBuilder().setSlow(slow);
    return record.hasDown() ? row.setDown(record.getDown()) : row;
  }
}
