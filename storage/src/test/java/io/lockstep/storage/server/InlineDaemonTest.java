package io.lockstep.storage.server;

import static io.lockstep.storage.server.TestCluster.SET;
import static io.lockstep.storage.server.TestCluster.ok;
import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Await;
import io.lockstep.core.DurableFiles;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.MemberMode;
import io.lockstep.core.patch.Patch;
import io.lockstep.storage.directory.ReplicaDirectory;
import io.lockstep.storage.rows.InlineLimits;
import io.lockstep.storage.rows.LayerRules;
import io.lockstep.wire.Payload;
import io.lockstep.wire.message.DeleteReplica;
import io.lockstep.wire.message.Durability;
import io.lockstep.wire.message.ObjectState;
import io.lockstep.wire.message.Request;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests what a whole daemon does with inline objects (P35). */
class InlineDaemonTest extends StorageCase {
  private static final byte[] BYTES = filled(7, 5000);

  private static LayerRules rowsLive(long lifeNs) {
    return new LayerRules() {
      @Override
      public InlineLimits inlineLimits() {
        return new InlineLimits(16 << 10, 1 << 20, 8, lifeNs);
      }
    };
  }

  private TestCluster cluster() {
    return new TestCluster(root, 1).with(rowsLive(TimeUnit.HOURS.toNanos(1)));
  }

  private static TestCluster.Answer save(TestCluster cluster, long inode, long offset)
      throws Exception {
    Request.Builder write = cluster.write(inode, LEASE, 1, offset);
    write.getWriteObjectBuilder().setDurability(Durability.DATA);
    return cluster.call(1, write, Payload.of(BYTES.clone()));
  }

  private static String name(long inode) {
    return "objects/%02x/%016x.0".formatted(inode, inode);
  }

  private static Path file(TestCluster cluster, long inode) {
    return cluster
        .directory(1)
        .resolve("replicas/" + ReplicaDirectory.hex(SET))
        .resolve(name(inode));
  }

  private static void saveAsRow(TestCluster cluster, long inode) throws Exception {
    ok(save(cluster, inode, 0));
    assertThat(cluster.content(1, inode)).isEqualTo(BYTES);
    assertThat(file(cluster, inode)).doesNotExist();
  }

  @Test
  void onlyASyncedFirstWriteFromTheStartMakesARow() throws Exception {
    try (TestCluster cluster = cluster().start()) {
      saveAsRow(cluster, 1);
      ok(save(cluster, 2, 1));
      assertThat(file(cluster, 2)).hasSize(BYTES.length + 1);
      cluster.writeAll(3, LEASE, 1, 0, new byte[1]);
      ok(save(cluster, 3, 0));
      assertThat(file(cluster, 3)).hasBinaryContent(BYTES);
    }
  }

  @Test
  void nextRunWritesOldRowsOut() throws Exception {
    try (TestCluster cluster = cluster().start()) {
      saveAsRow(cluster, 1);
      cluster.clearAll(1, LEASE, 1);
      ObjectState before = cluster.stat(1, 1);
      cluster.stopDaemon(1);
      assertThat(file(cluster, 1)).doesNotExist();
      cluster.with(rowsLive(1)).startDaemon(1);
      cluster.become(1, MemberMode.RW);
      cluster.adopt(false, 1);
      // The turn of an old row comes before that of a new one on the same disk agent.
      for (long inode = 2; inode < 10; inode++) {
        ok(save(cluster, inode, 0));
        Path newer = file(cluster, inode);
        Await.until("the newer file exists", () -> Files.exists(newer));
      }
      assertThat(file(cluster, 1)).hasBinaryContent(BYTES);
      assertThat(cluster.stat(1, 1).getMtime()).isEqualTo(before.getMtime());
    }
  }

  /** So the disk looks if the database has lost the removal of a row. */
  @Test
  void fileThatHasOutgrownItsRowGoesToQuarantine() throws Exception {
    try (TestCluster cluster = cluster().start()) {
      saveAsRow(cluster, 1);
      saveAsRow(cluster, 2);
      cluster.stopDaemon(1);
      byte[] grown = filled(8, 20_000);
      Files.write(file(cluster, 1), grown);
      Files.write(file(cluster, 2), BYTES);

      cluster.startDaemon(1);

      assertThat(DurableFiles.list(cluster.directory(1).resolve("quarantine")))
          .filteredOn(kept -> kept.toString().endsWith(".0"))
          .singleElement()
          .satisfies(kept -> assertThat(kept).hasBinaryContent(grown));
    }
  }

  @Test
  void daemonWithoutItsDirectoryConfirmsNoRow() throws Exception {
    try (TestCluster cluster = cluster().start()) {
      saveAsRow(cluster, 1);
      Files.move(cluster.directory(1), root.resolve("gone"));
      assertThat(save(cluster, 1, 0).code()).isNotEqualTo(ErrorCode.OK);
      assertThat(save(cluster, 2, 0).code()).isNotEqualTo(ErrorCode.OK);
      assertThat(cluster.awaitStop()).contains("data directory");
    }
  }

  @Test
  void replicaTakesItsRowsToQuarantineAsFiles() throws Exception {
    try (TestCluster cluster = cluster().start()) {
      saveAsRow(cluster, 1);
      DeleteReplica.Builder delete = DeleteReplica.newBuilder().setSet(SET).setKeepBelowEpoch(2);
      ok(cluster.call(1, Request.newBuilder().setDeleteReplica(delete)));
      assertThat(DurableFiles.list(cluster.directory(1).resolve("quarantine")))
          .anySatisfy(kept -> assertThat(kept.resolve(name(1))).hasBinaryContent(BYTES));
      cluster.makeSet();
      assertThat(cluster.stat(1, 1).getExists()).isFalse();
    }
  }

  private static InlineDaemonTest in(String directory) throws IOException {
    InlineDaemonTest test = new InlineDaemonTest();
    test.root = Files.createTempDirectory(Path.of(directory), "mutant");
    return test;
  }

  @Test
  @Tag("long")
  void mutantsAreCaught() {
    String top = root.toString();
    Patch.of(
            "io.lockstep.storage.server.disk.InlinePolicy",
            "agent.deliver(() -> enqueue(key));",
            "")
        .assertCaughtBy(() -> in(top).nextRunWritesOldRowsOut());
    Patch.of(
            ReplicaLifecycle.class,
            "context.layers().inline().export(set, context.directories());",
            "")
        .assertCaughtBy(() -> in(top).replicaTakesItsRowsToQuarantineAsFiles());
    Patch.of(ReplicaLifecycle.class, "context.layers().inline().onReplicaRemoved(set);", "")
        .assertCaughtBy(() -> in(top).replicaTakesItsRowsToQuarantineAsFiles());
    Patch.of(StorageDaemon.class, "quarantine.takeHidden(key);", "")
        .assertCaughtBy(() -> in(top).fileThatHasOutgrownItsRowGoesToQuarantine());
    Patch.of(
            "io.lockstep.storage.server.disk.ObjectSyncs",
            "nowNs(); try { sync.run(); daemon.data().check();",
            "nowNs(); try { sync.run();")
        .assertCaughtBy(() -> in(top).daemonWithoutItsDirectoryConfirmsNoRow());
  }
}
