package io.lockstep.system.rig;

import io.lockstep.core.Await;
import io.lockstep.core.ChildJvm;
import io.lockstep.core.DurableFiles;
import io.lockstep.core.Outcome;
import io.lockstep.core.patch.Patch;
import io.lockstep.fs.fuse.Posix;
import io.lockstep.tools.UserError;
import io.lockstep.tools.cli.Commands;
import io.lockstep.tools.cluster.ClusterDirectory;
import io.lockstep.tools.cluster.MetricsPorts;
import io.lockstep.tools.config.SecretFile;
import io.lockstep.tools.local.LocalCluster;
import io.lockstep.tools.machine.FirstCertificate;
import io.lockstep.tools.mounts.MountPoint;
import io.lockstep.tools.quickstart.Masters;
import io.lockstep.tools.quickstart.Quickstart;
import io.lockstep.tools.records.ProcessIdentity;
import io.lockstep.tools.records.ReadyFile;
import java.io.Closeable;
import java.io.IOException;
import java.io.StringWriter;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.ObjectMapper;
import tools.jackson.databind.node.ObjectNode;

/**
 * Runs a cluster of real processes and real mounts in a directory of its own. The processes end
 * with this JVM. If one does not, {@code verify} finds it by the records in that directory.
 * Confined to its test.
 */
public final class TestCluster implements AutoCloseable {
  public static final String MASTER = ClusterDirectory.MASTER;
  public static final String MOUNT = ClusterDirectory.MOUNT;

  private static final ObjectMapper JSON = new ObjectMapper();

  private static final Duration SILENCE_MAX = Duration.ofMinutes(5);
  private static final int LOG_LINES = 60;

  /** The size of a small disk. A daemon keeps 64 MiB of it free. */
  private static final String SMALL_DISK = "160M";

  /** Users have more than two cores. With TLS, a mount then has four event loops. */
  private static final String CORES = "-XX:ActiveProcessorCount=4 ";

  private final Path top;
  private final ClusterDirectory directory;
  private final LocalCluster cluster;
  private final List<Path> mountPoints = new ArrayList<>();
  private final List<Path> disks = new ArrayList<>();
  private final List<Closeable> parts = new ArrayList<>();
  private final Map<String, Patch> planted = new HashMap<>();
  private final Map<String, LocalCluster> starters = new HashMap<>();
  private final Path launcher;
  private final Map<String, String> variables = new HashMap<>(environment());
  private final int vainWaitsBefore = Await.vainWaits();
  private boolean failed;

  private TestCluster(Path top, Path launcher, Map<String, String> environment) throws IOException {
    this.top = top;
    this.directory = new ClusterDirectory(top);
    this.launcher = launcher;
    variables.putAll(environment);
    this.cluster = new LocalCluster(directory, launcher, true, variables);
    Files.createDirectories(directory.run());
    SecretFile.ensure(directory.secretFile());
  }

  /** Returns a new directory, in a place where {@code verify} looks for leftovers. */
  public static Path runDirectory(String name) throws IOException {
    Path runs =
        Path.of(
            System.getenv()
                .getOrDefault(
                    "LOCKSTEP_RUNS", System.getProperty("java.io.tmpdir") + "/lockstep-runs"));
    Files.createDirectories(runs);
    return Files.createTempDirectory(runs, name);
  }

  /** Returns a cluster in which no process runs yet. */
  public static TestCluster empty(String name) throws IOException {
    return new TestCluster(runDirectory(name), launcher(), Map.of());
  }

  /**
   * Returns a cluster in {@code top} in which no process runs yet.
   *
   * @param launcher a script that starts the processes in place of {@code ./lockstep}
   */
  public static TestCluster empty(Path top, Path launcher, Map<String, String> environment)
      throws IOException {
    return new TestCluster(top, launcher, environment);
  }

  /** Starts a master and {@code storages} storage daemons, and waits until they are ready. */
  public static TestCluster start(String name, int storages) throws Exception {
    return startOn(name, storages, Set.of());
  }

