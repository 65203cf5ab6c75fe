package io.lockstep.system.machines;

import static io.lockstep.core.Need.FUSE;
import static io.lockstep.core.Need.ROOT;
import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Await;
import io.lockstep.core.Needs;
import io.lockstep.system.faults.LoadProcess;
import io.lockstep.system.rig.Machines;
import io.lockstep.system.rig.TestCluster;
import io.lockstep.system.rig.TestCluster.Said;
import io.lockstep.tools.cluster.ClusterAddress;
import io.lockstep.tools.config.SecretFile;
import io.lockstep.wire.HostPort;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.Timeout;
import tools.jackson.databind.JsonNode;

/**
 * A cluster of three machines, set up by the lines of the README. The tests share it, and each
 * leaves it whole.
 */
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
@Timeout(Await.TEST_SECONDS)
@Tag("long")
@Needs({ROOT, FUSE})
class MachinesIT {

  /** Operations that must be done during each fault. */
  private static final int PROGRESS = 100;

  private static Machines machines;
  private static String joining;

  @BeforeAll
  static void threeMachinesJoinByOneLineEach() throws Exception {
    machines = new Machines("machines", 4);
    joining = machines.succeed(1, "cluster", "init", "--listen", Machines.address(1)).trim();
    assertThat(joining).startsWith("lockstep join ");
    for (int machine = 2; machine <= 3; machine++) {
      machines.succeed(machine, joinWords());
    }
    // With over two cores, a mount has several event loops.
    mount(1, 4);
    mount(3, 2);
  }

  private static void mount(int machine, int cores) throws Exception {
    String options =
        "LOCKSTEP_JVM_OPTS=%s -XX:ActiveProcessorCount=%d"
            .formatted(System.getenv().getOrDefault("LOCKSTEP_JVM_OPTS", ""), cores);
    String launcher = TestCluster.launcher().toString();
    Said said =
        machines.run(
            machine, List.of("env", options, launcher, "mount", "demo", demo(machine).toString()));
    assertThat(said.exitCode()).as(said.err()).isZero();
  }

  private static String[] joinWords() {
    return joining.substring("lockstep ".length()).split(" ");
  }

  private static Path demo(int machine) throws IOException {
    return machines.home(machine, "demo");
  }

  @AfterAll
  static void endAll() throws Exception {
    machines.close();
  }

  @Test
  @Order(1)
  void everyMachineSeesWhatTheOthersWrite() throws Exception {
    Files.writeString(demo(1).resolve("greeting"), "hello");
    assertThat(demo(3).resolve("greeting")).hasContent("hello");
    byte[] stream = new byte[20_000_000];
    new Random(1).nextBytes(stream);
    for (int writer : List.of(1, 3)) {
      Files.write(demo(writer).resolve("stream"), stream);
      assertThat(Arrays.mismatch(Files.readAllBytes(demo(4 - writer).resolve("stream")), stream))
          .isEqualTo(-1);
      Files.delete(demo(writer).resolve("stream"));
    }
    JsonNode masters = machines.lockstep(2, "master", "list", "--output=json").json();
    assertThat(masters)
        .hasSize(3)
        .noneMatch(row -> row.path("role").asString().contains("no vote"));
  }

  /**
   * Two machines work while one after another is cut in one direction, loses its power, is cut off,
   * and is far away. Nobody may see anything old or torn. In the gate, FaultRunIT has these
   * checkers.
   */
  @Test
  @Tag("soak")
  @Order(2)
  void workGoesOnWhateverHappensToOneMachine() throws Exception {
    machines.succeed(2, "mount", "demo", demo(2).toString());
    Path secret = machines.home(1, ".lockstep").resolve("machine").resolve("secret");
    ClusterAddress cluster =
        new ClusterAddress(
            List.of(Machines.address(1), Machines.address(2), Machines.address(3)).stream()
                .map(address -> HostPort.parseMaster(address).toString())
                .toList(),
            secret);
    long seed = Long.getLong("seed", Long.getLong("chance", 1));
    System.out.println("MachinesIT -Dseed=" + seed);
    try (LoadProcess load =
        LoadProcess.start(machines.on(4), cluster, List.of(demo(1), demo(2)), seed)) {
      cutAndMend(load, "hears nobody", 2, "in");
      machines.awaitHealed(1);
      otherFaults(load);
      load.end();
      List<String> verdict = load.judge();
      System.out.println(String.join("\n", verdict));
      assertThat(verdict).as("only the counts").hasSize(1);
    }
    machines.awaitHealed(1);
    assertThat(machines.succeed(1, "volume", "check", "demo")).contains("EQUAL");
  }

