package io.lockstep.tools.it;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.fs.fuse.Posix;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;

/**
 * Tests random operations on files through two mounts in turn: every read must return what one
 * local filesystem would return. {@code -Dseed=} replays a run, {@code -Dfsx.seeds=} tries more
 * seeds.
 */
class FsxIT extends ClusterCase {
  private static final int STEPS = Integer.getInteger("fsx.steps", 400);
  private static final int SEEDS = Integer.getInteger("fsx.seeds", 1);
  private static final Long SEED = Long.getLong("seed");

  private static Path here;
  private static Path there;

  @BeforeAll
  static void start() throws Exception {
    start("fsx", 3);
    here = cluster.mount("mount-a", VOLUME);
    there = cluster.mount("mount-b", VOLUME);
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
}
