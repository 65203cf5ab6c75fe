package io.lockstep.tools.rollout;

import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Collectors;

/** Relates the machines of a cluster to the storage nodes of Kubernetes. Immutable. */
public final class Fleet {
  private final SafetyMargin cluster;
  private final List<PoolNode> nodes;
  private final Map<String, PoolNode> hosts = new TreeMap<>();
  private final Set<String> known = new TreeSet<>();
  private final Set<String> lost = new TreeSet<>();

  /**
   * @param knownBefore the last result of {@link #known}
   */
  public Fleet(SafetyMargin cluster, List<PoolNode> nodes, Set<String> knownBefore) {
    this.cluster = cluster;
    this.nodes = List.copyOf(nodes);
    for (String machine : cluster.machines()) {
      nodes.stream().filter(node -> node.hosts(machine)).forEach(node -> hosts.put(machine, node));
      if (hosts.containsKey(machine) || knownBefore.contains(machine)) {
        known.add(machine);
      }
    }
    for (String machine : known) {
      PoolNode node = hosts.get(machine);
      if (node == null
          || (!cluster.isAlive(machine) && machinesOn(node).stream().anyMatch(cluster::isAlive))) {
        lost.add(machine);
      }
    }
  }

  /** The machines that were ever on a node. Others have joined from outside, and are left alone. */
  public Set<String> known() {
    return Collections.unmodifiableSet(known);
  }

  /** The machines whose node was removed, or now runs another machine. Silence alone is no loss. */
  Set<String> lost() {
    return Collections.unmodifiableSet(lost);
  }

  /** What keeps the cluster from having all its masters and replicas on present nodes. */
  public Optional<String> fault() {
    return lost.stream().findFirst().map(Fleet::replacing).or(() -> cluster.faultBeside(Set.of()));
  }

  static String replacing(String machine) {
    return "the lost machine " + machine + " is not replaced yet";
  }

  SafetyMargin cluster() {
    return cluster;
  }

  List<PoolNode> nodes() {
    return nodes;
  }

  Optional<PoolNode> nodeOf(String machine) {
    return Optional.ofNullable(hosts.get(machine));
  }

  boolean isCordoned(String machine) {
    return nodeOf(machine).filter(PoolNode::cordoned).isPresent();
  }

  Set<String> machinesOn(PoolNode node) {
    return hosts.keySet().stream()
        .filter(machine -> hosts.get(machine).equals(node))
        .collect(Collectors.toSet());
  }
}
