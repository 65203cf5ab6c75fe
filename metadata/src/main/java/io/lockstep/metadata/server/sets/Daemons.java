package io.lockstep.metadata.server.sets;

import io.lockstep.core.DiskClass;
import io.lockstep.core.Limits;
import io.lockstep.core.Member;
import io.lockstep.core.Room;
import io.lockstep.metadata.catalogue.PlacementOperations;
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
import io.lockstep.wire.message.ReportDown;
import io.lockstep.wire.message.Retirement;
import io.lockstep.wire.message.SlowFlushes;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The storage daemons that the leader knows: their registrations, which are in the log, and their
 * latest heartbeats, which are not. No daemon counts as alive before it reports. Confined to the
 * master agent.
 */
public final class Daemons {
  /** One daemon. Confined to the master agent. */
  public static final class Daemon {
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

    private Daemon(UUID id, DaemonRecord record) {
      this.id = id;
      this.record = record;
      this.zone = record.getZone();
      this.diskClass = record.getDiskClass();
    }

    UUID id() {
      return id;
    }

    public long incarnation() {
      return record.getIncarnation();
    }

    String address() {
      return record.getAddress();
    }

    /** When the daemon last reported to this leader. Valid only while the daemon is alive. */
    OverloadGrace crowding() {
      return crowding;
    }

    long heardNs() {
      return heardNs;
    }

    /** What deleted volumes would free on its filesystem. */
    public Room yielding() {
      return atMostUsed(yielding);
    }

    private Room atMostUsed(Room room) {
      return new Room(Math.min(room.bytes(), usedBytes()), room.inodes());
    }

