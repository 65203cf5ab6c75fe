package io.lockstep.system.commands;

import static io.lockstep.core.Need.FUSE;
import static io.lockstep.core.Need.ROOT;
import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Await;
import io.lockstep.core.Needs;
import io.lockstep.core.Promises;
import io.lockstep.fs.fuse.MountTable;
import io.lockstep.system.rig.ClusterCase;
import io.lockstep.system.rig.TestCluster;
import io.lockstep.system.rig.TestCluster.Said;
import io.lockstep.tools.cluster.ClusterDirectory;
import io.lockstep.tools.config.SecretFile;
import io.lockstep.tools.records.PortFile;
import io.lockstep.tools.records.ProcessIdentity;
import java.io.OutputStream;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Tests that wrong input gets one clear line and exit code 1 or 2, and that nothing is started
 * half-way.
 */
@Tag("long")
@Needs(FUSE)
class BadInputIT extends ClusterCase {
  /** The position of the version in an identity file, after "LSTP" and the kind of the file. */
  private static final int IDENTITY_VERSION_AT = 8;

  /** Some refusals need a cluster with a secret, and the shared one has TLS. */
  @BeforeAll
  static void startCluster() throws Exception {
    start("bad-input", 3);
  }

  private static Path newDirectory(String name) throws Exception {
    return Files.createTempDirectory(cluster.top(), name);
  }

  private static void refused(Said said, int exitCode, String... complaints) {
    assertThat(said.exitCode()).as(said.out() + said.err()).isEqualTo(exitCode);
    List<String> lines = said.err().lines().filter(line -> !line.isBlank()).toList();
    assertThat(lines).as("one line").hasSize(1);
    assertThat(lines.get(0)).startsWith("lockstep: ").contains(complaints);
  }

  private static Said mount(String volume, Path directory, String... more) throws Exception {
    List<String> words =
        new ArrayList<>(List.of("mount", volume, directory.toString(), "--wait=0"));
    words.addAll(List.of(more));
    return cluster.ask(words.toArray(String[]::new));
  }

  // ---- volumes and mount points

  @Test
  void unknownVolumeIsRefused() throws Exception {
    Path point = newDirectory("point");
    // --wait is for a master that does not answer. If it applied here, the command would not end.
    refused(cluster.lockstep("mount", "nosuch", point.toString(), "--wait=3600"), 1, "nosuch");
    assertThat(MountTable.read().on(point)).isEmpty();
    refused(cluster.ask("volume", "info", "nosuch"), 1, "nosuch");
    refused(cluster.ask("volume", "check", "nosuch"), 1, "nosuch");
    refused(cluster.ask("volume", "delete", "nosuch"), 1, "nosuch");
  }

  /** The mount has a session of its own, which Ctrl-C does not reach. */
  @Test
  @Tag("soak")
  void cancelledMountIsNotMountedLater() throws Exception {
    String secret = "--secret-file=" + cluster.directory().secretFile();
    String point = newDirectory("point").toString();
    Process command =
        cluster.begin("mount", VOLUME, point, "--wait=60", "--master=127.0.0.1:1", secret);
    AtomicReference<ProcessHandle> mount = new AtomicReference<>();
    Await.until(
        "the mount is started",
        () -> {
          command
              .descendants()
              .filter(child -> child.info().commandLine().orElse("").contains("--foreground"))
              .findFirst()
              .ifPresent(mount::set);
          return mount.get() != null;
        });
    ProcessIdentity started = ProcessIdentity.of(mount.get().pid()).orElseThrow();
    // Nothing that the command could do at its end matters.
    command.destroyForcibly();
    Await.until("the mount ends", () -> !started.isAlive());
  }

