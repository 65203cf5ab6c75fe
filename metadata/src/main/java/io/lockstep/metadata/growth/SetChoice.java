package io.lockstep.metadata.growth;

import io.lockstep.core.SetConfig;
import io.lockstep.metadata.growth.DiskPool.Disk;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.UUID;
import java.util.function.Predicate;
import java.util.function.ToLongFunction;
import java.util.stream.Collectors;

/**
 * Decides which replica sets of one volume take new files, and when the volume needs one more. Sets
 * are kept small so that they can move; a file grows in the set where it was made, up to the size
 * of a segment. Immutable.
 */
public final class SetChoice {
  /** The volume's record lists all its sets, and each tick ranks them. */
  public static final int SETS_MAX = 4000;

  private static final long TARGET_BYTES_MIN = 8L << 20;
  private static final long TARGET_BYTES_MAX = 100L << 30;
  private static final int SETS_PER_DISK = 20;

  /** Disks above this share get new files last. */
  public static final double CROWDED = 0.85;

  /** From this part of its target on, a set needs a successor. */
  private static final double SPARE_FROM = 0.5;

  /** Several times what an empty replica takes. */
  private static final long NEW_SET_BYTES = 4L << 20;

  private static final long NEW_SET_INODES = 1024;

  /** A disk with less counts as full. */
  private static final long FULL_BYTES = 1L << 20;

  /**
   * A set, with the most that one of its members holds.
   *
   * @param stuck it has taken no writes for long
   */
  public record Filled(SetConfig config, long bytes, long objects, boolean stuck) {}

  /** How well a set would take a new file, the best first. */
  private enum Grade {
    /** It takes writes, and its disks have room. */
    ROOMY,
    /** The same, but one of its disks is slow. */
    SLOW,
    /** It takes writes, but other disks have much more room. */
    CROWDED,
    /** It takes writes, but has a replica outside the volume's class. */
    MISPLACED,
    /** It takes no writes, but its disks are heard and have room, so it soon will. */
    RETURNING,
    /** Writes wait until its members are back. */
    AWAY,
    /** A member has no room left. */
    FULL
  }

  /**
   * @param size 1 = its target
   */
  private record Rated(
      SetConfig config,
      List<Disk> disks,
      Grade grade,
      double size,
      boolean degraded,
      long freeBytes) {}

  private static final Comparator<Rated> RANK =
      Comparator.comparing(Rated::grade)
          .thenComparingLong(set -> (long) set.size())
          .thenComparing(Rated::degraded);

  /** A new leader knows no sizes yet. The newest set is then the best guess. */
  private static final Comparator<Rated> PREFERENCE =
      Comparator.comparingLong(Rated::freeBytes)
          .thenComparingDouble(Rated::size)
          .thenComparingLong(set -> set.config().set())
          .reversed();

  private final DiskPool pool;
  private final int replicas;

  /** The most room that any new set could have. */
  private final long bestFreeBytes;

  private final List<Rated> sets;

  public SetChoice(DiskPool pool, int replicas, List<Filled> filled, long targetObjects) {
    this.pool = pool;
    this.replicas = replicas;
    Map<String, Long> machines = new HashMap<>();
    pool.usable().forEach(disk -> machines.merge(disk.machine(), freeBytes(disk), Math::max));
    this.bestFreeBytes =
        machines.values().stream()
            .sorted(Comparator.reverseOrder())
            .limit(replicas)
            .reduce(Math::min)
            .orElse(0L);
    this.sets = filled.stream().map(set -> rate(set, targetObjects)).toList();
  }

  /** The best sets for new files, the preferred one first. None if no set has an inode left. */
  public List<SetConfig> offers() {
    List<Rated> ranked =
        sets.stream().filter(SetChoice::hasInodes).sorted(RANK.thenComparing(PREFERENCE)).toList();
    return ranked.stream()
        .takeWhile(set -> RANK.compare(set, ranked.getFirst()) == 0)
        .map(Rated::config)
        .toList();
  }

  /**
   * The set for a new segment: one that takes writes, has room for all of it, is small, and has the
   * most room, in this order. Empty if no set has an inode left.
   *
   * @param promised by daemon, the bytes that earlier segments are going to take
   */
  public Optional<SetConfig> forSegment(long segmentBytes, Map<UUID, Long> promised) {
    ToLongFunction<Rated> room =
        set ->
            set.disks().stream()
                .mapToLong(disk -> freeBytes(disk) - promised.getOrDefault(disk.daemon(), 0L))
                .min()
                .orElse(0);
    return sets.stream()
        .filter(SetChoice::hasInodes)
        .min(
            Comparator.comparing(Rated::grade)
                .thenComparingLong(set -> Math.max(0, segmentBytes - room.applyAsLong(set)))
                .thenComparing(RANK)
                .thenComparingLong(set -> -room.applyAsLong(set)))
        .map(Rated::config);
  }

