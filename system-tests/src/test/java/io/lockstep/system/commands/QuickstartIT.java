package io.lockstep.system.commands;

import static io.lockstep.core.Need.FUSE;
import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Await;
import io.lockstep.core.Needs;
import io.lockstep.core.Promises;
import io.lockstep.fs.fuse.MountTable;
import io.lockstep.system.rig.TestCluster;
import io.lockstep.system.rig.TestCluster.Said;
import io.lockstep.tools.cluster.ClusterDirectory;
import io.lockstep.tools.records.MountRecord;
import io.lockstep.tools.records.ProcessIdentity;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import tools.jackson.databind.JsonNode;

/**
 * Tests the command {@code quickstart} as a newcomer runs it. Its five processes outlive the
 * command.
 */
@Tag("long")
@Needs(FUSE)
class QuickstartIT {
  private static final int FILES_OF_A_KIND = 600;

  /** The bound from a built tree to a usable mount. */
  private static final long READY_MS = 15_000;

  private Path top;
  private Path mountPoint;

  /** A second mount of the same cluster, made by {@code lockstep mount}. */
  private Path second;

  @BeforeEach
  void directories() throws Exception {
    top = TestCluster.runDirectory("quick");
    mountPoint = top.resolve("home").resolve("lockstep");
    second = top.resolve("home").resolve("second");
  }

  private Said quickstart(String... words) throws Exception {
    List<String> all = new ArrayList<>(List.of("quickstart"));
    all.addAll(List.of(words));
    return lockstep(all);
  }

  private Said lockstep(List<String> words) throws Exception {
    return lockstep(words, System.getenv().getOrDefault("LOCKSTEP_JVM_OPTS", ""));
  }

  private Said lockstep(List<String> words, String jvmOptions) throws Exception {
    List<String> all = new ArrayList<>(words);
    all.add("--dir=" + top);
    String home = top.resolve("home").toString();
    return TestCluster.run(Map.of("HOME", home, "LOCKSTEP_JVM_OPTS", jvmOptions), all);
  }

  private Map<String, ProcessIdentity> running() throws Exception {
    Map<String, ProcessIdentity> running = new TreeMap<>();
    new ClusterDirectory(top)
        .records()
        .processes()
        .forEach((role, process) -> {
          if (process.isAlive()) {
            running.put(role, process);
          }
        });
    return running;
  }

  @AfterEach
  void stop() throws Exception {
    quickstart("stop");
    assertThat(running()).isEmpty();
    TestCluster.removeTree(top);
  }

  @Test
  void clusterStartsKeepsItsDataAndStops() throws Exception {
    long startNs = System.nanoTime();
    Said first = quickstart();
    long readyMs = (System.nanoTime() - startNs) / 1_000_000;
    assertThat(first.exitCode()).as(first.err()).isZero();
    System.out.println(first.err());
    Promises.within("quickstart is ready", READY_MS, readyMs);
    assertThat(first.out()).contains("master", "storage-1", "storage-2", "storage-3", "running");

    Map<String, ProcessIdentity> processes = running();
    assertThat(processes).hasSize(5);
    assertThat(MountTable.read().on(mountPoint)).isPresent();
    byte[] bytes = writeFile();

    assertThat(quickstart().exitCode()).isZero();
    assertThat(running()).as("running it again changes nothing").isEqualTo(processes);

    oneOfSeveralClustersHasToBeNamed();
    mountSecond();
    killAll(processes);
    Said masterless = lockstep(List.of("cluster", "status"));
    assertThat(masterless.exitCode()).isEqualTo(1);
    assertThat(masterless.err()).contains("no master runs at", "quickstart --dir " + top);
    Said dead = quickstart("status");
    assertThat(dead.exitCode()).isEqualTo(1);
    assertThat(dead.out()).contains("dead", "Next:", "quickstart --dir " + top);
    // A newcomer gives the JVM no options, though the gate does.
    Said again = lockstep(List.of("quickstart"), "");
    assertThat(again.exitCode()).as(again.err()).isZero();
    assertThat(running()).hasSize(5).doesNotContainValue(processes.get("master"));
    processesAreAsTheLauncherMakesThem();
    assertThat(Files.readAllBytes(mountPoint.resolve("file"))).isEqualTo(bytes);

    Said status = quickstart("status", "--output=json");
    assertThat(status.exitCode()).isZero();
    for (JsonNode row : status.json()) {
      assertThat(row.path("state").asString()).isEqualTo("running");
    }
    stopUnmountsWhatIsInUse();
    assertThat(running()).isEmpty();
    assertThat(MountTable.read().on(mountPoint)).isEmpty();
    assertThat(mountPoint).isEmptyDirectory();

    for (String name : List.of("", "run", "log", "master", "storage-1", "storage-3")) {
      assertThat(Files.getPosixFilePermissions(top.resolve(name)))
          .as("who may enter " + top.resolve(name))
          .isEqualTo(PosixFilePermissions.fromString("rwx------"));
    }
    lostMasterIsNotReplacedByAnEmptyOne();
  }

