package io.lockstep.tools.kubernetes;

import io.lockstep.tools.records.Json;
import io.lockstep.tools.rollout.PoolNode;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.StringJoiner;
import java.util.TreeMap;
import java.util.function.Function;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.MissingNode;

/**
 * The objects of the storage nodes, as Kubernetes had them at one moment. Immutable.
 *
 * @param revision the hash of the machines' template; empty = no pod counts as outdated
 * @param nodes by name
 * @param pods those of the machines, by node
 * @param guards by node
 * @param budgets by node
 */
record NodeObjects(
    String revision,
    Map<String, JsonNode> nodes,
    Map<String, JsonNode> pods,
    Map<String, JsonNode> guards,
    Map<String, JsonNode> budgets) {
  static final String APP = "app.kubernetes.io/name";
  static final String GUARD = "lockstep-guard";
  static final String ZONE = "topology.kubernetes.io/zone";
  private static final String MACHINES = APP + "=lockstep";
  private static final String HASH = "controller-revision-hash";
  private static final String KEEP = "karpenter.sh/do-not-disrupt";

  /** Those of the cluster autoscaler, of Karpenter, and of Karpenter before version 1. */
  private static final Set<String> REMOVAL_TAINTS =
      Set.of("ToBeDeletedByClusterAutoscaler", "karpenter.sh/disrupted", "karpenter.sh/disruption");

  static NodeObjects read(KubernetesApi api) throws IOException {
    // Budgets come before guards: a guard that is seen under its budget was not evicted before it.
    Map<String, JsonNode> budgets =
        index(
            api.list(api.path("policy", "poddisruptionbudgets"), APP + "=" + GUARD),
            NodeObjects::guarded);
    Map<String, JsonNode> guards =
        index(api.list(api.path("pods"), APP + "=" + GUARD), NodeObjects::guarded);
    // Pods come before the template, so that none is newer than it.
    Map<String, JsonNode> pods = index(api.list(api.path("pods"), MACHINES), NodeObjects::nodeOf);
    JsonNode set = api.get(api.path("apps", "daemonsets/lockstep"));
    if (set.isMissingNode()) {
      throw new IOException("the DaemonSet of the machines is gone");
    }
    String revision = revision(set, api.list(api.path("apps", "controllerrevisions"), MACHINES));
    StringJoiner selector = new StringJoiner(",");
    set.at("/spec/template/spec/nodeSelector")
        .properties()
        .forEach(each -> selector.add(each.getKey() + "=" + each.getValue().asString()));
    return new NodeObjects(
        revision,
        index(api.list("/api/v1/nodes", selector.toString()), KubernetesApi::name),
        pods,
        guards,
        budgets);
  }

  private static Map<String, JsonNode> index(JsonNode items, Function<JsonNode, String> key) {
    Map<String, JsonNode> found = new TreeMap<>();
    items.forEach(
        item -> found.merge(key.apply(item), item, (one, other) -> isDeleted(one) ? one : other));
    return found;
  }

  private static String guarded(JsonNode object) {
    return KubernetesApi.name(object).replaceFirst(GUARD + "-", "");
  }

  /** Until it is scheduled, the pod of a DaemonSet names its node only in its affinity. */
  private static String nodeOf(JsonNode pod) {
    String bound = pod.at("/spec/nodeName").asString();
    return bound.isEmpty()
        ? pod.at("/spec/affinity").findPath("matchFields").at("/0/values/0").asString()
        : bound;
  }

  /** Kubernetes gives the present template the highest revision, also after a rollback. */
  static String revision(JsonNode set, JsonNode history) {
    if (!set.at("/spec/updateStrategy/type").asString().equals("OnDelete")
        || set.at("/status/observedGeneration").asLong()
            != set.at("/metadata/generation").asLong()) {
      return "";
    }
    JsonNode newest = MissingNode.getInstance();
    for (JsonNode each : history) {
      if (each.at("/metadata/ownerReferences/0/uid").equals(set.at("/metadata/uid"))
          && each.path("revision").asLong() > newest.path("revision").asLong()) {
        newest = each;
      }
    }
    return KubernetesApi.label(newest, HASH);
  }

  /**
   * A node that has only the label is left out: a taint may keep the chart's pods away from it.
   *
   * @param machines the known ones
   */
  List<PoolNode> storageNodes(Set<String> machines) {
    return nodes.keySet().stream()
        .map(this::storageNode)
        .filter(node -> pods.containsKey(node.name()) || machines.stream().anyMatch(node::hosts))
        .toList();
  }

  private PoolNode storageNode(String name) {
    JsonNode node = nodes.get(name);
    JsonNode pod = pod(name);
    return new PoolNode(
        name,
        KubernetesApi.label(node, ZONE),
        node.at("/spec/unschedulable").asBoolean() || isBeingRemoved(node),
        state(pod),
        !revision.isEmpty() && !KubernetesApi.label(pod, HASH).equals(revision),
        guardState(name));
  }

  /** Autoscalers drain a node without a cordon. */
  private static boolean isBeingRemoved(JsonNode node) {
    return isDeleted(node)
        || node.at("/spec/taints").findValuesAsString("key").stream()
            .anyMatch(REMOVAL_TAINTS::contains);
  }

  /**
   * The change that the annotations of a guard need. Karpenter evicts no pod that asks it to keep
   * the node. After a mere cordon the guard goes on asking, or Karpenter might remove that node.
   *
   * @param open whether the node's drain may pass
   */
  Optional<JsonNode> guardAnnotations(String node, boolean open) {
    boolean keep = !(open && isBeingRemoved(nodes.get(node)));
    return guard(node).isMissingNode() || guard(node).at("/metadata/annotations").has(KEEP) == keep
        ? Optional.empty()
        : Optional.of(Json.MAPPER.createObjectNode().put(KEEP, keep ? "true" : null));
  }

  JsonNode pod(String node) {
    return pods.getOrDefault(node, MissingNode.getInstance());
  }

  JsonNode guard(String node) {
    return guards.getOrDefault(node, MissingNode.getInstance());
  }

  private static PoolNode.Pod state(JsonNode pod) {
    if (pod.isMissingNode() || isDeleted(pod)) {
      return PoolNode.Pod.ABSENT;
    }
    if (phase(pod).equals("Pending")
        || pod.at("/status/containerStatuses/0/state/waiting/reason")
            .asString()
            .equals("CrashLoopBackOff")) {
      return PoolNode.Pod.DEAD;
    }
    for (JsonNode condition : pod.at("/status/conditions")) {
      if (condition.path("type").asString().equals("Ready")
          && condition.path("status").asString().equals("True")) {
        return PoolNode.Pod.READY;
      }
    }
    return PoolNode.Pod.UNREADY;
  }

  /** An eviction ignores the budget of a pod that is pending or has ended. */
  private PoolNode.Guard guardState(String node) {
    if (!phase(guard(node)).equals("Running") || isDeleted(guard(node))) {
      return PoolNode.Guard.GONE;
    }
    return budgets.containsKey(node) ? PoolNode.Guard.CLOSED : PoolNode.Guard.OPEN;
  }

  static String phase(JsonNode pod) {
    return pod.at("/status/phase").asString();
  }

  static boolean isDeleted(JsonNode object) {
    return object.path("metadata").has("deletionTimestamp");
  }
}
