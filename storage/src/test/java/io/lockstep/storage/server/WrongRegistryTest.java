package io.lockstep.storage.server;

import static io.lockstep.storage.server.TestCluster.SET;
import static io.lockstep.storage.server.TestCluster.ok;
import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Await;
import io.lockstep.storage.registry.ReplicaRecord;
import io.lockstep.storage.registry.ReplicaRegistry;
import io.lockstep.storage.registry.Verify;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.junit.jupiter.api.Test;

/**
 * Makes the registry in a daemon's memory wrong (E-B4). The next verify must bring it back to what
 * the disk says, and must not condemn the replica.
 */
class WrongRegistryTest extends StorageCase {
  private static final long VERIFY_NS = TimeUnit.MILLISECONDS.toNanos(1);
  private static final long OTHER = 0x99;

  private enum Poison {
    RECORD_DROPPED(registry -> registry.onDeleted(SET)),
    WRONG_STATE(registry -> registry.onDelete(SET)),
    WRONG_VOLUME_AND_EPOCH(registry -> {
      registry.onDeleted(SET);
      plant(registry, SET);
    }),
    RECORD_TOO_MANY(registry -> plant(registry, OTHER)),
    CREATION_THAT_NOBODY_DOES(registry -> registry.onEnsure(OTHER, 1, 0));

    @SuppressWarnings("ImmutableEnumChecker")
    final Consumer<ReplicaRegistry> change;

    Poison(Consumer<ReplicaRegistry> change) {
      this.change = change;
    }
  }

  private static void plant(ReplicaRegistry registry, long set) {
    registry.onEnsure(set, 2, 0);
    registry.onCreating(set);
    registry.onCreated(set);
  }

  /** Reaches the registry on the control agent, at the end of a verify. */
  private static class Meddling extends ReplicaRules {
    private final Queue<Consumer<ReplicaRegistry>> steps = new ConcurrentLinkedQueue<>();

    @Override
    protected Verify verify() {
      return new Verify() {
        @Override
        public List<Suspicion> onApply(ReplicaRegistry registry) {
          List<Suspicion> found = super.onApply(registry);
          Consumer<ReplicaRegistry> step = steps.poll();
          if (step != null) {
            step.accept(registry);
          }
          return found;
        }
      };
    }

    /** Returns the records after this change. The next call runs one verify later at least. */
    List<ReplicaRecord> afterVerify(Consumer<ReplicaRegistry> change) throws Exception {
      CompletableFuture<List<ReplicaRecord>> records = new CompletableFuture<>();
      steps.add(change.andThen(registry -> records.complete(registry.records())));
      return Await.result(records);
    }
  }

  @Test
  void wrongRecordInMemoryConvergesToTheDisk() throws Exception {
    Meddling rules = new Meddling();
    try (TestCluster cluster = new TestCluster(root, 1).with(rules).verifyingEvery(VERIFY_NS)) {
      cluster.start().writeAll(1, LEASE, 1, 0, filled(1, 10_000));
      List<ReplicaRecord> right = rules.afterVerify(registry -> {});
      for (Poison poison : Poison.values()) {
        assertThat(rules.afterVerify(poison.change)).as("%s", poison).isNotEqualTo(right);
        assertThat(rules.afterVerify(registry -> {})).as("after %s", poison).isEqualTo(right);
        assertThat(ok(cluster.read(1, 1, 0, 10_000)).bytes()).isEqualTo(filled(1, 10_000));
      }
      assertThat(cluster.daemon(1).counters().get("quarantined")).isZero();
    }
  }

  @Test
  void verifyThatTrustsMemoryIsCaught() throws Exception {
    Meddling rules =
        new Meddling() {
          @Override
          protected boolean opensFromDisk() {
            return false;
          }
        };
    try (TestCluster cluster = new TestCluster(root, 1).with(rules).verifyingEvery(VERIFY_NS)) {
      cluster.start();
      rules.afterVerify(Poison.RECORD_DROPPED.change);
      // The first one decides, and the second one begins after the first has acted.
      rules.afterVerify(registry -> {});
      rules.afterVerify(registry -> {});
      assertThat(cluster.daemon(1).counters().get("quarantined")).isEqualTo(1);
    }
  }
}
