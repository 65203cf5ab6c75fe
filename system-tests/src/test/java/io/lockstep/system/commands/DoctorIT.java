package io.lockstep.system.commands;

import static io.lockstep.core.Need.FUSE;
import static io.lockstep.core.Need.ROOT;
import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Await;
import io.lockstep.core.Needs;
import io.lockstep.system.rig.ClusterCase;
import io.lockstep.system.rig.SharedCluster;
import io.lockstep.system.rig.TestCluster;
import io.lockstep.system.rig.TestCluster.Said;
import java.io.File;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.channels.FileLock;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.function.Predicate;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.io.TempDir;
import tools.jackson.databind.JsonNode;

/**
 * Tests that {@code lockstep doctor} names faults of real processes, and the command that helps.
 * {@link DoctorCuresIT} has more faults, and follows the advice.
 */
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
@SharedCluster
@Order(SharedCluster.EARLY) // It expects a cluster in which nothing has gone wrong.
@Tag("long")
@Needs(FUSE)
class DoctorIT extends ClusterCase {
  /** Java needs these devices, and a mount needs /dev/fuse. */
  private static final String WITHOUT_FUSE =
      """
      mount -t tmpfs tmpfs /dev
      mknod -m 666 /dev/null c 1 3
      mknod -m 666 /dev/random c 1 8
      mknod -m 666 /dev/urandom c 1 9
      exec "$@"
      """;

  private static Path here;
  private static Path there;

  @BeforeAll
  static void start() throws Exception {
    here = mounted(TestCluster.MOUNT);
    there = mounted("mount-b");
  }

  /** Returns what is found about a process, program or file. */
  private static List<JsonNode> about(String what) throws Exception {
    Said said = cluster.ask("doctor", "--output=json");
    JsonNode found = said.json();
    assertThat(said.exitCode()).as(said.err()).isEqualTo(found.isEmpty() ? 0 : 1);
    return found
        .valueStream()
        .filter(each -> each.path("about").asString().startsWith(what))
        .toList();
  }

  /** Waits for a finding with this state, cause and next step. */
  private static void finds(String about, String state, String why, String next) {
    Predicate<JsonNode> expected =
        found ->
            found.path("state").asString().contains(state)
                && found.path("why").asString().contains(why)
                && found.path("next").asString().contains(next);
    Await.untilAsserted(
        String.join(", ", about, state, why, next),
        () -> assertThat(about(about)).anyMatch(expected));
  }

  private static void isWell(String about) {
    Await.until(about + " is well", () -> about(about).isEmpty());
  }

  private static String resume(String role) throws IOException {
    return "kill -CONT " + cluster.process(role).pid();
  }

  @Test
  void faultsAreNamedWithCauseAndNextStep() throws Exception {
    Await.until(
        "nothing is wrong", () -> cluster.lockstep("doctor").out().equals("nothing is wrong\n"));
    try (FileChannel holder = open(here);
        FileChannel waiter = open(there)) {
      FileLock held = holder.lock(0, 1, false);
      CompletableFuture<Void> locked = CompletableFuture.runAsync(() -> lock(waiter));
      storageDiesAndHangs();
      String me = "process " + ProcessHandle.current().pid();
      finds(me, "for a lock on /DoctorIT/locked in volume demo", me, "lock clear --client");
      held.release();
      locked.get();
    }
  }

  /** In the gate, {@link QuickstartIT} kills both, and reads what the status commands say. */
  @Test
  @Tag("soak")
  @Order(Integer.MAX_VALUE) // Another test begins with a cluster in which nothing is wrong.
  void faultsOfMasterAndMountAreNamed() throws Exception {
    masterHangsAndDies();
    mountDiesAndHangs();
  }

  private static FileChannel open(Path mount) throws IOException {
    return FileChannel.open(
        own(mount).resolve("locked"), StandardOpenOption.CREATE, StandardOpenOption.WRITE);
  }

  private static void lock(FileChannel file) {
    try {
      file.lock(0, 1, false).release();
    } catch (IOException e) {
      throw new AssertionError(e);
    }
  }

