package io.lockstep.tools.kubernetes;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.tools.records.Json;
import io.lockstep.tools.rollout.PoolNode;
import java.io.IOException;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import tools.jackson.databind.JsonNode;

class NodeObjectsTest {
  private static JsonNode json(String text) throws IOException {
    return Json.MAPPER.readTree(text.replaceAll("[A-Za-z][\\w./-]*", "\"$0\""));
  }

  @Test
  void revisionCountsOnlyOnceKubernetesHasSeenTheTemplate() throws IOException {
    String set =
        "{metadata: {uid: u, generation: 3}, status: {observedGeneration: 3}, spec: {updateStrategy: {type: OnDelete}}}";
    JsonNode history =
        json(
            """
            [{revision: 3, metadata: {ownerReferences: [{uid: u}], labels: {controller-revision-hash: back}}},
             {revision: 2, metadata: {ownerReferences: [{uid: u}], labels: {controller-revision-hash: bad}}},
             {revision: 9, metadata: {ownerReferences: [{uid: x}], labels: {controller-revision-hash: foreign}}}]
            """);
    assertThat(NodeObjects.revision(json(set), history)).isEqualTo("back");
    assertThat(NodeObjects.revision(json(set.replace("generation: 3", "generation: 4")), history))
        .isEmpty();
    assertThat(NodeObjects.revision(json(set.replace("OnDelete", "RollingUpdate")), history))
        .isEmpty();
  }

  private static NodeObjects withNode(String node, String guard) throws IOException {
    Map<String, JsonNode> pods = Map.of("a", json(guard));
    return new NodeObjects("", Map.of("a", json(node)), pods, pods, Map.of());
  }

  @ParameterizedTest
  @CsvSource({
    "'{metadata: {deletionTimestamp: t}}', true",
    "'{spec: {taints: [{key: other}, {key: karpenter.sh/disrupted}]}}', true",
    "'{spec: {taints: [{key: karpenter.sh/disruption}]}}', true",
    "'{spec: {taints: [{key: ToBeDeletedByClusterAutoscaler}]}}', true",
    "'{spec: {taints: [{key: DeletionCandidateOfClusterAutoscaler}]}}', false",
    "'{spec: {taints: [{key: node.kubernetes.io/unreachable}]}}', false"
  })
  void nodeThatAnAutoscalerRemovesIsCordonedAndLetGoInItsTurn(String node, boolean removed)
      throws IOException {
    NodeObjects kept =
        withNode(node, "{metadata: {annotations: {karpenter.sh/do-not-disrupt: true}}}");
    assertThat(kept.storageNodes(Set.of()).get(0).cordoned()).isEqualTo(removed);
    assertThat(kept.guardAnnotations("a", false)).isEmpty();
    assertThat(kept.guardAnnotations("a", true).map(JsonNode::toString).orElse(""))
        .isEqualTo(removed ? "{\"karpenter.sh/do-not-disrupt\":null}" : "");
    assertThat(withNode(node, "{}").guardAnnotations("a", false))
        .contains(json("{karpenter.sh/do-not-disrupt: true}"));
  }

  @Test
  void endingPodIsAbsentAndPendingGuardHoldsNothingBack() throws IOException {
    Map<String, JsonNode> any = Map.of("a", json("{}"), "tainted", json("{}"));
    JsonNode pod =
        json(
            "{metadata: {deletionTimestamp: t}, status: {conditions: [{type: Ready, status: True}]}}");
    NodeObjects seen =
        new NodeObjects(
            "", any, Map.of("a", pod), Map.of("a", json("{status: {phase: Pending}}")), any);
    assertThat(seen.storageNodes(Set.of()))
        .containsExactly(
            new PoolNode("a", "", false, PoolNode.Pod.ABSENT, false, PoolNode.Guard.GONE));
  }
}
