package io.lockstep.tools.kubernetes;

import io.lockstep.core.Outcome;
import io.lockstep.tools.UserError;
import io.lockstep.tools.cluster.ClusterDirectory;
import io.lockstep.tools.cluster.ClusterSurvey;
import io.lockstep.tools.cluster.Rebuild;
import io.lockstep.tools.rollout.Evacuation;
import io.lockstep.tools.rollout.Fleet;
import io.lockstep.tools.rollout.MasterMove;
import io.lockstep.tools.rollout.PoolNode;
import io.lockstep.tools.rollout.Rollout;
import io.lockstep.tools.rollout.SafetyMargin;
import io.lockstep.wire.message.DaemonRow;
import io.lockstep.wire.message.ForgetDaemon;
import io.lockstep.wire.message.RemoveMaster;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.TransferLead;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.time.Instant;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import tools.jackson.databind.JsonNode;

/**
 * The Kubernetes operator, which the chart calls the <i>steward</i>. It upgrades the machines'
 * pods, lets drains pass, and replaces lost machines. Each storage node runs a steward, and one of
 * them acts.
 *
 * <p>In each round, that steward reads the ConfigMap {@code lockstep-turn}, looks, decides, and
 * writes the ConfigMap. It acts only if nobody else has written in between, and only for a few
 * seconds. Another steward takes over when the ConfigMap has not changed for much longer, or when
 * it reaches the masters and the acting one does not. Confined to the main thread.
 */
public final class NodeOperator {
  static final String RECORD = "configmaps/lockstep-turn";
  static final String MASTER_TO = "masterTo";
  private static final String NO_LEADER = "no master leads, or the steward cannot reach it";
  private static final long ACT_NS = TimeUnit.SECONDS.toNanos(8);
  private static final long TAKE_OVER_NS = TimeUnit.SECONDS.toNanos(20);

  /** {@code kubectl drain} repeats an eviction every 5 s. */
  private static final long OPEN_NS = TimeUnit.SECONDS.toNanos(15);

  private final KubernetesApi api;
  private final String self;
  private final NodeConnection connection;
  private final IsolatedSteps chores;
  private String version = "";
  private long changedNs;
  private long decidedNs;
  private String lastOpen = "";
  private long openedNs = System.nanoTime();
  private Map<String, String> explained = Map.of();

  public NodeOperator(KubernetesApi api, Consumer<String> log) throws UserError {
    this.api = api;
    this.self = KubernetesApi.variable("NODE");
    this.connection =
        new NodeConnection(new ClusterDirectory(Path.of(KubernetesApi.variable("MACHINE_DIR"))));
    this.chores = new IsolatedSteps(log);
  }

  /** Never returns. */
  public void run() throws InterruptedException {
    while (true) {
      chores.attempt(this::round);
      chores.rest();
    }
  }

  private void round() throws IOException {
    JsonNode record = api.get(api.path(RECORD));
    if (record.isMissingNode()) {
      api.create(
          api.path("configmaps"),
          Map.of("metadata", Map.of("name", "lockstep-turn"), "data", Map.of("steward", self)));
      return;
    }
    if (!isInCharge(record)) {
      return;
    }
    JsonNode before = record.path("data");
    // Kubernetes is read first: the cluster then shows what a ready pod's restart has done to it.
    NodeObjects seen = NodeObjects.read(api);
    Optional<SafetyMargin> cluster = survey();
    List<PoolNode> nodes =
        seen.storageNodes(cluster.map(SafetyMargin::machines).orElse(words(before, "machines")));
    if (cluster.isEmpty()) {
      Rollout turn = Rollout.ofNobody(nodes, NO_LEADER);
      if (tryRecord(turn, Map.of("health", NO_LEADER))) {
        give(turn, nodes, seen);
      }
      return;
    }
    Fleet fleet = new Fleet(cluster.get(), nodes, words(before, "machines"));
    Evacuation evacuation = Evacuation.decide(fleet, words(before, "draining"));
    MasterMove move =
        new MasterMove(before.path("masterFrom").asString(), before.path(MASTER_TO).asString())
            .next(fleet, evacuation.machines());
    Rollout turn =
        move.isDue(fleet)
            ? Rollout.ofNobody(nodes, "the master on " + move.from() + " is being removed")
            : Rollout.decide(fleet, lastOpen, System.nanoTime() - openedNs > OPEN_NS);
    Map<String, String> facts =
        Map.of(
            "health",
            fleet
                .fault()
                .orElse(move.equals(MasterMove.NONE) ? "whole" : "the masters are changing"),
            "masters",
            String.join(",", cluster.get().masters()),
            "machines",
            String.join(",", fleet.known()),
            "draining",
            String.join(",", evacuation.ordered()),
            "masterFrom",
            move.from(),
            MASTER_TO,
            move.to());
    if (tryRecord(turn, facts)) {
      give(turn, nodes, seen);
      if (move.isDue(fleet)) {
        act("removing the master on " + move.from(), () -> removeMaster(fleet, move.from()));
      }
      evacuate(evacuation);
    }
  }