  /**
   * Starts a cluster in which the storage daemons with the numbers {@code small} have small disks
   * of their own.
   */
  public static TestCluster startOn(String name, int storages, Set<Integer> small)
      throws Exception {
    return start(empty(name), storages, small);
  }

  /**
   * Starts the {@link SharedCluster}, whose processes serve metrics from the address {@code first}
   * on.
   */
  static TestCluster startShared(int storages, String first) throws Exception {
    TestCluster cluster = empty("shared");
    cluster.useTls();
    new MetricsPorts(cluster.directory).keep(first);
    return start(cluster, storages, Set.of());
  }

  private static TestCluster start(TestCluster cluster, int storages, Set<Integer> small)
      throws Exception {
    try {
      for (int number : small) {
        cluster.makeSmallDisk(number);
      }
      cluster.startMaster();
      for (int i = 1; i <= storages; i++) {
        cluster.startStorage(i);
      }
      cluster.ready(MASTER);
      for (int i = 1; i <= storages; i++) {
        cluster.ready(storage(i));
      }
      return cluster;
    } catch (Exception | Error e) {
      cluster.failed = true;
      cluster.close();
      throw e;
    }
  }

  /** Mounts an ext4 of {@link #SMALL_DISK} in place of the daemon's directory. */
  public void makeSmallDisk(int number) throws Exception {
    makeDisk(number, SMALL_DISK, "");
  }

  /** The same with this size, and these options of mkfs.ext4. */
  public void makeDisk(int number, String size, String options) throws Exception {
    Path disk = directory.data(storage(number));
    Path image = top.resolve(storage(number) + ".img");
    Files.createDirectories(disk);
    directory.records().mounting(disk);
    disks.add(disk);
    shell(
        "truncate -s \"$1\" \"$2\"; mkfs.ext4 -q -F -m 0 -O ^has_journal $4 \"$2\";"
            + " mount -o loop \"$2\" \"$3\"; rmdir \"$3/lost+found\"",
        size,
        image,
        disk,
        options);
  }

  /**
   * Runs a shell script with these arguments and with the programs of the administrator on its
   * path. Returns its output.
   */
  public static String shell(String script, Object... words) throws IOException {
    List<String> command = new ArrayList<>(List.of("sh", "-ec", script, "sh"));
    for (Object word : words) {
      command.add(word.toString());
    }
    Said said;
    try {
      said = runProgram(Map.of("PATH", System.getenv("PATH") + ":/usr/sbin:/sbin"), command);
    } catch (IOException | RuntimeException e) {
      throw e;
    } catch (Exception e) {
      throw new AssertionError("interrupted", e);
    }
    if (said.exitCode() != 0) {
      throw new IOException(command + ": exit code " + said.exitCode() + ": " + said.err());
    }
    return said.out();
  }

  public static String storage(int number) {
    return "storage-" + number;
  }

  /** Returns the launcher of the tree that this test was built from. */
  public static Path launcher() {
    for (Path at = Path.of("").toAbsolutePath(); at != null; at = at.getParent()) {
      if (Files.isExecutable(at.resolve("lockstep")) && Files.exists(at.resolve("pom.xml"))) {
        return at.resolve("lockstep");
      }
    }
    throw new IllegalStateException("no launcher above " + Path.of("").toAbsolutePath());
  }

  /** Returns the command that runs a class of these tests in a process of its own. */
  public static List<String> java(Class<?> main) {
    return ChildJvm.command(
        main,
        "-ea",
        "-Xmx384m",
        "-Dslf4j.provider=io.lockstep.tools.process.LogToStderr",
        "-Dslf4j.internal.verbosity=WARN");
  }

  /**
   * Makes every process run what Maven has just packaged, so that the launcher builds nothing, and
   * count four cores.
   */
  public static Map<String, String> environment() {
    String options = CORES + System.getenv().getOrDefault("LOCKSTEP_JVM_OPTS", "");
    return Map.of("LOCKSTEP_DIST", Product.DIRECTORY, "LOCKSTEP_JVM_OPTS", options);
  }

  /** The packaged product, put together once for all tests of this JVM. Immutable. */
  private static final class Product {
    static final String DIRECTORY = make();

