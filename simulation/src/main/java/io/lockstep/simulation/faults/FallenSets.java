package io.lockstep.simulation.faults;

import io.lockstep.core.Member;
import io.lockstep.core.MemberMode;
import io.lockstep.core.SetConfig;
import io.lockstep.simulation.cluster.Cluster;
import io.lockstep.simulation.cluster.StorageNode;
import java.util.HashMap;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Collectors;

/**
 * Notices when a set has no running member in step, and so may lose unsynced changes (P3). A kill
 * is not the only cause: the master may log a running member ERR before it learns that the last
 * other one is dead. Confined to the thread of the simulation.
 */
final class FallenSets {
  private final Cluster cluster;
  private final Map<Long, SetConfig> seen = new HashMap<>();
  private Set<Long> fallen = Set.of();
  private long seenIndex;

  FallenSets(Cluster cluster) {
    this.cluster = cluster;
  }

  /** Whether the log has changed since the last {@link #look}. */
  boolean isBehind() {
    return cluster.masters().appliedIndex() != seenIndex;
  }

  /** Returns the sets that have fallen since the last call. */
  Set<Long> look() {
    seenIndex = cluster.masters().appliedIndex();
    Set<Long> now =
        cluster.masters().configs().stream()
            .filter(set -> cluster.inStep(set).isEmpty())
            .map(SetConfig::set)
            .collect(Collectors.toSet());
    Set<Long> fell = new TreeSet<>(now);
    fell.removeAll(fallen);
    fallen = now;
    for (SetConfig set : cluster.masters().configs()) {
      SetConfig before = seen.put(set.set(), set);
      if (before != null && reopensWithoutHung(before, set)) {
        fell.add(set.set());
      }
    }
    return fell;
  }

  /** A member in step counts as down if it hangs until the others have reopened the set. */
  private boolean reopensWithoutHung(SetConfig before, SetConfig now) {
    return before.reopenedEpoch() < now.reopenedEpoch()
        && cluster.inStep(before).stream().anyMatch(node -> hangsOutside(now, node));
  }

  private static boolean hangsOutside(SetConfig set, StorageNode node) {
    Member member = set.memberOn(node.id());
    return node.host().isPaused() && member != null && member.mode() == MemberMode.ERR;
  }
}
