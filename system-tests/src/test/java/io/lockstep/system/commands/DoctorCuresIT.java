package io.lockstep.system.commands;

import static io.lockstep.core.Need.FUSE;
import static io.lockstep.core.Need.LOOP_DEVICES;
import static io.lockstep.core.Need.ROOT;
import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Await;
import io.lockstep.core.Needs;
import io.lockstep.fs.fuse.Posix;
import io.lockstep.system.rig.ClusterCase;
import io.lockstep.system.rig.DiskFaults;
import io.lockstep.system.rig.Operator;
import io.lockstep.system.rig.TestCluster;
import io.lockstep.tools.cluster.ClusterDirectory;
import io.lockstep.tools.config.SecretFile;
import io.lockstep.tools.local.LocalCluster;
import io.lockstep.tools.records.MountRecord;
import io.lockstep.tools.records.ReadyFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.Timeout;
import tools.jackson.databind.JsonNode;

/**
 * Injects one fault after another into a quickstart. {@code doctor} has to name each with its
 * cause, and to find nothing once its advice was followed. The last tests change the masters.
 */
@Tag("soak")
@Timeout(Await.TEST_SECONDS)
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
@Needs({ROOT, FUSE, LOOP_DEVICES})
class DoctorCuresIT extends ClusterCase {
  private static final String STORAGE = "storage-2";
  private static final String START = "lockstep quickstart --dir";
  private static final String RESUME = "kill -CONT";
  private static final int LAST = Order.DEFAULT + 1;

  private static Operator operator;
  private static Path top;
  private static Path here;
  private static Path there;
  private static DiskFaults disk;

  @BeforeAll
  static void start() throws Exception {
    cluster = TestCluster.empty("cures");
    top = cluster.top();
    operator = new Operator(Files.createDirectory(top.resolve("home")));
    here = top.resolve("here");
    there = Files.createDirectory(top.resolve("there"));
    disk = DiskFaults.build(top);
    cluster.makeSmallDisk(3);
    cluster.directory().records().mounting(there);
  }

  /** Also starts what a failed test has left dead. */
  @BeforeEach
  void allIsWell() throws Exception {
    if (operator.tries("lockstep doctor").exitCode() == 0) {
      return;
    }
    operator.types(START + " " + top + " --mount " + here);
    operator.findsNothing();
  }

  @AfterAll
  static void stop() throws Exception {
    operator.types("lockstep quickstart stop --dir " + top);
  }

  private static void write(String name, int mib) throws Exception {
    operator.types(dd(name, mib));
  }

  private static String dd(String name, long mib) {
    return "dd if=/dev/urandom bs=1M conv=fsync count=" + mib + " of=" + here.resolve(name);
  }

  /** Starts processes of the cluster with more in their environment. */
  private static LocalCluster with(Map<String, String> more) {
    Map<String, String> all = new HashMap<>(TestCluster.environment());
    all.putAll(operator.environment());
    all.putAll(more);
    return new LocalCluster(cluster.directory(), TestCluster.launcher(), false, all);
  }

  private static void restartStorage(Map<String, String> environment) throws Exception {
    cluster.stop(STORAGE);
    with(environment).startStorage(STORAGE, cluster.directory().masterAddress());
    cluster.ready(STORAGE);
  }

  private static ReadyFile mountThere(String arguments) throws Exception {
    operator.types("lockstep mount " + arguments + " " + there);
    return MountRecord.live(operator.home().resolve(".lockstep")).stream()
        .filter(mount -> mount.address().equals(there.toString()))
        .findFirst()
        .orElseThrow();
  }

  // ---- storage daemons

  @Test
  void identityOfADaemonIsDamaged() throws Exception {
    Path data = cluster.directory().data(STORAGE);
    cluster.kill(STORAGE);
    Files.write(data.resolve("identity"), new byte[40]);
    assertThat(operator.tries(START + " " + top).exitCode()).isEqualTo(1);

    String next = operator.finds(STORAGE, "identity", "move " + data + " away");
    Files.move(data, top.resolve("without-identity"));
    operator.types(Operator.command(next, START));
    operator.findsNothing();
  }

