package io.lockstep.system.names;

import static io.lockstep.core.Need.FUSE;
import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Await;
import io.lockstep.core.Needs;
import io.lockstep.core.Promises;
import io.lockstep.system.rig.ClusterCase;
import io.lockstep.system.rig.SharedCluster;
import io.lockstep.system.rig.TestCluster;
import io.lockstep.system.rig.TestCluster.Said;
import io.lockstep.system.rig.Threads;
import io.lockstep.tools.records.ProcessIdentity;
import java.io.BufferedReader;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestMethodOrder;
import tools.jackson.databind.JsonNode;

/** Tests real mounts that answer changes of names themselves (P18). */
@SharedCluster
@Order(Integer.MAX_VALUE - 1) // Late, because each later check of the volume reads its many files.
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
@Tag("long")
@Needs(FUSE)
class NamesBehindIT extends ClusterCase {
  private static final int KILLS = Integer.getInteger("behind.kills", 1);

  private static final String MAKEFILE =
      """
      MAKEFLAGS += --no-builtin-rules
      all: $(addsuffix .o,$(filter-out %.o,$(wildcard $(WHO)/* same/$(WHO)*)))
      %.o: %
      \tcp $< $@
      """;

  /** $2 is "a" or "b", and $3 a local directory. */
  private static final String COPY =
      """
      mkdir "$3/$2"
      for i in $(seq 20); do seq $i > "$3/$2/$2$i"; done
      rsync -a "$3/$2/" $2
      rsync -a "$3/$2/" same
      """;

  private static final String COMPARE =
      """
      for who in a b; do
        for copy in $who same; do rsync -aOnci "$3/$who/" $copy; done
      done
      for built in */*.o; do cmp $built ${built%.o}; done
      """;

  /** Without blocks: their number is settled by the post-op, in its own time. */
  private static final String LIST = "ls -RiU; find . -printf '%p %i %n %s %m %T@\\n'";

  private static TarTree tree;
  private static Path halfArchive;
  private static Path other;

  /** For each kill: how many names tar had made before an fsync. */
  private static final List<Integer> syncedNames = new ArrayList<>();

  @BeforeAll
  static void start() throws Exception {
    tree = TarTree.make(cluster.top(), KILLS > 1 ? 20 : 12);
    byte[] whole = Files.readAllBytes(tree.archive());
    halfArchive =
        Files.write(cluster.top().resolve("half.tar"), Arrays.copyOf(whole, whole.length / 2));
    other = own(mounted("mount-b"));
    killMounts();
  }

  /** First, so that their sessions run out together, and during the other tests. */
  private static void killMounts() throws Exception {
    long seed = Long.getLong("seed", Long.getLong("chance", 1));
    System.out.println("seed " + seed);
    Random random = new Random(seed);
    // Later, a change of this directory would wait for the lease of a killed mount.
    script(other, "mkdir both build");
    for (int kill = 0; kill < KILLS; kill++) {
      Files.createDirectory(other.resolve("kill" + kill));
    }
    commitWithSqliteAndKill();
    for (int kill = 0; kill < KILLS; kill++) {
      syncedNames.add(killUnderTar(kill, random));
    }
  }

  @Test
  @Order(Integer.MAX_VALUE)
  void killedMountLeavesAPrefixOfWhatTarDid() throws Exception {
    for (int kill = 0; kill < KILLS; kill++) {
      Path into = other.resolve("kill" + kill);
      int there = tree.assertPrefixIn(into, syncedNames.get(kill));
      System.out.println(
          "kill " + kill + ": " + syncedNames.get(kill) + " names synced, " + there + " there");
      assertThat(into.resolve("renamed")).hasContent("whole");
    }
    assertThat(
            TestCluster.shell("sqlite3 \"$1\" 'select count(*) from t'", other.resolve("sqlite/db"))
                .strip())
        .isEqualTo("20");
    provesEqual();
  }