    private Room freeAfterYielding() {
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

    private long bytesForNewFiles() {
      return freeInodes() == 0 ? 0 : freeBytes;
    }

    String name() {
      return record.getName();
    }

    private String zone() {
      return record.hasAssignedZone() ? record.getAssignedZone() : zone;
    }

    private String diskClass() {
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
    private Room freedBy(Set<Long> sets) {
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
  }

  /** Tells how much room the filesystem of a daemon would gain. */
  interface FreedRoom {
    Room on(Daemon daemon);
  }

  private static final Logger LOG = LoggerFactory.getLogger(Daemons.class);
  private static final int ID_SHOWN = 8;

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

  /** A very slow disk delays the heartbeats of its daemon, so its samples count for so long. */
  private static final long JUDGED_NS = TimeUnit.SECONDS.toNanos(30);

  private final long heardNs;
  private final Map<UUID, Daemon> daemons = new HashMap<>();
  private final ForeignDaemons foreign;
  private Map<UUID, SlowFlushes> slow = Map.of();

  public Daemons(long heardNs, ForeignDaemons foreign) {
    this.heardNs = heardNs;
    this.foreign = foreign;
  }

  /** About how much room the deletion of these sets would free. A silent daemon deletes nothing. */
  FreedRoom freedBy(Set<Long> sets, long nowNs) {
    Map<String, Room> freed = new HashMap<>();
    for (Daemon daemon : daemons.values()) {
      if (!sets.isEmpty() && isAlive(daemon.id, nowNs)) {
        freed.merge(daemon.filesystem(), daemon.freedBy(sets), Room::plus);
      }
    }
    return daemon -> daemon.atMostUsed(freed.getOrDefault(daemon.filesystem(), Room.NONE));
  }

  /** The disks as they would be with that room. */
  List<Disk> disksWith(FreedRoom freed, long nowNs) {
    return disks(nowNs).stream()
        .map(disk -> disk.relievedOf(freed.on(daemons.get(disk.daemon())).bytes()))
        .toList();
  }

  /** The refused daemons of other clusters. */
  public ForeignDaemons foreign() {
    return foreign;
  }

  /** Called with the record that the log has stored for a registration. */
  public void onRegistered(DaemonRecord record) {
    UUID id = Convert.uuid(record.getDaemon());
    Daemon daemon = daemons.get(id);
    if (daemon == null) {
      daemons.put(id, new Daemon(id, record));
    } else {
      if (daemon.record.getIncarnation() != record.getIncarnation()) {
        daemon.heard = false;
        daemon.replicas = Map.of();
        daemon.damaged = false;
        daemon.flushes = List.of();
      }
      daemon.record = record;
    }
  }

  /** Called when the log has changed or removed records other than by a registration. */
  public void onChanged(List<DaemonRecord> records) {
    daemons.keySet().retainAll(records.stream().map(r -> Convert.uuid(r.getDaemon())).toList());
    records.forEach(this::onRegistered);
  }

  /** All daemons, as the placement of replicas needs them. */
  Map<UUID, PlacementRules.Place> places(long nowNs) {
    Map<UUID, PlacementRules.Place> places = new HashMap<>();
    daemons.forEach((id, each) -> places.put(id, place(each, nowNs)));
    return places;
  }

  /** The same with their disks, in order of id. */
  List<Disk> disks(long nowNs) {
    return daemons.values().stream()
        .sorted(Comparator.comparing(Daemon::id))
        .map(daemon -> disk(daemon, nowNs))
        .toList();
  }

  private Disk disk(Daemon daemon, long nowNs) {
    Map<Long, Disk.Replica> replicas = new HashMap<>();
    daemon.replicas.forEach((set, row) ->
        replicas.put(
            set,
            new Disk.Replica(
                row.getCounting() ? 0 : row.getEpoch(),
                daemon.allocatedBytes(set),
                row.getState().equals("LOST"),
                row.hasHealStall(),
                row.getMissingObjects() > 0,
                scrubbed(row),
                row.getKinSet(),
                row.getCommonBytes())));
    boolean fewInodes = daemon.freeInodes() < FEW_INODES * daemon.inodes.getTotal();
    boolean failed = daemon.failedNs != null && nowNs - daemon.failedNs < SUSPECT_NS;
    DownReason.Kind down = daemon.record.getDown().getKind();
    return new Disk(
        place(daemon, nowNs),
        daemon.usedBytes(),
        failed || fewInodes || isSlow(daemon.id),
        replicas,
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

  private PlacementRules.Place place(Daemon daemon, long nowNs) {
    Retirement order = daemon.record.getRetirement();
    boolean named = !order.getSuccessor().isEmpty();
    return new PlacementRules.Place(
        daemon.id(),
        daemon.name(),
        daemon.incarnation(),
        isAlive(daemon.id(), nowNs),
        daemon.bytesForNewFiles(),
        daemon.record.getMachine(),
        daemon.zone(),
        daemon.record.hasRetirement()
            ? new PlacementRules.Retired(
                named ? Convert.uuid(order.getSuccessor()) : null, order.getGone())
            : null,
        daemon.diskClass());
  }

  /** Tells of a known daemon whether a volume of this class belongs on its disk. */
  Predicate<UUID> inClass(String diskClass) {
    return id -> DiskClass.admits(diskClass, daemons.get(id).diskClass());
  }

  /** The silent daemons that an operator has called lost for good. */
  Set<UUID> givenUp(long nowNs) {
    return daemons.values().stream()
        .filter(daemon -> isGivenUp(daemon, nowNs))
        .map(Daemon::id)
        .collect(Collectors.toSet());
  }

  private boolean isGivenUp(Daemon daemon, long nowNs) {
    return daemon.record.getRetirement().getGone() && !isAlive(daemon.id(), nowNs);
  }

  public void onRegister(RegisterDaemon said, long nowNs) {
    Daemon daemon = daemons.get(Convert.uuid(said.getDaemon()));
    if (daemon != null && daemon.incarnation() == said.getIncarnation()) {
      // It was called before it was registered.
      daemon.failedCalls = 0;
      daemon.unreachable = "";
      daemon.diskError = "";
      daemon.zone = said.getZone();
      daemon.diskClass = said.getDiskClass();
      hear(daemon, said.getReplicasList(), nowNs);
      daemon.capacityBytes = said.getCapacityBytes();
      daemon.freeBytes = said.getFreeBytes();
      daemon.usedBytes = said.getUsedBytes();
      daemon.inodes = said.getInodes();
    }
  }

  /**
   * Whether this run of a daemon is registered, and was not down since. If not, it has to register
   * first.
   */
  public boolean isCurrent(DaemonHeartbeat said) {
    Daemon daemon = daemons.get(Convert.uuid(said.getDaemon()));
    return daemon != null
        && daemon.incarnation() == said.getIncarnation()
        && !daemon.record.hasDown();
  }

  /** The daemon's record with this report; null if the report is stale, or says nothing new. */
  public @Nullable DaemonRecord recordWith(ReportDown said, long nowNs) {
    Daemon daemon = daemons.get(Convert.uuid(said.getDaemon()));
    if (daemon == null || daemon.record.getDown().equals(said.getReason())) {
      return null;
    }
    boolean current =
        said.getIncarnation() == 0
            ? !isAlive(daemon.id(), nowNs)
            : said.getIncarnation() >= daemon.incarnation();

    return current ? daemon.record.toBuilder().setDown(said.getReason()).build() : null;
  }

  /** A heartbeat of the registered run of a daemon that this master can call. */
  public void onHeartbeat(DaemonHeartbeat said, long nowNs) {
    Daemon daemon = daemons.get(Convert.uuid(said.getDaemon()));
    hear(daemon, said.getReplicasList(), nowNs);
    daemon.capacityBytes = said.getCapacityBytes();
    daemon.freeBytes = said.getFreeBytes();
    daemon.usedBytes = said.getUsedBytes();
    daemon.inodes = said.getInodes();
    daemon.zone = said.getZone();
    daemon.diskClass = said.getDiskClass();
    daemon.medium =
        Objects.requireNonNullElse(
            DiskMedium.forNumber(said.getMediumValue()), DiskMedium.UNKNOWN_MEDIUM);
    daemon.flushes = said.getFlushesList();
    daemon.crowding.onHeartbeat(said.getCrowded(), nowNs);
    daemon.directory = said.getDirectory();
    daemon.damaged |= said.getDamaged();
    if (!said.getDiskError().isEmpty()) {
      daemon.diskError = said.getDiskError();
      daemon.diskErrorNs = nowNs;
      daemon.onFailed(nowNs);
    }
  }

  /** Decides anew which disks are slow. */
  public void judgeSpeeds(long nowNs) {
    slow =
        SlowDisks.among(
            daemons.values().stream()
                .filter(each -> each.heard && nowNs - each.heardNs < JUDGED_NS)
                .map(each ->
                    new SlowDisks.Measured(
                        each.id, each.diskClass(), each.medium, each.flushes, isSlow(each.id)))
                .toList());
  }

  boolean isSlow(UUID id) {
    return slow.containsKey(id);
  }

  /** Compares the clock of a daemon with that of this master. */
  public void onClock(DaemonHeartbeat said, long masterMs) {
    Daemon daemon = daemons.get(Convert.uuid(said.getDaemon()));
    if (daemon != null && said.getClockMs() != 0) {
      daemon.clockAheadMs = said.getClockMs() - masterMs;
    }
  }

  /** Whether to call this daemon now. There is one call at a time. */
  public boolean tryCall(UUID id) {
    Daemon daemon = daemons.get(id);
    if (daemon == null || daemon.called) {
      return false;
    }
    daemon.called = true;
    return true;
  }

  /**
   * The call that {@link #tryCall} allowed has ended.
   *
   * @param why the daemon cannot be reached; empty = it has answered
   */
  public void onCalled(UUID id, String why, long nowNs) {
    Daemon daemon = daemons.get(id);
    if (daemon == null) {
      return;
    }
    daemon.called = false;
    if (why.isEmpty()) {
      daemon.failedCalls = 0;
      daemon.unreachable = "";
      return;
    }
    if (daemon.failedCalls == 0) {
      daemon.failingSinceNs = nowNs;
    }
    daemon.failedCalls++;
    if (daemon.failedCalls >= UNREACHABLE_CALLS
        && nowNs - daemon.failingSinceNs >= UNREACHABLE_NS) {
      if (daemon.unreachable.isEmpty()) {
        LOG.warn(
            "{} is heard, but cannot be called at {}: {}", daemon.name(), daemon.address(), why);
      }
      daemon.unreachable = why;
    }
  }

  /** Why this master cannot call a daemon that it hears; empty = it can. */
  public String unreachable(UUID id) {
    Daemon daemon = daemons.get(id);
    return daemon == null ? "" : daemon.unreachable;
  }

  private static void hear(Daemon daemon, List<ReplicaRow> replicas, long nowNs) {
    daemon.heard = true;
    daemon.heardNs = nowNs;
    daemon.replicas = new LinkedHashMap<>();
    replicas.forEach(row -> daemon.replicas.put(row.getSet(), row));
    daemon.reportedBytes = replicas.stream().mapToDouble(Daemon::reported).sum();
  }

  /**
   * Returns the name that users see for a daemon: the one that it asks for. The beginning of its id
   * is appended if another daemon has that name, and is the name if it asks for none.
   */
  public String uniqueName(UUID id, String proposed) {
    String beginning = id.toString().substring(0, ID_SHOWN);
    if (proposed.isEmpty()) {
      return beginning;
    }
    boolean taken =
        daemons.values().stream()
            .anyMatch(other -> !other.id().equals(id) && other.record.getName().equals(proposed));
    return taken ? PlacementOperations.secondName(proposed, id) : proposed;
  }

  /** Whether the present run of the daemon has reported a damaged database (P36). */
  boolean isDamaged(UUID id) {
    return daemons.containsKey(id) && daemons.get(id).damaged;
  }

  /** The daemon, or null if it never registered. */
  public Daemon get(UUID id) {
    return daemons.get(id);
  }

  /** Whether the run that the member names has synced all its writes before it ended (P3). */
  boolean hasStoppedInOrder(Member member) {
    Daemon daemon = daemons.get(member.daemon());
    return daemon != null && daemon.record.getOrderlyRunsList().contains(member.incarnation());
  }

  /** The least free space of all daemons. Ignores daemons that never reported theirs. */
  public long leastFreeBytes() {
    return daemons.values().stream()
        .filter(each -> each.capacityBytes > 0)
        .mapToLong(Daemon::bytesForNewFiles)
        .min()
        .orElse(Long.MAX_VALUE);
  }

  /** Whether a disk has no bytes or no inodes left, even without the deleted volumes. */
  public boolean isAnyFull() {
    return daemons.values().stream()
        .anyMatch(
            each -> each.capacityBytes > 0 && !each.freeAfterYielding().covers(new Room(1, 1)));
  }

  public String address(UUID id) {
    Daemon daemon = daemons.get(id);
    return daemon == null ? null : daemon.address();
  }

  public Map<UUID, String> addresses() {
    Map<UUID, String> addresses = new HashMap<>();
    daemons.forEach((id, daemon) -> addresses.put(id, daemon.address()));
    return addresses;
  }

  public boolean isAlive(UUID id, long nowNs) {
    Daemon daemon = daemons.get(id);
    return daemon != null && daemon.heard && nowNs - daemon.heardNs <= heardNs;
  }

  /** Whether the daemon is alive, and is not being removed. */
  public boolean isStaying(UUID id, long nowNs) {
    return isAlive(id, nowNs) && !daemons.get(id).record.hasRetirement();
  }

  /** The rows of the cluster status, sorted by name. */
  public List<DaemonRow> rows(long nowNs) {
    return daemons.values().stream()
        .sorted(
            Comparator.comparing((Daemon each) -> each.record.getName()).thenComparing(Daemon::id))
        .map(each ->
            withTrouble(each.record, slow.get(each.id))
                .setDaemon(each.record.getDaemon())
                .setAddress(each.address())
                .setIncarnation(each.incarnation())
                .setAlive(isAlive(each.id(), nowNs))
                .setHeardMsAgo(each.heard ? (nowNs - each.heardNs) / 1_000_000 : 0)
                .setVersion(each.record.getVersion())
                .setMachine(each.record.getMachine())
                .setZone(each.zone())
                .setDiskClass(each.diskClass())
                .setMedium(each.medium)
                .setFlushUs(SlowDisks.usualUs(each.flushes))
                .setRetiring(each.record.hasRetirement())
                .setDirectory(each.directory)
                .setGivenUp(isGivenUp(each, nowNs))
                .setName(each.record.getName())
                .setCapacityBytes(each.capacityBytes)
                .setFreeBytes(each.freeBytes)
                .setUsedBytes(each.usedBytes)
                .setInodes(each.inodes)
                .setUnreachable(each.unreachable)
                .setClockAheadMs(each.clockAheadMs)
                .setDiskError(each.diskError)
                .setDiskErrorMsAgo(
                    each.diskError.isEmpty() ? 0 : (nowNs - each.diskErrorNs) / 1_000_000)
                .addAllReplicas(each.replicas.values())
                .build())
        .toList();
  }

  private static DaemonRow.Builder withTrouble(DaemonRecord record, @Nullable SlowFlushes slow) {
    DaemonRow.Builder row =
        slow == null ? DaemonRow.newBuilder() : DaemonRow.newBuilder().setSlow(slow);
    return record.hasDown() ? row.setDown(record.getDown()) : row;
  }
}