  @Test
  void storageIsKilledStoppedOrSuspended() throws Exception {
    cluster.kill(STORAGE);
    operator.cures(STORAGE + " is dead", "it was killed", START);
    cluster.stop(STORAGE);
    operator.cures(STORAGE + " is dead", "SIGTERM", START);
    cluster.freeze(STORAGE);
    operator.cures(STORAGE + " is not answering", "suspended", RESUME);
  }

  @Test
  void tooFewReplicasAndAClosedSet() throws Exception {
    cluster.kill("storage-1");
    cluster.kill("storage-2");
    operator.finds("volume demo takes no writes", "needs 2 replicas", "storage-1, storage-2");
    cluster.kill("storage-3");
    with(Map.of()).startStorage("storage-3", cluster.directory().masterAddress());
    operator.finds("volume demo is closed", "no replica in step", "storage-1, storage-2");
    assertThat(operator.tries(Operator.briefly(dd("refused", 1))).exitCode())
        .isEqualTo(Operator.TIMED_OUT);
    operator.cures("storage-1 is dead", "it was killed", START);
    write("refused", 1);
  }

  @Test
  void memberOutOfStep() throws Exception {
    operator.types("lockstep heal rate 1MiB");
    cluster.kill(STORAGE);
    write("missed", 20);
    with(Map.of()).startStorage(STORAGE, cluster.directory().masterAddress());
    operator.finds(STORAGE + " is healing", "has missed writes", "it heals by itself");
    operator.findsNothing();
    operator.types("lockstep heal rate default && rm " + here.resolve("missed"));
  }

  @Test
  void directoryOfAStorageDaemonIsLost() throws Exception {
    Path data = cluster.directory().data(STORAGE);
    Files.move(data, top.resolve("lost"));
    operator.cures(STORAGE + " is dead", data + " is gone", START);
  }

  @Test
  void drainWithoutRoomIsCancelledAsTheJsonAdvises() throws Exception {
    String named = " --dir " + top;
    assertThat(operator.tries("lockstep storage drain --force " + STORAGE).exitCode()).isOne();
    operator.finds("", "", "--cancel");
    String next =
        operator.tries("lockstep doctor --output json" + named).json().findValue("next").asString();
    assertThat(next).endsWith("--cancel" + named);
    operator.types(Operator.command(next, "--cancel") + named);
    operator.findsNothing();
  }

  @Test
  void replicaIsMissing() throws Exception {
    cluster.stop(STORAGE);
    TestCluster.removeTree(cluster.directory().data(STORAGE));
    Await.until(
        "it is given up",
        () -> operator.tries("lockstep storage remove --gone " + STORAGE).exitCode() == 0);
    operator.finds("volume demo has a replica too few", "daemon", "lockstep storage add DIR");
    operator.types(START + " " + top);
    operator.findsNothing();
  }

  @Test
  void clockIsAhead() throws Exception {
    Path shim = top.resolve("clock-ahead.so");
    TestCluster.shell(
        "gcc -shared -fPIC -o \"$1\" \"$2\"", shim, DiskFaults.copy("clock-ahead.c", top));
    restartStorage(Map.of("LD_PRELOAD", shim.toString()));
    operator.finds("the clock of " + STORAGE + " is 60 s ahead", "wrong time", "set the clocks");
    restartStorage(Map.of());
    operator.findsNothing();
  }

  // ---- disks

  private static void failDisk(DiskFaults.Call call) throws Exception {
    restartStorage(
        Map.of("LD_PRELOAD", disk.shim().toString(), "DISK_FAULTS", disk.control().toString()));
    operator.findsNothing();
    disk.begin(call, Posix.EIO, cluster.directory().data(STORAGE), "objects");
    write("unlucky", 1);
    operator.finds("the disk of " + STORAGE + " fails", "nput/output error", "an empty directory");
    assertThat(disk.end()).isPositive();
  }

