package io.lockstep.system.faults;

import static io.lockstep.core.Need.CONTROL_GROUPS;
import static io.lockstep.core.Need.FUSE;
import static io.lockstep.core.Need.LOOP_DEVICES;
import static io.lockstep.core.Need.ROOT;
import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Needs;
import io.lockstep.core.Promises;
import io.lockstep.system.rig.FaultCluster;
import io.lockstep.system.rig.TestCluster;
import io.lockstep.system.rig.TestCluster.Said;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import tools.jackson.databind.JsonNode;

/**
 * Tests a cluster of real processes and mounts under faults. The checkers of the simulator judge
 * what the applications saw, and at the end all members must be in step.
 */
@Tag("long")
@Needs({ROOT, FUSE, LOOP_DEVICES, CONTROL_GROUPS})
class FaultRunIT {
  /** How often each fault happens; 0 = one fault of each group, for the gate. */
  private static final int ROUNDS = Integer.getInteger("faults.rounds", 0);

  /** If set, only these faults happen, in this order. For somebody who looks for a bug. */
  private static final String ONLY = System.getProperty("faults.only", "");

  private static final int POWER_CUTS = Integer.getInteger("faults.cuts", 3);

  private final long seed = Long.getLong("seed", 41);
  private TestCluster cluster;

  @Test
  void everyFaultIsSurvived() throws Exception {
    run(plan());
  }

  @Test
  @Tag("soak")
  void onePowerCutAfterAnotherLosesNothingThatWasSynced() throws Exception {
    run(FaultPlan.of(seed, Collections.nCopies(POWER_CUTS, Fault.POWER_CUT)));
  }

  private void run(FaultPlan plan) throws Exception {
    System.out.println("faults with seed " + seed + ": " + plan.steps());
    try (FaultCluster faults = FaultCluster.start()) {
      try {
        survives(faults, plan);
      } catch (Exception | Error e) {
        // This prints the logs. They go with the cluster, before a test watcher hears of the
        // failure.
        faults.cluster().fail();
        throw e;
      }
    }
  }

  private void survives(FaultCluster faults, FaultPlan plan) throws Exception {
    cluster = faults.cluster();
    try (LoadProcess load = LoadProcess.start(faults, seed)) {
      FaultRun run = new FaultRun(faults, load);
      run.run(plan);
      load.end();
      for (int mount = 0; mount < FaultCluster.MOUNTS; mount++) {
        assertThat(load.readAll(mount)).as("all can be read on mount " + mount).isTrue();
      }
      converges();
      List<String> verdict = load.judge();
      System.out.println(verdict.get(0));
      assertThat(verdict.subList(1, verdict.size())).as("seed " + seed).isEmpty();
      load.plant();
      String planted = String.join("\n", load.judge());
      assertThat(planted)
          .contains("planted reader", "planted owner", "planted session", "token 1.0")
          .contains("planted opener", "planted mixer");
      tookTheUsersPath();
      // Last, so that a slow run still tells whether anything was lost.
      Promises.within(
          "the longest operation around a loss of the leader",
          LeaderLosses.STALL_MS,
          run.longestStallMs());
    }
  }

  private void tookTheUsersPath() throws Exception {
    for (String daemon : FaultCluster.DAEMONS) {
      UsersPath.demandsTls(cluster, daemon);
    }
    UsersPath.hasUsedAllEventLoops(cluster);
  }

  private FaultPlan plan() {
    if (!ONLY.isEmpty()) {
      return FaultPlan.of(seed, Arrays.stream(ONLY.split(",")).map(Fault::valueOf).toList());
    }
    return ROUNDS == 0 ? FaultPlan.quick(seed) : FaultPlan.rounds(seed, ROUNDS);
  }

  private void converges() throws Exception {
    long ms;
    try {
      ms = cluster.awaitRest();
    } catch (AssertionError e) {
      System.out.println(cluster.ask("heal", "status").out());
      System.out.println(cluster.ask("heal", "list", FaultCluster.VOLUME).out());
      System.out.println(cluster.ask("lock", "dump").out());
      throw e;
    }
    System.out.println("no mark is left after " + ms + " ms");
    Said check = cluster.ask("volume", "check", FaultCluster.VOLUME, "--output=json");
    assertThat(check.exitCode()).as(check.out() + check.err()).isZero();
    assertThat(check.json().get(0).path("members")).hasSize(FaultCluster.STORAGES);
    for (JsonNode row : cluster.members()) {
      assertThat(row.path("mode").asString()).isEqualTo("RW");
    }
  }
}
