package io.lockstep.system.machines;

import static io.lockstep.core.Need.FUSE;
import static io.lockstep.core.Need.ROOT;
import static io.lockstep.system.machines.SteadyWork.failed;
import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Needs;
import io.lockstep.core.Promises;
import io.lockstep.system.rig.Machines;
import io.lockstep.system.rig.Operator;
import io.lockstep.tools.cluster.ClusterDirectory;
import io.lockstep.tools.records.MountRecord;
import io.lockstep.tools.records.ProcessIdentity;
import io.lockstep.tools.records.ReadyFile;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.assertj.core.api.SoftAssertions;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import tools.jackson.databind.JsonNode;

/**
 * Real programs on a cluster of three machines only pause during an outage (P32, P33). The programs
 * are those of {@code steady-work.py}. Outages of one machine hit the first.
 */
@Tag("soak")
@Timeout(value = 45, unit = TimeUnit.MINUTES)
@Needs({ROOT, FUSE})
class OutageTrialIT {
  private enum Outage {
    FOLLOWER_CUT,
    LEADER_CUT,
    NETWORK,
    MASTERS,
    DAEMONS,
    MOUNT
  }

  private static final int SECONDS = Integer.getInteger("outage.seconds", 15);

  /** All programs work again within 5 s. */
  private static final long RETURN_MS = 5_000;

  private static final List<Integer> THREE = List.of(1, 2, 3);
  private static final String ALL_PROGRAMS = "postgres sqlite qemu tar log lock";

  private static Machines machines;

  @BeforeAll
  static void start() throws Exception {
    machines = new Machines("trial", 3);
    String join = on(1).types("lockstep cluster init --listen " + Machines.address(1)).out();
    on(2).types(join);
    on(3).types(join);
    // PostgreSQL does not run as root.
    on(1).types("chmod o+x ~/.. && lockstep volume set demo --segment-size 1MiB");
    for (int machine : List.of(1, 2)) {
      machines.succeed(machine, "mount", "demo", machines.home(machine, "demo").toString());
    }
  }

  @AfterAll
  static void stop() throws Exception {
    machines.close();
  }