  @Test
  void diskFailsToWriteAndIsReplaced() throws Exception {
    failDisk(DiskFaults.Call.WRITE);
    cluster.stop(STORAGE);
    TestCluster.removeTree(cluster.directory().data(STORAGE));
    restartStorage(Map.of());
    operator.cures(
        STORAGE + " came back with an empty directory", "was lost", "lockstep storage replace");
  }

  @Test
  void diskFailsToSync() throws Exception {
    failDisk(DiskFaults.Call.SYNC);
    restartStorage(Map.of());
    operator.findsNothing();
  }

  @Test
  void diskFillsUp() throws Exception {
    JsonNode daemons = operator.types("lockstep storage list --output json").json();
    long freeBytes =
        daemons.valueStream().mapToLong(row -> row.path("freeBytes").asLong()).min().orElseThrow();
    write("large", (int) (freeBytes >> 20) - 4);
    operator.finds("the space of storage-3 is low", "are left", "delete files in the volume");
    write("more", 8);
    operator.finds("the disk of storage-3 is full", "no more writes", "delete files in the volume");
    Files.delete(here.resolve("large"));
    operator.findsNothing();
  }

  @Test
  void blockIsWrongOnAllDisks() throws Exception {
    // Too large to begin as a row (P35).
    operator.types("yes precious | head -c 32K | dd conv=fsync of=" + here.resolve("rotten"));
    provesEqual();
    operator.types(
        "for file in $(grep -rl precious "
            + top
            + "/storage-?/ | grep objects); do echo rot | dd conv=notrunc of=$file; done");
    assertThat(operator.tries("lockstep scrub demo").exitCode()).isEqualTo(1);
    String next =
        operator.finds("/rotten in volume demo is damaged", "no replica", "delete the file");
    Files.delete(here.resolve("rotten"));
    String scrub = Operator.command(next, "lockstep scrub");
    // The bytes of a deleted file stay for some seconds.
    Await.until("a scrub finds nothing", () -> operator.tries(scrub).exitCode() == 0);
    operator.findsNothing();
  }

  // ---- secrets and versions

  @Test
  void secretIsWrong() throws Exception {
    Path secret = cluster.directory().secretFile();
    Path aside = Files.move(secret, top.resolve("right"));
    SecretFile.ensure(secret);
    operator.finds(secret + " is not accepted", "another cluster secret", "put the file back");
    cluster.stop(STORAGE);
    with(Map.of()).startStorage(STORAGE, cluster.directory().masterAddress());
    Await.until("it is refused", () -> with(Map.of()).live(STORAGE).isEmpty());
    Files.delete(secret);
    Files.move(aside, secret);
    operator.cures(STORAGE + " is dead", "another cluster secret", START);
  }

  private static String version(Map<String, String> environment) throws Exception {
    return TestCluster.run(environment, List.of("--version"))
        .out()
        .strip()
        .replace("lockstep ", "");
  }

  /** Makes a product that differs from this one only in the version that it says. */
  private static Map<String, String> olderVersion() throws Exception {
    Path older = top.resolve("older");
    TestCluster.shell(
        "mkdir -p \"$2/lib\"; ln -s \"$1\"/lib/*.jar \"$2/lib\"; echo older >\"$2/lib/stamp\"",
        TestCluster.environment().get("LOCKSTEP_DIST"),
        older);
    return Map.of("LOCKSTEP_DIST", older.toString());
  }

  @Test
  void versionsDoNotFit() throws Exception {
    Map<String, String> older = olderVersion();
    String before = version(older);
    String now = version(Map.of());
    restartStorage(older);
    operator.finds(STORAGE + " runs version " + before, now, "start it again");
    restartStorage(Map.of());
    cluster.stop(TestCluster.MASTER);
    with(older).startMaster(cluster.directory().masterPort().kept());
    operator.finds(" runs version " + before, "storage-1 runs " + now, "start it again");
    cluster.stop(TestCluster.MASTER);
    operator.types(START + " " + top);
    operator.types(
        "LOCKSTEP_DIST="
            + older.get("LOCKSTEP_DIST")
            + " lockstep mount demo -o handover "
            + there);
    operator.cures(there + " runs version " + before, now, "lockstep mount upgrade");
    operator.types("lockstep umount " + there);
  }

