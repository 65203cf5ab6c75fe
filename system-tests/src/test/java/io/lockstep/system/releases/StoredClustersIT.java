package io.lockstep.system.releases;

import static io.lockstep.core.FeatureLevel.HIGHEST;
import static io.lockstep.core.Need.FUSE;
import static io.lockstep.core.Need.ROOT;
import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Await;
import io.lockstep.core.FeatureLevel;
import io.lockstep.core.Needs;
import io.lockstep.metadata.backup.Restore;
import io.lockstep.metadata.store.MasterDirectory;
import io.lockstep.storage.directory.StorageDirectory;
import io.lockstep.system.files.SegmentsIT;
import io.lockstep.system.rig.ClusterCase;
import io.lockstep.system.rig.FakeClock;
import io.lockstep.system.rig.PrivateNetwork;
import io.lockstep.system.rig.TestCluster;
import java.io.IOException;
import java.io.InputStream;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.regex.Pattern;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.ObjectMapper;

/**
 * What a release has stored opens whole, and answers with the JSON keys and metrics of that
 * release. Each cluster was killed while one file was dirty, and one daemon had missed a write. The
 * script {@code stored-cluster} has made them, and has put what that release showed into {@code
 * expected}. Except in the first test, the quickstart migrates what is below feature level 6.
 */
@Tag("long")
@Needs({ROOT, FUSE})
class StoredClustersIT extends ClusterCase {
  private static final Path RELEASES =
      TestCluster.launcher().resolveSibling("tools/src/test/releases");
  private static final Path SCRIPT = RELEASES.resolve("stored-cluster");
  private static final List<Integer> METRICS_PORTS = List.of(9400, 9401, 9404, 9405, 9406);
  private static final Pattern LABEL = Pattern.compile("(\\w+)=\"");
  private static final long HOUR_S = 3600;

  private Path expected;

  /** The variables that set the clocks of the cluster's processes. */
  private Map<String, String> clock;

  private void unpack(String release) throws Exception {
    Path top = TestCluster.runDirectory("stored");
    TestCluster.shell("tar -xf \"$1\" -C \"$2\"", RELEASES.resolve(release + ".tar.xz"), top);
    expected = top.resolve("expected");
    clock = Files.exists(expected.resolve("time")) ? soonAfterTheCrash() : Map.of();
    cluster = TestCluster.empty(top, TestCluster.launcher(), clock);
    // The masters need the ports that they had.
    cluster.closes(new PrivateNetwork());
  }

  /** Otherwise certificates, deleted volumes and undo snapshots would have expired. */
  private Map<String, String> soonAfterTheCrash() throws IOException {
    long then = Long.parseLong(Files.readString(expected.resolve("time"))) + 2 * HOUR_S;
    return FakeClock.variables("FAKETIME", "%+d".formatted(then - Instant.now().getEpochSecond()));
  }

  @AfterEach
  void stop() throws Exception {
    stopCluster();
  }

  @Test
  void clusterWithOneMasterIsMigratedWhileADaemonIsAway() throws Exception {
    unpack("0864a65");
    String stored = storageFiles();
    cluster.startDaemons(1, 2);
    for (String command : List.of("cluster status", "volume list", "doctor --no-fuse")) {
      fails(FeatureLevel.TWO_WAYS, command.split(" "));
    }
    succeeds("master", "list");
    fails("not all mounts were unmounted: the mount on ", "cluster", "upgrade");
    assertThat(storageFiles()).isEqualTo(stored);
    assertThat(MasterDirectory.levelOf(cluster.directory().data(TestCluster.MASTER))).hasValue(1);

    assertThat(succeeds("cluster", "upgrade", "--force").out()).contains("now at feature level");

    Await.until("the daemons follow", () -> level(1) == HIGHEST && level(2) == HIGHEST);
    assertThat(level(3)).isEqualTo(1);
    growsInSegments(opensWhole());
    assertThat(level(3)).isEqualTo(HIGHEST);
  }

  private int level(int daemon) {
    return StorageDirectory.levelOf(cluster.directory().data(TestCluster.storage(daemon)))
        .orElseThrow();
  }

