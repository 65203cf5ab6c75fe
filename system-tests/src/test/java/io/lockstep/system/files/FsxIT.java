package io.lockstep.system.files;

import static io.lockstep.core.Need.FUSE;
import static io.lockstep.core.Need.IO_URING;
import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Await;
import io.lockstep.core.Needs;
import io.lockstep.fs.fuse.Posix;
import io.lockstep.system.rig.ClusterCase;
import io.lockstep.system.rig.SharedCluster;
import io.lockstep.system.rig.TestCluster;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.List;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Tests random operations on files through two mounts in turn: every read must return what one
 * local filesystem would return. {@code -Dseed=} replays a run, {@code -Dfsx.seeds=} tries more
 * seeds.
 */
@SharedCluster
@Needs(FUSE)
class FsxIT extends ClusterCase {
  private static final int STEPS = Integer.getInteger("fsx.steps", 150);
  private static final int SEEDS = Integer.getInteger("fsx.seeds", 1);
  private static final Long SEED = Long.getLong("seed");

  /** So that a seed of a long run ends within the time that a command has. */
  private static final int MOVES_MAX = 2000;

  private static Path here;
  private static Path there;

  @BeforeAll
  static void start() throws Exception {
    here = own(mounted(TestCluster.MOUNT));
    there = own(mounted("mount-b"));
  }

  @Test
  void twoMountsAreOneFilesystem() throws Exception {
    long first = SEED != null ? SEED : 31;
    for (long seed = first; seed < first + SEEDS; seed++) {
      System.out.println("fsx with seed " + seed + ", " + STEPS + " steps");
      String directory = "fsx-" + seed;
      Files.createDirectory(here.resolve(directory));
      List<String> mounts =
          List.of(here.resolve(directory).toString(), there.resolve(directory).toString());
      Fsx fsx = new Fsx(mounts, seed, true, new FsxCalls());
      try {
        fsx.run(STEPS);
      } catch (Fsx.Differs | Posix.Failed | Error e) {
        throw new AssertionError(
            e.getMessage() + " (-Dseed=" + seed + "), after\n" + fsx.trace(), e);
      }
      System.out.println("fsx did " + fsx.done());
      assertThat(fsx.done()).containsOnlyKeys(Fsx.Step.values());
    }
    provesEqual();
  }

  static Path compile(String name) throws Exception {
    Path program = cluster.top().resolve(name);
    try (InputStream source = FsxIT.class.getResourceAsStream("/programs/" + name + ".c")) {
      Files.copy(source, Path.of(program + ".c"), StandardCopyOption.REPLACE_EXISTING);
    }
    TestCluster.shell("gcc -Wall -Wextra -Werror -O1 -o \"$1\" \"$1.c\"", program);
    return program;
  }

  /** See {@code two-views.c}. */
  @Test
  void descriptorsAndMappingsOfOneMountAgree() throws Exception {
    Path directory = Files.createDirectory(here.resolve("two-views"));
    TestCluster.shell("\"$@\" >&2", compile("two-views"), directory, directory, SEEDS);
  }

  /** See {@code beside-readers.c}. */
  @Test
  @Tag("long")
  void threadsThatOpenAndReadSpoilNoChange() throws Exception {
    Path directory = Files.createDirectory(here.resolve("beside-readers"));
    TestCluster.shell(
        "\"$@\" >&2", compile("beside-readers"), directory, 10 * SEEDS * SEEDS * SEEDS);
  }

  /** Together, the requests that the kernel sends at once are larger than the heap. */
  @Test
  @Tag("soak")
  void mountSurvivesHundredsOfLargeDirectRequests() throws Exception {
    Path status = Path.of("/proc/" + cluster.process(TestCluster.MOUNT).pid(), "status");
    script(
        here,
        """
        fio --filename=deep --size=4m --time_based --runtime=5 --bs=1m --ioengine=libaio --direct=1 --iodepth=600 \\
          --norandommap --name=write --rw=randwrite --name=read --rw=randread --stonewall
        rm deep
        """);
    Await.untilAsserted(
        "the threads of the burst have returned their buffers",
        () -> assertThat(residentMib(status)).isLessThan(600));
  }

  private static long residentMib(Path status) throws Exception {
    return Long.parseLong(Files.readString(status).replaceAll("(?s).*VmRSS:\\s*(\\d+).*", "$1"))
        >> 10;
  }

  /** See {@code move-bytes.c}. A failure shows its last steps. */
  @Test
  @Tag("long")
  @Needs(IO_URING)
  void everyWayToMoveBytesWorksAsOnALocalFile() throws Exception {
    Path program = compile("move-bytes");
    long first = SEED != null ? SEED : 3;
    for (long seed = first; seed < first + SEEDS; seed++) {
      String name = "moved-" + seed;
      System.out.println("move-bytes with seed " + seed);
      TestCluster.shell(
          "\"$@\" >\"$2.steps\" || { tail -n 30 \"$2.steps\" >&2; false; }",
          program,
          cluster.top().resolve(name),
          here.resolve(name),
          there.resolve(name),
          seed,
          Math.min(STEPS, MOVES_MAX));
    }
    provesEqual();
  }
}
