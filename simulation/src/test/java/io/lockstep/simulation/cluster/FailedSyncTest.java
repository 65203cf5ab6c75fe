package io.lockstep.simulation.cluster;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Member;
import io.lockstep.core.MemberMode;
import io.lockstep.core.SetConfig;
import io.lockstep.core.Token;
import io.lockstep.simulation.disk.InlineRow;
import io.lockstep.simulation.disk.SimLayerRules;
import io.lockstep.storage.directory.ReplicaDirectory;
import io.lockstep.storage.marks.Copy;
import io.lockstep.storage.marks.MarkRules;
import io.lockstep.storage.marks.ObjectMarks;
import io.lockstep.storage.marks.Regions;
import io.lockstep.storage.rows.ObjectKey;
import io.lockstep.wire.Convert;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.ObjectContext;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.SyncObjects;
import io.lockstep.wire.message.TruncateObject;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * Tests a daemon whose sync failed. The bytes that the kernel still has in memory are equal to
 * those of the other members, but they are not on the disk. The next run of the daemon must not
 * take them for healed.
 */
class FailedSyncTest {
  private static final long INODE = 1000;
  private static final int OLD = 100;
  private static final int NEW = 5000;

  /** As if the run had ended before it could mark the copy as lost. */
  private static final class Forgets extends MarkRules {
    @Override
    protected Copy afterFailedSync(ObjectMarks marks) {
      return marks.copy();
    }
  }

  @Test
  void healBringsWhatAFailedSyncLost() throws IOException {
    assertThat(bytesAfterPowerLoss(Variants.production())).isEqualTo(NEW);
  }

  @ParameterizedTest
  @EnumSource
  void failedSyncThatWasNeverMarkedIsHealedToo(SmallFiles small) {
    assertThat(contentAfterPowerLoss(small, small.variants().with(new Forgets())))
        .isEqualTo("oldnew");
  }

  @Test
  void forgettingAFailedSyncIsCaught() {
    Variants mutant = Variants.production().with(new Forgets());
    mutant.layers =
        blocks ->
            new SimLayerRules(blocks) {
              @Override
              public void dropCleanPages(Path file, Regions regions) {}
            };
    assertThat(contentAfterPowerLoss(SmallFiles.IN_FILES, mutant)).isEqualTo("old");
  }

  private static String contentAfterPowerLoss(SmallFiles small, Variants variants) {
    try (SizeCase it = new SizeCase(1, 3, variants)) {
      StorageNode node = it.cluster.storages().get(2);
      it.first.run(file -> file.append("old").fsync());
      small.failNextSync(node);
      it.first.run(file -> file.append("new").fsync());
      node.kill(false);
      node.start();
      it.cluster.await("the new run to be in step", 60, () -> isInStep(it.cluster, node));
      node.killLosingUnsynced();
      byte[] row = node.disk().row(InlineRow.key(it.object()));
      return new String(
          row == null ? node.disk().peek(node.disk().file(it.object()), OLD) : InlineRow.bytes(row),
          UTF_8);
    }
  }

  /**
   * Returns the size that an object has on disk after its member had a failed sync, was healed in
   * its next run, and lost power.
   */
  private static long bytesAfterPowerLoss(Variants variants) throws IOException {
    try (Cluster cluster = new Cluster(1, 3, 0, variants)) {
      cluster.start();
      StorageNode node = cluster.storages().get(2);
      SetConfig config = cluster.masters().config();
      for (StorageNode each : cluster.storages()) {
        truncate(cluster, each, config, OLD);
        assertThat(sync(cluster, each, config).getSyncObjects().getFailuresList()).isEmpty();
        truncate(cluster, each, config, NEW);
      }
      node.disk().failObjectSyncs(1);
      assertThat(sync(cluster, node, config).getSyncObjects().getFailuresList()).hasSize(1);
      node.kill(false);
      node.start();
      cluster.await("the new run to be in step", 60, () -> isInStep(cluster, node));
      Path file =
          new ReplicaDirectory(node.disk().root(), node.id())
              .object(new ObjectKey(config.set(), INODE));
      assertThat(Files.size(file)).isEqualTo(NEW);
      node.killLosingUnsynced();
      return Files.size(file);
    }
  }

  private static boolean isInStep(Cluster cluster, StorageNode node) {
    Member member = cluster.masters().config().memberOn(node.id());
    return member.mode() == MemberMode.RW && member.incarnation() == node.daemon().incarnation();
  }

  private static void truncate(Cluster cluster, StorageNode node, SetConfig config, long size) {
    ObjectContext context =
        ObjectContext.newBuilder()
            .setSet(config.set())
            .setEpoch(config.epoch())
            .setInode(INODE)
            .setToken(Convert.message(new Token(1, 1)))
            .setCycle(1)
            .build();
    ask(
        cluster,
        node,
        Request.newBuilder()
            .setTruncateObject(TruncateObject.newBuilder().setContext(context).setSize(size)));
  }

  private static Reply sync(Cluster cluster, StorageNode node, SetConfig config) {
    return ask(
        cluster,
        node,
        Request.newBuilder()
            .setSyncObjects(
                SyncObjects.newBuilder()
                    .setSet(config.set())
                    .setEpoch(config.epoch())
                    .addInodes(INODE)));
  }

  private static Reply ask(Cluster cluster, StorageNode node, Request.Builder request) {
    Reply[] answer = new Reply[1];
    cluster.ask(node.address(), request.build(), reply -> answer[0] = reply);
    cluster.await("an answer", 5, () -> answer[0] != null);
    assertThat(Replies.isOk(answer[0])).as(answer[0].getMessage()).isTrue();
    return answer[0];
  }
}
