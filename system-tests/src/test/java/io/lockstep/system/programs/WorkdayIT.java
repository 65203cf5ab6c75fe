package io.lockstep.system.programs;

import static io.lockstep.core.Need.FUSE;
import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Await;
import io.lockstep.core.Needs;
import io.lockstep.core.Promises;
import io.lockstep.system.rig.ClusterCase;
import io.lockstep.system.rig.SharedCluster;
import io.lockstep.system.rig.TestCluster;
import java.nio.file.Path;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Tests that real programs see no error while processes of the cluster die and hang. Outside the
 * soak, FaultRunIT shows this with a checked load.
 */
@SharedCluster
@Order(Integer.MAX_VALUE - 1) // Late, because it leaves the most files.
@Tag("soak")
@Needs(FUSE)
class WorkdayIT extends ClusterCase {
  /** No stall may be longer than 10 s. */
  private static final long STALL_MS = 10_000;

  private static final int FREEZE_SECONDS = Integer.getInteger("freeze.seconds", 6);
  private static final int END_SECONDS = 300;

  /** How many rounds of work are done in each state of the cluster. */
  private static final int ROUNDS = Integer.getInteger("workday.rounds", 1);

  /** Whether rounds have their full size, and git clones this whole project. */
  private static final boolean WHOLE = Boolean.getBoolean("workday.whole");

  private Path mountPoint;

  @BeforeEach
  void start() throws Exception {
    mountPoint = own(mounted(TestCluster.MOUNT));
  }

  /** One run covers kills and hangs: a second one would repeat the same work. */
  @Test
  void noProgramNoticesThatDaemonsDieAndHang() throws Exception {
    int killed = cluster.memberOn(2).path("member").asInt();
    int frozen = cluster.memberOn(3).path("member").asInt();
    long healedBefore = healedBytes(3);
    try (Workday day = startWork()) {
      awaitRounds(day, ROUNDS);
      cluster.kill(TestCluster.storage(2));
      Await.until("the killed member is ERR", () -> isMode(killed, "ERR"));
      awaitRounds(day, ROUNDS);
      cluster.startStorage(2);
      Await.until("the killed member is healed", () -> isMode(killed, "RW"));
      freezeForAWhile(day, frozen);
      awaitRounds(day, ROUNDS);
      assertThat(day.longestStallMs()).isPositive();
      Promises.within("the longest stall", STALL_MS, day.longestStallMs());
      cluster.restartMaster();
      awaitRounds(day, ROUNDS);
      day.awaitOk(END_SECONDS);
    }
    provesEqual();
    // The count comes with the next heartbeat of a member.
    Await.until("bytes healed on the killed member", () -> healedBytes(2) > 0);
    Await.until("bytes healed on the frozen member", () -> healedBytes(3) > healedBefore);
  }

  private Workday startWork() throws Exception {
    return WHOLE
        ? new Workday(mountPoint, TestCluster.launcher().getParent())
        : new Workday(mountPoint, Workday.smallRepository(cluster), "--small");
  }

  private void freezeForAWhile(Workday day, int member) throws Exception {
    cluster.freeze(TestCluster.storage(3));
    long untilNs = System.nanoTime() + TimeUnit.SECONDS.toNanos(FREEZE_SECONDS);
    Await.until("the frozen member is ERR", () -> isMode(member, "ERR"));
    awaitRounds(day, 1);
    Await.until("frozen long enough", () -> System.nanoTime() - untilNs >= 0);
    cluster.resume(TestCluster.storage(3));
  }

  private void awaitRounds(Workday day, long more) throws Exception {
    long goal = day.rounds() + more;
    Await.until("rounds of work", () -> day.rounds() >= goal);
  }

  private boolean isMode(int member, String mode) throws Exception {
    return cluster.mode(member).equals(mode);
  }

  /** Of all replica sets: the work may have gone to any of them. */
  private long healedBytes(int storage) throws Exception {
    return cluster.memberOn(storage).path("healBytes").asLong();
  }
}