  private void processesAreAsTheLauncherMakesThem() throws Exception {
    for (ProcessIdentity process : running().values()) {
      Path maps = Path.of("/proc", String.valueOf(process.pid()), "maps");
      assertThat(Files.readString(maps))
          .as("maps the AOT cache of its role")
          .containsPattern("/aot-[0-9.]+/(master|storage|mount)\\.aot");
      Path line = Path.of("/proc", String.valueOf(process.pid()), "cmdline");
      assertThat(Files.readString(line).replace('\0', ' '))
          .as("what ps shows: no options, then the role")
          .matches("java @\\S+ -jar \\S+/lockstep\\.jar (master|storage|mount) .*");
    }
  }

  private byte[] writeFile() throws Exception {
    byte[] bytes = new byte[3_000_000];
    new Random(7).nextBytes(bytes);
    Files.write(mountPoint.resolve("file"), bytes);
    assertThat(Files.readAllBytes(mountPoint.resolve("file"))).isEqualTo(bytes);
    return bytes;
  }

  private void mountSecond() throws Exception {
    Files.createDirectory(second);
    Said mounted = lockstep(List.of("mount", "demo", second.toString()));
    assertThat(mounted.exitCode()).as(mounted.err()).isZero();
  }

  @Test
  @Tag("soak")
  void suspendedSecondMountIsNotAnswering() throws Exception {
    assertThat(quickstart().exitCode()).isZero();
    mountSecond();
    ProcessIdentity process =
        MountRecord.find(top.resolve("home").resolve(".lockstep"), second).orElseThrow();
    signal("-STOP", process);
    try {
      Said status = lockstep(List.of("cluster", "status"));
      assertThat(status.exitCode()).isEqualTo(1);
      assertThat(status.out()).containsPattern(second + " +not answering");
      assertThat(status.err()).contains("kill -CONT " + process.pid());
    } finally {
      signal("-CONT", process);
    }
  }

  @Test
  @Tag("soak")
  void onlyASuspendedMasterIsBlamed() throws Exception {
    assertThat(quickstart().exitCode()).isZero();
    ProcessIdentity master = running().get("master");
    signal("-STOP", master);
    try {
      assertThat(quickstart("status").out())
          .contains("kill -CONT " + master.pid())
          .doesNotContain("tail ");
    } finally {
      signal("-CONT", master);
    }
  }

  private void stopUnmountsWhatIsInUse() throws Exception {
    Process user = new ProcessBuilder("sleep", "1000").directory(second.toFile()).start();
    try {
      Said stop = quickstart("stop");
      assertThat(stop.exitCode()).as(stop.err()).isZero();
      assertThat(stop.err()).contains(second + " ", "in use by sleep (" + user.pid() + ")");
      assertThat(MountTable.read().on(second)).isEmpty();
    } finally {
      user.destroyForcibly().waitFor();
    }
  }

  private void lostMasterIsNotReplacedByAnEmptyOne() throws Exception {
    Path master = top.resolve("master");
    Files.move(master, top.resolve("lost"));
    assertThat(quickstart("status").out())
        .contains("metadata restore")
        .doesNotContain("quickstart --dir");
    Said refused = quickstart();
    assertThat(refused.exitCode()).isEqualTo(1);
    assertThat(refused.err())
        .contains(
            "nothing was started",
            "storage-1 holds data of cluster",
            master + " has no data",
            "lockstep metadata restore ",
            " --data " + master);
    assertThat(running()).isEmpty();
    assertThat(master).doesNotExist();
  }

