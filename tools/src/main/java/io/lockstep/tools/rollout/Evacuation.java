package io.lockstep.tools.rollout;

import io.lockstep.wire.Convert;
import io.lockstep.wire.message.DaemonRow;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;

/**
 * Decides which machines hand their replicas to others: the lost ones, and cordoned ones whose
 * drains could not end otherwise.
 *
 * <p>A daemon is only drained, never declared gone. So each of its replicas stays a member until a
 * new one is complete (P9), and a machine that returns has lost nothing. Immutable.
 *
 * @param machines those that are emptied
 * @param ordered the ids of the daemons that drain by these decisions, and not by an operator's; to
 *     be stored before the three lists are acted on
 * @param drain the daemons that begin to drain
 * @param keep the daemons whose drain is cancelled
 * @param forget the daemons whose records are removed
 */
public record Evacuation(
    Set<String> machines,
    Set<String> ordered,
    List<DaemonRow> drain,
    List<DaemonRow> keep,
    List<DaemonRow> forget) {
  public static Evacuation decide(Fleet fleet, Set<String> orderedBefore) {
    SafetyMargin cluster = fleet.cluster();
    Set<String> machines = machines(fleet, orderedBefore);
    Set<String> ordered = new TreeSet<>();
    List<DaemonRow> drain = new ArrayList<>();
    List<DaemonRow> keep = new ArrayList<>();
    List<DaemonRow> forget = new ArrayList<>();
    for (DaemonRow daemon : cluster.daemons()) {
      String machine = SafetyMargin.machineOf(daemon);
      if (fleet.lost().contains(machine) && !daemon.getAlive() && !cluster.hasReplicas(daemon)) {
        forget.add(daemon);
      } else if (machines.contains(machine) && !daemon.getRetiring()) {
        drain.add(daemon);
        ordered.add(id(daemon));
      }
      if (daemon.getRetiring() && orderedBefore.contains(id(daemon))) {
        ordered.add(id(daemon));
        if (!machines.contains(machine)) {
          keep.add(daemon);
        }
      }
    }
    return new Evacuation(machines, ordered, drain, keep, forget);
  }

  private static Set<String> machines(Fleet fleet, Set<String> ordered) {
    SafetyMargin cluster = fleet.cluster();
    long staying =
        cluster.machines().stream()
            .filter(each ->
                cluster.isAlive(each) && !fleet.isCordoned(each) && !fleet.lost().contains(each))
            .count();
    // Some tools drain a whole pool before they delete any of its nodes.
    boolean poolLeaves =
        fleet.nodes().stream().filter(PoolNode::cordoned).count() > 1
            && staying >= cluster.machinesNeeded();
    Set<String> machines = new TreeSet<>(fleet.lost());
    for (String machine : fleet.known()) {
      boolean begun = cluster.daemonsOf(machine).anyMatch(daemon -> ordered.contains(id(daemon)));
      boolean leaves =
          fleet.isCordoned(machine)
              ? begun
                  || poolLeaves
                  || (staying > 0 && cluster.dependenceOn(Set.of(machine)).isPresent())
              : begun && !cluster.isAlive(machine);
      if (leaves) {
        machines.add(machine);
      }
    }
    return machines;
  }

  private static String id(DaemonRow daemon) {
    return Convert.uuid(daemon.getDaemon()).toString();
  }
}
