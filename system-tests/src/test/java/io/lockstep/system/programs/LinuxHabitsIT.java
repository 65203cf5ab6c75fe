package io.lockstep.system.programs;

import static io.lockstep.core.Need.FUSE;
import static io.lockstep.core.Need.ROOT;
import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Await;
import io.lockstep.core.Needs;
import io.lockstep.core.Promises;
import io.lockstep.system.rig.ClusterCase;
import io.lockstep.system.rig.HandoverMount;
import io.lockstep.system.rig.TestCluster;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import tools.jackson.databind.JsonNode;

/** Tests what Linux's programs assume of a filesystem, although POSIX does not say it. */
@Timeout(Await.TEST_SECONDS)
@Tag("long")
@Needs(FUSE)
class LinuxHabitsIT extends ClusterCase {
  private static final String KEPT = "mount-kept";
  private static final String STORAGE = TestCluster.storage(1);

  /** Multiplies the bytes, commits and lines of three scenes. */
  private static final int SIZE = Integer.getInteger("habits.size", 1);

  private static HandoverMount kept;
  private static Path other;
  private static int scenes;
  private static int kills;

  @BeforeAll
  static void start() throws Exception {
    start("habits", 1);
    kept = new HandoverMount(cluster, KEPT, "handover");
    other = cluster.mount("mount-other", VOLUME);
    try (InputStream source = LinuxHabitsIT.class.getResourceAsStream("/programs/habits.py")) {
      Files.copy(source, cluster.top().resolve("habits.py"));
    }
  }

  static List<Boolean> handovers() {
    return Boolean.getBoolean("habits.handovers") ? List.of(false, true) : List.of(false);
  }

  /** With {@code handover}, the first mount's process is killed in the middle of the scene. */
  private static String play(String scene, Object argument, boolean handover) throws Exception {
    if (handover && ++kills > HandoverMount.KILLS_IN_A_ROW) {
      kept.upgrade(() -> () -> true);
      kills = 1;
    }
    String directory = scene + ++scenes;
    String kill = handover ? "MEANWHILE='kill -9 " + cluster.process(KEPT).pid() + "' " : "";
    String namespace = scene.equals("bound") ? "unshare --mount " : "";
    try {
      return script(
          cluster.top(),
          "%s%spython3 habits.py %s '%s' '%s' '%s'"
              .formatted(
                  kill,
                  namespace,
                  scene,
                  kept.point().resolve(directory),
                  other.resolve(directory),
                  argument));
    } finally {
      if (handover) {
        kept.awaitSuccessor();
      }
    }
  }

  @ParameterizedTest
  @MethodSource("handovers")
  void aMappedFileThatIsTruncatedLeavesNoPagesAtARecall(boolean handover) throws Exception {
    String longestMs = play("truncating", cluster.directory().logFile(KEPT), handover);

    Promises.within("a read beside the truncations", 3_000, Long.parseLong(longestMs.strip()));
  }

  @ParameterizedTest
  @MethodSource("handovers")
  void aChildStartsOnceThePausedMemberGoesOn(boolean handover) throws Exception {
    assertThat(play("starting", cluster.process(STORAGE).pid(), handover)).isEmpty();
  }

  @ParameterizedTest
  @MethodSource("handovers")
  @Tag("soak")
  @Needs(ROOT)
  void rootsOfBindMountsOutliveTheirNamesUntilTheyAreUnmounted(boolean handover) throws Exception {
    long before = settledBytes();
    assertThat(play("bound", "", handover)).isEmpty();

    for (String name : List.of("here", "there")) {
      Files.delete(other.resolve("bound" + scenes).resolve(name));
    }
    Await.until("the space returns", () -> usedBytes() <= before);
  }

  private static long settledBytes() throws Exception {
    cluster.awaitRest();
    return usedBytes();
  }

  private static long usedBytes() throws Exception {
    return cluster.ask("volume", "list", "--output", "json").json().findValue("bytes").asLong();
  }

  @Test
  void twoMountsThatStoreIntoTheSamePagesLoseNothing() throws Exception {
    assertThat(play("storing", 16 * SIZE, false)).isEmpty();
  }

  @Test
  void sqliteInWalModeKeepsTheCommitsOfTwoMounts() throws Exception {
    assertThat(play("committing", 5 * SIZE, false)).isEmpty();
  }

  @Test
  @Tag("soak")
  void readersOfSqliteDoNotTakeTurns() throws Exception {
    long before = recalls();
    assertThat(play("querying", 50, false)).isEmpty();

    assertThat(recalls() - before).as("recalls for 200 queries").isLessThan(50);
  }

  private static long recalls() throws Exception {
    JsonNode mounts = cluster.ask("lock", "dump", "--output=json").json().path("mounts");
    return mounts.findValues("recalls").stream().mapToLong(JsonNode::asLong).sum();
  }

  @Test
  @Tag("soak")
  void rwfAppendAppendsBehindTheLinesOfAnotherMount() throws Exception {
    assertThat(play("appending", 75 * SIZE, false)).isEmpty();
  }

  /** In the gate, RunningProgramsTest shows this. */
  @ParameterizedTest
  @MethodSource("handovers")
  @Tag("soak")
  void aRunningProgramIsBusyOnOtherMounts(boolean handover) throws Exception {
    assertThat(play("running", "", handover)).isEmpty();
  }

  @Test
  @Tag("soak")
  void positionsInAListingFitIntoThirtyTwoBits() throws Exception {
    assertThat(play("offsets", "", false)).isEmpty();
  }

  @Test
  void aLockOfAnotherMountNamesNoProcess() throws Exception {
    assertThat(play("holders", "", false)).isEmpty();
  }

  @Test
  void pythonWritesLinesInLargePieces() throws Exception {
    assertThat(play("buffers", "", false)).isEmpty();
  }
}