  /** In the gate, RestoreTest restores a master. */
  @Test
  @Tag("soak")
  void lostMasterIsRestored() throws Exception {
    assertThat(quickstart().exitCode()).isZero();
    byte[] bytes = writeFile();
    // More than a page each, so that the pages of names and of objects end at different files.
    for (int i = 0; i < FILES_OF_A_KIND; i++) {
      Files.writeString(mountPoint.resolve("kept-" + i), "kept");
      Files.writeString(mountPoint.resolve("deleted-" + i), "only in the backup");
    }
    TestCluster.shell("sync -d \"$1\"", mountPoint);
    // The check takes the lease, so the master knows the size.
    assertThat(lockstep(List.of("volume", "check", "demo")).exitCode()).isZero();
    Path backup = top.resolve("names.backup");
    Said saved = lockstep(List.of("metadata", "backup", backup.toString()));
    assertThat(saved.exitCode()).as(saved.err()).isZero();
    // The steps below see only files, and some objects may still be rows (P35).
    String written = "grep -rlsxF -e kept -e 'only in the backup' \"$1\"/*/replicas || true";
    int copies = 2 * FILES_OF_A_KIND * ClusterDirectory.STORAGES.size();
    Await.until(
        "all copies are written", () -> TestCluster.shell(written, top).lines().count() == copies);
    TestCluster.shell("rm \"$1\"/deleted-*", mountPoint);
    String search = "grep -rlsF --exclude-dir=db 'only in the backup' \"$1\"/storage-*/ || true";
    Await.until("the copies are deleted", () -> TestCluster.shell(search, top).isEmpty());
    Files.writeString(mountPoint.resolve("later"), "after the backup");
    List<Long> inodes = new ArrayList<>();
    for (int i = 0; i < ClusterDirectory.STORAGES.size(); i++) {
      inodes.add((Long) Files.getAttribute(mountPoint.resolve("kept-" + i), "unix:ino"));
    }
    assertThat(quickstart("stop").exitCode()).isZero();
    Files.move(top.resolve("master"), top.resolve("lost"));
    // Whichever member the master asks first, it lacks a file that the others have.
    for (int i = 0; i < inodes.size(); i++) {
      String objects = TestCluster.storage(i + 1) + "/replicas/*/objects/*/";
      TestCluster.shell("rm \"$1\"/$2", top, objects + "%016x.0".formatted(inodes.get(i)));
    }

    List<String> restore =
        List.of("metadata", "restore", backup.toString(), "--data=" + top.resolve("master"));
    Said restored = TestCluster.run(Map.of(), restore);
    assertThat(restored.exitCode()).as(restored.err()).isZero();
    Said started = quickstart();
    assertThat(started.exitCode()).as(started.err()).isZero();
    assertThat(Files.readAllBytes(mountPoint.resolve("file"))).isEqualTo(bytes);
    for (int i = 0; i < FILES_OF_A_KIND; i++) {
      assertThat(mountPoint.resolve("kept-" + i)).hasContent("kept");
      assertThat(mountPoint.resolve("deleted-" + i)).doesNotExist();
    }
    assertThat(top.resolve("log/master.log")).content().contains("/deleted-0 (inode");
    assertThat(lockstep(List.of("doctor")).out())
        .contains("has lost " + FILES_OF_A_KIND + " files: /deleted-", "rm -r lost+found/missing");
    TestCluster.shell("rm -r \"$1\"/lost+found/missing", mountPoint);
    try (Stream<Path> found = Files.list(mountPoint.resolve("lost+found"))) {
      assertThat(found)
          .singleElement()
          .satisfies(file -> assertThat(file).hasContent("after the backup"));
    }
    Files.writeString(mountPoint.resolve("new"), "after the restore");
    assertThat(mountPoint.resolve("new")).hasContent("after the restore");
    Said scrub = lockstep(List.of("scrub", "demo"));
    assertThat(scrub.exitCode()).as(scrub.out() + scrub.err()).isZero();
    Said check = lockstep(List.of("volume", "check", "demo"));
    assertThat(check.exitCode()).as(check.out() + check.err()).isZero();
  }

  /**
   * A command that stops a cluster asks which one is meant. A command that only looks says which
   * one it took.
   */
  private void oneOfSeveralClustersHasToBeNamed() throws Exception {
    Map<String, String> home = Map.of("HOME", top.resolve("home").toString());
    Path other = Files.createDirectories(top.resolve("other"));
    Files.createFile(other.resolve("secret"));
    Path started = top.resolve("home").resolve(".lockstep").resolve("latest");
    Files.writeString(started, other + "\n" + top + "\n");
    Said stop = TestCluster.run(home, List.of("quickstart", "stop"));
    assertThat(stop.exitCode()).isEqualTo(2);
    assertThat(stop.err()).contains("which cluster?", "--dir " + top, "--dir " + other);
    Said status = TestCluster.run(home, List.of("cluster", "status"));
    assertThat(status.exitCode()).as(status.err()).isZero();
    assertThat(status.err()).contains("the cluster in " + top);
    Files.writeString(started, top + "\n");
  }

  /** In the gate, BadInputIT and DoctorIT suspend a storage daemon. */
  @Test
  @Tag("soak")
  void suspendedProcessesAreNotAnswering() throws Exception {
    assertThat(quickstart().exitCode()).isZero();
    Map<String, ProcessIdentity> processes = running();
    List<String> suspended = List.of("master", "mount");
    signal("-STOP", processes.get("master"));
    signal("-STOP", processes.get("mount"));
    try {
      Said status = quickstart("status");
      assertThat(status.exitCode()).isEqualTo(1);
      for (String role : suspended) {
        assertThat(status.out())
            .containsPattern(role + " .*not answering")
            .contains("kill -CONT " + processes.get(role).pid());
      }
      assertThat(quickstart().err()).contains("master is suspended", "kill -CONT");
    } finally {
      for (String role : suspended) {
        signal("-CONT", processes.get(role));
      }
    }
  }

  private static void signal(String signal, ProcessIdentity process) throws Exception {
    TestCluster.shell("kill \"$1\" \"$2\"", signal, process.pid());
  }

  private static void killAll(Map<String, ProcessIdentity> processes) throws Exception {
    for (ProcessIdentity process : processes.values()) {
      process.kill();
    }
    for (ProcessIdentity process : processes.values()) {
      while (process.isAlive()) {
        Thread.onSpinWait();
      }
    }
  }
}