  private String storageFiles() throws IOException {
    return TestCluster.shell(
        "cd \"$1\"; find storage-[123] -printf '%p %s %m %T@\\n' | sort", cluster.top());
  }

  private static void fails(String reason, String... words) {
    TestCluster.Said said = cluster.ask(words);
    assertThat(said.exitCode()).as(said.out() + said.err()).isEqualTo(1);
    assertThat(said.out() + said.err()).containsIgnoringWhitespaces(reason);
    System.out.print(said.out() + said.err());
  }

  /** Its largest file goes on in segments, without a conversion. */
  private static void growsInSegments(Path demo) throws Exception {
    assertThat(cluster.ask("volume", "set", VOLUME, "--segment-size=1MiB").exitCode()).isZero();
    Await.until("the mount knows the size", () -> SegmentsIT.splits(cluster, demo));
    script(
        demo,
        """
        file=$(find . -type f -size -8M -printf '%s %p\\n' | sort -n | tail -n 1 | cut -d' ' -f2-)
        cp "$file" ../grown
        head -c 3M /dev/urandom | tee -a "$file" >>../grown
        dd if="$file" bs=1M iflag=direct status=none | cmp - ../grown
        """);
  }

  /** A long test checks the keys of the last release. */
  @Test
  @Tag("soak")
  void firstReleaseKeepsItsJsonKeys() throws Exception {
    unpack("0864a65");
    Path demo = opensWhole();
    answersWhileWell(demo);
    answersWithoutADaemon(demo);
  }

  @Test
  @Tag("soak")
  void clusterWithThreeMastersSnapshotsAndAClone() throws Exception {
    unpack("2944d894");
    hasSnapshotsAndAnswers(opensWhole());
  }

  /** A long test checks all this in the last release. */
  @Test
  @Tag("soak")
  void clusterWithSeveralSetsAQuotaAndAcls() throws Exception {
    unpack("e24f1d5c");
    Path demo = opensWhole();
    hasAQuotaAndSeveralSets(demo);
    hasSnapshotsAndAnswers(demo);
  }

  @Test
  @Tag("soak")
  void clusterWithSegmentsZonesAndAHistory() throws Exception {
    unpack("df83ed11");
    hasAllOfTheThirdLevel(opensWhole());
  }

  @Test
  @Tag("soak")
  void clusterWithInlineObjectsFlagsClassesAndHugeFiles() throws Exception {
    unpack("edd789db");
    hasAllOfTheFourthLevel(opensWhole());
  }

  @Test
  @Tag("soak")
  void clusterWithARebuiltDaemonAndSkippedChanges() throws Exception {
    unpack("66e777c4");
    hasAllOfTheFifthLevel(opensWhole());
  }

  @Test
  void clusterWithAMirrorQuotasAndWaysBack() throws Exception {
    unpack("f86f8d20");
    Path demo = opensWhole();
    mirrorHasItsCopies();
    cluster.stop("mount-5");
    quotasGoOn();
    deletedVolumeComesBack();
    JsonNode snapshots = succeeds("snapshot", "list", "branch", "--output=json").json();
    String undo = names(snapshots, "before-revert-").getFirst();
    shows(cluster.mount("mount-8", "branch@" + undo), "before-revert");
    cluster.stop("mount-8");
    hasAllOfTheFifthLevel(demo);
  }

  private Path mirrorHasItsCopies() throws Exception {
    Path mirror = cluster.mount("mount-5", "photos");
    List<String> copies = names(succeeds("snapshot", "list", "photos", "--output=json").json(), "");
    shows(mirror.resolve(copies.get(copies.size() - 2)), "photos-first");
    shows(mirror.resolve("latest/"), "photos-copied");
    return mirror;
  }