  private static void storageDiesAndHangs() throws Exception {
    String storage = TestCluster.storage(2);
    cluster.kill(storage);
    finds(storage, "is dead", "killed", "lockstep quickstart --dir " + cluster.top());
    Path data = cluster.directory().data(storage);
    Path aside = Files.move(data, data.resolveSibling("aside"));
    finds(storage, "is dead", data + " is gone", "lockstep quickstart --dir " + cluster.top());
    Files.move(aside, data);
    cluster.startStorage(2);
    cluster.ready(storage);
    isWell(storage);
    cluster.freeze(storage);
    finds(storage, "is not answering", "suspended", resume(storage));
    cluster.resume(storage);
    isWell(storage);
  }

  /** While the master hangs, a program waits, and its mount writes that into its log. */
  private static void masterHangsAndDies() throws Exception {
    String master = TestCluster.MASTER;
    File directory = own(here).resolve("new").toFile();
    cluster.freeze(master);
    CompletableFuture<Boolean> made = CompletableFuture.supplyAsync(() -> make(directory));
    finds(master, "is not answering", "suspended", resume(master));
    finds("process ", "in " + here, "no master has answered", "the log of the mount");
    Path log = cluster.directory().logFile(TestCluster.MOUNT);
    Await.until(
        "the mount logs it", () -> Files.readString(log).contains("waiting for the master since"));
    cluster.resume(master);
    assertThat(made.get()).isTrue();
    cluster.kill(master);
    finds(master, "is dead", "killed", "lockstep quickstart --dir " + cluster.top());
    cluster.startMaster();
    cluster.ready(master);
    isWell(master);
  }

  /** On a slow machine, the first call fails before somebody has looked at it. */
  private static boolean make(File directory) {
    boolean made = directory.mkdir();
    while (!made) {
      made = directory.mkdir() || directory.isDirectory();
    }
    return made;
  }

  private static void mountDiesAndHangs() throws Exception {
    String mount = "the mount on " + there;
    String role = "mount-b";
    cluster.freeze(role);
    finds(mount, "is not answering", "suspended", resume(role));
    cluster.resume(role);
    isWell(mount);
    cluster.kill(role);
    finds(mount, "is dead", "killed", "repeat the command that started it");
    cluster.mount(role, VOLUME);
    isWell(mount);
  }

  /** Only a process that cannot mount a fusectl of its own has a reason to warn. */
  @Test
  @Tag("soak")
  @Needs(ROOT)
  void doctorAndMountWarnIfAKilledMountWouldHang(@TempDir Path point) throws Exception {
    String[] warning = {"programs can hang", "-o handover", "mount -t fusectl"};
    assertThat(withoutFusectl("+sys_admin", "doctor")).doesNotContain(warning);
    assertThat(withoutFusectl("-sys_admin", "doctor")).contains(warning);
    assertThat(withoutFusectl("-sys_admin", "mount no-such-volume " + point)).contains(warning);
  }

  /** Returns the standard error of the command. */
  private static String withoutFusectl(String capability, String command) throws Exception {
    String script =
        """
        mount -t tmpfs none /sys/fs/fuse && exec setpriv --bounding-set=%s "$0" %s --dir="$1"
        """
            .formatted(capability, command);
    return TestCluster.runProgram(
            Map.of(),
            List.of(
                "unshare",
                "--mount",
                "--propagation=private",
                "sh",
                "-c",
                script,
                TestCluster.launcher().toString(),
                cluster.top().toString()))
        .err();
  }

  @Test
  @Needs(ROOT)
  void machineWithoutFuse() throws Exception {
    Said said =
        TestCluster.runProgram(
            Map.of(),
            List.of(
                "unshare",
                "--mount",
                "--propagation=private",
                "sh",
                "-ec",
                WITHOUT_FUSE,
                "sh",
                TestCluster.launcher().toString(),
                "doctor",
                "--dir=" + cluster.top()));
    assertThat(said.exitCode()).as(said.err()).isEqualTo(1);
    assertThat(said.out())
        .contains("this machine cannot mount", "why:  no /dev/fuse", "modprobe fuse");
  }
}
