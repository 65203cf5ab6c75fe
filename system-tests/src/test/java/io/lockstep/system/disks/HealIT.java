package io.lockstep.system.disks;

import static io.lockstep.core.Need.FUSE;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Await;
import io.lockstep.core.Needs;
import io.lockstep.core.Promises;
import io.lockstep.system.rig.ClusterCase;
import io.lockstep.system.rig.SharedCluster;
import io.lockstep.system.rig.TestCluster;
import io.lockstep.system.rig.TestCluster.Said;
import java.io.IOException;
import java.net.Socket;
import java.nio.file.Path;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.regex.Pattern;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import tools.jackson.databind.JsonNode;

/**
 * Tests that programs go on writing while a member fails, and that heal then brings the member back
 * into step.
 */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@SharedCluster
@Order(SharedCluster.EARLY + 2) // Each heal and check would grow with the files of other classes.
@Needs(FUSE)
class HealIT extends ClusterCase {
  /** After a kill, work goes on within 1 s. */
  private static final long KILL_STALL_MS = 1_000;

  /** Calls to a frozen daemon time out after 4 s, and then its member turns ERR. */
  private static final long FREEZE_STALL_MS = 5_000;

  private static final long ROUNDS = Long.getLong("heal.rounds", 4);

  private static final int WRITERS = Integer.getInteger("heal.writers", 2);

  private Path mountPoint;

  @BeforeAll
  void start() throws Exception {
    mountPoint = own(mounted(TestCluster.MOUNT));
  }

  @Test
  @Tag("soak")
  void killedDaemonIsHealed() throws Exception {
    JsonNode victim = cluster.memberOn(2);
    try (BusyFiles busy = new BusyFiles(mountPoint, WRITERS, 11)) {
      busy.awaitRounds(ROUNDS);
      cluster.kill(TestCluster.storage(2));
      busy.awaitRounds(2 * ROUNDS);
      String mode = cluster.mode(victim.path("member").asInt());
      assertThat(mode).as("the killed member while writes went on").isEqualTo("ERR");
      cluster.startStorage(2);
      cluster.ready(TestCluster.storage(2));
      busy.awaitRounds(ROUNDS);
      Promises.within("the longest stall with a kill", KILL_STALL_MS, busy.longestStallMs());
      cluster.awaitInStep();
    }
    provesHealed(victim.path("member").asInt());
  }

  /**
   * Checks that {@code heal list} names the file on both members that are left, and that the third
   * cannot be asked.
   */
  private void listsWhatItMissed(String name) throws Exception {
    Said said = cluster.ask("heal", "list", VOLUME, "--output=json");
    assertThat(said.exitCode()).isEqualTo(1);
    assertThat(said.err()).contains("not listed: " + name);
    Set<Integer> tellers = new HashSet<>();
    boolean named = false;
    for (JsonNode row : said.json()) {
      assertThat(row.path("missedBy")).as("%s", row).hasSize(1);
      assertThat(row.path("missedBy").get(0).asString()).isEqualTo(name);
      named |= row.path("file").asString().startsWith("/");
      tellers.add(row.path("member").asInt());
    }
    assertThat(tellers).hasSize(2);
    assertThat(named).as(said.out()).isTrue();
  }

  @Test
  void metricsAndTopShowTheWork() {
    try (BusyFiles busy = new BusyFiles(mountPoint, 1, 14)) {
      busy.awaitRounds(5);
      awaitMetricsAndTop();
    }
    cluster.awaitInStep();
  }

  private static void awaitMetricsAndTop() {
    serves(0, "/metrics", "lockstep_replicas_in_step\\{.*} 3");
    serves(0, "/health", "200 OK(?s).*leads");
    serves(1, "/metrics", "lockstep_written_bytes_total\\{set=.*} [1-9]");
    serves(1, "/health", "1 of 1 replicas are in step");
    serves(4, "/metrics", "lockstep_operation_seconds_count\\{kind=.write.*} [1-9]");
    Await.until(
        "top shows writes on the volume, the mount, three replicas and their disks",
        () -> {
          JsonNode top = cluster.ask("top", "--output=json").json();
          return top.findValues("writtenBytesPerSecond").stream()
                  .filter(rate -> rate.asDouble() > 0)
                  .count()
              == 8;
        });
  }