  /** The mirror's cluster is upgraded first. Its source follows between two rounds. */
  @Test
  @Tag("soak")
  void mirrorGoesOnWithItsStoredSource() throws Exception {
    unpack("f86f8d20");
    opensWhole();
    Path mirror = mirrorHasItsCopies();
    try (StoredSource source = new StoredSource(cluster.top(), clock)) {
      source.start();
      answers("source.json", source::ask);
      Path photos = source.mountAtItsClient();
      shows(photos, "photos");
      copiesOnlyChanges();
      Await.untilAsserted(() -> shows(mirror.resolve("latest/"), "photos"));
      source.upgrade();
      source.clientsHaveTheirRights();
      copiesOnlyChanges();
      succeeds("mirror", "check", "photos");
    }
  }

  private static void copiesOnlyChanges() {
    // The mirror may not have noticed yet that its source is back.
    Await.until("a round ends", () -> cluster.ask("mirror", "sync", "photos").exitCode() == 0);
    assertThat(succeeds("mirror", "sync", "photos").err()).contains("copied or updated 0 files");
  }

  private void quotasGoOn() throws Exception {
    JsonNode now = succeeds("quota", "list", "homes", "--all", "--output=json").json();
    JsonNode then = released("well.json").get("quota list homes --all");
    // The names of users and groups differ between machines.
    for (String key : List.of("kind", "id", "bytes", "maxBytes", "files", "maxFiles")) {
      assertThat(now.findValues(key)).as(key).isNotEmpty().isEqualTo(then.findValues(key));
    }
    Path homes = cluster.mount("mount-6", "homes", "allow_other");
    shows(homes, "homes");
    script(
        homes,
        """
        exceeds() { { setpriv --reuid $1 --regid $2 --clear-groups fallocate -l $3 $4 || :; } 2>&1 | grep quota; }
        exceeds 9 9 1M physics/directory
        exceeds 7 7 2M people/user
        exceeds 9 8 3M people/group
        exceeds 9 9 4M people/each-user
        setpriv --reuid 9 --regid 9 --clear-groups fallocate -l 3M people/fits
        """);
    cluster.stop("mount-6");
  }

  private void deletedVolumeComesBack() throws Exception {
    succeeds("volume", "undelete", "regretted");
    Path regretted = cluster.mount("mount-7", "regretted");
    shows(regretted, "regretted");
    shows(regretted.resolve(".snapshots/first"), "regretted-first");
    cluster.stop("mount-7");
  }

  private static List<String> names(JsonNode snapshots, String prefix) {
    return snapshots.findValuesAsString("name").stream()
        .filter(name -> name.startsWith(prefix))
        .sorted()
        .toList();
  }

  private static TestCluster.Said succeeds(String... words) {
    TestCluster.Said said = cluster.ask(words);
    assertThat(said.exitCode()).as(said.out() + said.err()).isZero();
    return said;
  }

  @Test
  @Tag("soak")
  void backupOfAMasterWithCertificates() throws Exception {
    unpack("f86f8d20");
    try (StoredSource source = new StoredSource(cluster.top(), clock)) {
      source.restoreItsMaster();
      source.start();
      shows(source.mountAtItsClient(), "photos");
      source.clientsHaveTheirRights();
    }
  }

  private void hasAllOfTheFifthLevel(Path demo) throws Exception {
    shows(cluster.mount("mount-4", "outage"), "outage");
    cluster.stop("mount-4");
    hasAllOfTheFourthLevel(demo);
  }

  private void hasAllOfTheFourthLevel(Path demo) throws Exception {
    Path fast = cluster.mount("mount-3", "fast");
    shows(fast, "fast");
    script(fast, "lsattr * | diff - ../expected/flags");
    cluster.stop("mount-3");
    assertThat(cluster.ask("volume", "info", "fast", "--output=json").out()).contains("\"ssd\"");
    assertThat(cluster.ask("storage", "list", "--output=json").out()).contains("\"ssd\"");
    hasAllOfTheThirdLevel(demo);
  }

  private void hasAllOfTheThirdLevel(Path demo) throws Exception {
    script(demo, "stat -c '%n %b %.9W' reserved pieces/* | diff - ../expected/blocks-and-births");
    assertThat(cluster.ask("volume", "info", "claim", "--output=json").out())
        .contains("kubernetes");
    assertThat(cluster.ask("storage", "list", "--output=json").out()).contains("zone-1", "zone-3");
    assertThat(cluster.ask("events").out()).contains("kubernetes");
    hasAQuotaAndSeveralSets(demo);
    hasSnapshotsAndAnswers(demo);
  }

