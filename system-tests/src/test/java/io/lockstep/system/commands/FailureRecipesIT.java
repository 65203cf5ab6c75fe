package io.lockstep.system.commands;

import static io.lockstep.core.Need.FUSE;
import static io.lockstep.core.Need.LOOP_DEVICES;
import static io.lockstep.core.Need.ROOT;
import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Await;
import io.lockstep.core.Needs;
import io.lockstep.fs.fuse.Posix;
import io.lockstep.system.commands.Recipes.Row;
import io.lockstep.system.rig.DiskFaults;
import io.lockstep.system.rig.Machines;
import io.lockstep.system.rig.Operator;
import io.lockstep.system.rig.TestCluster;
import io.lockstep.system.rig.TestCluster.Said;
import io.lockstep.tools.cluster.ClusterDirectory;
import io.lockstep.tools.local.LocalCluster;
import io.lockstep.tools.records.MountRecord;
import io.lockstep.tools.records.ProcessIdentity;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;

/** Lets each failure of docs/failures.md happen to a quickstart, and does what that page says. */
@Tag("soak")
@Timeout(Await.TEST_SECONDS)
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
@Needs({ROOT, FUSE, LOOP_DEVICES})
class FailureRecipesIT {
  @RegisterExtension static final Recipes RECIPES = new Recipes("failures.md");

  private static final int THREE_MASTERS = Order.DEFAULT + 1;
  private static final String STORAGE = "storage-2";
  private static final String MASTER = ClusterDirectory.MASTER;

  private static Machines machine;
  private static Operator operator;
  private static ClusterDirectory directory;
  private static Path demo;
  private static Path other;

  @BeforeAll
  static void start() throws Exception {
    machine = new Machines("failures", 1);
    operator = machine.operator(1);
    directory = new ClusterDirectory(machine.home(1, ".lockstep/quickstart"));
    other = machine.home(1, "other");
    operator.types(
        "mount -t tmpfs -o size=200M disk " + Files.createDirectory(directory.data("storage-3")));
    operator.types("lockstep quickstart");
    demo = directory.mountPoint().orElseThrow();
    operator.types("seq 100000 | dd conv=fsync of=" + demo.resolve("kept"));
  }

  @AfterAll
  static void stop() throws Exception {
    machine.close();
  }

  @AfterEach
  void allIsWellAgain() throws Exception {
    operator.findsNothing();
    operator.types("seq 100000 | cmp - " + demo.resolve("kept"));
    operator.types(write());
  }

  private static String write() {
    return "date | dd conv=fsync of=$(mktemp -p " + demo + ")";
  }

  private static void follow(String written, Object... values) throws Exception {
    operator.types(RECIPES.line(written, values));
  }

  /** All that a command of the row says when it fails. */
  private static String complaint(String written) throws Exception {
    Said said = operator.tries(RECIPES.line(written));
    assertThat(said.exitCode()).as(said.out()).isEqualTo(1);
    return said.out() + said.err();
  }

  private static long pid(String role) throws Exception {
    return directory.records().live(role).orElseThrow().pid();
  }

  private static void awaitEnd(String role) {
    Await.untilAsserted(() -> assertThat(directory.records().live(role)).isEmpty());
  }

  private static void kill(String... roles) throws Exception {
    for (String role : roles) {
      operator.types("kill -9 " + pid(role));
      awaitEnd(role);
    }
  }

  /** Takes the directory away. A process that runs there has to stop by itself. */
  private static void lose(String role) throws Exception {
    Files.move(
        directory.data(role), Files.createTempDirectory(operator.home(), "lost").resolve(role));
    awaitEnd(role);
  }

  /** Both cures for a process that hangs. */
  private static void hang(String role) throws Exception {
    long pid = pid(role);
    operator.types("kill -STOP " + pid);
    assertThat(complaint("quickstart status")).contains("kill -CONT " + pid);
    follow("kill -CONT PID", pid);
    operator.findsNothing();
    operator.types("kill -STOP " + pid);
    operator.types(write());
    follow("kill -9 PID", pid);
    operator.types("lockstep quickstart");
  }

  // ---- storage daemons

  /** Starts the daemon alone: a quickstart would also rebuild it. */
  private static void startStorage(Map<String, String> more) throws Exception {
    Path launcher = operator.home().resolve("launcher");
    Files.writeString(
        launcher,
        "#!/bin/sh\nexec "
            + String.join(" ", operator.machine())
            + " "
            + TestCluster.launcher()
            + " \"$@\"\n");
    operator.types("chmod +x " + launcher);
    Map<String, String> environment = new HashMap<>(TestCluster.environment());
    environment.putAll(more);
    LocalCluster local = new LocalCluster(directory, launcher, false, environment);
    local.startStorage(STORAGE, directory.masterAddress());
    local.awaitReady(STORAGE, TimeUnit.MINUTES.toNanos(1));
  }

