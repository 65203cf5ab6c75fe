package io.lockstep.system.masters;

import static io.lockstep.core.Need.FUSE;
import static io.lockstep.core.Need.ROOT;
import static io.lockstep.core.Need.WRITABLE_SYS;
import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Await;
import io.lockstep.core.Needs;
import io.lockstep.system.rig.ClusterCase;
import io.lockstep.system.rig.TestCluster;
import io.lockstep.tools.records.ProcessIdentity;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.PrintWriter;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * Measures what a client that floods with half a core costs a mount. Times with and without the
 * flood are taken in turns. Other work on the machine blurs them, so the gate has only the rules:
 * FairPoolTest, GroupCommitTest and LoadTest.
 */
@Tag("soak")
@Timeout(Await.TEST_SECONDS)
@Needs({ROOT, FUSE, WRITABLE_SYS})
class FloodIT extends ClusterCase {
  private static final int TURNS = 3;
  private static final long TURN_NS = TimeUnit.SECONDS.toNanos(3);

  private static Path work;
  private static PrintWriter orders;
  private static BufferedReader answers;

  @BeforeAll
  static void start() throws Exception {
    start("flood", 3);
    Path mount = cluster.mount(TestCluster.MOUNT, VOLUME);
    work = Files.createDirectory(mount.resolve("work"));
    Path flooded = Files.createDirectory(mount.resolve("flooded"));
    for (int i = 0; i < 100; i++) {
      Files.write(flooded.resolve("file-" + i), new byte[Flood.READ_BYTES]);
    }
    List<String> command = new ArrayList<>(TestCluster.java(Flood.class));
    command.add(cluster.directory().masterAddress());
    command.add(cluster.directory().secretFile().toString());
    command.add(Files.getAttribute(flooded, "unix:ino").toString());
    command.add(Files.getAttribute(flooded.resolve("file-0"), "unix:ino").toString());
    Process flood =
        new ProcessBuilder(command).redirectError(ProcessBuilder.Redirect.INHERIT).start();
    cluster.directory().records().started("flood", ProcessIdentity.of(flood.pid()).orElseThrow());
    holdToHalfACore(flood);
    orders = new PrintWriter(flood.outputWriter(), true);
    answers = flood.inputReader();
  }

  /** Uses version 1 or 2 of control groups, whichever has the processor. */
  private static void holdToHalfACore(Process process) throws IOException {
    Path first = Path.of("/sys/fs/cgroup/cpu");
    boolean isFirst = Files.exists(first.resolve("cpu.cfs_quota_us"));
    Path group = (isFirst ? first : first.getParent()).resolve("lockstep-flood-" + process.pid());
    cluster.directory().records().grouping(group);
    Files.createDirectory(group);
    cluster.closes(() -> {
      Await.exit(process);
      Files.delete(group);
    });
    // Microseconds of each 100,000.
    Files.writeString(group.resolve(isFirst ? "cpu.cfs_quota_us" : "cpu.max"), "50000");
    Files.writeString(group.resolve("cgroup.procs"), Long.toString(process.pid()));
  }

  @ParameterizedTest
  @EnumSource
  void floodLeavesThe99thPercentileWithinThreeTimes(Flood.Kind kind) throws Exception {
    // The first turn warms all processes up.
    workDuring(kind, new ArrayList<>());
    List<Long> quietNs = new ArrayList<>();
    List<Long> floodedNs = new ArrayList<>();
    long served = 0;
    for (int turn = 0; turn < TURNS; turn++) {
      work(quietNs);
      served += workDuring(kind, floodedNs);
    }
    System.out.printf(
        "flood of %d %s: median %.1f -> %.1f ms, 99th percentile %.1f -> %.1f ms%n",
        served,
        kind,
        percentileMs(quietNs, 50),
        percentileMs(floodedNs, 50),
        percentileMs(quietNs, 99),
        percentileMs(floodedNs, 99));
    assertThat(served).as("the flood was served").isGreaterThan(10L * floodedNs.size());
    assertThat(percentileMs(floodedNs, 99)).isLessThan(3 * percentileMs(quietNs, 99));
  }

  /** Returns how many requests of the flood were served. */
  private static long workDuring(Flood.Kind kind, List<Long> timesNs) throws IOException {
    orders.println(kind);
    assertThat(answers.readLine()).isEqualTo("flooding");
    work(timesNs);
    orders.println();
    return Long.parseLong(answers.readLine());
  }

  /** Each piece of work needs the master's log, a query, and every storage daemon. */
  private static void work(List<Long> timesNs) throws IOException {
    long endNs = System.nanoTime() + TURN_NS;
    for (long startNs = System.nanoTime(); startNs - endNs < 0; startNs = System.nanoTime()) {
      Path file = work.resolve("file-" + startNs);
      Files.write(file, new byte[4096], StandardOpenOption.CREATE_NEW, StandardOpenOption.SYNC);
      assertThat(Files.readAttributes(file, "user:*")).isEmpty();
      timesNs.add(System.nanoTime() - startNs);
    }
  }

  private static double percentileMs(List<Long> timesNs, int percent) {
    Collections.sort(timesNs);
    return timesNs.get(timesNs.size() * percent / 100) / 1e6;
  }
}