  /**
   * The daemons among which one more set is wanted; none if the volume has enough. Each mount
   * should find a set that is less than half filled, on disks of its own. A new set is such a set,
   * so this never asks for the same thing twice.
   *
   * @param mounts that may write to the volume
   */
  public Set<UUID> wanted(int mounts) {
    Set<UUID> fast = wanted(mounts, pool::isSlow);
    // If no set can do without a slow disk, full sets still need a successor.
    return fast.isEmpty() && sets.stream().noneMatch(SetChoice::isSpare)
        ? wanted(mounts, _ -> false)
        : fast;
  }

  private Set<UUID> wanted(int mounts, Predicate<Disk> avoided) {
    Set<Disk> ready =
        sets.stream()
            .filter(set -> isSpare(set) && set.disks().stream().noneMatch(avoided))
            .flatMap(set -> set.disks().stream())
            .collect(Collectors.toSet());
    if (ready.size() > (mounts - 1) * replicas || sets.size() >= SETS_MAX) {
      return Set.of();
    }
    List<Disk> roomy =
        pool.usable().stream()
            .filter(this::isRoomy)
            .filter(disk ->
                freeBytes(disk) >= NEW_SET_BYTES && disk.space().freeInodes() >= NEW_SET_INODES)
            .toList();
    List<Disk> idle =
        roomy.stream().filter(disk -> !ready.contains(disk) && !avoided.test(disk)).toList();
    return idle.stream().map(Disk::machine).distinct().count() < replicas
            || sharedZones(idle) > sharedZones(roomy)
        ? Set.of()
        : idle.stream().map(Disk::daemon).collect(Collectors.toSet());
  }

  /**
   * How many pairs of replicas share a zone in the best set on these disks. Idle disks are not
   * worth more such pairs: the set would be moved off them, and wanted again.
   */
  private int sharedZones(List<Disk> disks) {
    Map<String, Set<String>> machines = new HashMap<>();
    List<Integer> neighbours = new ArrayList<>();
    for (Disk disk : disks) {
      Set<String> inZone = machines.computeIfAbsent(disk.zone(), _ -> new HashSet<>());
      if (inZone.add(disk.machine())) {
        neighbours.add(disk.zone().isEmpty() ? 0 : inZone.size() - 1);
      }
    }
    return neighbours.stream().sorted().limit(replicas).reduce(0, Integer::sum);
  }

  private static boolean isSpare(Rated set) {
    return set.size() < SPARE_FROM
        && (set.grade() == Grade.ROOMY
            || set.grade() == Grade.SLOW
            || set.grade() == Grade.RETURNING);
  }

  /** The size at which a set leaves new files to others. */
  public static long targetBytes(long smallestDiskBytes) {
    return Math.max(
        TARGET_BYTES_MIN, Math.min(TARGET_BYTES_MAX, smallestDiskBytes / SETS_PER_DISK));
  }

  private Rated rate(Filled set, long targetObjects) {
    SetConfig config = set.config();
    List<Disk> disks = pool.of(config.members());
    long smallest = disks.stream().mapToLong(disk -> disk.space().totalBytes()).min().orElse(0);
    long targetBytes = targetBytes(smallest);
    double size =
        Math.max((double) set.bytes() / targetBytes, (double) set.objects() / targetObjects);
    long free = disks.stream().mapToLong(SetChoice::freeBytes).min().orElse(Long.MAX_VALUE);
    long inStep = heard(pool.of(config.readers()));
    boolean roomy = disks.stream().allMatch(this::isRoomy);
    Grade grade;
    if (free < FULL_BYTES) {
      grade = Grade.FULL;
    } else if (!config.open() || inStep < config.minReplicas()) {
      boolean returns = roomy && !set.stuck() && heard(disks) == config.members().size();
      grade = returns ? Grade.RETURNING : Grade.AWAY;
    } else if (!disks.stream().allMatch(pool::isInClass)) {
      grade = Grade.MISPLACED;
    } else if (roomy && disks.stream().anyMatch(pool::isSlow)) {
      grade = Grade.SLOW;
    } else {
      grade = roomy ? Grade.ROOMY : Grade.CROWDED;
    }
    return new Rated(config, disks, grade, size, inStep < replicas, free);
  }

  /** If all disks are crowded, the emptier ones still count as roomy. */
  private boolean isRoomy(Disk disk) {
    long used = disk.space().usedBytes();
    return used < CROWDED * (used + freeBytes(disk)) || freeBytes(disk) >= bestFreeBytes / 2;
  }

  /** False if so many members have no inode left that a new file could not be written. */
  private static boolean hasInodes(Rated set) {
    int members = set.config().members().size();
    long full = set.disks().stream().filter(disk -> disk.space().freeInodes() == 0).count();
    return full == 0 || (2 * full <= members && members - full >= set.config().minReplicas());
  }

  private static long freeBytes(Disk disk) {
    return disk.space().freeInodes() == 0 ? 0 : disk.space().freeBytes();
  }

  private static long heard(List<Disk> disks) {
    return disks.stream().filter(Disk::heard).count();
  }
}