  /** Starts the daemon with an empty directory. Returns the command that doctor advises then. */
  private static String startEmpty() throws Exception {
    lose(STORAGE);
    startStorage(Map.of());
    return operator.finds(STORAGE + " came back with an empty directory", "", "storage replace");
  }

  @Row("A storage daemon dies.")
  void storageDies() throws Exception {
    kill(STORAGE);
    operator.types(write());
    follow("quickstart");
  }

  @Row("A storage daemon hangs.")
  void storageHangs() throws Exception {
    hang(STORAGE);
  }

  @Row("Fewer replicas are in step than `min-replicas`.")
  void tooFewReplicas() throws Exception {
    kill("storage-1", STORAGE);
    assertThat(operator.tries(Operator.briefly(write())).exitCode()).isEqualTo(Operator.TIMED_OUT);
    Await.untilAsserted(() ->
        assertThat(complaint("heal status"))
            .containsPattern("storage-1 .*away")
            .containsPattern(STORAGE + " .*away"));
    operator.types("lockstep quickstart");
  }

  @Row("All storage daemons die.")
  void allStorageDies() throws Exception {
    kill("storage-1", STORAGE, "storage-3");
    follow("quickstart");
  }

  @Row("A disk fails to read, write or sync.")
  void diskFails() throws Exception {
    DiskFaults disk = DiskFaults.build(operator.home());
    kill(STORAGE);
    startStorage(
        Map.of("LD_PRELOAD", disk.shim().toString(), "DISK_FAULTS", disk.control().toString()));
    operator.findsNothing();
    disk.begin(DiskFaults.Call.WRITE, Posix.EIO, directory.data(STORAGE), "objects");
    // Too large to begin as a row (P35).
    operator.types("seq 10000 | dd bs=1M iflag=fullblock conv=fsync of=" + demo.resolve("unlucky"));
    Await.untilAsserted(() ->
        assertThat(complaint("doctor")).contains("the disk of " + STORAGE, "nput/output error"));
    assertThat(disk.end()).isPositive();
    Await.untilAsserted(() -> operator.types("lockstep heal status"));
    operator.types(startEmpty());
  }

  @Row("A storage daemon's disk or directory is lost for good.")
  void storageIsLost() throws Exception {
    String successor = startEmpty().replaceAll(".* (" + STORAGE + "-\\w+).*", "$1");
    follow("storage replace OLD NEW", STORAGE, successor);
    operator.findsNothing();
    lose(STORAGE);
    follow("quickstart");
  }

  @Row("A disk is full.")
  void diskIsFull() throws Exception {
    operator.types("head -c 150M /dev/urandom | dd bs=1M conv=fsync of=" + demo.resolve("large"));
    operator.finds("the disk of storage-3 is full", "", "delete files");
    operator.types("mount -o remount,size=300M " + directory.data("storage-3"));
    operator.findsNothing();
    operator.types("mount -o remount,size=200M " + directory.data("storage-3"));
    operator.finds("the disk of storage-3 is full", "", "delete files");
    Files.delete(demo.resolve("large"));
  }

  @Row("The database of a storage daemon is damaged.")
  void databaseIsDamaged() throws Exception {
    kill(STORAGE);
    Path database = directory.data(STORAGE).resolve("db");
    operator.types("shred -n 1 " + database + "/MANIFEST-*");
    operator.types("lockstep quickstart");
    Await.untilAsserted(
        () -> assertThat(operator.types("lockstep events").out()).contains("damaged database"));
  }

  @Row("A byte on a disk changes.")
  void byteChanges() throws Exception {
    // Too large to begin as a row (P35).
    String bytes = "yes precious | head -c 32K";
    operator.types(bytes + " | dd conv=fsync of=" + demo.resolve("rotten"));
    Await.untilAsserted(() ->
        assertThat(
                operator
                    .types("lockstep heal status --output json")
                    .json()
                    .findValuesAsString("dirty"))
            .containsOnly("0"));
    String object =
        operator.types("grep -rl precious " + directory.data(STORAGE) + "/replicas").out().trim();
    operator.types("echo rot | dd conv=notrunc of=" + object);
    operator.types(bytes + " | cmp - " + demo.resolve("rotten"));
    operator.types("lockstep scrub demo");
    operator.types(bytes + " | cmp - " + object);
  }

