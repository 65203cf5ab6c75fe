package io.lockstep.metadata.server.sets;

import io.lockstep.core.Limits;
import io.lockstep.core.Member;
import io.lockstep.core.SetConfig;
import io.lockstep.metadata.catalogue.Catalogue;
import io.lockstep.metadata.growth.DiskPool;
import io.lockstep.metadata.growth.PromisedBytes;
import io.lockstep.metadata.growth.SetChoice;
import io.lockstep.metadata.namespace.Namespace;
import io.lockstep.metadata.server.context.MasterContext;
import io.lockstep.metadata.server.sessions.Sessions;
import io.lockstep.metadata.sets.PlacementRules;
import io.lockstep.wire.message.AddSegment;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.GrowthTerms;
import io.lockstep.wire.message.ReplicaRow;
import io.lockstep.wire.message.SessionRecord;
import io.lockstep.wire.message.VolumeRecord;
import io.lockstep.wire.posix.Layouts;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Lets volumes grow with the cluster. It shows {@link SetChoice} what the daemons report, tells the
 * sessions which sets take new files, places segments, and has {@link NewSets} add those that are
 * wanted. Confined to the master agent.
 */
public final class Growth {
  /** For disks that have no limit of inodes. */
  private static final int BYTES_PER_FREE_INODE = 4096;

  /** More files than mounts make between a heartbeat and the return of their delegations. */
  static final long ROOM_INODES_MIN = 32_768;

  /** How long a segment waits for a set on disks that its volume does not use yet. */
  private static final long NEW_SET_NS = TimeUnit.SECONDS.toNanos(3);

  /** With a smaller share free, no move would make room on a full disk. */
  private static final double ROOM_SHARE_MIN = 0.05;

  private final MasterContext ports;
  private final ReplicaSets.Keeping keeping;
  private final Daemons daemons;
  private final Sessions sessions;
  private final ReplicaSets board;
  private final NewSets newSets;
  private final PromisedBytes promised = new PromisedBytes();

  /** By volume: since when its segments have waited for a new set. */
  private final Map<Long, Long> awaitingSetNs = new HashMap<>();

  /** The volumes that have room on some of their disks. */
  private final Set<Long> withRoom = new HashSet<>();

  /** Since when each of these sets has taken no writes. */
  private final Map<Long, Long> unwritableNs = new HashMap<>();

  private final long beganNs;

