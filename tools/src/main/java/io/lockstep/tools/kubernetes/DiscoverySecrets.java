package io.lockstep.tools.kubernetes;

import io.lockstep.core.Outcome;
import io.lockstep.tools.UserError;
import io.lockstep.tools.cluster.AdminConnection;
import io.lockstep.tools.cluster.TokenText;
import io.lockstep.tools.machine.Machine;
import io.lockstep.tools.machine.MachineFile;
import io.lockstep.tools.records.Json;
import io.lockstep.wire.message.CreateToken;
import io.lockstep.wire.message.GrantMessage;
import io.lockstep.wire.message.JoinToken;
import io.lockstep.wire.message.MasterRow;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.RoleMessage;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.TimeUnit;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ObjectNode;

/**
 * The Secrets through which nodes and the driver find the cluster. Helm owns neither, so both stay
 * with the data.
 *
 * <pre>
 * the cluster's   founder        the node that has created the Secret, and begins the cluster
 *                 token          lets a node join; once it is there, nobody begins a cluster
 *                 master.NAME    the address of a master
 * the driver's    token          that of the provisioner "kubernetes"
 *                 token.masters  the addresses of all masters
 * </pre>
 *
 * Confined to the main thread.
 */
final class DiscoverySecrets {
  private static final String TOKEN = "token";
  private static final String MASTER = "master.";
  private static final long ASK_NS = TimeUnit.SECONDS.toNanos(10);
  private static final long CHECK_NS = TimeUnit.MINUTES.toNanos(1);
  private static final long RENEW_NS = TimeUnit.DAYS.toNanos(1);

  private final KubernetesApi api;
  private final String node;
  private final String cluster;
  private final String driver;
  private Map<String, String> published = Map.of();
  private long checkedNs;
  private long renewedNs;

  DiscoverySecrets(KubernetesApi api, String node) throws UserError {
    this.api = api;
    this.node = node;
    this.cluster = KubernetesApi.variable("CLUSTER_SECRET");
    this.driver = KubernetesApi.variable("DRIVER_SECRET");
  }

  /** Returns the token to join with, or none if this node is to begin the cluster. */
  Optional<JoinToken> enter() throws IOException, UserError {
    create(cluster, Map.of("founder", node));
    Map<String, String> found = read(cluster);
    if (found.containsKey(TOKEN)) {
      return Optional.of(TokenText.parse(found.get(TOKEN)));
    }
    if (!node.equals(found.get("founder"))) {
      throw UserError.failed("waiting for %s to begin the cluster", found.get("founder"));
    }
    // A token that is left from a former cluster would not work.
    write(driver, Map.of(TOKEN, ""));
    return Optional.empty();
  }

  /** Tells the others where this machine's master listens, for when no master leads. */
  void announce(MachineFile self) throws IOException {
    write(cluster, Map.of(MASTER + self.name(), self.masterAddress()));
  }

  List<String> masters() throws IOException {
    return read(cluster).entrySet().stream()
        .filter(each -> each.getKey().startsWith(MASTER))
        .map(Map.Entry::getValue)
        .distinct()
        .toList();
  }

  /** A restore ends all tokens, so the next call of {@link #publish} makes a new one for nodes. */
  void onStart() {
    published = Map.of();
  }

  /**
   * Keeps both Secrets current.
   *
   * @param leads only the leader's node makes the driver's token, because each ends the one before
   */
  void publish(AdminConnection connection, Machine machine, List<MasterRow> masters, boolean leads)
      throws IOException, UserError, Outcome {
    Map<String, String> addresses = new TreeMap<>();
    masters.stream()
        .filter(row -> !row.getAddress().isEmpty())
        .forEach(row -> addresses.put(MASTER + row.getMaster(), row.getAddress()));
    long nowNs = System.nanoTime();
    boolean changed = !addresses.equals(published);
    if (!changed && nowNs - checkedNs < CHECK_NS) {
      return;
    }
    Map<String, String> forDriver = new HashMap<>();
    forDriver.put("token.masters", String.join(",", new TreeSet<>(addresses.values())));
    if (leads && !read(driver).containsKey(TOKEN)) {
      forDriver.put(TOKEN, provisionerToken(connection));
      create(driver, forDriver);
    }
    write(driver, forDriver);
    Map<String, String> found = read(cluster);
    Map<String, String> forNodes = new HashMap<>(addresses);
    boolean renews = changed || !found.containsKey(TOKEN) || nowNs - renewedNs > RENEW_NS;
    if (renews) {
      forNodes.put(TOKEN, TokenText.of(machine.token(1000, Duration.ofDays(7))));
      create(cluster, forNodes);
    }
    ObjectNode removed = Json.MAPPER.createObjectNode();
    found.keySet().stream()
        .filter(key -> key.startsWith(MASTER) && !addresses.containsKey(key))
        .forEach(removed::putNull);
    api.tryPatch(api.path("secrets/" + cluster), Map.of("data", removed, "stringData", forNodes));
    published = addresses;
    checkedNs = nowNs;
    renewedNs = renews ? nowNs : renewedNs;
  }

  private static String provisionerToken(AdminConnection connection) throws Outcome {
    CreateToken.Builder create =
        CreateToken.newBuilder()
            .setName("kubernetes")
            .addGrants(GrantMessage.newBuilder().setRole(RoleMessage.PROVISIONER))
            .setUses(1)
            .setLifeS((int) TimeUnit.DAYS.toSeconds(1));
    return TokenText.of(
        connection
            .ask(Request.newBuilder().setCreateToken(create).build(), ASK_NS)
            .getCreateToken()
            .getToken());
  }

  /** Without empty values. */
  private Map<String, String> read(String secret) throws IOException {
    Map<String, String> values = new TreeMap<>();
    for (Map.Entry<String, JsonNode> each :
        api.get(api.path("secrets/" + secret)).path("data").properties()) {
      if (each.getValue().isString() && !each.getValue().asString().isEmpty()) {
        values.put(
            each.getKey(), new String(each.getValue().binaryValue(), StandardCharsets.UTF_8));
      }
    }
    return values;
  }

  private void create(String secret, Map<String, String> values) throws IOException {
    api.create(
        api.path("secrets"), Map.of("metadata", Map.of("name", secret), "stringData", values));
  }

  private void write(String secret, Map<String, String> values) throws IOException {
    api.tryPatch(api.path("secrets/" + secret), Map.of("stringData", values));
  }
}
