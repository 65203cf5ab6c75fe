package io.lockstep.system.volumes;

import static io.lockstep.core.Need.FUSE;
import static io.lockstep.core.Need.ROOT;
import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Await;
import io.lockstep.core.Needs;
import io.lockstep.system.rig.ClusterCase;
import io.lockstep.system.rig.PrivateNetwork;
import io.lockstep.system.rig.TestCluster;
import io.lockstep.system.rig.TestCluster.Said;
import java.io.IOException;
import java.io.InputStream;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.FutureTask;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import tools.jackson.databind.JsonNode;

/** Quotas for users, groups and directories on real mounts (P50). */
@Tag("long")
@Needs({ROOT, FUSE})
class AccountQuotasIT extends ClusterCase {
  private static final String FUNCTIONS =
      """
      as() { local id=$1; shift; setpriv --reuid=$id --regid=$id --clear-groups "$@"; }
      refused() { "$@" 2>&1 | grep 'quota exceeded'; }
      """;

  /** Unpacks and moves trees of two users until the file {@code stop} appears. */
  private static final String WORK =
      """
      for id in 4001 4002; do
        mkdir -p ../tree/$id/a/b
        for i in $(seq 20); do head -c $((i * 700)) /dev/zero | tee ../tree/$id/a/b/f$i >../tree/$id/g$i; done
        ln ../tree/$id/g1 ../tree/$id/a/link
        chown -R $id:4000 ../tree/$id
      done
      tar -cf ../tree.tar -C ../tree .
      for ((round = 1; ; round++)); do
        mkdir work/t$round
        tar -xf ../tree.tar -C work/t$round
        mv work/t$round/4001/a work/t$round/4002/moved
        mv work/t$round/4001 outside/$round
        mv outside/$round/g2 work/t$round/
        echo $round >../round.new; mv ../round.new ../round
        if test -e ../stop; then break; fi
      done
      """;

  /** Those of the stored cluster. */
  private static final List<Integer> METRICS_PORTS = List.of(9400, 9401, 9404, 9405, 9406);

  @AfterEach
  void stop() throws Exception {
    stopCluster();
  }

  @Test
  void limitsThatAreSetUnderTarAndAKilledLeaderAreExactAndHold() throws Exception {
    cluster = TestCluster.empty("accounts");
    cluster.startDaemons(3, 1);
    cluster.createVolume(VOLUME, 1);
    Path first = cluster.mount("mount-1", VOLUME, "allow_other");
    Path second = cluster.mount("mount-2", VOLUME, "allow_other");

    limitUnderWork(first);
    agreesWithARecount(second);
    usersStopAtTheirOwnLimits(first, second);
    directoryStopsAtItsLimit(second);
    wrongInputIsExplained();
  }

  /** The same work as above, on a stored cluster. */
  @Test
  @Tag("soak")
  void volumeFromBeforeQuotasGetsLimits() throws Exception {
    cluster = TestCluster.empty("stored");
    // The masters need the ports that they had.
    cluster.closes(new PrivateNetwork());
    Path stored = TestCluster.launcher().resolveSibling("tools/src/test/releases/66e777c4.tar.xz");
    TestCluster.shell("tar -xf \"$1\" -C \"$2\"", stored, cluster.top());
    Path demo = cluster.quickstart();
    cluster.awaitRest();

    set(VOLUME + "/pieces", "1GiB");
    Await.untilAsserted(() ->
        assertThat(metrics()).containsPattern("lockstep_quota_max_bytes.*\"directory /pieces\""));
    limitUnderWork(demo);
    agreesWithARecount(demo);
  }

  private static String metrics() throws IOException {
    StringBuilder pages = new StringBuilder();
    for (int port : METRICS_PORTS) {
      try (InputStream in =
          URI.create("http://127.0.0.1:" + port + "/metrics").toURL().openStream()) {
        pages.append(new String(in.readAllBytes(), StandardCharsets.UTF_8));
      }
    }
    return pages.toString();
  }

  private static String set(String... words) {
    Said said =
        cluster.ask(
            Stream.concat(Stream.of("quota", "set"), Stream.of(words)).toArray(String[]::new));
    assertThat(said.exitCode()).as(said.err()).isZero();
    return said.out();
  }

  private static void limitUnderWork(Path mount) throws Exception {
    script(mount, "mkdir work outside");
    FutureTask<String> work = new FutureTask<>(() -> script(mount, WORK));
    new Thread(work).start();
    try {
      awaitRounds(work, 2);
      String leader = cluster.leader();
      FutureTask<String> limits =
          new FutureTask<>(
              () -> set(VOLUME, "--each-user", "1GiB") + set(VOLUME + "/work", "1GiB"));
      new Thread(limits).start();
      Await.until(
          "the first limit is in the log",
          () -> cluster.ask("quota", "list", VOLUME).out().contains("each-user"));
      cluster.kill(leader);
      assertThat(limits.get()).contains("each-user", "/work");
      awaitRounds(work, 1);
    } finally {
      Files.writeString(cluster.top().resolve("stop"), "");
      work.get();
    }
  }

  private static void awaitRounds(FutureTask<String> work, int count) throws IOException {
    int wanted = round() + count;
    Await.until("tar and mv go on", () -> work.isDone() || round() >= wanted);
    assertThat(work).isNotDone();
  }

  private static int round() throws IOException {
    Path file = cluster.top().resolve("round");
    return Files.exists(file) ? Integer.parseInt(Files.readString(file).strip()) : 0;
  }