  // ---- mounts

  private static ProcessIdentity otherMount() throws Exception {
    return MountRecord.live(operator.home().resolve(".lockstep")).stream()
        .filter(mount -> mount.address().equals(other.toString()))
        .findFirst()
        .orElseThrow()
        .process();
  }

  @Row("A mount dies.")
  void mountDies() throws Exception {
    kill(ClusterDirectory.MOUNT);
    follow("quickstart");
    for (int i = 0; i < 2; i++) {
      follow("mount VOLUME DIR", "demo", other);
      assertThat(other.resolve("kept")).exists();
      otherMount().kill();
      Await.untilAsserted(
          () -> assertThat(operator.tries("ls " + other).err()).contains("not connected"));
    }
    follow("umount --force DIR", other);
    assertThat(other).isEmptyDirectory();
  }

  @Row("A mount does not answer.")
  void mountHangs() throws Exception {
    operator.types("lockstep mount demo " + other);
    long pid = otherMount().pid();
    operator.types("kill -STOP " + pid);
    assertThat(complaint("cluster status")).contains("kill -CONT " + pid);
    follow("kill -CONT PID", pid);
    assertThat(other.resolve("kept")).exists();
    operator.types("kill -STOP " + pid);
    follow("umount --force DIR", other);
    assertThat(other).isEmptyDirectory();
  }

  /**
   * Only the processes end here. In {@link FaultRunIT}, the disks also lose what was not synced.
   */
  @Row("Everything loses power.")
  void powerIsLost() throws Exception {
    machine.cutPower(1);
    follow("quickstart");
  }

  // ---- masters

  private static Path backup() throws Exception {
    Path backup = Files.createTempDirectory(operator.home(), "backup").resolve("names");
    operator.types("lockstep metadata backup " + backup);
    return backup;
  }

  private static String leaderOfThree() throws Exception {
    operator.types("lockstep quickstart --masters 3");
    return operator.leader();
  }

  @Row("The only master dies or hangs.")
  void onlyMasterDies() throws Exception {
    kill(MASTER);
    follow("quickstart");
  }

  @Row("The log of the only master is damaged.")
  void logOfTheOnlyMasterIsDamaged() throws Exception {
    killAndDamage(MASTER);
    operator.types(Operator.command(complaint("quickstart"), "metadata restore"));
    follow("quickstart");
  }

  @Row("The directory of the only master is lost.")
  void onlyMasterIsLost() throws Exception {
    Path backup = backup();
    lose(MASTER);
    assertThat(complaint("doctor")).contains("metadata restore");
    operator.types(
        Operator.command(complaint("quickstart"), "metadata restore")
            .replaceFirst("restore \\S+", "restore " + backup));
    follow("quickstart");
  }

  @Row("One of three masters dies.")
  @Order(THREE_MASTERS)
  void masterDies() throws Exception {
    kill(leaderOfThree());
    operator.types(write());
    follow("quickstart");
  }

  @Row("One of three masters hangs.")
  @Order(THREE_MASTERS)
  void masterHangs() throws Exception {
    hang(leaderOfThree());
  }

  @Row("The disk of one of three masters is lost.")
  @Order(THREE_MASTERS)
  void masterIsLost() throws Exception {
    lose(leaderOfThree());
    operator.types(write());
    follow("quickstart");
  }

  @Row("The log or the database of one of three masters is damaged.")
  @Order(THREE_MASTERS)
  void logIsDamaged() throws Exception {
    killAndDamage(leaderOfThree());
    operator.types("lockstep quickstart");
    Await.untilAsserted(
        () -> assertThat(operator.types("lockstep events").out()).contains("has repaired itself"));
  }

  private static void killAndDamage(String master) throws Exception {
    kill(master);
    operator.types(
        "for log in "
            + directory.data(master)
            + "/raft/*/current/log_*; do printf xxxx | dd of=$log bs=1 seek=20 conv=notrunc; done");
  }

  @Row("The directories of all masters are lost.")
  @Order(THREE_MASTERS)
  void allMastersAreLost() throws Exception {
    leaderOfThree();
    Path backup = backup();
    for (String master : directory.masters()) {
      lose(master);
    }
    operator.finds("master is dead", "is gone", "metadata restore /");
    follow("metadata restore BACKUP --data DIR", backup, directory.data(MASTER));
    follow("quickstart");
    assertThat(operator.masters()).hasSize(3);
  }
}