  /** All listings use the same name for a daemon, and say that a suspended one does not answer. */
  @Test
  void suspendedDaemonIsNotAnswering() throws Exception {
    String victim = TestCluster.storage(2);
    Said well = cluster.ask("cluster", "status");
    assertThat(well.exitCode()).as(well.err()).isZero();
    assertThat(well.out()).contains(victim + ":RW").containsPattern(victim + " +running");
    assertThat(cluster.ask("heal", "status").out()).contains(victim);
    cluster.freeze(victim);
    try {
      Said ill = cluster.ask("cluster", "status");
      refusedWithListing(ill, victim + " is not answering");
      assertThat(ill.out()).containsPattern(victim + " +not answering");
    } finally {
      cluster.resume(victim);
    }
    cluster.awaitInStep();
  }

  private static void refusedWithListing(Said said, String complaint) {
    assertThat(said.exitCode()).as(said.out() + said.err()).isEqualTo(1);
    assertThat(said.err()).contains(complaint);
  }

  @Test
  void volumeThatExistsIsRefused() throws Exception {
    refused(cluster.ask("volume", "create", VOLUME, "--replicas=2"), 1, VOLUME);
  }

  @Test
  void tooFewDaemonsForTheReplicasIsRefused() throws Exception {
    refused(cluster.ask("volume", "create", "wide", "--replicas=5"), 1, "5", "3");
    refused(cluster.ask("volume", "info", "wide"), 1, "wide");
  }

  @Test
  void missingMountPointIsRefused() throws Exception {
    Path none = newDirectory("point").resolve("none");
    refused(mount(VOLUME, none), 1, none.toString(), "does not exist");
    Path file = newDirectory("point").resolve("file");
    Files.createFile(file);
    refused(mount(VOLUME, file), 1, file.toString(), "not a directory");
  }

  @Test
  void mountPointThatIsNotEmptyIsRefused() throws Exception {
    Path point = newDirectory("point");
    Files.createFile(point.resolve("precious"));
    refused(mount(VOLUME, point), 1, point.toString(), "not empty");
    assertThat(point.resolve("precious")).exists();
  }

  @Test
  void busyMountPointIsRefused() throws Exception {
    Path point = mounted(TestCluster.MOUNT);
    refused(mount(VOLUME, point), 1, point.toString(), "already a mount point");
    assertThat(point).isDirectory();
  }

  @Test
  void namesThatBreakLinesAreToldOnOneLine() throws Exception {
    refused(mount(VOLUME, Path.of("/none\nthere")), 1, "/none\\x0athere does not exist");
    refused(cluster.ask("volume", "info", "a\nb"), 2, "a\\x0ab");
  }

  @Test
  void locksOfAnUnknownClientAreNotCleared() throws Exception {
    refused(cluster.ask("lock", "clear", "--client=99999"), 1, "no client has session 99999");
  }

  @Test
  void unknownMountOptionIsRefused() throws Exception {
    refused(
        mount(VOLUME, newDirectory("point"), "-o", "ro,sillyness"),
        2,
        "sillyness",
        "help mount",
        "-o ro");
  }

  @Test
  @Needs(ROOT)
  void machineWithoutDevFuseIsRefused() throws Exception {
    Path point = newDirectory("point");
    refused(
        withoutFuse(
            "d=$(mktemp -d); mount -t tmpfs none $d; for n in null zero urandom random tty; do"
                + " : >$d/$n; mount --bind /dev/$n $d/$n; done; mount --rbind $d /dev",
            point),
        1,
        "/dev/fuse");
  }

  @Test
  @Tag("soak")
  @Needs(ROOT)
  void rootWithoutTheRightToMountIsToldWhatAContainerNeeds() throws Exception {
    refused(
        // Without fusectl, the command would also warn of that.
        withoutFuse(
            "mount -t fusectl none /sys/fs/fuse/connections 2>/dev/null; as='setpriv --bounding-set=-sys_admin'",
            newDirectory("point")),
        1,
        "Operation not permitted",
        "CAP_SYS_ADMIN");
  }

