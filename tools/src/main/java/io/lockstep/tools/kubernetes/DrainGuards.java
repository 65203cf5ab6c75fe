package io.lockstep.tools.kubernetes;

import io.lockstep.tools.rollout.PoolNode;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.UUID;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ObjectNode;

/**
 * Holds back drains. A drain ignores the pods of DaemonSets, so each storage node gets an idle
 * guard pod, under a disruption budget that allows no eviction. Both stay if the stewards fail.
 *
 * <p>The chart's PodTemplate owns them. So they go with the chart, and a drain needs no {@code
 * --force}. Confined to the main thread.
 */
final class DrainGuards {
  private static final String NODE = "lockstep.io/node";

  private final KubernetesApi api;
  private final NodeObjects seen;
  private final String pods;
  private final String budgets;

  DrainGuards(KubernetesApi api, NodeObjects seen) {
    this.api = api;
    this.seen = seen;
    this.pods = api.path("pods");
    this.budgets = api.path("policy", "poddisruptionbudgets");
  }

  void open(String node) throws IOException {
    if (seen.budgets().containsKey(node)) {
      api.delete(budgets, seen.budgets().get(node));
    }
  }

  /** A new budget refuses evictions at once, before its controller has seen it. */
  void close(String node) throws IOException {
    if (!seen.budgets().containsKey(node)) {
      api.create(
          budgets,
          Map.of(
              "metadata",
              metadata(template(), node),
              "spec",
              Map.of("minAvailable", 1, "selector", Map.of("matchLabels", labels(node)))));
    }
  }

  /** Tells Karpenter whether to keep the node. */
  void annotate(String node, boolean open) throws IOException {
    Optional<JsonNode> change = seen.guardAnnotations(node, open);
    if (change.isPresent()) {
      api.tryPatch(
          pods + "/" + KubernetesApi.name(seen.guard(node)),
          Map.of("metadata", Map.of("annotations", change.get())));
    }
  }

  /** A cordoned node gets no new guard: some tools drain until they find no pod. */
  void post(PoolNode node) throws IOException {
    JsonNode guard = seen.guard(node.name());
    if (node.cordoned() || NodeObjects.isDeleted(guard)) {
      return;
    }
    // The image of a ready pod is known to work on this node. The template's may be a bad one.
    boolean proven = node.pod() == PoolNode.Pod.READY;
    JsonNode image = seen.pod(node.name()).at("/spec/containers/0/image");
    if (guard.isMissingNode()) {
      JsonNode template = template();
      ObjectNode spec = (ObjectNode) template.at("/template/spec").deepCopy();
      spec.put("nodeName", node.name());
      if (proven) {
        ((ObjectNode) spec.at("/containers/0")).set("image", image);
      }
      api.create(pods, Map.of("metadata", metadata(template, node.name()), "spec", spec));
    } else if (Set.of("Failed", "Succeeded").contains(NodeObjects.phase(guard))) {
      api.delete(pods, guard);
    } else if (proven && !guard.at("/spec/containers/0/image").equals(image)) {
      // In place, so that the node is never without its guard.
      api.tryPatch(
          pods + "/" + KubernetesApi.name(guard),
          Map.of("spec", Map.of("containers", List.of(Map.of("name", "guard", "image", image)))));
    }
  }

  /** Removes the guards and budgets of all other nodes. */
  void keepOnly(List<String> nodes) throws IOException {
    keepOnly(nodes, pods, seen.guards());
    keepOnly(nodes, budgets, seen.budgets());
  }

  private void keepOnly(List<String> nodes, String path, Map<String, JsonNode> objects)
      throws IOException {
    for (Map.Entry<String, JsonNode> each : objects.entrySet()) {
      if (!nodes.contains(each.getKey()) && !NodeObjects.isDeleted(each.getValue())) {
        api.delete(path, each.getValue());
      }
    }
  }

  /** Adds an event to the guard, which is the pod that a waiting drain names. */
  void explain(String node, String reason) throws IOException {
    JsonNode guard = seen.guard(node).path("metadata");
    if (guard.isMissingNode()) {
      return;
    }
    String now = Instant.now().truncatedTo(ChronoUnit.SECONDS).toString();
    api.create(
        api.path("events"),
        Map.of(
            "metadata",
            Map.of("generateName", NodeObjects.GUARD + "-"),
            "involvedObject",
            Map.of(
                "apiVersion",
                "v1",
                "kind",
                "Pod",
                "namespace",
                guard.path("namespace"),
                "name",
                guard.path("name"),
                "uid",
                guard.path("uid")),
            "type",
            "Normal",
            "reason",
            "NotSpare",
            "message",
            node + " waits: " + reason,
            "source",
            Map.of("component", "lockstep-steward"),
            "firstTimestamp",
            now,
            "lastTimestamp",
            now));
  }

  private JsonNode template() throws IOException {
    JsonNode template = api.get(api.path("podtemplates/" + NodeObjects.GUARD));
    if (template.isMissingNode()) {
      throw new IOException("there is no PodTemplate " + NodeObjects.GUARD);
    }
    return template;
  }

  private static Map<String, Object> metadata(JsonNode template, String node) {
    return Map.of(
        "name",
        NodeObjects.GUARD + "-" + node,
        "labels",
        labels(node),
        "annotations",
        template.at("/template/metadata/annotations"),
        "ownerReferences",
        List.of(
            Map.of(
                "apiVersion",
                "v1",
                "kind",
                "PodTemplate",
                "name",
                NodeObjects.GUARD,
                "uid",
                template.at("/metadata/uid"),
                "controller",
                true)));
  }

  /** The name of a node may be too long for a label. */
  private static Map<String, String> labels(String node) {
    return Map.of(
        NodeObjects.APP,
        NodeObjects.GUARD,
        NODE,
        UUID.nameUUIDFromBytes(node.getBytes(StandardCharsets.UTF_8)).toString());
  }
}
