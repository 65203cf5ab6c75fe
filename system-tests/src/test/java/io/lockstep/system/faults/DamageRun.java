package io.lockstep.system.faults;

import static io.lockstep.system.rig.FaultCluster.VOLUME;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Await;
import io.lockstep.system.faults.DamageStep.Crash;
import io.lockstep.system.faults.DamageStep.Moment;
import io.lockstep.system.rig.Drive;
import io.lockstep.system.rig.Drive.Filesystem;
import io.lockstep.system.rig.TestCluster;
import io.lockstep.system.rig.TestCluster.Said;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import tools.jackson.databind.JsonNode;

/**
 * Damages one block after another while a {@link SyncedLoad} works, and checks that the cluster
 * recovers by itself. It starts only processes that it has ended. Confined to its test.
 */
final class DamageRun {

  /** Damage that looks like a rollback of under 5 s is outside the promise (P30). */
  private static final long LOG_AGE_MS = 6_000;

  private static final int STEPS_PER_SNAPSHOT = 5;

  private final TestCluster cluster;
  private final DriveCluster machines;
  private final LoadProcess load;
  private final DamageTally tally;
  private final Random random;
  private int steps;
  private String injury = "no injury";

  DamageRun(
      TestCluster cluster, DriveCluster machines, LoadProcess load, DamageTally tally, long seed) {
    this.cluster = cluster;
    this.machines = machines;
    this.load = load;
    this.tally = tally;
    this.random = new Random(seed);
  }

  /** Returns when the cluster is sound again. A failure names the injury. */
  void run(DamageStep step) {
    try {
      if (steps++ % STEPS_PER_SNAPSHOT == 0) {
        replaceSnapshot();
      }
      survive(step);
    } catch (Exception | AssertionError e) {
      throw new AssertionError("after " + injury + ": " + e.getMessage(), e);
    }
  }

  private void survive(DamageStep step) throws Exception {
    Path data = cluster.directory().data(step.role());
    awaitHealth();
    DamageEvents events = new DamageEvents(cluster, step.role());
    Set<Path> aside = Set.copyOf(DamageTarget.filesPutAside(data));
    Optional<DamagedBlock> caused = injure(step, data);
    awaitHealth();
    if (caused.isEmpty()) {
      return;
    }
    DamagedBlock block = caused.get();
    provoke(step, block, data);
    hold();
    checkCopies(step);
    boolean met = block.sector().reads() > 0;
    boolean left = block.remainsIn(data);
    if (left && step.target().hasUsersBytes()) {
      // A file or block that is no longer needed is freed a little later.
      Await.until("the damaged block is mended or freed", () -> !block.remainsIn(data));
      left = false;
    } else if (left) {
      // Otherwise, the next step would make it two damaged machines.
      block.sector().restore();
      Drive.uncache(block.nameIn(data).orElse(block.file()));
    }
    if (!aside.containsAll(DamageTarget.filesPutAside(data))) {
      Await.until(
          "an event says why files were put aside", () -> events.has(DamageEvents.STATE_REPLACED));
    } else if (met
        && step.target().hasUsersBytes()
        && step.crash() == Crash.NONE
        && block.isMended()) {
      // After a crash, a block that differs may be a torn write, which is no event.
      Await.until(
          "an event tells of the mended block", () -> events.has(DamageEvents.BLOCK_MENDED));
    }
    List<String> reports = events.newTexts();
    tally.add(step, met, !reports.isEmpty(), left);
    say((met ? "  met" : "  not met") + (left ? ", left in place" : "") + ", events " + reports);
    load.letGo();
  }

  /** Causes the damage and the crash, and starts the killed processes. */
  private Optional<DamagedBlock> injure(DamageStep step, Path data) throws Exception {
    Map<Path, Integer> candidates = DamagedBlock.candidates(step.target(), data);
    if (step.target().isLog()) {
      Thread.sleep(LOG_AGE_MS);
    }
    Optional<DamagedBlock> block =
        step.moment() == Moment.RUNNING ? damage(step, candidates) : Optional.empty();
    if (step.crash() == Crash.NONE) {
      return block;
    }
    List<Filesystem> crashed = step.crash().hitsAll() ? DriveCluster.ALL : List.of(step.machine());
    // The crash may come before the damage is found, or during its repair.
    Thread.sleep(random.nextInt(1000));
    if (step.crash().hitsAll()) {
      load.blackout();
    }
    Await.until("work is in flight", () -> load.status().inFlight() > 0);
    machines.crash(crashed, step.crash().cutsPower());
    if (step.moment() == Moment.DOWN) {
      block = damage(step, candidates);
    }
    machines.start(DriveCluster.roles(crashed));
    return block;
  }

