package io.lockstep.metadata.raft;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Await;
import io.lockstep.metadata.kv.KvStore;
import io.lockstep.metadata.store.RocksKvStore;
import io.lockstep.wire.LocalPeer;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.Phaser;
import java.util.concurrent.atomic.AtomicLong;
import org.apache.ratis.statemachine.SnapshotRetentionPolicy;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Many threads read a master while it installs one state after another. {@code -Dinstalls=1000}
 * runs the full count.
 */
@Tag("long")
class InstallStressTest {
  private static final int INSTALLS = Integer.getInteger("installs", 8);
  private static final int READERS = 64;

  private static final SnapshotRetentionPolicy KEEP_TWO =
      new SnapshotRetentionPolicy() {
        @Override
        public int getNumSnapshotsRetained() {
          return 2;
        }
      };

  @TempDir Path root;

  /** The hashes of all states that were ever published. */
  private final Set<Long> states = ConcurrentHashMap.newKeySet();

  /** Advances with each install. */
  private final Phaser installs = new Phaser(1);

  private final AtomicLong scansAcrossAnInstall = new AtomicLong();

  @Test
  void readersNeverFailAndNoStoreStaysOpen() throws Exception {
    ExecutorService threads = Executors.newFixedThreadPool(READERS);
    try (TestMaster leader = TestMaster.alone(root.resolve("leader"));
        TestMaster follower =
            new TestMaster(
                root.resolve("follower"), address -> new LocalPeer(leader.server), step -> {})) {
      follower.apply(1);
      states.add(follower.hash());
      List<Future<?>> readers = new ArrayList<>();
      for (int i = 0; i < READERS; i++) {
        // A few read as fast as they can: more would only take the time of the installs.
        boolean slow = i % 16 != 0;
        readers.add(threads.submit(() -> readUntilTheEnd(follower, slow)));
      }
      for (int i = 0; i < INSTALLS; i++) {
        install(leader, follower);
      }
      installs.forceTermination();
      for (Future<?> reader : readers) {
        Await.result(reader);
      }
      assertThat(RocksKvStore.openCount(root)).isEqualTo(2);
    } finally {
      installs.forceTermination();
      threads.shutdown();
    }
    assertThat(RocksKvStore.openCount(root)).isZero();
    assertThat(scansAcrossAnInstall.get()).isPositive();
  }

  private void install(TestMaster leader, TestMaster follower) throws IOException {
    leader.apply(20);
    leader.takeCheckpoint();
    leader.checkpoints.cleanupOldSnapshots(KEEP_TWO);
    states.add(leader.hash());
    long next = leader.state.getLastAppliedTermIndex().getIndex() + 1;
    assertThat(follower.install(next).getIndex()).isEqualTo(next - 1);
    follower.checkpoints.cleanupOldSnapshots(KEEP_TWO);
    installs.arrive();
  }

  private void readUntilTheEnd(TestMaster follower, boolean slow) {
    while (!installs.isTerminated()) {
      follower.check();
      try (KvStore.Snapshot snapshot = follower.snapshot()) {
        int phase = installs.getPhase();
        long found = TestMaster.hash(snapshot, () -> pause(slow, phase));
        assertThat(states).contains(found);
      }
    }
  }

  /** A slow reader stops in the middle of its scan until the next state is installed. */
  private void pause(boolean slow, int phase) {
    if (slow && installs.awaitAdvance(phase) > phase) {
      scansAcrossAnInstall.incrementAndGet();
    }
  }
}
