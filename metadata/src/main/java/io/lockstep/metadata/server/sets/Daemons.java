package io.lockstep.metadata.server.sets;

import io.lockstep.core.DiskClass;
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
import io.lockstep.wire.message.RegisterDaemon;
import io.lockstep.wire.message.ReportDown;
import io.lockstep.wire.message.SlowFlushes;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * The storage daemons that the leader knows: their registrations, which are in the log, and their
 * latest heartbeats, which are not. No daemon counts as alive before it reports. Confined to the
 * master agent.
 */
public final class Daemons {
  /** Tells how much room the filesystem of a daemon would gain. */
  interface FreedRoom {
    Room on(Daemon daemon);
  }

  private static final int ID_SHOWN = 8;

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
      if (!sets.isEmpty() && isAlive(daemon.id(), nowNs)) {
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
      daemon.onRegistered(record);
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
    daemons.forEach((id, each) -> places.put(id, each.place(isAlive(id, nowNs))));
    return places;
  }

  /** The same with their disks, in order of id. */
  List<Disk> disks(long nowNs) {
    return daemons.values().stream()
        .sorted(Comparator.comparing(Daemon::id))
        .map(daemon -> daemon.asDisk(isAlive(daemon.id(), nowNs), isSlow(daemon.id()), nowNs))
        .toList();
  }

  /** Tells of a known daemon whether a volume of this class belongs on its disk. */
  Predicate<UUID> inClass(String diskClass) {
    return id -> DiskClass.admits(diskClass, daemons.get(id).diskClass());
  }

  /** The silent daemons that an operator has called lost for good. */
  Set<UUID> givenUp(long nowNs) {
    return daemons.values().stream()
        .filter(daemon -> daemon.isGivenUp(isAlive(daemon.id(), nowNs)))
        .map(Daemon::id)
        .collect(Collectors.toSet());
  }

  public void onRegister(RegisterDaemon said, long nowNs) {
    Daemon daemon = daemons.get(Convert.uuid(said.getDaemon()));
    if (daemon != null && daemon.incarnation() == said.getIncarnation()) {
      daemon.onRegister(said, nowNs);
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
        && !daemon.record().hasDown();
  }

  /** The daemon's record with this report; null if the report is stale, or says nothing new. */
  public @Nullable DaemonRecord recordWith(ReportDown said, long nowNs) {
    Daemon daemon = daemons.get(Convert.uuid(said.getDaemon()));
    if (daemon == null || daemon.record().getDown().equals(said.getReason())) {
      return null;
    }
    boolean current =
        said.getIncarnation() == 0
            ? !isAlive(daemon.id(), nowNs)
            : said.getIncarnation() >= daemon.incarnation();

    return current ? daemon.record().toBuilder().setDown(said.getReason()).build() : null;
  }

  /** A heartbeat of the registered run of a daemon that this master can call. */
  public void onHeartbeat(DaemonHeartbeat said, long nowNs) {
    daemons.get(Convert.uuid(said.getDaemon())).onHeartbeat(said, nowNs);
  }

  /** Decides anew which disks are slow. */
  public void judgeSpeeds(long nowNs) {
    slow =
        SlowDisks.among(
            daemons.values().stream()
                .filter(each -> each.isHeard() && nowNs - each.heardNs() < JUDGED_NS)
                .map(each -> each.measured(isSlow(each.id())))
                .toList());
  }

  boolean isSlow(UUID id) {
    return slow.containsKey(id);
  }

  /** Compares the clock of a daemon with that of this master. */
  public void onClock(DaemonHeartbeat said, long masterMs) {
    Daemon daemon = daemons.get(Convert.uuid(said.getDaemon()));
    if (daemon != null && said.getClockMs() != 0) {
      daemon.onClock(said.getClockMs() - masterMs);
    }
  }

  /** Whether to call this daemon now. There is one call at a time. */
  public boolean tryCall(UUID id) {
    Daemon daemon = daemons.get(id);
    return daemon != null && daemon.tryCall();
  }

  /**
   * The call that {@link #tryCall} allowed has ended.
   *
   * @param why the daemon cannot be reached; empty = it has answered
   */
  public void onCalled(UUID id, String why, long nowNs) {
    Daemon daemon = daemons.get(id);
    if (daemon != null) {
      daemon.onCalled(why, nowNs);
    }
  }

  /** Why this master cannot call a daemon that it hears; empty = it can. */
  public String unreachable(UUID id) {
    Daemon daemon = daemons.get(id);
    return daemon == null ? "" : daemon.unreachable();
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
            .anyMatch(other -> !other.id().equals(id) && other.record().getName().equals(proposed));
    return taken ? PlacementOperations.secondName(proposed, id) : proposed;
  }

  /** Whether the present run of the daemon has reported a damaged database (P36). */
  boolean isDamaged(UUID id) {
    return daemons.containsKey(id) && daemons.get(id).isDamaged();
  }

  /** The daemon, or null if it never registered. */
  public Daemon get(UUID id) {
    return daemons.get(id);
  }

  /** Whether the run that the member names has synced all its writes before it ended (P3). */
  boolean hasStoppedInOrder(Member member) {
    Daemon daemon = daemons.get(member.daemon());
    return daemon != null && daemon.record().getOrderlyRunsList().contains(member.incarnation());
  }

  /** The least free space of all daemons. Ignores daemons that never reported theirs. */
  public long leastFreeBytes() {
    return daemons.values().stream()
        .filter(each -> each.capacityBytes() > 0)
        .mapToLong(Daemon::bytesForNewFiles)
        .min()
        .orElse(Long.MAX_VALUE);
  }

  /** Whether a disk has no bytes or no inodes left, even without the deleted volumes. */
  public boolean isAnyFull() {
    return daemons.values().stream()
        .anyMatch(
            each -> each.capacityBytes() > 0 && !each.freeAfterYielding().covers(new Room(1, 1)));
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
    return daemon != null && daemon.isHeard() && nowNs - daemon.heardNs() <= heardNs;
  }

  /** Whether the daemon is alive, and is not being removed. */
  public boolean isStaying(UUID id, long nowNs) {
    return isAlive(id, nowNs) && !daemons.get(id).record().hasRetirement();
  }

  /** The rows of the cluster status, sorted by name. */
  public List<DaemonRow> rows(long nowNs) {
    return daemons.values().stream()
        .sorted(
            Comparator.comparing((Daemon each) -> each.record().getName())
                .thenComparing(Daemon::id))
        .map(each -> each.row(isAlive(each.id(), nowNs), slow.get(each.id()), nowNs))
        .toList();
  }
}