  /** Waits for a page of the process whose port has this distance from the master's. */
  private static void serves(int distance, String path, String pattern) {
    Await.until(
        path + " has " + pattern,
        () -> {
          try (Socket socket =
              new Socket(SharedCluster.METRICS.host(), SharedCluster.METRICS.port() + distance)) {
            socket.setSoTimeout((int) Await.DEADLINE.toMillis());
            socket.getOutputStream().write(("GET " + path + " HTTP/1.0\r\n\r\n").getBytes(UTF_8));
            String page = new String(socket.getInputStream().readAllBytes(), UTF_8);
            return Pattern.compile(pattern).matcher(page).find();
          } catch (IOException e) {
            return false;
          }
        });
  }

  /** Outside the soak, MemberFailureTest hangs a member, and the simulator heals it. */
  @Test
  @Tag("soak")
  void frozenDaemonIsLeftBehindAndHealed() throws Exception {
    JsonNode victim = cluster.memberOn(3);
    try (BusyFiles busy = new BusyFiles(mountPoint, WRITERS, 12)) {
      busy.awaitRounds(ROUNDS);
      cluster.freeze(TestCluster.storage(3));
      busy.awaitRounds(3 * ROUNDS);
      assertThat(cluster.mode(victim.path("member").asInt())).isEqualTo("ERR");
      cluster.resume(TestCluster.storage(3));
      busy.awaitRounds(ROUNDS);
      Promises.within("the longest stall with a freeze", FREEZE_STALL_MS, busy.longestStallMs());
    }
    provesHealed(victim.path("member").asInt());
  }

  @Test
  void lostDirectoryIsRebuiltWhileFilesAreWritten() throws Exception {
    String lost = TestCluster.storage(1);
    int member = cluster.memberOn(1).path("member").asInt();
    try (BusyFiles busy = new BusyFiles(mountPoint, WRITERS, 13)) {
      busy.awaitRounds(ROUNDS);
      cluster.kill(lost);
      busy.awaitRounds(ROUNDS);
      // A file that was written before the kill names the member only after its post-op.
      Await.untilAsserted(() -> listsWhatItMissed(lost));
      TestCluster.removeTree(cluster.directory().data(lost));
      cluster.startStorage(1);
      cluster.ready(lost);
      List<String> command = commandThatRebuilds(lost);
      Said replaced = TestCluster.askAlone(command);
      assertThat(replaced.exitCode()).as(replaced.err()).isZero();
      busy.awaitRounds(ROUNDS);
      Promises.within(
          "the longest stall with a lost directory", KILL_STALL_MS, busy.longestStallMs());
    }
    int successor = cluster.memberOn(1).path("member").asInt();
    assertThat(successor).as("ids of members are never used again").isGreaterThan(member);
    provesHealed(successor);
  }

  /** As {@code heal status} names it, once the master has noticed the silence. */
  private List<String> commandThatRebuilds(String lost) throws Exception {
    String begin = "next: lockstep ";
    String[] said = new String[1];
    Await.until(
        "the lost daemon is noticed",
        () -> {
          said[0] = cluster.ask("heal", "status").err();
          return said[0].contains(begin + "storage replace " + lost);
        });
    String command = said[0].substring(said[0].indexOf(begin) + begin.length());
    return List.of(command.lines().findFirst().orElseThrow().trim().split(" "));
  }

  private static JsonNode row(int member) throws Exception {
    for (JsonNode row : cluster.members()) {
      if (row.path("member").asInt() == member) {
        return row;
      }
    }
    throw new AssertionError("there is no member " + member);
  }

  private void provesHealed(int member) throws Exception {
    long ms = cluster.awaitInStep();
    // The member is in step at once, but the count comes with its next heartbeat.
    Await.until("the heal has moved bytes", () -> row(member).path("healBytes").asLong() > 0);
    JsonNode healed = row(member);
    System.out.println("healed " + healed + " after " + ms + " ms more");
    assertThat(healed.path("mode").asString()).isEqualTo("RW");
    Said check = cluster.ask("volume", "check", VOLUME, "--output=json");
    assertThat(check.exitCode()).as(check.out() + check.err()).isZero();
    assertThat(check.json().get(0).path("files").asInt()).isPositive();
    assertThat(check.json().get(0).path("members")).hasSize(3);
  }
}
