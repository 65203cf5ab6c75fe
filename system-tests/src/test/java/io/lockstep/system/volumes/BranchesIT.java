package io.lockstep.system.volumes;

import static io.lockstep.core.Need.FUSE;
import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Await;
import io.lockstep.core.DurableFiles;
import io.lockstep.core.Needs;
import io.lockstep.system.rig.ClusterCase;
import io.lockstep.system.rig.TestCluster;
import io.lockstep.system.rig.TestCluster.Said;
import io.lockstep.system.rig.Threads;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.ObjectMapper;

/**
 * Longhorn's test of snapshots and rebuilds in many threads, for files (E-A6). Each thread has a
 * volume, and all share the storage daemons, whose replica check runs all the time on a slow disk.
 * The threads make four branches of snapshots, and go on working while both of their replicas are
 * lost and rebuilt, one after the other. Then each branch must still be what it was.
 */
@Tag("soak")
@Timeout(value = 60, unit = TimeUnit.MINUTES)
@Needs(FUSE)
class BranchesIT extends ClusterCase {
  private static final int THREADS = Integer.getInteger("branches.threads", 8);
  private static final Duration STEP_TIME = Duration.ofMinutes(15);

  /** What each thread does with its volume. */
  private interface Step {
    void run(BranchingVolume volume) throws Exception;
  }

  private final List<BranchingVolume> volumes = new ArrayList<>();
  private final long beganNs = System.nanoTime();

  @Test
  void everyBranchOutlivesAllItsFirstReplicas() throws Exception {
    cluster = TestCluster.empty("branches");
    cluster.startMaster();
    cluster.ready(TestCluster.MASTER);
    startStorage(1);
    startStorage(2);
    for (int i = 0; i < THREADS; i++) {
      volumes.add(new BranchingVolume(cluster, "v" + i));
    }
    inAll("four branches", BranchesIT::branch);
    whileWorking("a daemon is killed and heals", () -> restart(2));
    whileWorking("the first daemon is lost and rebuilt", () -> rebuild(1, 3));
    whileWorking("the second daemon is lost and rebuilt", () -> rebuild(2, 4));
    inAll(
        "each branch is read back",
        volume -> {
          for (String leaf : List.of("s23", "s32", "s42", "s15")) {
            volume.revert(leaf);
          }
          volume.assertEveryReplicaHasTheModel();
        });
    assertHasExactlyItsReplicas(3);
    assertHasExactlyItsReplicas(4);
  }

  /** The names are those of Longhorn's test: the branch, then the place in it. */
  private static void branch(BranchingVolume volume) throws Exception {
    volume.grow("s11", "s12", "s13", "s14", "s15");
    volume.assertDuplicateIsRefused("s13");
    volume.change();
    volume.assertEveryReplicaHasTheModel();
    volume.revert("s13");
    volume.grow("s21", "s22", "s23");
    // Longhorn refuses to delete s13, where two branches part. Here any snapshot can go.
    volume.delete("s21", "s22", "s12", "s14", "s13");
    volume.assertEveryReplicaHasTheModel();
    volume.revert("s11");
    volume.grow("s31", "s32");
    volume.delete("s31");
    volume.revert("s11");
    volume.grow("s41", "s42");
    volume.revert("s15");
    volume.assertEveryReplicaHasTheModel();
  }

  private void inAll(String what, Step step) {
    start(step).join(STEP_TIME);
    long seconds = TimeUnit.NANOSECONDS.toSeconds(System.nanoTime() - beganNs);
    System.out.println(what + ": done after " + seconds + " s");
  }

  private Threads start(Step step) {
    Threads threads = new Threads();
    for (BranchingVolume volume : volumes) {
      threads.start("volume-" + volumes.indexOf(volume), () -> step.run(volume));
    }
    return threads;
  }

  /** Each thread writes, and makes and deletes a snapshot, while the fault begins. */
  private void whileWorking(String what, Threads.Work fault) throws Exception {
    CompletableFuture<Void> writing = new CompletableFuture<>();
    Threads threads =
        start(volume -> {
          volume.grow("before");
          writing.complete(null);
          volume.grow("meanwhile");
          volume.delete("before");
          volume.change();
        });
    Await.until("a thread writes", STEP_TIME, () -> writing.isDone() || threads.hasFailed());
    fault.run();
    threads.join(STEP_TIME);
    cluster.awaitInStep(STEP_TIME);
    inAll(
        what,
        volume -> {
          volume.assertEveryReplicaHasTheModel();
          volume.delete("meanwhile");
        });
  }

  private static void restart(int storage) throws Exception {
    cluster.kill(TestCluster.storage(storage));
    startStorage(storage);
  }

  private static void rebuild(int lost, int successor) throws Exception {
    assertNothingWasCondemned(lost);
    cluster.kill(TestCluster.storage(lost));
    TestCluster.removeTree(data(lost));
    startStorage(successor);
    Said said =
        cluster.ask(
            "storage", "replace", TestCluster.storage(lost), TestCluster.storage(successor));
    assertThat(said.exitCode()).as(said.err()).isZero();
  }

  private static void startStorage(int number) throws Exception {
    cluster.startWatchedStorage(number, report(number));
    cluster.ready(TestCluster.storage(number));
  }

  private static Path report(int storage) {
    return cluster.top().resolve("checks-" + storage);
  }

  private static Path data(int storage) {
    return cluster.directory().data(TestCluster.storage(storage));
  }

  /** Each volume has a member on this daemon, and the daemon has no other replica. */
  private static void assertHasExactlyItsReplicas(int storage) throws Exception {
    Set<Long> placed = new TreeSet<>();
    for (JsonNode member : cluster.members()) {
      if (member.path("name").asString().equals(TestCluster.storage(storage))) {
        placed.add(member.path("set").asLong());
      }
    }
    assertThat(DurableFiles.list(data(storage).resolve("replicas")))
        .map(directory -> Long.parseUnsignedLong(directory.getFileName().toString(), 16))
        .hasSize(THREADS)
        .containsExactlyInAnyOrderElementsOf(placed);
    assertNothingWasCondemned(storage);
  }

  private static void assertNothingWasCondemned(int storage) throws Exception {
    JsonNode checks = new ObjectMapper().readTree(Files.readString(report(storage)));
    System.out.println("the replica check of " + TestCluster.storage(storage) + ": " + checks);
    assertThat(checks.path("checks").asLong()).isPositive();
    assertThat(data(storage).resolve("quarantine")).isEmptyDirectory();
  }
}
