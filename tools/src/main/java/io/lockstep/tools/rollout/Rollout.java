package io.lockstep.tools.rollout;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.stream.Stream;

/**
 * Rolls upgrades and drains through the cluster: decides which node may be upgraded or drained now.
 * One node has the turn at a time, and gets it only if the cluster can spare its machine.
 *
 * <p>The turn is not stored. A node has it while its pod is being replaced, or while nothing holds
 * back its drain. A lost machine has it until it is replaced. Immutable.
 *
 * @param replace the nodes whose pods are deleted now
 * @param open the node whose drain may pass; empty = none
 * @param waiting why each other node waits for its upgrade or drain
 */
public record Rollout(List<String> replace, String open, Map<String, String> waiting) {
  /** While no master answers, or one is being removed, nothing that runs can be spared. */
  public static Rollout ofNobody(List<PoolNode> nodes, String reason) {
    Map<String, String> waiting = new TreeMap<>();
    nodes.stream()
        .filter(node -> wantsUpgrade(node) || wantsDrain(node))
        .forEach(node -> waiting.put(node.name(), reason));
    return new Rollout(dead(nodes), "", waiting);
  }

  /**
   * Kubernetes does not tell which of several cordoned nodes is being drained. So each is opened
   * for a while, and the next one only when the last is seen closed again.
   *
   * @param lastOpen the node that was opened last
   * @param expired whether its while is over
   */
  public static Rollout decide(Fleet fleet, String lastOpen, boolean expired) {
    Map<String, String> waiting = new TreeMap<>();
    List<PoolNode> upgrades = new ArrayList<>();
    List<PoolNode> drains = new ArrayList<>();
    for (PoolNode node : fleet.nodes()) {
      if (wantsUpgrade(node)) {
        againstUpgrade(fleet, node)
            .ifPresentOrElse(why -> waiting.put(node.name(), why), () -> upgrades.add(node));
      }
      if (wantsDrain(node)) {
        againstDrain(fleet, node)
            .ifPresentOrElse(why -> waiting.put(node.name(), why), () -> drains.add(node));
      }
    }
    List<String> dead = dead(fleet.nodes());
    if (!dead.isEmpty()) {
      return new Rollout(dead, "", waiting);
    }
    // A rollback mends the broken pod first. The leader is last, which saves elections.
    upgrades.sort(
        Comparator.comparing((PoolNode node) -> node.pod() == PoolNode.Pod.READY)
            .thenComparing(
                node -> fleet.machinesOn(node).stream().anyMatch(fleet.cluster()::leads)));
    if (!upgrades.isEmpty()) {
      return new Rollout(List.of(upgrades.getFirst().name()), "", waiting);
    }
    for (PoolNode node : drains) {
      if (node.guard() == PoolNode.Guard.OPEN) {
        boolean yields = expired && waiting.size() + drains.size() > 1;
        return new Rollout(List.of(), yields ? "" : node.name(), waiting);
      }
    }
    String next =
        drains.stream()
            .map(PoolNode::name)
            .min(
                Comparator.comparing((String name) -> name.compareTo(lastOpen) <= 0)
                    .thenComparing(Comparator.naturalOrder()))
            .orElse("");
    return new Rollout(List.of(), next, waiting);
  }

  /** An outdated pod that serves nothing needs no turn. */
  private static List<String> dead(List<PoolNode> nodes) {
    return nodes.stream()
        .filter(node -> node.outdated() && node.pod() == PoolNode.Pod.DEAD)
        .map(PoolNode::name)
        .toList();
  }

  private static boolean wantsUpgrade(PoolNode node) {
    return node.outdated()
        && (node.pod() == PoolNode.Pod.READY || node.pod() == PoolNode.Pod.UNREADY);
  }

  private static boolean wantsDrain(PoolNode node) {
    return node.cordoned() && node.guard() != PoolNode.Guard.GONE;
  }

  /** A volume with one replica waits through the restart: otherwise it could never be upgraded. */
  private static Optional<String> againstUpgrade(Fleet fleet, PoolNode node) {
    // A new pod that fails stops the upgrade even if its machine holds nothing.
    return others(fleet, node)
        .flatMap(other -> restarting(other).stream())
        .findFirst()
        .or(() -> holder(fleet, node))
        .or(() -> fleet.cluster().faultBeside(fleet.machinesOn(node)));
  }

  private static Optional<String> againstDrain(Fleet fleet, PoolNode node) {
    return holder(fleet, node).or(() -> fleet.cluster().objectionToLosing(fleet.machinesOn(node)));
  }

  /** Says who else has the turn. */
  private static Optional<String> holder(Fleet fleet, PoolNode node) {
    SafetyMargin cluster = fleet.cluster();
    return Stream.concat(
            fleet.lost().stream()
                .filter(machine -> !cluster.isRetired(machine))
                .map(Fleet::replacing),
            others(fleet, node)
                .filter(other -> !fleet.machinesOn(other).stream().allMatch(cluster::isRetired))
                .flatMap(other -> unguarded(other).or(() -> restarting(other)).stream()))
        .findFirst();
  }

  private static Stream<PoolNode> others(Fleet fleet, PoolNode node) {
    return fleet.nodes().stream().filter(other -> !other.equals(node));
  }

  /** Outdated pods that run do not count, or two unready ones would wait for each other. */
  private static Optional<String> restarting(PoolNode node) {
    return node.pod() == PoolNode.Pod.READY || wantsUpgrade(node)
        ? Optional.empty()
        : Optional.of("the pod on " + node.name() + " is not ready");
  }

  private static Optional<String> unguarded(PoolNode node) {
    return switch (node.guard()) {
      case CLOSED -> Optional.empty();
      case OPEN -> Optional.of(node.name() + " has the turn to be drained");
      case GONE ->
          Optional.of(
              node.cordoned()
                  ? node.name() + " is drained, and is neither uncordoned nor replaced yet"
                  : "the guard on " + node.name() + " does not run yet");
    };
  }
}