  private Optional<DamagedBlock> damage(DamageStep step, Map<Path, Integer> candidates)
      throws IOException {
    Optional<DamagedBlock> block =
        DamagedBlock.tryCause(machines.drive(step.machine()), step.harm(), candidates, random);
    injury = step + ", " + block.map(DamagedBlock::toString).orElse("which found no such file");
    say(injury);
    return block;
  }

  /** Makes the process read its files. A command that meets the damage may fail. */
  private void provoke(DamageStep step, DamagedBlock block, Path data) throws Exception {
    if (step.target().isOfMaster()) {
      Path backup = cluster.top().resolve("backup");
      cluster.ask("metadata", "backup", backup.toString());
      TestCluster.removeTree(backup);
    } else {
      cluster.ask("scrub", step.role());
    }
    awaitHealth();
    if (step.target().hasUsersBytes() || block.nameIn(data).isEmpty()) {
      return;
    }
    if (step.target() == DamageTarget.MASTER_TABLE || step.target() == DamageTarget.CHECKPOINT) {
      // Without this file, the master's next check of its state is due at once, not in 12 hours.
      Path place = data.resolve("state/scrubbed");
      cluster.stop(step.role());
      Files.deleteIfExists(place);
      machines.start(List.of(step.role()));
      Await.until(
          "the master has checked its state",
          () ->
              block.nameIn(data).isEmpty()
                  || new String(DamagedBlock.contentOf(place), UTF_8).endsWith("done"));
    } else if (step.crash() == Crash.NONE && step.target() != DamageTarget.DAEMON_TABLE) {
      // Logs and small files are read only at a start.
      cluster.stop(step.role());
      machines.start(List.of(step.role()));
    }
    Await.until("the damaged table file is given up", () -> !block.isInLiveTable());
    awaitHealth();
  }

  private void checkCopies(DamageStep step) throws Exception {
    Await.until("all files are read on the second mount", () -> load.readAll(1));
    cluster.awaitRest();
    if (!step.target().isOfMaster()) {
      // Under load, a scrub cannot judge the blocks that are being written.
      succeeds("scrub", step.role());
      Said again = succeeds("scrub", step.role(), "--output=json");
      assertThat(again.json().findValues("wrong"))
          .as("wrong blocks after a scrub")
          .extracting(JsonNode::asLong)
          .containsOnly(0L);
    }
    Said check = succeeds("volume", "check", VOLUME, "--output=json");
    assertThat(check.json().findValues("members"))
        .extracting(JsonNode::size)
        .containsOnly(DriveCluster.ALL.size());
  }

  private void replaceSnapshot() throws Exception {
    awaitHealth();
    hold();
    succeeds("snapshot", "create", VOLUME, "step-" + steps);
    load.snapshotMade("step-" + steps);
    if (steps > STEPS_PER_SNAPSHOT) {
      succeeds("snapshot", "delete", VOLUME, "step-" + (steps - STEPS_PER_SNAPSHOT));
    }
    load.letGo();
  }

  private void hold() {
    Await.until(
        "the load pauses",
        () -> {
          load.hold();
          return true;
        });
  }

  private void awaitHealth() throws IOException {
    Await.until("the cluster is healthy", () -> !load.status().broken() && machines.isHealthy());
    long goal = load.status().done() + 20;
    Await.until("the load goes on", () -> load.status().done() >= goal && machines.isHealthy());
  }

  private Said succeeds(String... words) {
    Said said = cluster.ask(words);
    assertThat(said.exitCode()).as("%s: %s%s", List.of(words), said.out(), said.err()).isZero();
    return said;
  }

  private static void say(String line) {
    System.out.printf("%tT %s%n", System.currentTimeMillis(), line);
  }
}
