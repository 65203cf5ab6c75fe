package io.lockstep.system.faults;

import static io.lockstep.core.Need.CONTROL_GROUPS;
import static io.lockstep.core.Need.FUSE;
import static io.lockstep.core.Need.LOOP_DEVICES;
import static io.lockstep.core.Need.ROOT;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Await;
import io.lockstep.core.Needs;
import io.lockstep.system.rig.FaultCluster;
import io.lockstep.system.rig.MachineSnapshot;
import io.lockstep.system.rig.PrivateNetwork.Fate;
import io.lockstep.system.rig.TestCluster;
import io.lockstep.system.rig.TestCluster.Said;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Random;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.function.Executable;
import org.junit.jupiter.api.io.TempDir;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.ObjectMapper;

/**
 * Tests that every confirmed byte and size stays while mounts lose their masters. The program
 * {@code synced-work.py} runs SQLite, a log and bursts of changes on two mounts, and checks them.
 */
@Tag("soak")
@Timeout(1_800)
@Needs({ROOT, FUSE, LOOP_DEVICES, CONTROL_GROUPS})
class SyncedWorkIT {
  private static final int MINUTES = Integer.getInteger("synced.minutes", 1);
  private static final int BREAK_MS_MIN = 1_000;
  private static final int BREAK_MS_MAX = 15_000;
  private static final int ROLLBACK_SECONDS = Integer.getInteger("rollback.seconds", 60);
  private static final int KINDS_OF_FAULTS = 3;
  private static final ObjectMapper JSON = new ObjectMapper();

  private final long seed = Long.getLong("seed", Long.getLong("chance", 1));
  private final Random random = new Random(seed);
  @TempDir private Path local;
  private FaultCluster faults;
  private TestCluster cluster;
  private Process work;

  @Test
  void confirmedBytesAndSizesStayWhileMastersAreAway() throws Throwable {
    run(this::disturb);
  }

  /** A machine is a master and a storage daemon. No command is given (P30). */
  @Test
  void confirmedBytesAndSizesStayWhileEachMachineIsRolledBack() throws Throwable {
    run(this::rollBackEachMachine);
  }

  private void run(Executable disturbance) throws Throwable {
    System.out.println("synced work with seed " + seed);
    try (FaultCluster started = FaultCluster.start(FaultCluster.MOUNTS)) {
      faults = started;
      cluster = started.cluster();
      startWork();
      try {
        disturbance.execute();
        checkAtRest();
      } catch (Exception | Error e) {
        cluster.fail();
        System.out.println(complaints());
        throw e;
      } finally {
        work.destroyForcibly();
      }
    }
  }

  private void startWork() throws IOException {
    Path program = local.resolve("synced-work.py");
    try (InputStream source = getClass().getResourceAsStream("/programs/synced-work.py")) {
      Files.copy(source, program);
    }
    List<String> mounts = faults.mounts().stream().map(Path::toString).toList();
    work =
        new ProcessBuilder(
                "python3", program.toString(), mounts.get(0), mounts.get(1), String.valueOf(seed))
            .redirectError(local.resolve("complaints").toFile())
            .start();
    faults.started("synced-work", work);
  }

  private void disturb() throws Exception {
    awaitProgress();
    long heldUpBefore = heldUp();
    long endNs = System.nanoTime() + TimeUnit.MINUTES.toNanos(MINUTES);
    for (int round = 0; round < KINDS_OF_FAULTS || System.nanoTime() - endNs < 0; round++) {
      String fault =
          switch (round % KINDS_OF_FAULTS) {
            case 0 -> breakConnections(Fate.RESET);
            case 1 -> killLeader();
            default -> breakConnections(Fate.LOST);
          };
      awaitProgress();
      System.out.println("  " + fault + ": " + counts());
    }
    assertThat(heldUp()).as("INCONCLUSIVE: no fault has met a call").isGreaterThan(heldUpBefore);
  }

  private void rollBackEachMachine() throws Exception {
    awaitProgress();
    for (int number = 1; number <= FaultCluster.MASTERS; number++) {
      MachineSnapshot machine =
          MachineSnapshot.take(cluster, FaultCluster.master(number), FaultCluster.storage(number));
      work.waitFor(ROLLBACK_SECONDS, TimeUnit.SECONDS);
      awaitProgress();
      cluster.awaitInStep();
      String leader = cluster.leader();
      machine.rollBack();
      cluster.startStorage(number);
      faults.restartMasters();
      cluster.ready(FaultCluster.storage(number));
      cluster.favour(FaultCluster.master(number));
      cluster.awaitInStep();
      LeaderLosses.awaitCaughtUp(cluster);
      awaitProgress();
      System.out.println(
          "  machine " + number + " went back while " + leader + " led: " + counts());
    }
  }

  private String breakConnections(Fate fate) throws Exception {
    List<Integer> mounts = random.nextBoolean() ? List.of(0, 1) : List.of(random.nextInt(2));
    int breakMs = random.nextInt(BREAK_MS_MIN, BREAK_MS_MAX + 1);
    for (int mount : mounts) {
      faults.cutFromMasters(mount, fate);
    }
    // Ends early if the work has found something wrong.
    work.waitFor(breakMs, TimeUnit.MILLISECONDS);
    assertThat(faults.mend()).as("INCONCLUSIVE: no packet was stopped").isPositive();
    return "packets of mounts " + mounts + " are " + fate + " for " + breakMs + " ms";
  }

  private String killLeader() throws Exception {
    LeaderLosses.awaitCaughtUp(cluster);
    String leader = cluster.leader();
    faults.kill(leader);
    Await.until(
        "another master leads", () -> !List.of(leader, "").contains(cluster.leaderOrNone()));
    faults.restartMasters();
    return leader + " is killed";
  }

  /** Waits for more confirmations than the calls under way can give, of each kind of work. */
  private void awaitProgress() throws IOException {
    JsonNode before = counts();
    Await.until(
        "all work goes on",
        () -> {
          JsonNode now = counts();
          return Stream.of("commits", "log", "bursts")
              .allMatch(kind -> now.path(kind).asLong() > before.path(kind).asLong() + 6);
        });
  }

  private long heldUp() throws IOException {
    JsonNode counts = counts();
    return counts.path("delayed").asLong() + counts.path("failed").asLong();
  }

  private JsonNode counts() throws IOException {
    assertThat(work.isAlive()).as("the work has ended: %s", complaints()).isTrue();
    work.getOutputStream().write('\n');
    work.getOutputStream().flush();
    String line = work.inputReader(UTF_8).readLine();
    assertThat(line).as("the work has ended: %s", complaints()).isNotNull();
    return JSON.readTree(line);
  }

  private String complaints() throws IOException {
    return Files.readString(local.resolve("complaints"));
  }

  private void checkAtRest() throws Exception {
    work.getOutputStream().close();
    assertThat(Await.exit(work)).as("%s", complaints()).isZero();
    cluster.awaitRest();
    Said check = cluster.ask("volume", "check", FaultCluster.VOLUME);
    assertThat(check.exitCode()).as(check.out() + check.err()).isZero();
  }
}