    private static String make() {
      Path script = launcher().resolveSibling("tools").resolve("scripts").resolve("dist.sh");
      try {
        Process dist =
            new ProcessBuilder(script.toString())
                .redirectError(ProcessBuilder.Redirect.INHERIT)
                .start();
        String directory =
            new String(dist.getInputStream().readAllBytes(), StandardCharsets.UTF_8).trim();
        if (Await.exit(dist) != 0) {
          throw new IllegalStateException(script + " failed");
        }
        return directory;
      } catch (IOException e) {
        throw new IllegalStateException(e);
      }
    }
  }

  /**
   * Has {@link #close} close this part after the last process has ended. The newest part is closed
   * first.
   */
  public void closes(Closeable part) {
    parts.add(0, part);
  }

  public Path top() {
    return top;
  }

  public ClusterDirectory directory() {
    return directory;
  }

  // ---- processes

  /**
   * Makes all connections use TLS, as between machines. Call it before the first process starts.
   */
  public void useTls() throws IOException, Outcome {
    FirstCertificate.make(directory);
  }

  /** From now on, the mount, storage daemon or only master of this role starts with the patch. */
  public void plant(String role, Patch patch) throws IOException {
    Map<String, String> all = new HashMap<>(System.getenv());
    all.putAll(variables);
    all.merge("LOCKSTEP_JVM_OPTS", " " + patch.jvmOption(top), String::concat);
    planted.put(role, patch);
    setEnvironment(role, all);
  }

  /** From now on, the process of this role starts with these variables, too. */
  public void setEnvironment(String role, Map<String, String> more) {
    Map<String, String> all = new HashMap<>(variables);
    all.putAll(more);
    starters.put(role, new LocalCluster(directory, launcher, true, all));
  }

  /**
   * Fails unless the process has loaded its patch and had no linkage error. Call it after a catch.
   */
  public void checkPlanted(String role) throws IOException {
    planted
        .get(role)
        .checkOutput(
            Files.readString(directory.errorFile(role), StandardCharsets.ISO_8859_1)
                + Files.readString(directory.logFile(role), StandardCharsets.ISO_8859_1));
  }

  private LocalCluster starter(String role) {
    return starters.getOrDefault(role, cluster);
  }

  public void startMaster() throws Exception {
    starter(MASTER).startMaster(directory.masterPort().choose(ClusterDirectory.HOST));
  }

  /** Starts one of several masters again, and does not wait for it. */
  public void startMaster(String role) throws IOException {
    starter(role).startMaster(role, directory.masterPort(role).kept(), "");
  }

  /**
   * Kills the only master, and starts it again before the leases of its mounts end (P13). It is
   * favoured, because on a busy machine a JVM needs 10 s to start.
   */
  public void restartMaster() throws Exception {
    kill(MASTER);
    startMaster();
    favour(MASTER);
    ready(MASTER);
  }

  /**
   * Gives a process the CPU before all others, as if it had a machine of its own. Does nothing if
   * this user may not raise priorities.
   */
  public void favour(String role) throws IOException {
    int ofThread = 0;
    for (Path thread : DurableFiles.list(Path.of("/proc/" + process(role).pid() + "/task"))) {
      Posix.C.setpriority(ofThread, Integer.parseInt(thread.getFileName().toString()), -15);
    }
  }

  /** Starts those of several masters that do not run, and waits for them. */
  public void startMasters(int count) throws Exception {
    startDaemons(count, 0);
  }

  /** Starts the masters that do not run and the first storage daemons, and waits for all. */
  public void startDaemons(int masters, int storages) throws Exception {
    new Masters(cluster).start(masters, step -> {});
    for (int i = 1; i <= storages; i++) {
      startStorage(i);
    }
    for (int i = 1; i <= storages; i++) {
      ready(storage(i));
    }
    for (String role : directory.masters()) {
      ready(role);
    }
  }

  /** Starts what {@code lockstep quickstart} would, and returns the mount point. */
  public Path quickstart() throws Exception {
    Path mountPoint = top.resolve("mounted");
    mountPoints.add(mountPoint);
    new Quickstart(cluster, System.out::println).start(mountPoint, 1);
    directory.forget();
    return mountPoint;
  }