  /**
   * Runs {@code mount} in a mount namespace of its own, from which {@code preparation} takes
   * something away.
   */
  private static Said withoutFuse(String preparation, Path point) throws Exception {
    String command =
        preparation
            + "; exec $as \"$0\" mount "
            + VOLUME
            + " "
            + point
            + " --wait=0 --dir="
            + cluster.top();
    return TestCluster.runProgram(
        Map.of(),
        List.of(
            "unshare",
            "-m",
            "--propagation=private",
            "bash",
            "-c",
            command,
            TestCluster.launcher().toString()));
  }

  // ---- daemons

  private static Said master(Path data, String... more) throws Exception {
    List<String> words =
        new ArrayList<>(
            List.of(
                "master", "--data=" + data, "--secret-file=" + cluster.directory().secretFile()));
    words.addAll(List.of(more));
    return TestCluster.run(Map.of(), words);
  }

  private static Said storage(Path data, Path secret, String masters, String... more)
      throws Exception {
    List<String> words =
        new ArrayList<>(
            List.of(
                "storage", "--data=" + data, "--masters=" + masters, "--secret-file=" + secret));
    words.addAll(List.of(more));
    return TestCluster.run(Map.of(), words);
  }

  @Test
  @Tag("soak")
  void portInUseIsRefused() throws Exception {
    try (ServerSocket taken = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
      String port = "--port=" + taken.getLocalPort();
      Path data = newDirectory("data").resolve("master");
      refused(master(data, port), 1, Integer.toString(taken.getLocalPort()), "in use");
      refused(
          storage(
              newDirectory("data").resolve("storage"),
              cluster.directory().secretFile(),
              cluster.directory().masterAddress(),
              port),
          1,
          Integer.toString(taken.getLocalPort()),
          "in use");
    }
  }

  @Test
  void hostBeyondLoopbackIsRefused() throws Exception {
    Path data = newDirectory("data").resolve("master");
    refused(master(data, "--host=0.0.0.0"), 2, "0.0.0.0", "loopback");
    assertThat(data).doesNotExist();
  }

  @Test
  void malformedYamlIsRefused() throws Exception {
    Path file = newDirectory("config").resolve("storage.yaml");
    String[] master = {
      "master", "--data=" + newDirectory("data"), "--secret-file=s", "--config=" + file
    };
    Files.writeString(file, "data: /tmp/x\nreplicas: 3\n");
    refused(
        TestCluster.run(
            Map.of(),
            List.of("storage", "--config=" + file, "--masters=127.0.0.1:1", "--secret-file=s")),
        2,
        file.toString(),
        "unknown key \"replicas\"");
    Files.writeString(file, "port: many\n");
    refused(TestCluster.askAlone(List.of(master)), 2, file + ": port is \"many\"");
    Files.writeString(file, "- data\n- port\n");
    refused(TestCluster.askAlone(List.of(master)), 2, file + ": expected lines of KEY");
  }

  @Test
  @Tag("soak")
  void dataDirectoryThatIsAFileIsRefused() throws Exception {
    Path file = newDirectory("data").resolve("file");
    Files.createFile(file);
    refused(master(file), 1, file + ": is a file, expected a directory");
    refused(
        storage(file, cluster.directory().secretFile(), cluster.directory().masterAddress()),
        1,
        file + ": is a file, expected a directory");
  }

  @Test
  void directoryThatARunningDaemonHasIsRefused() throws Exception {
    refused(
        storage(
            cluster.directory().data(TestCluster.storage(1)),
            cluster.directory().secretFile(),
            cluster.directory().masterAddress()),
        1,
        cluster.directory().data(TestCluster.storage(1)).toString());
    refused(
        master(cluster.directory().data(TestCluster.MASTER)),
        1,
        cluster.directory().data(TestCluster.MASTER).toString());
  }

  @Test
  @Tag("soak")
  void directoryOfTheOtherKindIsRefused() throws Exception {
    Path copy = newDirectory("data").resolve("copy");
    copyTree(cluster.directory().data(TestCluster.storage(1)), copy);
    refused(master(copy), 1, copy.toString());
  }