  /** SQLite commits by removing its journal, and does not sync that. */
  private static void commitWithSqliteAndKill() throws Exception {
    Path database =
        Files.createDirectory(own(cluster.mount("mount-killed-sqlite", VOLUME)).resolve("sqlite"))
            .resolve("db");
    TestCluster.shell(
        "sqlite3 \"$1\" 'create table t(x);" + "insert into t values(1);".repeat(20) + "'",
        database);
    cluster.kill("mount-killed-sqlite");
    detach("mount-killed-sqlite");
  }

  /** Later classes must not meet a dead mount. */
  private static void detach(String role) throws IOException {
    TestCluster.shell("fusermount3 -uz \"$1\"", cluster.top().resolve(role + "-point"));
  }

  /** Returns how many names tar had made before an fsync. */
  private static int killUnderTar(int kill, Random random) throws Exception {
    String role = "mount-killed-" + kill;
    Path into = own(cluster.mount(role, VOLUME)).resolve("kill" + kill);
    int synced = 15 + random.nextInt(30);
    int killed = synced + random.nextInt(60);
    // tar must not finish before the kill: it gets half of the archive, and waits for the rest.
    List<Process> pipeline =
        ProcessBuilder.startPipeline(
            List.of(
                new ProcessBuilder("cat", halfArchive.toString(), "-"), TarTree.untar("-", into)));
    try (BufferedReader names = pipeline.get(1).inputReader()) {
      TarTree.skip(names, synced + 1);
      TestCluster.shell("cd \"$1\" && sync -d . && echo whole > new && mv new renamed", into);
      TarTree.skip(names, killed - synced);
      cluster.kill(role);
    } finally {
      for (Process process : pipeline) {
        process.destroyForcibly().waitFor();
      }
    }
    detach(role);
    return synced;
  }

  @Test
  void twoMountsUnpackSideBySideAndEachSeesAllThatHasReturned() throws Exception {
    Path first = own(mounted(TestCluster.MOUNT));
    Files.createDirectories(first.resolve("both/a"));
    Files.createDirectories(first.resolve("both/b"));
    String sessions = sessions();
    List<JsonNode> before = changesBehind();
    Threads threads = new Threads();
    threads.start("a", () -> unpackAndWatch(first.resolve("both/a"), other.resolve("both/a")));
    threads.start("b", () -> unpackAndWatch(other.resolve("both/b"), first.resolve("both/b")));
    threads.join();
    TestCluster.shell(
        "diff -r \"$1\" \"$2\" && diff -r \"$1\" \"$3\"",
        tree.source(),
        other.resolve("both/a"),
        first.resolve("both/b"));
    TestCluster.shell("rm -r \"$1\"/both/a/tree && test ! -e \"$2\"/both/a/tree", first, other);
    List<JsonNode> after = changesBehind();
    for (int mount = 0; mount < 2; mount++) {
      assertThat(after.get(mount).asLong() - before.get(mount).asLong())
          .isGreaterThan(tree.order().size() / 2);
    }
    assertThat(sessions()).as("no session has ended").isEqualTo(sessions);
  }

  private static List<JsonNode> changesBehind() throws IOException {
    return cluster
        .ask("lock", "dump", "--output=json")
        .json()
        .path("mounts")
        .valueStream()
        .filter(mount -> mount.path("mountPoint").asString().matches(".*/mount(-b)?-point"))
        .map(mount -> mount.findPath("changes_behind"))
        .toList();
  }

  /** Each mount copies sources, and builds those of the other, in one directory and in two. */
  @Test
  @Tag("soak")
  void rsyncMakeLsAndFindAreRightOnTwoMountsAtOnce() throws Exception {
    Path one = own(mounted(TestCluster.MOUNT));
    Files.createDirectories(one.resolve("build/same"));
    Files.writeString(one.resolve("build/Makefile"), MAKEFILE);
    Path here = one.resolve("build");
    Path there = other.resolve("build");
    String sessions = sessions();
    onBoth(here, there, COPY);
    onBoth(there, here, "make -s -j2 WHO=$2");
    for (Path seen : List.of(here, there)) {
      assertThat(shellIn(seen, "make -q WHO=a && make -q WHO=b && find . -name '*.o' | wc -l"))
          .isEqualToIgnoringWhitespace("80");
      assertThat(shellIn(seen, COMPARE)).isEmpty();
    }
    assertThat(shellIn(here, LIST)).isEqualTo(shellIn(there, LIST));
    shellIn(here, "echo more >> same/a3");
    assertThat(shellIn(there, "make WHO=a")).isEqualToIgnoringNewLines("cp same/a3 same/a3.o");
    assertThat(here.resolve("same/a3.o")).content().endsWith("more\n");
    assertThat(sessions()).as("no session has ended").isEqualTo(sessions);
  }