  /** Waits until a master leads, and returns its role. */
  public String leader() {
    String[] leader = new String[1];
    Await.until(
        "a master leads",
        () -> {
          leader[0] = leaderOrNone();
          return !leader[0].isEmpty();
        });
    return leader[0];
  }

  /** Returns the role of the leading master, or an empty string while none leads. */
  public String leaderOrNone() throws Exception {
    String out = ask("master", "list", "--output=json").out();
    for (JsonNode row : JSON.readTree(out.isEmpty() ? "[]" : out)) {
      if (row.path("role").asString().equals("leads")) {
        return row.path("master").asString();
      }
    }
    return "";
  }

  public void startStorage(int number) throws Exception {
    starter(storage(number)).startStorage(storage(number), directory.masterAddress());
  }

  /** Starts a storage daemon whose replica check runs all the time, and counts into a file. */
  public void startWatchedStorage(int number, Path report) throws Exception {
    cluster.start(
        storage(number),
        List.of(
            "repro-storage",
            "--variant=lockstep",
            "--report=" + report,
            "--data=" + directory.data(storage(number)),
            "--masters=" + directory.masterAddress(),
            "--secret-file=" + directory.secretFile()));
  }

  /**
   * Mounts {@code volume} and waits until the mount is ready. A killed mount in the same place is
   * replaced.
   */
  public Path mount(String role, String volume, String... options) throws Exception {
    Path mountPoint = beginMount(role, volume, options);
    ready(role);
    return mountPoint;
  }

  /** The same without waiting, so that several mounts can start side by side. */
  public Path beginMount(String role, String volume, String... options) throws Exception {
    Path mountPoint = top.resolve(role + "-point");
    if (!mountPoints.contains(mountPoint)) {
      Files.createDirectories(mountPoint);
      mountPoints.add(mountPoint);
    }
    List<String> words = new ArrayList<>(List.of("--wait=" + Await.DEADLINE.toSeconds()));
    for (String option : options) {
      words.add("-o");
      words.add(option);
    }
    starter(role).startMount(role, directory.masterAddress(), volume, mountPoint, words);
    return mountPoint;
  }

  public ReadyFile ready(String role) throws Exception {
    return cluster.awaitReady(role, Await.DEADLINE_NS);
  }

  public ProcessIdentity process(String role) throws IOException {
    return cluster.live(role).orElseThrow(() -> new IllegalStateException(role + " does not run"));
  }

  /** Sends SIGKILL, and returns when the process is gone. */
  public void kill(String role) throws Exception {
    ProcessIdentity process = process(role);
    process.kill();
    Await.until(role + " is dead", () -> !process.isAlive());
  }

  /** Sends SIGTERM, and returns when the process is gone. */
  public void stop(String role) throws Exception {
    cluster.stop(List.of(role));
  }

  /** Sends SIGSTOP: the process hangs until {@link #resume}. */
  public void freeze(String role) throws IOException {
    signal(role, Posix.SIGSTOP);
  }

  public void resume(String role) throws IOException {
    signal(role, Posix.SIGCONT);
  }

  /**
   * Sends a signal without starting a program: a new process begins by closing the files of this
   * one, and would wait for a frozen mount.
   */
  private void signal(String role, int signal) throws IOException {
    ProcessIdentity process = process(role);
    if (Posix.C.kill((int) process.pid(), signal) != 0) {
      throw new IOException("no signal " + signal + " to " + role + ", " + process);
    }
  }

  // ---- the command line

  /** The output and the exit code of a command. */
  public record Said(int exitCode, String out, String err) {
    public JsonNode json() throws IOException {
      return JSON.readTree(out);
    }
  }

  /** Runs the launcher with these words and waits for its end. */
  public static Said run(Map<String, String> environment, List<String> words) throws Exception {
    return run(environment, words, SILENCE_MAX);
  }

  public static Said run(Map<String, String> environment, List<String> words, Duration silence)
      throws Exception {
    List<String> command = new ArrayList<>();
    command.add(launcher().toString());
    command.addAll(words);
    return runProgram(environment, command, silence);
  }

