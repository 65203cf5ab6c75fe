package io.lockstep.system.mounts;

import static io.lockstep.core.Need.FUSE;
import static io.lockstep.core.Need.ROOT;
import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Await;
import io.lockstep.core.Needs;
import io.lockstep.fs.fuse.Liveness;
import io.lockstep.system.rig.ClusterCase;
import io.lockstep.system.rig.HandoverMount;
import io.lockstep.system.rig.TestCluster;
import io.lockstep.system.rig.TestCluster.Said;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.Timeout;

/**
 * Runs the watcher of {@code system-tests/src/test/watcher} through handovers, on a mount that
 * writes behind and one that does not (P17). The last test ends the first mount. Outside the soak,
 * HandoverHuntTest checks the answers around handovers.
 */
@Tag("long")
@Timeout(value = 30, unit = TimeUnit.MINUTES)
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
@Needs({ROOT, FUSE})
class HandoverBehindIT extends ClusterCase {
  private static final int ROUNDS = Integer.getInteger("handover.rounds", 1);
  private static final long SEED =
      Long.getLong("seed", (Long.getLong("chance", 1) - 1) * 100_000 + 1);
  private static final String BEHIND = "mount-behind";
  private static final String STORAGE = TestCluster.storage(1);

  private static HandoverMount behind;
  private static HandoverMount strict;

  private interface Faults {
    void run() throws Exception;
  }

  @BeforeAll
  static void start() throws Exception {
    start("handover-behind", Integer.getInteger("handover.replicas", 1));
    behind = new HandoverMount(cluster, BEHIND, "handover,names=behind");
  }

  @Test
  @Tag("soak")
  @Order(1)
  void upgradesGiveNoWrongAnswer() throws Exception {
    watchThrough(() -> {
      behind.upgrade(() -> () -> true);
      strict.upgrade(() -> () -> true);
    });
  }

  @Test
  @Tag("soak")
  @Order(2)
  void crashOfAMountThatLooksGivesNoWrongAnswer() throws Exception {
    watchThrough(
        () -> {
          strict.kill();
          strict.awaitSuccessor();
          // The keeper counts crashes anew.
          strict.upgrade(() -> () -> true);
        },
        "--b-only-looks");
  }

  /** The watcher is at work before the first fault, and begins new programs until the last. */
  private static void watchThrough(Faults faults, String... options) throws Exception {
    if (strict == null) {
      strict = new HandoverMount(cluster, "mount-strict", "handover");
    }
    Path local = Files.createTempDirectory(cluster.top(), "watched");
    Path running = local.resolve("running");
    List<String> command = new ArrayList<>(List.of("python3", "-B"));
    List.of(
            TestCluster.launcher().resolveSibling("system-tests/src/test/watcher"),
            local,
            behind.point(),
            strict.point())
        .forEach(path -> command.add(path.toString()));
    command.addAll(
        List.of("--seed=" + SEED, "--jobs=2", "--shrink=0", "--seconds=1500", "--flag=" + running));
    command.addAll(List.of(options));
    FutureTask<Said> watcher =
        new FutureTask<>(() -> TestCluster.runProgram(Map.of(), command, Duration.ofMinutes(28)));
    new Thread(watcher, "watcher").start();
    try {
      Await.until(
          "the watcher judges",
          Duration.ofMinutes(5),
          () -> Files.exists(running) || watcher.isDone());
      for (int round = 0; round < ROUNDS && !watcher.isDone(); round++) {
        faults.run();
      }
    } finally {
      Files.deleteIfExists(running);
    }
    Said said = watcher.get();
    System.out.println(said.out());
    assertThat(said.exitCode()).as(said.out() + said.err()).isZero();
  }

  @Test
  @Order(3)
  void crashEndsTheMountOnlyWithUnsentChanges() throws Exception {
    behind.upgrade(() -> () -> true);
    behind.kill();
    behind.awaitSuccessor();

    // The mount keeps the time until the frozen member has the bytes before it.
    String script =
        """
        import os, signal, sys
        fd = os.open(sys.argv[1], os.O_RDWR | os.O_CREAT)
        os.write(fd, b"safe")
        os.fsync(fd)
        os.kill(int(sys.argv[2]), signal.SIGSTOP)
        os.write(fd, b"doubtful")
        os.utime(fd, (1, 1))
        os.kill(int(sys.argv[3]), signal.SIGKILL)
        os.kill(int(sys.argv[2]), signal.SIGCONT)
        """;
    TestCluster.shell(
        "python3 -c \"$@\"",
        script,
        behind.point().resolve("held"),
        cluster.process(STORAGE).pid(),
        cluster.process(BEHIND).pid());
    behind.awaitEnd();
    assertThat(Liveness.of(behind.point())).isEqualTo(Liveness.DEAD);
    assertThat(cluster.directory().logFile(BEHIND)).content().contains("died with unsent changes");
  }
}
