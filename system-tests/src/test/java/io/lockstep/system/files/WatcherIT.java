package io.lockstep.system.files;

import static io.lockstep.core.Need.FUSE;
import static io.lockstep.core.Need.ROOT;
import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.DurableFiles;
import io.lockstep.core.Needs;
import io.lockstep.core.patch.Patch;
import io.lockstep.system.rig.ClusterCase;
import io.lockstep.system.rig.SharedCluster;
import io.lockstep.system.rig.TestCluster;
import io.lockstep.system.rig.TestCluster.Said;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.FutureTask;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestMethodOrder;

/**
 * Runs the watcher of {@code system-tests/src/test/watcher} on two mounts of a volume with small
 * segments. Its random programs pause much, so the other tests of this class run meanwhile.
 */
@SharedCluster
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
@Needs({ROOT, FUSE})
class WatcherIT extends ClusterCase {
  private static final int SECONDS = Integer.getInteger("watcher.seconds", 20);

  /** Runs with neighbouring values of {@code chance} share no seed. */
  private static final long SEED =
      Long.getLong("seed", (Long.getLong("chance", 1) - 1) * 100_000 + 1);

  private static final Path WATCHER =
      TestCluster.launcher().resolveSibling("system-tests/src/test/watcher");
  private static final String WATCHED = "watched";
  private static final String BRIEF = "mount-watched-a";
  private static final String USUAL = "mount-watched-b";
  private static final String MUTANT = "mount-watched-mutant";
  private static final String BRIEF_LEASES = "lease-idle=1500ms";

  /** The cache keeps the answer to a truncation until lockd has confirmed the lease's end (P29). */
  private static final Patch KEEPS_OLD_ATTRIBUTES =
      Patch.of(
              "io.lockstep.replication.writes.SizeOwner",
              "else if (owner == Owner.MOUNT) { handBack(Owner.MASTER);",
              "else if (owner == Owner.MOUNT) {"
                  + " shared.ownershipEnds().add(buffer.inode()); owner = Owner.MASTER;")
          .and(
              "released.complete(null);",
              "shared.attributesListener().accept(buffer.inode()); released.complete(null);");

  private static Path local;
  private static Path here;
  private static Path there;
  private static FutureTask<Said> randomPrograms;

  @BeforeAll
  static void start() throws Exception {
    Said created = cluster.ask("volume", "create", WATCHED, "--replicas=3", "--segment-size=1MiB");
    assertThat(created.exitCode()).as(created.err()).isZero();
    local = Files.createDirectory(cluster.top().resolve(WATCHED));
    here = cluster.beginMount(BRIEF, WATCHED, BRIEF_LEASES);
    there = cluster.mount(USUAL, WATCHED);
    cluster.ready(BRIEF);
    randomPrograms =
        new FutureTask<>(
            () -> watch(here, there, List.of("--seed=" + SEED, "--seconds=" + SECONDS)));
    new Thread(randomPrograms, "watcher").start();
  }

  @AfterAll
  static void end() throws Exception {
    try {
      randomPrograms.get();
    } finally {
      cluster.stop(BRIEF);
      cluster.stop(USUAL);
      deleteVolume(WATCHED);
    }
  }

  @Test
  void rulesRefuseWrongAnswers() throws Exception {
    TestCluster.shell("cd \"$1\"; python3 -B \"$2\"/test_watcher.py", local, WATCHER);
  }

  @Test
  void localDirectoryGivesNoWrongAnswer() throws Exception {
    List<String> options = List.of("--seed=" + SEED, "--seconds=" + Math.max(3, SECONDS / 15));
    assertRight(watch(local, local, options));
  }

  @Test
  void programsThatOnceFailedGetNoWrongAnswer() throws Exception {
    List<String> options =
        new ArrayList<>(List.of("--rounds=" + Math.max(1, SECONDS / 60), "--replay"));
    DurableFiles.list(WATCHER.resolve("programs")).forEach(file -> options.add(file.toString()));
    assertRight(watch(here, there, options));
  }

  @Test
  @Tag("long")
  void randomProgramsFindTheEmptyFileOfAMutant() throws Exception {
    cluster.plant(MUTANT, KEEPS_OLD_ATTRIBUTES);
    Path mutant = cluster.mount(MUTANT, WATCHED, BRIEF_LEASES);
    try {
      String empty = "on b, .*(size is 0,|page at 0 has 0 bytes)";
      Said said =
          watch(
              here, mutant, List.of("--seed=26", "--seconds=45", "--shrink=0", "--only=" + empty));
      assertThat(said.out()).as(said.err()).containsPattern("WRONG in seed .*" + empty);
      cluster.checkPlanted(MUTANT);
    } finally {
      cluster.stop(MUTANT);
    }
  }

  @Test
  @Order(Integer.MAX_VALUE)
  void randomProgramsGetNoWrongAnswer() throws Exception {
    assertRight(randomPrograms.get());
    long behind = changesBehind();
    System.out.println(behind + " changes were written behind");
    assertThat(behind).as("changes under a delegation").isPositive();
    assertThat(SegmentsIT.splits(cluster, here)).as("files have segments").isTrue();
  }

  private static long changesBehind() throws IOException {
    return cluster
        .ask("lock", "dump", "--output=json")
        .json()
        .path("mounts")
        .valueStream()
        .filter(mount -> mount.path("mountPoint").asString().contains(WATCHED))
        .mapToLong(mount -> mount.findPath("changes_behind").asLong())
        .sum();
  }

  private static void assertRight(Said said) {
    assertThat(said.exitCode()).as(said.out() + said.err()).isZero();
  }

  private static Said watch(Path a, Path b, List<String> options) throws Exception {
    List<String> command = new ArrayList<>(List.of("python3", "-B"));
    List.of(WATCHER, local, a, b).forEach(path -> command.add(path.toString()));
    command.addAll(options);
    Said said =
        TestCluster.runProgram(Map.of(), command, Duration.ofSeconds(SECONDS).plusMinutes(5));
    System.out.println("watcher " + options + ":\n" + said.out());
    return said;
  }
}