  /** Starts a command and does not wait for its end. */
  public Process begin(String... words) throws IOException {
    List<String> command = new ArrayList<>(List.of(launcher().toString()));
    command.addAll(List.of(words));
    ProcessBuilder builder =
        new ProcessBuilder(command)
            .redirectInput(Path.of("/dev/null").toFile())
            .redirectErrorStream(true)
            .redirectOutput(ProcessBuilder.Redirect.DISCARD);
    builder.environment().putAll(environment());
    return builder.start();
  }

  /** Runs any program that may start the launcher. */
  public static Said runProgram(Map<String, String> environment, List<String> command)
      throws Exception {
    return runProgram(environment, command, SILENCE_MAX);
  }

  /**
   * The same with a limit of its own. A script of many steps takes any time on a busy machine, so
   * the limit applies only to a program that prints nothing meanwhile.
   */
  public static Said runProgram(
      Map<String, String> environment, List<String> command, Duration silence) throws Exception {
    Path out = Files.createTempFile("said", ".out");
    Path err = Files.createTempFile("said", ".err");
    try {
      ProcessBuilder builder =
          new ProcessBuilder(command)
              .redirectInput(Path.of("/dev/null").toFile())
              .redirectOutput(out.toFile())
              .redirectError(err.toFile());
      builder.environment().putAll(environment());
      builder.environment().putAll(environment);
      Process process = builder.start();
      for (long printed = 0;
          !process.waitFor(silence.toSeconds(), TimeUnit.SECONDS);
          printed = Files.size(out) + Files.size(err)) {
        if (Files.size(out) + Files.size(err) == printed) {
          process.destroyForcibly();
          throw new AssertionError(
              "silent for %d s: %s%n%s%s"
                  .formatted(silence.toSeconds(), command, text(out), text(err)));
        }
      }
      return new Said(process.exitValue(), text(out), text(err));
    } finally {
      Files.delete(out);
      Files.delete(err);
    }
  }

  private static String text(Path file) throws IOException {
    return new String(Files.readAllBytes(file), StandardCharsets.UTF_8);
  }

  /** Runs a command about this cluster. */
  public Said lockstep(String... words) throws Exception {
    return run(Map.of(), aboutThis(words));
  }

  /** Runs a command about this cluster inside this JVM, for tests that need only its answer. */
  public Said ask(String... words) {
    return askAlone(aboutThis(words));
  }

  /** Runs a command inside this JVM. It must not become a daemon. */
  public static Said askAlone(List<String> words) {
    StringWriter out = new StringWriter();
    StringWriter err = new StringWriter();
    int exitCode = Commands.run(words, out, err);
    return new Said(exitCode, out.toString(), err.toString());
  }

  private List<String> aboutThis(String... words) {
    List<String> all = new ArrayList<>(List.of(words));
    all.add("--dir=" + top);
    return all;
  }

  /** Returns what {@code heal status} says of each member. */
  public JsonNode members() throws IOException {
    return ask("heal", "status", "--output=json").json().path("members");
  }

  public void createVolume(String name, int replicas) throws Exception {
    Said[] said = new Said[1];
    // Some daemons may not have registered yet.
    Await.until(
        "volume " + name + " is created",
        () -> {
          said[0] = ask("volume", "create", name, "--replicas=" + replicas);
          return said[0].exitCode() == 0 || said[0].err().contains("exist");
        });
  }

  /**
   * Returns the mode of a member of the first set; {@code RW} only if its daemon is in step in all
   * sets.
   */
  public String mode(int member) throws Exception {
    List<JsonNode> rows = members().valueStream().toList();
    return rows.stream()
        .filter(row -> row.path("member").asInt() == member)
        .limit(1)
        .flatMap(first -> rows.stream().filter(row -> row.path("name").equals(first.path("name"))))
        .map(row -> row.path("mode").asString())
        .reduce((one, other) -> one.equals("RW") ? other : one)
        .orElse("none");
  }