  private void hasAQuotaAndSeveralSets(Path demo) throws Exception {
    assertThat(Files.getFileStore(demo).getTotalSpace()).as("the quota").isEqualTo(1L << 30);
    assertThat(cluster.ask("volume", "check", VOLUME, "--output=json").json().findValues("files"))
        .as("sets with files")
        .filteredOn(files -> files.asInt() > 0)
        .hasSizeGreaterThan(1);
  }

  @Test
  @Tag("soak")
  void copiesKeepTheBytesBehindAWrongSize() throws Exception {
    unpack("e24f1d5c");
    opensWhole();
    WrongSizes sizes = new WrongSizes(cluster);
    sizes.areFoundAndRepaired();
    sizes.surviveARevertAMoveAndAClone();
    sizes.surviveAWriter();
  }

  @ParameterizedTest
  @ValueSource(strings = {"e24f1d5c", "df83ed11", "edd789db", "66e777c4", "f86f8d20"})
  @Tag("soak")
  void backupsOfMastersAndOfAVolume(String release) throws Exception {
    unpack(release);
    restoresTheMasters();
    Path top = cluster.top();
    TestCluster.Said said =
        cluster.lockstep(
            "backup",
            "restore",
            "small",
            "--as=restored",
            "--from=" + top.resolve("backups"),
            "--password-file=" + top.resolve("password"));
    assertThat(said.exitCode()).as(said.err()).isZero();
    shows(cluster.mount("mount-2", "restored"), "small");
  }

  private void hasSnapshotsAndAnswers(Path demo) throws Exception {
    // It shares its blocks with the snapshots and the clone.
    Files.write(demo.resolve("blocks"), new byte[10_000], StandardOpenOption.WRITE);
    shows(demo.resolve(".snapshots/first"), "first");
    shows(demo.resolve(".snapshots/second"), "second");
    shows(cluster.mount("mount-2", "branch"), "branch");
    answersWhileWell(demo);
    // A page shows the last sample, which may be from before a master led.
    Await.untilAsserted(this::hasTheMetrics);
    answersWithoutADaemon(demo);
  }

  @Test
  void backupInPlaceOfAllMasters() throws Exception {
    unpack("2944d894");
    restoresTheMasters();
  }

  /** The daemons then have stamps and tallies, of which the backup knows nothing. */
  @Test
  @Tag("soak")
  void backupFromBeforeTheMigrationOfItsDaemons() throws Exception {
    unpack("df83ed11");
    opensWhole();
    cluster.stop(TestCluster.MOUNT);
    for (String role : cluster.directory().roles()) {
      cluster.stop(role);
    }
    restoresTheMasters();
  }

  private void restoresTheMasters() throws Exception {
    TestCluster.shell("cd \"$1\"; rm -r master master-2* master-3*", cluster.top());
    try (InputStream in = Files.newInputStream(cluster.top().resolve("backup"))) {
      Restore restore = Restore.open(in);
      restore.run(
          cluster.directory().data(TestCluster.MASTER),
          "",
          false,
          restore.taken().plusSeconds(HOUR_S),
          bytes -> {});
    }
    Path demo = cluster.quickstart();
    cluster.awaitRest();
    if (Files.exists(demo.resolve("late/tail"))) {
      // It was changed after the backup, which does not know the pieces that its snapshots keep.
      script(demo, "cat lost+found/inode-* | cmp - late/tail && rm -r lost+found");
    }
    isWhole(demo);
    script(
        demo,
        "head -c 1M /dev/urandom | tee ../written | dd of=new conv=fsync; cmp new ../written");
  }

  private Path opensWhole() throws Exception {
    Path demo = cluster.quickstart();
    cluster.awaitRest();
    return isWhole(demo);
  }