  /** By volume. Any thread may read it. */
  private volatile Map<Long, List<Long>> nearlyFull = Map.of();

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
    promised.onTick(
        set -> board.config(set) == null ? 0 : heldBytes(board.config(set)), ports.nowNs());
    awaitingSetNs.keySet().retainAll(mounts.keySet());
    Map<String, DiskPool> pools = new HashMap<>();
    Map<Long, List<SetConfig>> offers = new HashMap<>();
    withRoom.clear();
    for (VolumeRecord volume : volumes) {
      List<SetChoice.Filled> sets = configs(volume).map(this::filled).toList();
      if (sets.isEmpty()) {
        continue;
      }
      DiskPool pool = pools.computeIfAbsent(volume.getOptions().getDiskClass(), this::pool);
      SetChoice choice =
          new SetChoice(pool, volume.getReplicas(), sets, keeping.rules().targetObjects());
      offers.put(volume.getVolume(), choice.offers());
      DiskPool.Space space = DiskPool.space(pool.usable(), volume.getReplicas());
      if (pool.usable().size() > volume.getReplicas()
          && space.freeBytes() > ROOM_SHARE_MIN * space.totalBytes()) {
        withRoom.add(volume.getVolume());
      }
      if (heardAll) {
        newSets.tick(
            volume,
            volume.hasDeletion()
                ? Set.of()
                : choice.wanted(
                    Math.max(mounts.getOrDefault(volume.getVolume(), 0), spread(volume, pool))));
      }
    }
    sessions.onOffers(offers, ports.nowNs());
    nearlyFull =
        NearlyFullSets.find(
            daemons,
            volumes.stream()
                .collect(Collectors.toMap(VolumeRecord::getVolume, each -> configs(each).toList())),
            mounts);
  }

  /** How many spare sets a volume wants for segments: while it gets some, one on every disk. */
  private int spread(VolumeRecord volume, DiskPool pool) {
    return volume.getSetsList().stream().anyMatch(promised::contains)
        ? pool.usable().size() / volume.getReplicas()
        : 0;
  }

  /** The set for a new segment (P26); 0 = there is none. Empty if a better one is about to come. */
  public OptionalLong place(AddSegment asked) {
    Attributes file = ports.read(state -> new Namespace().attributes(state, asked.getInode()));
    VolumeRecord volume =
        file == null ? null : ports.catalogue(catalogue -> catalogue.volume(file.getVolume()));
    if (volume == null) {
      return OptionalLong.of(0);
    }
    Map<UUID, Long> coming = new HashMap<>();
    for (SetConfig set : configs(volume).toList()) {
      long bytes = promised.open(set.set(), heldBytes(set));
      set.members().forEach(member -> coming.merge(member.daemon(), bytes, Long::sum));
    }
    DiskPool pool = pool(volume.getOptions().getDiskClass());
    SetChoice choice =
        new SetChoice(
            pool,
            volume.getReplicas(),
            configs(volume).map(this::filled).toList(),
            keeping.rules().targetObjects());
    if (coming.keySet().containsAll(choice.wanted(spread(volume, pool)))) {
      awaitingSetNs.remove(volume.getVolume());
    } else if (ports.nowNs() - awaitingSetNs.computeIfAbsent(volume.getVolume(), _ -> ports.nowNs())
        < NEW_SET_NS) {
      return OptionalLong.empty();
    }
    long segmentBytes = file.getLayout().getSegmentBytes();
    Optional<SetConfig> chosen = choice.forSegment(segmentBytes, coming);
    // The new segment counts at its full size when the next one is placed.
    chosen.ifPresent(set -> promised.add(set.set(), heldBytes(set), segmentBytes, ports.nowNs()));
    return OptionalLong.of(chosen.map(SetConfig::set).orElse(0L));
  }

  /** By any thread. What a mount must know before its first write to a volume. */
  public GrowthTerms firstTerms(long id) {
    VolumeRecord volume = ports.catalogue(catalogue -> catalogue.volume(id));
    return GrowthTerms.newBuilder()
        .setSegmentBytes(volume == null ? 0 : Layouts.segmentBytes(volume.getOptions()))
        .setLevel(ports.level())
        .addAllNearlyFullSets(nearlyFull.getOrDefault(id, List.of()))
        .build();
  }

  public GrowthTerms terms(long volume) {
    return firstTerms(volume).toBuilder().setHasRoom(withRoom.contains(volume)).build();
  }

  /** The space of all disks that the volume can use. */
  public DiskPool.Space space(VolumeRecord volume) {
    String diskClass = volume.getOptions().getDiskClass();
    DiskPool pool = pool(diskClass);
    List<DiskPool.Disk> disks = pool.usable();
    // The members of a volume with a class may be on other disks, whose room does not count.
    boolean few = diskClass.isEmpty() ? disks.size() <= volume.getReplicas() : disks.isEmpty();
    if (few) {
      disks = configs(volume).flatMap(set -> pool.of(set.readers()).stream()).distinct().toList();
    }
    return DiskPool.space(disks, volume.getReplicas());
  }

  /** How much a new volume could store. */
  public long freeBytesFor(int replicas, String diskClass) {
    List<DiskPool.Disk> disks = pool(diskClass).usable();
    return disks.size() < replicas ? 0 : DiskPool.space(disks, replicas).freeBytes();
  }

  /** Whether the set takes writes, and its fullest member has room for what mounts may buffer. */
  public boolean hasRoom(long set) {
    SetConfig config = board.config(set);
    if (config == null || !config.isWritable()) {
      return false;
    }
    List<Daemon> members = reporting(config.readers()).toList();
    return !members.isEmpty()
        && members.stream()
            .allMatch(each ->
                each.freeBytes() >= Limits.NEARLY_FULL_BYTES
                    && each.freeInodesAmong(members) >= ROOM_INODES_MIN);
  }

  private Stream<SetConfig> configs(VolumeRecord volume) {
    return volume.getSetsList().stream().map(board::config).filter(Objects::nonNull);
  }

  private Stream<Daemon> reporting(List<Member> members) {
    return members.stream()
        .map(member -> daemons.get(member.daemon()))
        .filter(daemon -> daemon != null && daemon.capacityBytes() > 0);
  }

  private long heldBytes(SetConfig config) {
    return reporting(config.members())
        .filter(daemon -> daemon.replica(config.set()) != null)
        .mapToLong(daemon -> daemon.bytes(config.set()))
        .max()
        .orElse(0);
  }

  private SetChoice.Filled filled(SetConfig config) {
    long bytes = heldBytes(config);
    long objects = 0;
    for (Daemon daemon : reporting(config.members()).toList()) {
      ReplicaRow row = daemon.replica(config.set());
      if (row != null) {

        objects = Math.max(objects, row.getObjects());
      }
    }
    long nowNs = ports.nowNs();
    long sinceNs =
        config.isWritable() ? nowNs : unwritableNs.computeIfAbsent(config.set(), _ -> nowNs);
    return new SetChoice.Filled(
        config,
        bytes + promised.open(config.set(), bytes),
        objects,
        nowNs - sinceNs > ports.times().operationNs());
  }

  private DiskPool pool(String diskClass) {
    return new DiskPool(
        daemons.places(ports.nowNs()).values().stream()
            .map(this::disk)
            .filter(disk -> disk.space().totalBytes() > 0)
            .toList(),
        daemons.inClass(diskClass),
        daemons::isSlow);
  }

  private DiskPool.Disk disk(PlacementRules.Place place) {
    Daemon daemon = daemons.get(place.daemon());
    String own = place.daemon().toString();
    // Never 0 without a limit: an empty file can still be made on a full disk.
    long inodes =
        daemon.freeInodes() == Long.MAX_VALUE
            ? Math.max(1, daemon.freeBytes() / BYTES_PER_FREE_INODE)
            : daemon.freeInodes() + daemon.yielding().inodes();
    long yielding = daemon.yielding().bytes();
    return new DiskPool.Disk(
        place.daemon(),
        place.machine().isEmpty() ? own : place.machine(),
        daemon.filesystem(),
        place.heard(),
        place.retirement() == null,
        new DiskPool.Space(
            daemon.capacityBytes(),
            daemon.usedBytes() - yielding,
            daemon.freeBytes() + yielding,
            inodes),
        place.zone());
  }
}