  /** Returns the first member on this storage daemon, with the bytes that all there have healed. */
  public JsonNode memberOn(int number) throws Exception {
    String address = ready(storage(number)).address();
    List<JsonNode> rows =
        members()
            .valueStream()
            .filter(row -> row.path("address").asString().equals(address))
            .toList();
    if (rows.isEmpty()) {
      throw new IllegalStateException("no member at " + address);
    }
    return ((ObjectNode) rows.get(0))
        .put("healBytes", rows.stream().mapToLong(row -> row.path("healBytes").asLong()).sum());
  }

  // ---- waiting and ending

  /** Returns whether {@link #awaitInStep} would return at once. */
  public boolean isInStep() throws IOException {
    try {
      new Replicas(this).assertInStep();
      return true;
    } catch (AssertionError e) {
      return false;
    }
  }

  /**
   * Waits until no member has anything to heal, though writes may go on. Returns the time in ms.
   */
  public long awaitInStep() {
    return awaitInStep(Await.DEADLINE);
  }

  /** The same for a heal that may take longer than the usual deadline. */
  public long awaitInStep(Duration deadline) {
    return Await.untilAsserted(
        "all replicas are in step", deadline, new Replicas(this)::assertInStep);
  }

  /** Waits until no member has anything to heal, or a dirty mark. Returns the time in ms. */
  public long awaitRest() {
    return Await.untilAsserted("no mark is left", new Replicas(this)::assertAtRest);
  }

  /** Has {@link #close} print the logs of all processes, because a test failed. */
  public void fail() {
    failed = true;
  }

  @Override
  public void close() throws IOException, UserError {
    if (failed || Await.vainWaits() > vainWaitsBefore) {
      printLogs();
    }
    List<String> mounts = new ArrayList<>();
    List<String> others = new ArrayList<>();
    for (String role : directory.records().processes().keySet()) {
      resumeIfAlive(role);
      (role.startsWith(MOUNT) ? mounts : others).add(role);
    }
    try {
      cluster.stop(mounts);
    } finally {
      if (disks.isEmpty() && parts.stream().allMatch(PrivateNetwork.class::isInstance)) {
        killAll(others);
      }
      cluster.stop(others);
      clearMounts();
      for (Closeable part : parts) {
        part.close();
      }
    }
    directory.records().clear();
    if (System.getProperty("keep") == null) {
      removeTree(top);
    }
  }

  /**
   * Kills the processes, because nothing of theirs is needed any more and an orderly end takes
   * longer.
   */
  private void killAll(List<String> roles) throws IOException {
    for (String role : roles) {
      cluster.live(role).ifPresent(ProcessIdentity::kill);
    }
  }

  /** As {@link #resume}, for a process that may end at any moment. */
  private void resumeIfAlive(String role) throws IOException {
    cluster.live(role).ifPresent(process -> Posix.C.kill((int) process.pid(), Posix.SIGCONT));
  }

  private void clearMounts() throws IOException, UserError {
    for (Path mountPoint : mountPoints) {
      new MountPoint(mountPoint).clearIfDead(ClusterDirectory.state());
    }
    for (Path disk : disks) {
      Await.exit(new ProcessBuilder("umount", disk.toString()).redirectErrorStream(true).start());
    }
  }

  /**
   * Removes a tree, but nothing that is mounted below it. If something is mounted there, the
   * removal fails.
   */
  public static void removeTree(Path tree) throws IOException {
    Process remove =
        new ProcessBuilder("rm", "-rf", "--one-file-system", tree.toString()).inheritIO().start();
    if (Await.exit(remove) != 0) {
      throw new IOException("could not remove " + tree);
    }
  }

  private void printLogs() throws IOException {
    Path logs = top.resolve("log");
    if (!Files.isDirectory(logs)) {
      return;
    }
    try (Stream<Path> files = Files.list(logs)) {
      for (Path file : (Iterable<Path>) files.sorted()::iterator) {
        List<String> lines = Files.readAllLines(file, StandardCharsets.ISO_8859_1);
        System.out.println("---- " + file + ", last lines of " + lines.size());
        lines
            .subList(Math.max(0, lines.size() - LOG_LINES), lines.size())
            .forEach(System.out::println);
      }
    }
  }
}
