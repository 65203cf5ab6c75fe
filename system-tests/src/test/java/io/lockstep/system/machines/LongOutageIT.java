package io.lockstep.system.machines;

import static io.lockstep.core.Need.FUSE;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.lockstep.core.Await;
import io.lockstep.core.Needs;
import io.lockstep.core.Promises;
import io.lockstep.fs.fuse.Liveness;
import io.lockstep.fs.fuse.Posix;
import io.lockstep.system.rig.ClusterCase;
import io.lockstep.system.rig.HandoverMount;
import io.lockstep.system.rig.TestCluster;
import io.lockstep.tools.mounts.MountPoint;
import io.lockstep.tools.records.ProcessIdentity;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Outages that are longer than a session, and than every deadline of a mount and of its keeper
 * (I10).
 */
@Tag("soak")
@Timeout(Await.TEST_SECONDS)
@Needs(FUSE)
class LongOutageIT extends ClusterCase {
  private static final int LOCK_EX = 2;

  /** More calls than a mount has threads. */
  private static final String CROWD =
      """
      python3 -c 'import concurrent.futures as f, os
      fd = os.open("link", os.O_PATH | os.O_NOFOLLOW)
      print(flush=True); input()
      list(f.ThreadPoolExecutor(600).map(lambda _: os.readlink("", dir_fd=fd), range(600)))'
      """;

  @BeforeAll
  static void start() throws Exception {
    start("outage", 1);
  }

  /** Without its master, a session stays open. That of a suspended mount expires (P32, P33). */
  @ParameterizedTest
  @ValueSource(strings = {TestCluster.MASTER, TestCluster.MOUNT})
  void locksMappingsAndUnsentWorkOutlastASuspended(String role) throws Exception {
    Path here = mounted(TestCluster.MOUNT).resolve(role);
    Path there = mounted("mount-b").resolve(role);
    System.out.println(
        script(
            TestCluster.launcher().resolveSibling("system-tests/src/test/resources/programs"),
            "python3 outlasting.py %s %s %s %d"
                .formatted(here, there, role, cluster.process(role).pid())));
  }

  @Test
  void fenceStopsMappedStoresAndOutlastsTheCloseOfADuplicate() throws Exception {
    script(
        TestCluster.launcher().resolveSibling("system-tests/src/test/resources/programs"),
        "python3 fenced.py %s %s %d"
            .formatted(
                mounted(TestCluster.MOUNT),
                mounted("mount-b"),
                cluster.process(TestCluster.MOUNT).pid()));
  }

  @Test
  void fenceStopsEachSharerOfALockAndNoWaiter() throws Exception {
    script(
        TestCluster.launcher().resolveSibling("system-tests/src/test/resources/programs"),
        "python3 sharers.py %s %s %d"
            .formatted(
                mounted(TestCluster.MOUNT),
                mounted("mount-b"),
                cluster.process(TestCluster.MOUNT).pid()));
  }

  @Test
  void lateWorkSparesSeenNamesAndIsDatedByItsArrival() throws Exception {
    runBesideAReturningMount("late.py");
  }

  @Test
  void closedFilesGetTheirNamesOrLieInLostAndFound() throws Exception {
    runBesideAReturningMount("closed.py");
    assertThat(cluster.ask("events").out()).contains("/inbox/taken");
  }

  private void runBesideAReturningMount(String program) throws Exception {
    script(
        TestCluster.launcher().resolveSibling("system-tests/src/test/resources/programs"),
        "python3 %s %s %s %d %d"
            .formatted(
                program,
                mounted("mount-returning"),
                mounted("mount-b"),
                cluster.process("mount-returning").pid(),
                cluster.process(TestCluster.MASTER).pid()));
  }

  @Test
  void holderIsFencedIfTheSuccessorComesTooLate() throws Exception {
    HandoverMount kept = new HandoverMount(cluster, "mount-late", "handover");
    Path journal = Files.createFile(kept.point().resolve("journal"));
    Path database = Files.createFile(kept.point().resolve("database"));
    int holder = Posix.open(database.toString(), Posix.O_RDWR);
    assertThat(Posix.C.flock(holder, LOCK_EX)).isZero();
    ProcessIdentity keeper = cluster.process(kept.keeper());
    // Not through a child process, which would wait to close the descriptor.
    Posix.C.kill((int) keeper.pid(), Posix.SIGSTOP);
    kept.kill();
    TimeUnit.SECONDS.sleep(12);
    Posix.C.kill((int) keeper.pid(), Posix.SIGCONT);
    kept.awaitSuccessor();

    assertThatThrownBy(() -> Files.delete(journal)).hasMessageContaining("Input/output error");
    Posix.C.close(holder);
    Files.delete(journal);
  }

  @Test
  void callsWaitAndMountsCanStillEnd() throws Exception {
    Path hard = cluster.mount("mount-hard", VOLUME);
    Path soft = cluster.mount("mount-soft", VOLUME, "timeout=5s");
    Path stopped = cluster.mount("mount-stopped", VOLUME);
    Path forced = cluster.mount("mount-forced", VOLUME);
    HandoverMount kept = new HandoverMount(cluster, "mount-kept", "handover");
    script(hard, "echo text >file; ln -s file link; sync -d file");
    Process crowd = begin(hard, CROWD);
    assertThat(crowd.inputReader().readLine()).isEmpty();

    cluster.kill(TestCluster.MASTER);
    kept.kill();
    Process afterHandover = begin(kept.point(), "grep text file");
    List<Process> failing =
        List.of(begin(soft, "cat file"), begin(stopped, "cat file"), begin(forced, "cat file"));
    assertThat(afterHandover.waitFor(12, TimeUnit.SECONDS)).isFalse();
    assertThat(Liveness.of(stopped)).isEqualTo(Liveness.ANSWERS);
    long startNs = System.nanoTime();
    script(cluster.top(), "df " + stopped);
    Promises.within(
        "df answers", 2_000, TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - startNs));
    Process writer = begin(hard, "mkdir new && cp file new && sync -d new/file");
    crowd.getOutputStream().write('\n');
    crowd.getOutputStream().close();
    assertThat(writer.waitFor(62, TimeUnit.SECONDS)).isFalse();
    assertThat(crowd.isAlive()).isTrue();
    assertThat(failing).extracting(Process::isAlive).containsExactly(false, true, true);

    cluster.stop("mount-stopped");
    assertThat(new MountPoint(stopped).isThere()).isFalse();
    assertThat(
            TestCluster.run(Map.of(), List.of("umount", "--force", forced.toString())).exitCode())
        .isZero();
    for (Process program : failing) {
      Promises.within("a call fails", 2_000, Await.until("a call fails", () -> !program.isAlive()));
      assertThat(program.exitValue()).isNotZero();
    }

    cluster.startMaster();
    for (Process program : List.of(writer, crowd, afterHandover)) {
      assertThat(Await.exit(program)).isZero();
    }
    kept.awaitSuccessor();
    assertThat(soft.resolve("new/file")).hasContent("text");
    assertThat(Files.readString(cluster.directory().logFile("mount-hard")))
        .contains("waiting for the master since");
  }

  private static Process begin(Path directory, String line) throws IOException {
    return new ProcessBuilder("sh", "-c", "cd \"$0\" && " + line, directory.toString())
        .redirectError(ProcessBuilder.Redirect.INHERIT)
        .start();
  }
}