  /** Extended attributes of an earlier release do not count, and the work sets none. */
  private static void agreesWithARecount(Path mount) {
    Await.untilAsserted(() -> {
      JsonNode listing = cluster.ask("quota", "list", VOLUME, "--all", "--output=json").json();
      assertThat(listing.path("counting").asBoolean(true)).isFalse();
      Map<String, List<Long>> said = new TreeMap<>();
      for (JsonNode row : listing.path("accounts")) {
        String kind = row.path("kind").asString();
        said.put(
            kind + " " + row.path(kind.equals("directory") ? "name" : "id").asString(),
            List.of(row.path("files").asLong(), row.path("bytes").asLong()));
      }
      said.remove("each-user ");
      assertThat(said).containsKeys("user 4001", "group 4000", "directory /work");
      assertThat(said).isEqualTo(recount(mount, said.keySet()));
      assertThat(surveyedOwners()).hasSizeGreaterThan(3);
      assertThat(said).containsAllEntriesOf(surveyedOwners());
    });
  }

  private static Map<String, List<Long>> surveyedOwners() throws Exception {
    JsonNode volume = cluster.ask("du", VOLUME, "--now", "--output=json").json().path("volume");
    Map<String, List<Long>> owners = new TreeMap<>();
    for (String kind : List.of("user", "group")) {
      for (JsonNode row : volume.path(kind + "s")) {
        owners.put(
            kind + " " + row.path("id").asString(),
            List.of(row.path("files").asLong(), row.path("bytes").asLong()));
      }
    }
    return owners;
  }

  private static Map<String, List<Long>> recount(Path mount, Set<String> listed) throws Exception {
    Map<String, List<Long>> found = new TreeMap<>();
    Set<String> counted = new HashSet<>();
    for (String line : script(mount, "find . -printf '%i %U %G %y %b /%P\\n'").lines().toList()) {
      String[] fields = line.split(" ", 6);
      long bytes = fields[3].equals("f") ? 512 * Long.parseLong(fields[4]) : 0;
      String directory = "directory " + fields[5].replaceFirst("(/[^/]*)/.*", "$1");
      for (String account : List.of("user " + fields[1], "group " + fields[2], directory)) {
        // A file with links on both sides of a border counts inside.
        boolean kept = !account.equals(directory) || listed.contains(directory);
        if (kept && counted.add(account + " " + fields[0])) {
          found.merge(
              account,
              List.of(1L, bytes),
              (one, other) -> List.of(one.get(0) + other.get(0), one.get(1) + other.get(1)));
        }
      }
    }
    return found;
  }

  private static void usersStopAtTheirOwnLimits(Path first, Path second) throws Exception {
    script(first, "mkdir -m 777 homes");
    set(VOLUME, "--user=5001", "2MiB", "--max-files=5");
    set(VOLUME, "--user=5002", "4MiB");
    String fill =
        FUNCTIONS
            + """
            cd homes
            test $(($(as $id stat -f -c '%b * %S' .) >> 10)) = $kib
            refused as $id dd if=/dev/zero of=$id bs=64K count=100
            test $(stat -c %s $id) = $((kib << 10))
            as $id dd if=/dev/zero of=$id bs=64K count=10 conv=notrunc
            """;
    FutureTask<String> other = new FutureTask<>(() -> script(second, "id=5002 kib=4096\n" + fill));
    new Thread(other).start();
    script(first, "id=5001 kib=2048\n" + fill);
    other.get();
    script(
        first,
        FUNCTIONS
            + """
            cd homes
            refused as 5001 touch {1..9}
            test $(find . -user 5001 | wc -l) = 5
            """);
    Await.untilAsserted(() -> {
      assertThat(cluster.ask("doctor").out())
          .contains("the quota of user 5002 in volume demo", "quota set demo --user 5002")
          .contains("the quota of user 5001", "the file quota of user 5001");
      assertThat(cluster.ask("events").out())
          .contains("user 5001 in volume demo", "user 5002 in volume demo");
    });
    script(
        first, FUNCTIONS + "cd homes; chown 5002 5001; as 5001 dd if=/dev/zero of=1 bs=1M count=1");
  }

  private static void directoryStopsAtItsLimit(Path mount) throws Exception {
    script(mount, "mkdir -p small/deep; touch small/deep/old outer");
    set(VOLUME + "/small/", "1MiB");
    script(
        mount,
        FUNCTIONS
            + """
            test $(($(stat -f -c '%b * %S' small/deep) >> 10)) = 1024
            if df --version | grep GNU; then test $(df --output=size -k small/deep | tail -1) = 1024; fi
            refused dd if=/dev/zero of=small/deep/old bs=64K count=100
            test $(stat -c %s small/deep/old) = $((1 << 20))
            ln outer small/link 2>&1 | grep cross-device
            mv small/deep/old .
            dd if=/dev/zero of=small/new bs=64K count=16
            """);
    assertThat(set(VOLUME + "/small", "none")).doesNotContain("small");
    script(mount, "ln outer small/link; dd if=/dev/zero of=small/more bs=64K count=32");
  }

  private static void wrongInputIsExplained() {
    assertThat(set(VOLUME, "--group=root", "--max-files=1000000")).contains("root");
    Map<String, String> messages =
        Map.of(
            "demo --user=no-such-person 1G", "knows no user \"no-such-person\"",
            "demo --user=-1 1G", "expected a name, or a number",
            "demo --each-user lots", "\"lots\"",
            "demo/work 0", "give none to remove it",
            "demo 1G", "volume set NAME --quota",
            "demo/work --user=0 1G", "only one of",
            "demo/missing 1G", "has no entry 'missing'",
            "demo/work/t1 1G", "do not nest",
            "/mnt/demo/work 1G", "not a path on this machine",
            "nothing/work 1G", "no volume \"nothing\"");
    messages.forEach((words, message) -> {
      Said said = cluster.ask(("quota set " + words).split(" "));
      assertThat(said.exitCode()).as(words).isIn(1, 2);
      assertThat(said.err()).contains(message);
    });
  }
}
