package io.lockstep.system.faults;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.system.rig.TestCluster;
import io.lockstep.system.rig.TestCluster.Said;
import java.io.IOException;
import java.util.List;
import java.util.stream.Stream;
import tools.jackson.databind.JsonNode;

/** The events that tell of damage to one process, from now on. Confined to its test. */
final class DamageEvents {
  // Patterns for the kinds of events.
  static final String STATE_REPLACED = "disk-damaged|disk-rolled-back|master-mended";
  static final String BLOCK_MENDED = "blocks-repaired|disk-errors";

  private final TestCluster cluster;
  private final String role;
  private final long lastId;

  DamageEvents(TestCluster cluster, String role) throws IOException {
    this.cluster = cluster;
    this.role = role;
    this.lastId = all().stream().mapToLong(event -> event.path("id").asLong()).max().orElse(0);
  }

  /** Whether there is a new event of these kinds, or the masters have said that they pause them. */
  boolean has(String kinds) throws IOException {
    return ofKinds(kinds).anyMatch(event -> isNew(event) || isLastForNow(event));
  }

  List<String> newTexts() throws IOException {
    return ofKinds(STATE_REPLACED + "|" + BLOCK_MENDED)
        .filter(this::isNew)
        .map(event -> event.path("text").asString())
        .toList();
  }

  private boolean isNew(JsonNode event) {
    return event.path("about").asString().equals(role) && event.path("id").asLong() > lastId;
  }

  /** All disks share one budget for the events about their databases. */
  private boolean isLastForNow(JsonNode event) {
    boolean shared =
        role.startsWith("storage") && event.path("kind").asString().equals("disk-damaged");
    return (shared || event.path("about").asString().equals(role))
        && event.path("text").asString().contains("summed up");
  }

  private Stream<JsonNode> ofKinds(String kinds) throws IOException {
    return all().stream().filter(event -> event.path("kind").asString().matches(kinds));
  }

  private List<JsonNode> all() throws IOException {
    Said said = cluster.ask("events", "--output=json");
    assertThat(said.exitCode()).as(said.err()).isZero();
    List<JsonNode> events = said.json().valueStream().toList();
    assertThat(events)
        .filteredOn(event -> event.path("kind").asString().equals("blocks-lost"))
        .as("losses, beside two sound copies")
        .isEmpty();
    return events;
  }
}