  private Path isWhole(Path demo) throws Exception {
    TestCluster.Said check = cluster.ask("volume", "check", VOLUME);
    assertThat(check.exitCode()).as(check.out() + check.err()).isZero();
    shows(demo, VOLUME);
    assertThat(cluster.ask("cluster", "upgrade").out()).contains("already");
    return demo;
  }

  private void shows(Path tree, String name) throws IOException {
    assertThat(TestCluster.shell("\"$1\" list \"$2\"", SCRIPT, tree).lines())
        .as(name)
        .containsExactlyElementsOf(Files.readAllLines(expected.resolve(name)));
  }

  private void answersWhileWell(Path demo) throws Exception {
    Process holder =
        new ProcessBuilder(SCRIPT.toString(), "hold", demo + "/late/held")
            .redirectError(ProcessBuilder.Redirect.INHERIT)
            .start();
    try {
      answers("well.json", cluster::ask);
    } finally {
      holder.getOutputStream().close();
      Await.exit(holder);
    }
  }

  private void answersWithoutADaemon(Path demo) throws Exception {
    cluster.kill(TestCluster.storage(3));
    Files.writeString(demo.resolve("late/missed"), "again");
    answers("ill.json", cluster::ask);
  }

  private JsonNode released(String file) {
    return new ObjectMapper().readTree(expected.resolve(file).toFile());
  }

  private interface CommandLine {
    TestCluster.Said ask(String... words) throws Exception;
  }

  /**
   * Asks until the rows are there, too: those of locks and marks come a moment late. A command that
   * makes something answers only once, so a failure also shows what the first answer lacked.
   */
  private void answers(String file, CommandLine commands) {
    for (Map.Entry<String, JsonNode> released : released(file).properties()) {
      String[] words = (released.getKey() + " --output=json").split(" ");
      Set<String> lackedFirst = new TreeSet<>();
      Await.untilAsserted(() -> {
        TestCluster.Said said = commands.ask(words);
        Set<String> missing = keys("", released.getValue());
        missing.removeAll(keys("", said.json()));
        // A counter of lockd appears with its first event.
        missing.removeIf(key -> key.startsWith(".counters."));
        // The releases contradict each other here: the later one has names.
        missing.remove("[].missedBy[] is NUMBER");
        // Of a new volume, this is null until the daemons' next heartbeat.
        if (Set.of("create", "clone").contains(words[1])) {
          missing.remove(".takenBytes is NUMBER");
        }
        if (lackedFirst.isEmpty()) {
          lackedFirst.addAll(missing);
        }
        assertThat(missing)
            .as("%s: first lacked %s, and now %s", released.getKey(), lackedFirst, said.err())
            .isEmpty();
      });
    }
  }

  /** The path of each value, and its type unless it is null. */
  private static Set<String> keys(String path, JsonNode value) {
    Set<String> keys = new TreeSet<>(Set.of(path));
    if (!value.isNull()) {
      keys.add(path + " is " + value.getNodeType());
    }
    if (value.isArray()) {
      value.forEach(element -> keys.addAll(keys(path + "[]", element)));
    }
    value
        .properties()
        .forEach(each -> keys.addAll(keys(path + "." + each.getKey(), each.getValue())));
    return keys;
  }

  private void hasTheMetrics() throws IOException {
    StringBuilder pages = new StringBuilder();
    for (int port : METRICS_PORTS) {
      try (InputStream in =
          URI.create("http://127.0.0.1:" + port + "/metrics").toURL().openStream()) {
        pages.append(new String(in.readAllBytes(), StandardCharsets.UTF_8));
      }
    }
    assertThat(metrics(pages.toString()))
        .containsAll(metrics(Files.readString(expected.resolve("metrics"))));
  }

  /** The type of each metric, and the names of its labels. */
  private static Set<String> metrics(String page) {
    Set<String> found = new TreeSet<>();
    for (String line : page.lines().toList()) {
      if (line.startsWith("# TYPE lockstep_")) {
        found.add(line);
      } else if (line.startsWith("lockstep_")) {
        String name = line.replaceFirst("[{ ].*", "");
        LABEL.matcher(line).results().forEach(label -> found.add(name + " by " + label.group(1)));
      }
    }
    return found;
  }
}