  private static void otherFaults(LoadProcess load) throws Exception {
    during(load, "power", () -> machines.cutPower(3));
    machines.succeed(3, "cluster", "start");
    machines.succeed(3, "mount", "demo", demo(3).toString());
    machines.awaitHealed(2);
    cutAndMend(load, "cut off", 1);
    machines.awaitHealed(2);
    for (int delayMs : new int[] {5, 50}) {
      AutoCloseable[] far = new AutoCloseable[1];
      during(load, delayMs + " ms", () -> far[0] = machines.slowDown(3, delayMs));
      far[0].close();
    }
  }

  private static void cutAndMend(LoadProcess load, String what, int machine, String... direction)
      throws Exception {
    long cutNs = System.nanoTime();
    during(load, what, () -> machines.cut(machine, direction));
    load.mountWasSilent(machine - 1, cutNs);
    machines.mend();
  }

  private interface Event {
    void happen() throws Exception;
  }

  /** Lets something happen while operations are under way, and waits until work goes on. */
  private static void during(LoadProcess load, String what, Event event) throws Exception {
    Await.untilAsserted(() -> assertThat(load.status().inFlight()).isPositive());
    long startNs = System.nanoTime();
    event.happen();
    long goal = load.status().done() + PROGRESS;
    Await.untilAsserted(() -> assertThat(load.status().done()).as(what).isGreaterThan(goal));
    System.out.printf(
        "%s: work went on after %d ms%n", what, (System.nanoTime() - startNs) / 1_000_000);
  }

  @Test
  @Order(4)
  void strangersAreRefusedInWords() throws Exception {
    Said used = machines.lockstep(4, joinWords());
    assertThat(used.exitCode()).isEqualTo(1);
    assertThat(used.err()).contains("join token has been used").contains("lockstep cluster token");
    Path secret = machines.home(4, "stranger").resolve("secret");
    SecretFile.ensure(secret);
    Said stranger =
        machines.lockstep(
            4,
            "volume",
            "list",
            "--master=" + Machines.address(1) + ":14240",
            "--secret-file=" + secret);
    assertThat(stranger.exitCode()).isEqualTo(1);
    assertThat(stranger.err()).contains("certificate");
  }

  /** In the gate, HealIT replaces a storage daemon, and MasterGroupTest removes a master. */
  @Test
  @Tag("soak")
  @Order(5)
  void aMachineLeavesAndAnotherTakesItsPlace() throws Exception {
    Said refused = machines.lockstep(3, "cluster", "leave");
    assertThat(refused.exitCode()).isEqualTo(1);
    assertThat(refused.err()).contains("2 replicas instead of 3");
    assertThat(demo(3).resolve("greeting")).hasContent("hello");
    joining = machines.succeed(1, "cluster", "token").trim();
    machines.succeed(4, joinWords());
    machines.succeed(3, "cluster", "leave");
    assertThat(machines.lockstep(1, "master", "add").err()).contains("has a master already");
    assertThat(machines.succeed(4, "master", "add"))
        .contains(Machines.address(4))
        .doesNotContain("no vote");
    assertThat(machines.succeed(1, "volume", "check", "demo")).contains("EQUAL");
    assertThat(machines.succeed(1, "storage", "list")).doesNotContain(Machines.address(3));
    assertThat(demo(2).resolve("greeting")).hasContent("hello");
  }
}