  @Test
  void directoryOfANewerFormatIsRefusedAndLeftAsItIs() throws Exception {
    Path storage = newDirectory("data").resolve("storage");
    copyTree(cluster.directory().data(TestCluster.storage(1)), storage);
    byte[] identity = Files.readAllBytes(storage.resolve("identity"));
    identity[IDENTITY_VERSION_AT + 1] = 9;
    Files.write(storage.resolve("identity"), identity);
    String before = listing(storage);
    refused(
        storage(storage, cluster.directory().secretFile(), cluster.directory().masterAddress()),
        1,
        storage.toString(),
        "format 9",
        "newer");
    assertThat(listing(storage)).isEqualTo(before);

    Path master = newDirectory("data").resolve("master");
    copyTree(cluster.directory().data(TestCluster.MASTER), master);
    String text = Files.readString(master.resolve("identity"));
    Files.writeString(master.resolve("identity"), text.replaceFirst(" \\d\n", " 9\n"));
    String masterBefore = listing(master);
    refused(master(master), 1, master.toString(), "format 9", "newer");
    assertThat(listing(master)).isEqualTo(masterBefore);
  }

  /** Lists every file with its checksum. */
  private static String listing(Path tree) throws Exception {
    Said said =
        TestCluster.runProgram(
            Map.of(),
            List.of(
                "sh",
                "-c",
                "cd \"$0\" && find . -type f -exec md5sum {} + | sort",
                tree.toString()));
    assertThat(said.exitCode()).as(said.err()).isZero();
    assertThat(said.out()).isNotEmpty();
    return said.out();
  }

  @Test
  @Tag("soak")
  void directoryOfAnotherClusterIsRefused() throws Exception {
    try (TestCluster other = TestCluster.start("other", 1)) {
      other.stop(TestCluster.storage(1));
      Path data = other.directory().data(TestCluster.storage(1));
      refused(
          storage(data, cluster.directory().secretFile(), cluster.directory().masterAddress()),
          1,
          "cluster");
      emptyMasterBesideDataOfAnotherClusterCreatesNothing(other);
    }
  }

  /**
   * The directory of the first master may have been lost, so an empty master must not begin a new
   * cluster.
   */
  private static void emptyMasterBesideDataOfAnotherClusterCreatesNothing(TestCluster empty)
      throws Exception {
    Path foreign = newDirectory("data").resolve("storage");
    copyTree(cluster.directory().data(TestCluster.storage(1)), foreign);
    String here = clusterOf(empty);
    String there = clusterOf(cluster);
    for (int i = 0; i < 2; i++) {
      refused(
          storage(
              foreign,
              empty.directory().secretFile(),
              empty.directory().masterAddress(),
              "--log-file=" + foreign.resolveSibling("log")),
          1,
          "cluster");
    }
    refused(empty.ask("volume", "create", "new", "--replicas=1"), 1, here, there);
    assertThat(empty.ask("cluster", "status").out()).contains(here, there);
    assertThat(Files.readAllLines(empty.directory().logFile(TestCluster.MASTER)))
        .as("one line for two refusals")
        .filteredOn(line -> line.contains("refusals so far") && line.contains(there))
        .hasSize(1);
  }

  private static String clusterOf(TestCluster asked) throws Exception {
    return asked.ask("cluster", "status", "--output=json").json().path("cluster").asString();
  }

  // ---- the network

  private static List<String> onlyPortOfTheMaster() throws Exception {
    String[] address = cluster.ready(TestCluster.MASTER).address().split(":", -1);
    String process = "pid=" + cluster.process(TestCluster.MASTER).pid() + ",";
    List<String> ports =
        TestCluster.shell("ss -H -ltnp")
            .lines()
            .filter(line -> line.contains(process))
            .map(line -> line.trim().split("\\s+", -1)[3].replaceFirst(".*:", ""))
            .toList();
    assertThat(ports).as("ports that the master listens on").containsExactly(address[1]);
    return ports;
  }

  @Test
  @Needs(ROOT)
  void masterListensOnOnePort() throws Exception {
    assertThat(onlyPortOfTheMaster()).hasSize(1);
  }