  private static String shellIn(Path directory, String script) throws IOException {
    return shellIn(directory, script, "");
  }

  private static String shellIn(Path directory, String script, String who) throws IOException {
    return TestCluster.shell("cd \"$1\"; " + script, directory, who, cluster.top());
  }

  /** Runs the script as "a" and as "b" at once, and meanwhile lists the directory of both. */
  private static void onBoth(Path ofA, Path ofB, String script) throws Exception {
    CountDownLatch running = new CountDownLatch(2);
    Threads threads = new Threads();
    Map.of("a", ofA, "b", ofB)
        .forEach((who, directory) ->
            threads.start(
                who,
                () -> {
                  shellIn(directory, script, who);
                  running.countDown();
                }));
    long longestMs = 0;
    for (int i = 0; running.getCount() > 0 && !threads.hasFailed(); i++) {
      long startNs = System.nanoTime();
      shellIn(i % 2 == 0 ? ofA : ofB, "ls -U same");
      longestMs = Math.max(longestMs, TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - startNs));
    }
    threads.join();
    Promises.within("the longest ls", 1_000, longestMs);
  }

  @Test
  @Tag("soak")
  void umountFailsIfChangesStayUnsentAndTheMountSendsThemLater() throws Exception {
    Path point = cluster.mount("mount-killed-by-umount", VOLUME);
    for (int i = 0; i < 200; i++) {
      Files.createDirectories(own(point).resolve("unsent/d" + i));
    }
    cluster.freeze(TestCluster.MASTER);
    try {
      // The mount has made this directory itself, so it knows that the name is free.
      Files.createDirectory(own(point).resolve("unsent/d199/last"));
      Said umount = TestCluster.run(Map.of(), List.of("umount", point.toString()));
      assertThat(umount.exitCode()).as(umount.err()).isEqualTo(1);
      assertThat(umount.err()).contains("is still writing", "may be lost");
    } finally {
      cluster.resume(TestCluster.MASTER);
    }
    ProcessIdentity process = cluster.process("mount-killed-by-umount");
    Await.until("the mount has ended", () -> !process.isAlive());
    assertThat(own(mounted(TestCluster.MOUNT)).resolve("unsent/d199/last")).isDirectory();
  }

  /** The sessions of the two mounts that are not killed. */
  private static String sessions() throws Exception {
    List<String> found = new ArrayList<>();
    Said status = cluster.ask("cluster", "status", "--output=json");
    for (JsonNode session : status.json().path("mounts")) {
      if (session.toString().matches(".*/mount(-b)?-point.*")) {
        found.add(session.path("session").asString());
      }
    }
    assertThat(found).as(status.out() + status.err()).hasSize(2);
    return found.toString();
  }

  /** Now and then, reads on the other mount the last file that tar has closed. */
  private static void unpackAndWatch(Path into, Path seenAt) throws Exception {
    Process tar = TarTree.untar(tree.archive().toString(), into).start();
    long longestMs = 0;
    try (BufferedReader names = tar.inputReader()) {
      for (int i = 0; names.readLine() != null; i++) {
        if (i % 25 == 24 && tree.order().get(i - 1).contains("/f")) {
          long startNs = System.nanoTime();
          assertThat(seenAt.resolve(tree.order().get(i - 1)))
              .hasSameBinaryContentAs(tree.source().resolve(tree.order().get(i - 1)));
          longestMs =
              Math.max(longestMs, TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - startNs));
        }
      }
    }
    assertThat(tar.waitFor()).isZero();
    Promises.within("the longest read on the other mount", 1_000, longestMs);
  }
}
