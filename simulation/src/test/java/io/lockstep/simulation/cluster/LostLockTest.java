package io.lockstep.simulation.cluster;

import static io.lockstep.simulation.cluster.Applications.open;
import static io.lockstep.simulation.cluster.Applications.read;
import static io.lockstep.simulation.cluster.Applications.write;
import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.fs.locks.LockSpec;
import io.lockstep.fs.vfs.Files;
import io.lockstep.wire.message.LockAction;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

/**
 * Tests a write under a file lock that waits for its lease while the master's messages do not reach
 * its mount. The mount loses the file lock, but not its session. When the lease comes, others may
 * have the lock, so the write must fail. Only a mount with a timeout loses a lock in this way
 * (P32).
 */
class LostLockTest {

  private final Cluster cluster = new Cluster(1, 3, 2, Variants.production().withCallTimeouts());
  private final MountNode one = cluster.mounts().get(0);
  private final MountNode two = cluster.mounts().get(1);
  private final Applications applications = new Applications(cluster);

  private static void lock(MountNode mount, Files.Created file) throws Outcome {
    LockSpec all =
        new LockSpec(file.attributes().getInode(), false, 1, 0, Long.MAX_VALUE, mount.run());
    CompletableFuture<ErrorCode> done = new CompletableFuture<>();
    mount.vfs().locks().set(file.handle(), all, LockAction.LOCK_WRITE, true, done::complete);
    assertThat(mount.fibers().await(done, 20_000_000_000L)).isTrue();
    assertThat(done.join()).isEqualTo(ErrorCode.OK);
  }

  @Test
  void writeThatWaitedUntilItsLockWasLostIsNotDone() {
    try (cluster) {
      cluster.start();
      Files.Created[] mine = new Files.Created[1];
      applications.on(
          one,
          () -> {
            mine[0] = open(one);
            lock(one, mine[0]);
          });
      applications.await(1);
      applications.on(two, () -> write(two, open(two).handle(), "theirs"));
      applications.await(2);
      String[] found = new String[1];
      cluster.network().cut("master", "mount1");
      applications.on(one, () -> write(one, mine[0].handle(), "late"));
      cluster.time().at(cluster.time().nowNs() + 11_000_000_000L, "mend", this::mend);
      applications.await(3);
      applications.on(two, () -> found[0] = read(two, open(two).handle()));
      applications.await(4);
      assertThat(applications.codes())
          .containsExactly(ErrorCode.OK, ErrorCode.OK, ErrorCode.IO_ERROR, ErrorCode.OK);
      assertThat(found[0]).isEqualTo("theirs");
      // The session must be the one that had the lock, or the test would show nothing.
      assertThat(cluster.time().notes()).noneMatch(note -> note.contains("its session has ended"));
    }
  }

  private void mend() {
    cluster.network().mend("master", "mount1");
  }
}