  /**
   * The client of Apache Ratis can write to the log of a master that lets it in, and can delete the
   * log.
   */
  @Test
  @Tag("soak")
  @Needs(ROOT)
  void userWithoutTheSecretCannotHarmTheMaster() throws Exception {
    List<String> ports = onlyPortOfTheMaster();

    Said said = RatisIntruder.runAsNobody(cluster.directory().data(TestCluster.MASTER), ports);
    assertThat(said.out().lines().filter(line -> line.contains(RatisIntruder.HARMLESS)))
        .as(said.out() + said.err())
        .hasSize(RatisIntruder.ATTEMPTS * ports.size());
    assertThat(cluster.ask("cluster", "status").exitCode()).isZero();
    cluster.restartMaster();
    cluster.awaitInStep();
  }

  @Test
  void wrongSecretIsRefused() throws Exception {
    Path secret = newDirectory("secret").resolve("secret");
    SecretFile.ensure(secret);
    Said said = cluster.ask("cluster", "status", "--secret-file=" + secret);
    refused(said, 1, "secret");
    refused(
        storage(newDirectory("data").resolve("s"), secret, cluster.directory().masterAddress()),
        1,
        "secret");
    assertThat(cluster.ask("cluster", "status").exitCode()).isZero();
  }

  @Test
  void masterThatIsNotThereIsReportedInTime() throws Exception {
    int port = new PortFile(newDirectory("port").resolve("port")).choose(ClusterDirectory.HOST);
    long startNs = System.nanoTime();
    Said said = cluster.ask("cluster", "status", "--master=127.0.0.1:" + port);
    refused(said, 1, "no master runs at 127.0.0.1:" + port, "repeat the command");
    Promises.below(
        "a command without a master ends",
        20_000,
        TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - startNs));
  }

  @Test
  void garbageIsDroppedAndLoggedOnce() throws Exception {
    Random random = new Random(5);
    for (String role : List.of(TestCluster.MASTER, TestCluster.storage(1))) {
      Path log = cluster.directory().logFile(role);
      long before = dropped(log);
      for (int i = 0; i < 5; i++) {
        sendGarbage(cluster.ready(role).address(), random);
      }
      assertThat(cluster.ask("cluster", "status").exitCode()).isZero();
      Await.until(role + " logs the garbage", () -> dropped(log) > before);
      assertThat(dropped(log) - before).as("lines for five of them in " + log).isEqualTo(1);
    }
    assertThat(cluster.ask("volume", "check", VOLUME).exitCode()).isZero();
  }

  /** Counts the log lines about dropped connections since the process started. */
  private static long dropped(Path log) throws Exception {
    return Files.readAllLines(log).stream().filter(line -> line.contains(" dropped: ")).count();
  }

  private static void sendGarbage(String address, Random random) throws Exception {
    int colon = address.lastIndexOf(':');
    try (Socket socket =
        new Socket(address.substring(0, colon), Integer.parseInt(address.substring(colon + 1)))) {
      socket.setSoTimeout((int) Await.DEADLINE.toMillis());
      byte[] garbage = new byte[5_000];
      random.nextBytes(garbage);
      OutputStream out = socket.getOutputStream();
      out.write(garbage);
      out.flush();
      // The server ends the connection.
      assertThat(socket.getInputStream().readNBytes(1 << 16)).hasSizeLessThan(1 << 16);
    } catch (java.net.SocketException e) {
      assertThat(e).hasMessageMatching("(?i).*(reset|broken pipe).*");
    }
  }

  private static void copyTree(Path from, Path to) throws Exception {
    Said said =
        TestCluster.runProgram(Map.of(), List.of("cp", "-a", from.toString(), to.toString()));
    assertThat(said.exitCode()).as(said.err()).isZero();
    // The daemon runs, so this file may be ahead of the log that was copied before it.
    Files.deleteIfExists(to.resolve("db").resolve("SYNCED"));
  }
}