  // ---- mounts and programs

  @Test
  void mountIsSuspendedOrKilled() throws Exception {
    Files.createDirectories(here.resolve("part/inside"));
    ReadyFile mount = mountThere("-o ro demo/part");
    operator.types("kill -STOP " + mount.process().pid());
    operator.cures(there + " is not answering", "suspended", RESUME);
    mount.process().kill();
    operator.cures(there + " is dead", "killed", "lockstep mount");
    assertThat(there.resolve("inside")).isDirectory();
    assertThat(operator.tries("touch " + there.resolve("new")).err()).contains("Read-only");
    operator.types("lockstep umount " + there);
    cluster.kill(ClusterDirectory.MOUNT);
    operator.cures(here + " is dead", "killed", START);
  }

  @Test
  void keeperCannotBeReplaced() throws Exception {
    Path programs = Files.createDirectory(top.resolve("programs"));
    operator.types("PATH=" + programs + ":$PATH lockstep mount demo -o handover " + there);
    Path broken = Files.createSymbolicLink(programs.resolve("setsid"), Path.of("/bin/false"));
    MountRecord.keptOn(operator.home().resolve(".lockstep"), there).orElseThrow().keeper().kill();
    operator.finds(there + " has no keeper", "was killed", "the log of the mount");
    Files.delete(broken);
    operator.findsNothing();
    operator.types("lockstep umount " + there);
  }

  @Test
  void lockHolderIsStuck() throws Exception {
    mountThere("demo");
    Process holder =
        new ProcessBuilder("flock", "--no-fork", there + "/locked", "sh", "-c", "echo; exec cat")
            .start();
    try {
      assertThat(holder.getInputStream().read()).isNotNegative();
      Process waiter = new ProcessBuilder("flock", here + "/locked", "true").start();
      operator.cures(
          "for a lock on /locked in volume demo", "process " + holder.pid(), "lockstep lock clear");
      Await.exit(waiter);
    } finally {
      holder.destroyForcibly().waitFor();
    }
    operator.types("lockstep umount " + there);
  }

  // ---- masters

  @Test
  void masterIsSuspendedOrKilled() throws Exception {
    cluster.freeze(TestCluster.MASTER);
    Process waiter =
        new ProcessBuilder("sh", "-c", "until mkdir -p \"$0\"; do :; done", here + "/new").start();
    operator.finds("has waited", "no master has answered", "mend what else");
    operator.cures("master is not answering", "suspended", RESUME);
    Await.exit(waiter);
    cluster.kill(TestCluster.MASTER);
    operator.cures("master is dead", "it was killed", START);
  }

  @Test
  @Order(LAST)
  void directoryOfTheMasterIsLost() throws Exception {
    Path backup = top.resolve("backup");
    operator.types("lockstep metadata backup " + backup);
    Files.move(cluster.directory().data(TestCluster.MASTER), top.resolve("lost-master"));
    String next = operator.finds("master is dead", "is gone", "metadata restore /");
    operator.types(
        Operator.command(next, "restore").replaceFirst("restore \\S+", "restore " + backup));
    operator.cures("master is dead", "", START);
  }

  @Test
  @Order(LAST + 1)
  void oneOfThreeMastersDiesAndThenAnother() throws Exception {
    operator.types(START + " " + top + " --masters 3");
    List<String> masters = cluster.directory().masters();
    cluster.kill(masters.get(1));
    operator.finds(masters.get(1) + " is dead", "it was killed", START);
    cluster.kill(masters.get(2));
    operator.finds("no master leads", "more than half", "bring those back");
    operator.cures(masters.get(2) + " is dead", "it was killed", START);
  }
}
