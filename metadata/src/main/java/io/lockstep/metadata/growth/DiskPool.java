package io.lockstep.metadata.growth;

import io.lockstep.core.Member;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.UUID;
import java.util.function.Predicate;
import java.util.function.ToLongFunction;
import java.util.stream.Collectors;

/**
 * The disks of all storage daemons at one moment, and how much a volume can put on them. Immutable.
 */
public final class DiskPool {
  /** The figures of {@code df}. Space that a disk reserves is neither used nor free. */
  public record Space(long totalBytes, long usedBytes, long freeBytes, long freeInodes) {
    public static final Space NONE = new Space(0, 0, 0, 0);
  }

  /**
   * What one daemon last reported.
   *
   * @param machine never empty
   * @param filesystem equal for daemons that share one; never empty
   * @param stays whether the daemon does not retire
   * @param zone empty = a zone of its own
   */
  public record Disk(
      UUID daemon,
      String machine,
      String filesystem,
      boolean heard,
      boolean stays,
      Space space,
      String zone) {}

  private final Map<UUID, Disk> disks;
  private final List<Disk> usable;
  private final Set<UUID> inClass;
  private final Set<UUID> slow;

  /**
   * As the volumes of one class see it, which may use the disks of the {@code admitted} daemons.
   * Some disks may be {@linkplain SlowDisks slow}.
   */
  public DiskPool(List<Disk> all, Predicate<UUID> admitted, Predicate<UUID> isSlow) {
    this.slow = all.stream().map(Disk::daemon).filter(isSlow).collect(Collectors.toSet());
    this.inClass = all.stream().map(Disk::daemon).filter(admitted).collect(Collectors.toSet());
    this.disks = all.stream().collect(Collectors.toMap(Disk::daemon, disk -> disk));
    this.usable =
        all.stream().filter(disk -> disk.heard() && disk.stays() && isInClass(disk)).toList();
  }

  boolean isSlow(Disk disk) {
    return slow.contains(disk.daemon());
  }

  boolean isInClass(Disk disk) {
    return inClass.contains(disk.daemon());
  }

  /** The disks that can get new replicas. */
  public List<Disk> usable() {
    return usable;
  }

  /** The disks of these members, as far as they have reported. */
  public List<Disk> of(List<Member> members) {
    return members.stream()
        .map(member -> disks.get(member.daemon()))
        .filter(Objects::nonNull)
        .toList();
  }

  /**
   * The space for files that have so many replicas on these disks, each on another machine. With
   * too few machines, a file has a replica on each.
   */
  public static Space space(List<Disk> disks, int replicas) {
    long total = fit(disks, replicas, Space::totalBytes);
    long free = fit(disks, replicas, Space::freeBytes);
    long used = total - fit(disks, replicas, space -> space.totalBytes() - space.usedBytes());
    if (disks.size() > replicas) {
      // Beside full disks, the room on a new one is neither used nor free until replicas move.
      used = Math.min(used, fit(disks, 1, Space::usedBytes) / copies(disks, replicas));
    }
    return new Space(total, used, free, fit(disks, replicas, Space::freeInodes));
  }

  private static long copies(List<Disk> disks, int replicas) {
    return Math.max(1, Math.min(replicas, disks.stream().map(Disk::machine).distinct().count()));
  }

  private static long fit(List<Disk> disks, int replicas, ToLongFunction<Space> amount) {
    Map<String, Long> sharing =
        disks.stream().collect(Collectors.groupingBy(Disk::filesystem, Collectors.counting()));
    Map<String, Long> machines = new HashMap<>();
    for (Disk disk : disks) {
      machines.merge(
          disk.machine(),
          Math.max(0, amount.applyAsLong(disk.space())) / sharing.get(disk.filesystem()),
          Long::sum);
    }
    long sum = machines.values().stream().mapToLong(Long::longValue).sum();
    long copies = copies(disks, replicas);
    // A machine with more than its share still holds only one replica of each file.
    for (long largest : machines.values().stream().sorted(Comparator.reverseOrder()).toList()) {
      if (copies > 1 && largest > sum / copies) {
        sum -= largest;
        copies--;
      }
    }
    return sum / copies;
  }
}
