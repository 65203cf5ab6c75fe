package io.lockstep.storage.server;

import static io.lockstep.storage.server.TestCluster.ok;
import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.MemberMode;
import io.lockstep.storage.directory.ReplicaDirectory;
import io.lockstep.storage.registry.ReplicaRecord;
import io.lockstep.storage.registry.ReplicaState;
import io.lockstep.storage.rows.ReplicaDb;
import io.lockstep.wire.message.DeleteReplica;
import io.lockstep.wire.message.EnsureReplica;
import io.lockstep.wire.message.Request;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * Tests a crash after each durable step of creating and deleting a replica, with torn last writes.
 * The daemon opens at the first try, a second start changes nothing, the replica can be created at
 * once, and another replica keeps its data.
 */
class CrashStepsTest extends StorageCase {
  private static final long OTHER = 0x99;

  /** What was durable at the crash. */
  private enum Step {
    RESERVED(ReplicaState.RESERVED),
    CREATING(ReplicaState.CREATING),
    DIRECTORY_BEGUN(ReplicaState.CREATING) {
      @Override
      void plant(Path fresh, Path whole, byte[] content) throws IOException {
        Files.createDirectories(fresh.resolve("objects/00"));
      }
    },
    CONTENT_TORN(ReplicaState.CREATING) {
      @Override
      void plant(Path fresh, Path whole, byte[] content) throws IOException {
        Files.createDirectories(fresh.resolve("objects/00"));
        Files.write(fresh.resolve("replica"), Arrays.copyOf(content, content.length / 2));
      }
    },
    RENAMED(ReplicaState.CREATING) {
      @Override
      void plant(Path fresh, Path whole, byte[] content) throws IOException {
        Files.createDirectories(whole.resolve("objects/00"));
        Files.write(whole.resolve("replica"), content);
      }
    },
    DELETING(ReplicaState.DELETING) {
      @Override
      void plant(Path fresh, Path whole, byte[] content) throws IOException {
        Files.createDirectories(whole.resolve("objects/00"));
        Files.write(whole.resolve("replica"), content);
        Files.write(whole.resolve("objects/00/0000000000000100.0"), content);
      }
    },
    PARTLY_DELETED(ReplicaState.DELETING) {
      @Override
      void plant(Path fresh, Path whole, byte[] content) throws IOException {
        Path gone = whole.resolveSibling(".gone-" + whole.getFileName());
        Files.createDirectories(gone.resolve("objects/00"));
      }
    };

    final ReplicaState state;

    Step(ReplicaState state) {
      this.state = state;
    }

    void plant(Path fresh, Path whole, byte[] content) throws IOException {}
  }

  private static Request.Builder ensure(TestCluster cluster) {
    return Request.newBuilder()
        .setEnsureReplica(
            EnsureReplica.newBuilder()
                .setSet(OTHER)
                .setVolume(1)
                .setConfig(cluster.config().toBuilder().setSet(OTHER)));
  }

  /** What such a replica has in its own file on this daemon. */
  private static byte[] content(TestCluster cluster, Path replicas) throws Exception {
    ok(cluster.call(1, ensure(cluster)));
    byte[] content = Files.readAllBytes(replicas.resolve(name()).resolve("replica"));
    ok(
        cluster.call(
            1, Request.newBuilder().setDeleteReplica(DeleteReplica.newBuilder().setSet(OTHER))));
    return content;
  }

  private static String name() {
    return ReplicaDirectory.hex(OTHER);
  }

  @ParameterizedTest
  @EnumSource
  void crashAfterEachStepLeavesAReplicaThatWorks(Step step) throws Exception {
    try (TestCluster cluster = new TestCluster(root, 1).start()) {
      cluster.writeAll(1, LEASE, 1, 0, filled(1, 10_000));
      cluster.clearAll(1, LEASE, 1);
      Path replicas = cluster.directory(1).resolve("replicas");
      byte[] content = content(cluster, replicas);
      cluster.stopDaemon(1);
      try (ReplicaDb db = new ReplicaDb(cluster.directory(1).resolve("db"))) {
        db.putRecord(new ReplicaRecord(OTHER, 1, step.state, 1_000, false));
      }
      step.plant(replicas.resolve(".new-" + name()), replicas.resolve(name()), content);

      cluster.startDaemon(1);
      assertThat(replicas.resolve(name())).doesNotExist();
      cluster.stopDaemon(1);
      cluster.startDaemon(1);
      assertThat(cluster.daemon(1).counters().get("quarantined")).as("once").isZero();

      ok(cluster.call(1, ensure(cluster)));
      assertThat(replicas.resolve(name())).isDirectory();
      cluster.become(1, MemberMode.RW);
      cluster.adopt(false, 1);
      assertThat(ok(cluster.read(1, 1, 0, 10_000)).bytes()).isEqualTo(filled(1, 10_000));
    }
  }
}
