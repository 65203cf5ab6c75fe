package io.lockstep.system.rig;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.system.rig.TestCluster.Said;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import tools.jackson.databind.JsonNode;

/**
 * Judges the replicas of all volumes. The master owns their modes, but knows their marks only from
 * heartbeats, which may be older than the last write or kill. So the storage daemons are asked,
 * too. Immutable.
 */
record Replicas(TestCluster cluster) {
  /** Every daemon answers, and every member is RW and has nothing to heal. Writes may go on. */
  void assertInStep() throws IOException {
    status();
    assertThat(markedObjects())
        .noneMatch(object -> object.path("half").asBoolean() || !object.path("missedBy").isEmpty());
  }

  /** The same, and no object has a dirty mark. */
  void assertAtRest() throws IOException {
    // Commands that the test runs next may still judge by the master's counts.
    assertThat(status().path("members")).allMatch(member -> member.path("dirty").asLong() == 0);
    assertThat(markedObjects()).isEmpty();
  }

  private JsonNode status() throws IOException {
    JsonNode status = ask("heal", "status", "--output=json");
    assertThat(status.path("clean").asBoolean()).as("%s", status).isTrue();
    return status;
  }

  private List<JsonNode> markedObjects() throws IOException {
    List<JsonNode> objects = new ArrayList<>();
    for (JsonNode volume : ask("volume", "list", "--output=json")) {
      if (volume.path("state").asString().equals("LIVE")) {
        ask("heal", "list", volume.path("name").asString(), "--output=json").forEach(objects::add);
      }
    }
    return objects;
  }

  private JsonNode ask(String... words) throws IOException {
    Said said = cluster.ask(words);
    assertThat(said.exitCode()).as("%s: %s%s", List.of(words), said.out(), said.err()).isZero();
    return said.json();
  }
}
