package io.lockstep.system.machines;

import static io.lockstep.core.Need.FUSE;
import static io.lockstep.core.Need.LOOP_DEVICES;
import static io.lockstep.core.Need.ROOT;
import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Await;
import io.lockstep.core.Needs;
import io.lockstep.core.Promises;
import io.lockstep.system.rig.DiskFaults;
import io.lockstep.system.rig.Machines;
import io.lockstep.system.rig.Operator;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import tools.jackson.databind.JsonNode;

/**
 * PostgreSQL, a log and a lock on the first of three machines get no error while a machine is sick,
 * or stops as planned.
 */
@Tag("soak")
@Timeout(Await.TEST_SECONDS)
@Needs({ROOT, FUSE, LOOP_DEVICES})
class SickMachineIT {
  private static final List<Integer> THREE = List.of(1, 2, 3);

  /** The manual names about 1 s. */
  private static final long PAUSE_MS = 1_000;

  private static Machines machines;
  private static DiskFaults faults;
  private static Path tmp;
  private static SteadyWork work;

  @BeforeAll
  static void start() throws Exception {
    machines = new Machines("sick", 3);
    faults = DiskFaults.build(machines.home(1, "faults"));
    tmp = machines.usePrivateTmp();
    for (int machine : THREE) {
      // Without segmentation in software, a veth would pass large frames whatever its limit.
      on(machine).types("PATH=$PATH:/usr/sbin; ip link set eth0 mtu 9000 gso_max_segs 1");
      machines.limitFrames(machine, 9000);
    }
    String join =
        on(1).types(faulty("lockstep cluster init --listen " + Machines.address(1))).out();
    on(2).types(faulty(join));
    on(3).types(faulty(join));
    // PostgreSQL does not run as root.
    on(1).types("chmod o+x ~/..");
    for (int machine : List.of(1, 2)) {
      machines.succeed(machine, "mount", "demo", machines.home(machine, "demo").toString());
    }
    work = SteadyWork.start(machines, "work", 1, 0.1, "postgres log lock");
  }

  @AfterAll
  static void check() throws Exception {
    try (Machines all = machines) {
      assertThat(SteadyWork.failed(work.check())).isEmpty();
      all.awaitHealed(2);
      assertThat(all.succeed(2, "volume", "check", "demo")).contains("EQUAL");
    }
  }

  @BeforeEach
  void recover() throws Exception {
    machines.awaitHealed(2);
    longestStep("the recovery");
  }

  @Test
  void slowDiskIsNamed() throws Exception {
    faults.delaySyncs(500, machines.home(3, ".lockstep/machine/storage"));
    try {
      on(1).finds(Machines.address(3) + " is slow", " ms", "");
      longestStep("a slow disk");
    } finally {
      assertThat(faults.end()).isPositive();
    }
  }

  @Test
  void slowLeaderPassesTheLeadOn() throws Exception {
    lead(3);
    faults.delaySyncs(500, machines.home(3, ".lockstep/machine/master"));
    try {
      Await.untilAsserted(() -> assertThat(masterLog(3)).contains("because its disk is slow"));
      assertThat(on(1).leader()).isNotEqualTo(Machines.address(3));
      longestStep("a slow leader");
    } finally {
      assertThat(faults.end()).isPositive();
    }
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 3})
  void portLosesJumboFrames(int leader) throws Exception {
    lead(leader);
    machines.limitFrames(3, 1500);
    try {
      on(1).types("timeout 45 dd if=/dev/urandom of=~/demo/large bs=1M count=1 conv=fsync");
      TimeUnit.SECONDS.sleep(15);
      long pauseMs = Math.round(1000 * longestStep("lost frames, leader " + leader));
      assertThat(pauseMs).isGreaterThanOrEqualTo(1_000);
      Promises.below("the pause during lost frames", 45_000, pauseMs);
    } finally {
      machines.limitFrames(3, 9000);
    }
  }

  @Test
  void diskOfTmpAndOfTheLogsIsFrozen() throws Exception {
    lead(1);
    on(3)
        .types(
            "lockstep cluster stop && mkdir /tmp/log && mount --bind /tmp/log ~/.lockstep/machine/log");
    on(3).types(faulty("lockstep cluster start"));
    recover();

    String freeze = "PATH=$PATH:/usr/sbin; fsfreeze ";
    on(1).types(freeze + "--freeze " + tmp);
    try {
      // A new leader logs that, and a stream makes each process collect garbage.
      lead(3);
      on(1)
          .types(
              "timeout 15 dd if=/dev/zero of=~/demo/stream bs=4k count=2000 oflag=direct; sleep 20");
      assertThat(on(1).leader()).isEqualTo(Machines.address(3));
    } finally {
      on(1).types(freeze + "--unfreeze " + tmp);
    }
    assertShortPause("a frozen /tmp");
  }

  @Test
  void eachLeaderRestartsInTurn() throws Exception {
    for (int machine : THREE) {
      lead(machine);
      longestStep("a transfer");
      int logged = masterLog(machine).length();
      on(machine).types(faulty("lockstep cluster restart"));
      machines.awaitHealed(2);
      assertShortPause("the restart of " + machine);
      assertThat(masterLog(machine).substring(logged))
          .contains("passed the lead on, because it stops");
    }
  }

  @Test
  void leaderIsShutDown() throws Exception {
    lead(3);
    longestStep("a transfer");
    on(3).types("lockstep cluster stop");
    machines.cut(3);
    try {
      TimeUnit.SECONDS.sleep(5);
      assertShortPause("a shutdown");
    } finally {
      machines.mend();
      on(3).types(faulty("lockstep cluster start"));
    }
  }

  /** In seconds, since the last call. No program may have failed. */
  private static double longestStep(String during) throws IOException {
    JsonNode report = work.step();
    System.out.println("during " + during + ": " + report);
    assertThat(SteadyWork.failed(report)).as(during).isEmpty();
    return report.path("longest").valueStream().mapToDouble(JsonNode::asDouble).max().orElseThrow();
  }

  private static void assertShortPause(String during) throws IOException {
    Promises.within("the pause during " + during, PAUSE_MS, Math.round(1000 * longestStep(during)));
  }

  private static void lead(int machine) throws Exception {
    on(2).types("lockstep master transfer " + Machines.address(machine));
  }

  private static String masterLog(int machine) throws Exception {
    return on(machine).types("cat ~/.lockstep/machine/log/master.log").out();
  }

  private static String faulty(String line) {
    return "DISK_FAULTS=" + faults.control() + " LD_PRELOAD=" + faults.shim() + " " + line;
  }

  private static Operator on(int machine) throws IOException {
    return machines.operator(machine);
  }
}
