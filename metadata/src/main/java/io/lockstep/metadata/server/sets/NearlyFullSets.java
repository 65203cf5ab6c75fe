package io.lockstep.metadata.server.sets;

import io.lockstep.core.Limits;
import io.lockstep.core.Member;
import io.lockstep.core.SetConfig;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.stream.Collectors;

/**
 * Finds the replica sets for which mounts must not buffer writes, because a disk might lack the
 * room when the bytes arrive (P45). Each disk needs a margin, and room for the full buffers of all
 * mounts that can write to it. Confined to the master agent.
 */
final class NearlyFullSets {
  private final Daemons daemons;

  /** By filesystem: the most that the buffers of all mounts can add to it. */
  private final Map<String, Long> bufferedBytes = new HashMap<>();

  private NearlyFullSets(Daemons daemons) {
    this.daemons = daemons;
  }

  /** The arguments and the result are by volume. Only mounts that can write count. */
  static Map<Long, List<Long>> find(
      Daemons daemons, Map<Long, List<SetConfig>> sets, Map<Long, Integer> mounts) {
    NearlyFullSets search = new NearlyFullSets(daemons);
    sets.forEach((volume, own) -> search.addWriters(own, mounts.getOrDefault(volume, 0)));
    return sets.keySet().stream()
        .collect(Collectors.toMap(volume -> volume, volume -> search.among(sets.get(volume))));
  }

  private void addWriters(List<SetConfig> sets, int mounts) {
    sets.stream()
        .flatMap(set -> set.members().stream())
        .map(Member::daemon)
        .distinct()
        .filter(this::hasReported)
        .map(daemon -> daemons.get(daemon).filesystem())
        .forEach(disk -> bufferedBytes.merge(disk, mounts * Limits.BUFFER_BYTES, Long::sum));
  }

  private List<Long> among(List<SetConfig> sets) {
    return sets.stream()
        .filter(set -> set.readers().stream().map(Member::daemon).anyMatch(this::isNearlyFull))
        .map(SetConfig::set)
        .toList();
  }

  private boolean isNearlyFull(UUID id) {
    if (!hasReported(id)) {
      return false;
    }
    Daemon daemon = daemons.get(id);
    long spareBytes = daemon.freeBytes() - bufferedBytes.getOrDefault(daemon.filesystem(), 0L);
    return spareBytes < Limits.NEARLY_FULL_BYTES || daemon.freeInodes() < Growth.ROOM_INODES_MIN;
  }

  private boolean hasReported(UUID id) {
    Daemon daemon = daemons.get(id);
    return daemon != null && daemon.capacityBytes() > 0;
  }
}