  @Test
  void programsOnlyPause() throws Exception {
    String kinds = System.getProperty("outage.kinds");
    List<Outage> outages =
        kinds == null
            ? List.of(Outage.values())
            : Stream.of(kinds.split(",")).map(Outage::valueOf).toList();
    SoftAssertions softly = new SoftAssertions();
    SteadyWork first = SteadyWork.start(machines, "first", 1, 0.5, ALL_PROGRAMS);
    SteadyWork second = SteadyWork.start(machines, "second", 2, 3, "sqlite tar lock");
    int locksLost = 0;
    for (Outage outage : outages) {
      prepare(outage);
      for (SteadyWork work : List.of(first, second)) {
        softly.assertThat(failed(work.step())).as("before %s", outage).isEmpty();
      }
      AutoCloseable end = begin(outage);
      TimeUnit.SECONDS.sleep(SECONDS);
      end.close();
      long endNs = System.nanoTime();
      second.beginStep();
      List<JsonNode> reports = List.of(first.step(), second.report());
      long ms = TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - endNs);
      System.out.printf(
          "%s for %d s: all worked again after %d ms: %s%n", outage, SECONDS, ms, reports);
      List<String> failed = reports.stream().flatMap(report -> failed(report).stream()).toList();
      locksLost += failed.stream().anyMatch(name -> name.matches("(lock|sqlite|qemu)-.*")) ? 1 : 0;
      softly.assertThat(failed).as("%s", outage).isEmpty();
      softly.check(() -> Promises.within("the return after " + outage, RETURN_MS, ms));
      softly
          .assertThat(reports.get(0).at("/longest/postgres").asDouble())
          .as("INCONCLUSIVE: %s has held nothing up", outage)
          .isGreaterThan(SECONDS / 2.0);
    }
    System.out.printf(
        "a program lost its lock or failed under it in %d of %d outages%n",
        locksLost, outages.size());
    softly.assertThat(failed(first.check())).isEmpty();
    softly.assertThat(failed(second.check())).isEmpty();
    softly.assertAll();
    provesEqual();
  }

  /** The lock may have guarded any unsent work, so other programs may fail, too. */
  @Test
  void anotherMountTakesALockAndChangesAFile() throws Exception {
    SteadyWork work = SteadyWork.start(machines, "contested", 1, 0.5, ALL_PROGRAMS);
    prepare(Outage.FOLLOWER_CUT);
    assertThat(failed(work.step())).isEmpty();
    AutoCloseable end = begin(Outage.FOLLOWER_CUT);
    try (end) {
      // It waits 10 s for the session, and 4 s for the storage daemon of that machine; plus 5 s.
      on(2)
          .types(
              "cd ~/demo/contested && timeout 19 flock lock-0/file true && echo newer >log-0/file");
      TimeUnit.SECONDS.sleep(SECONDS - 14L);
    }
    JsonNode report = work.step();
    System.out.println("after a conflict: " + report);
    JsonNode checked = work.check();
    for (String program : List.of("lock-0", "log-0")) {
      assertThat(report.path("errors").path(program).asString())
          .as(program)
          .contains("Input/output error");
    }
    assertThat(failed(checked))
        .as("only unsynced work is lost")
        .isSubsetOf("lock-0", "log-0", "tar-0");
    for (int machine : List.of(1, 2)) {
      assertThat(machines.home(machine, "demo").resolve("contested/log-0/file"))
          .hasContent("newer");
    }
    provesEqual();
  }

  private static void prepare(Outage outage) throws Exception {
    machines.awaitHealed(2);
    String leader = Machines.address(outage == Outage.LEADER_CUT ? 1 : 3);
    if ((outage == Outage.LEADER_CUT || outage == Outage.FOLLOWER_CUT)
        && !on(2).leader().equals(leader)) {
      on(2).types("lockstep master transfer " + leader);
    }
  }

  /** The outage lasts until the result is closed. */
  private static AutoCloseable begin(Outage outage) throws Exception {
    return switch (outage) {
      case FOLLOWER_CUT, LEADER_CUT -> cut(List.of(1));
      case NETWORK -> cut(THREE);
      case MASTERS -> stopAll(ClusterDirectory.MASTER);
      case DAEMONS -> stopAll(ClusterDirectory.STORAGE);
      case MOUNT -> {
        ProcessIdentity mount = MountRecord.live(machines.home(1, ".lockstep")).get(0).process();
        on(1).types("kill -STOP " + mount.pid());
        yield mount::resume;
      }
    };
  }

  private static AutoCloseable cut(List<Integer> some) throws IOException {
    for (int machine : some) {
      machines.cut(machine);
    }
    return machines::mend;
  }

  private static AutoCloseable stopAll(String role) throws IOException {
    List<Callable<String>> starts = new ArrayList<>();
    for (int machine : THREE) {
      ClusterDirectory directory =
          new ClusterDirectory(machines.home(machine, ".lockstep/machine"));
      ReadyFile.readLive(directory.readyFile(role)).orElseThrow().process().terminate();
      // On a busy machine, its last look at the processes may time out. The programs are the judge.
      starts.add(() -> machines.lockstep(machine, "cluster", "start").err());
    }
    return () -> {
      // The start of a master waits for a majority.
      ExecutorService terminals = Executors.newCachedThreadPool();
      try {
        for (Future<String> start : terminals.invokeAll(starts)) {
          System.out.print(start.get());
        }
      } finally {
        terminals.shutdown();
      }
    };
  }

  private static void provesEqual() throws Exception {
    machines.awaitHealed(2);
    assertThat(machines.succeed(2, "volume", "check", "demo")).contains("EQUAL");
  }

  private static Operator on(int machine) throws IOException {
    return machines.operator(machine);
  }
}