  private boolean isInCharge(JsonNode record) {
    if (!version.equals(KubernetesApi.version(record))) {
      version = KubernetesApi.version(record);
      changedNs = System.nanoTime();
    }
    return record.at("/data/steward").asString().equals(self)
        || System.nanoTime() - changedNs > TAKE_OVER_NS
        || (record.at("/data/health").asString().equals(NO_LEADER) && survey().isPresent());
  }

  private Optional<SafetyMargin> survey() {
    try {
      return Optional.of(ClusterSurvey.of(connection.get()));
    } catch (IOException | UncheckedIOException | UserError | Outcome e) {
      chores.say(String.valueOf(e.getMessage()));
      return Optional.empty();
    }
  }

  private static Set<String> words(JsonNode data, String key) {
    return Stream.of(data.path(key).asString().split(","))
        .filter(word -> !word.isEmpty())
        .collect(Collectors.toSet());
  }

  private boolean tryRecord(Rollout turn, Map<String, String> facts) throws IOException {
    StringBuilder waiting = new StringBuilder();
    turn.waiting().forEach((node, why) -> waiting.append(node + ": " + why + "\n"));
    Map<String, String> data = new HashMap<>(facts);
    data.put("waiting", waiting.toString());
    data.put("steward", self);
    data.put("time", Instant.now().toString());
    decidedNs = System.nanoTime();
    return api.tryPatch(
        api.path(RECORD), Map.of("metadata", Map.of("resourceVersion", version), "data", data));
  }

  /** Leaves the step to the next round if its decision is no longer fresh. */
  private void act(String what, IsolatedSteps.Chore chore) {
    if (System.nanoTime() - decidedNs < ACT_NS) {
      chores.say(what);
      chores.attempt(chore);
    }
  }

  private void give(Rollout turn, List<PoolNode> nodes, NodeObjects seen) {
    DrainGuards guards = new DrainGuards(api, seen);
    for (PoolNode node : nodes) {
      if (!node.name().equals(turn.open())) {
        chores.attempt(() -> guards.close(node.name()));
        chores.attempt(() -> guards.post(node));
      } else if (node.guard() == PoolNode.Guard.CLOSED) {
        lastOpen = node.name();
        openedNs = System.nanoTime();
        act(node.name() + " may be drained", () -> guards.open(node.name()));
      }
      chores.attempt(() -> guards.annotate(node.name(), node.name().equals(turn.open())));
    }
    for (String node : turn.replace()) {
      act("replacing the pod on " + node, () -> api.delete(api.path("pods"), seen.pod(node)));
    }
    chores.attempt(() -> guards.keepOnly(nodes.stream().map(PoolNode::name).toList()));
    for (PoolNode node : nodes) {
      String why = turn.waiting().get(node.name());
      if (why != null && !why.equals(explained.get(node.name()))) {
        chores.say(node.name() + " waits: " + why);
        if (node.cordoned()) {
          chores.attempt(() -> guards.explain(node.name(), why));
        }
      }
    }
    explained = turn.waiting();
  }

  private void removeMaster(Fleet fleet, String master) throws IOException, UserError, Outcome {
    Optional<String> leader = MasterMove.leaderToChange(fleet, master);
    if (leader.isPresent()) {
      ask(Request.newBuilder().setTransferLead(TransferLead.newBuilder().setFrom(leader.get())));
    }
    ask(Request.newBuilder().setRemoveMaster(RemoveMaster.newBuilder().setMaster(master)));
  }

  private void evacuate(Evacuation evacuation) {
    for (DaemonRow daemon : evacuation.drain()) {
      act(
          "moving the replicas of " + daemon.getName() + " to other machines",
          () -> Rebuild.drain(connection.get(), daemon.getDaemon(), true));
    }
    for (DaemonRow daemon : evacuation.keep()) {
      act(
          daemon.getName() + " takes replicas again",
          () -> Rebuild.cancel(connection.get(), daemon.getDaemon()));
    }
    for (DaemonRow daemon : evacuation.forget()) {
      act(
          "forgetting " + daemon.getName(),
          () ->
              ask(
                  Request.newBuilder()
                      .setForgetDaemon(ForgetDaemon.newBuilder().setDaemon(daemon.getDaemon()))));
    }
  }

  private void ask(Request.Builder request) throws IOException, UserError, Outcome {
    connection.get().ask(request.build(), ACT_NS);
  }
}
