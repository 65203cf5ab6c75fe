package io.lockstep.system.mounts;

import static io.lockstep.core.Need.FUSE;
import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Await;
import io.lockstep.core.Needs;
import io.lockstep.core.Promises;
import io.lockstep.fs.fuse.Posix;
import io.lockstep.system.files.Fsx;
import io.lockstep.system.files.FsxCalls;
import io.lockstep.system.programs.Workday;
import io.lockstep.system.rig.ClusterCase;
import io.lockstep.system.rig.HandoverMount;
import io.lockstep.system.rig.TestCluster;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Random;
import java.util.concurrent.Callable;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/**
 * Tests that the workday and fsx notice nothing while the process of their mount is killed again
 * and again (P17). Neither can go on after EIO, so the mount keeps no unsent writes. HandoverIT has
 * the programs that lose some.
 */
@Tag("soak")
@Needs(FUSE)
class HandoverWorkdayIT extends ClusterCase {
  private static final int KILLS = Integer.getInteger("handover.kills", 6);
  private static final int FSX_STEPS = 200;
  private static final int READS_BETWEEN_KILLS_MIN = 10;
  private static final int READS_BETWEEN_KILLS_MAX = 60;
  private static final int END_SECONDS = 600;

  private final Random random = new Random(Long.getLong("seed", 1));
  private final AtomicLong reads = new AtomicLong();
  private volatile boolean enough;

  @Test
  @Timeout(value = 4, unit = TimeUnit.HOURS)
  void noProgramNoticesTheKills() throws Exception {
    start("handover-work", 3);
    HandoverMount mount = new HandoverMount(cluster, TestCluster.MOUNT, "handover,writeback=off");
    FutureTask<Long> fsx = new FutureTask<>(() -> runFsx(mount.point()));
    new Thread(fsx, "fsx").start();
    try (Workday day = new Workday(mount.point(), Workday.smallRepository(cluster))) {
      long hits = 0;
      for (int kills = 0; kills < KILLS; kills++) {
        Await.until("fsx goes on", progress(fsx));
        day.checkAlive();
        if (kills > 0 && kills % HandoverMount.KILLS_IN_A_ROW == 0) {
          mount.upgrade(() -> progress(fsx));
        }
        long before = mount.takeoversWithRequests();
        mount.kill();
        mount.awaitSuccessor();
        hits += mount.takeoversWithRequests() - before;
      }
      long rounds = day.rounds();
      enough = true;
      long runs = fsx.get(END_SECONDS, TimeUnit.SECONDS);
      day.awaitOk(END_SECONDS);
      System.out.println(rounds + " rounds of the workday have ended between the kills");
      System.out.printf(
          "%d kills, %d with requests under way, %d runs of fsx%n", KILLS, hits, runs);
      assertThat(hits).as("kills that hit requests, else INCONCLUSIVE").isPositive();
      assertThat(day.longestStallMs()).isPositive();
      Promises.within("the longest stall", HandoverMount.WAIT_MS, day.longestStallMs());
    } finally {
      enough = true;
    }
    provesEqual();
  }

  /** Becomes true when fsx has worked from now on. Throws what fsx has thrown. */
  private Callable<Boolean> progress(FutureTask<Long> fsx) {
    long goal = reads.get() + random.nextInt(READS_BETWEEN_KILLS_MIN, READS_BETWEEN_KILLS_MAX);
    return () -> {
      if (fsx.isDone()) {
        fsx.get();
      }
      return reads.get() >= goal;
    };
  }

  /** Runs one seed after another, and returns how many. */
  private long runFsx(Path mountPoint) throws Exception {
    FsxCalls counted =
        new FsxCalls() {
          @Override
          public byte[] read(int fd, int length, long offset) throws Posix.Failed {
            reads.incrementAndGet();
            return super.read(fd, length, offset);
          }
        };
    long seed = 0;
    for (; !enough; seed++) {
      Path directory = Files.createDirectory(mountPoint.resolve("fsx-" + seed));
      Fsx fsx = new Fsx(List.of(directory.toString()), seed, true, counted);
      try {
        fsx.run(FSX_STEPS);
      } catch (Fsx.Differs | Posix.Failed e) {
        throw new AssertionError(e.getMessage() + " (seed " + seed + "), after\n" + fsx.trace(), e);
      }
    }
    return seed;
  }
}
