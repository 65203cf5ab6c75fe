package io.lockstep.simulation.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Limits;
import io.lockstep.core.patch.Patch;
import io.lockstep.simulation.disk.SimDisk;
import io.lockstep.simulation.invariants.Convergence;
import io.lockstep.wire.message.ChangeVolume;
import io.lockstep.wire.message.HashObject;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.ScrubRow;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** A repair that a former member has left unfinished ends with its replica (I16, P23). */
class FormerMemberRepairTest implements AutoCloseable {
  private final Delays delays = new Delays();
  private final SizeCase it =
      new SizeCase(1, 2, Variants.production().withPeers((role, peers) -> delays.delaying(peers)));
  private final Delays.Delay deletion = delays.delay((to, request) -> request.hasDeleteReplica());

  FormerMemberRepairTest() {
    it.first.run(file -> file.append("x".repeat(70 * Limits.BLOCK_BYTES)).fsync());
    it.pass(3);
  }

  @AfterEach
  @Override
  public void close() {
    it.close();
  }

  @Test
  void checkerWaitsForTheDeletion() {
    interruptRepair(dropAMember());
    it.cluster
        .people()
        .after(
            TimeUnit.SECONDS.toNanos(10),
            "the late deletion",
            () -> {
              delays.drop(deletion);
              deletion.late().forEach(Runnable::run);
            });

    assertThat(new Convergence(it.cluster).wrongChecksums()).isEmpty();
  }

  @Test
  @Tag("long")
  void checkerReportsAReplicaThatStays() {
    interruptRepair(dropAMember());

    assertThat(new Convergence(it.cluster).wrongChecksums())
        .singleElement()
        .asString()
        .contains("postponed_blocks: 1");
  }

  @Test
  void recordEndsWithItsReplica() {
    StorageNode former = dropAMember();
    interruptRepair(former);
    delays.end(deletion, it);
    setReplicas(2);
    it.cluster.await(
        "its return", 90, () -> it.cluster.inStep(it.cluster.masters().config()).size() == 2);
    former.kill(false);
    former.start();

    assertThat(scrubRow(former).getWrongBlocks()).as("wrong blocks of the new replica").isZero();
  }

  @Test
  @Tag("long")
  void recordThatOutlivesItsReplicaIsCaught() {
    assertThat(
            Patch.of(
                    "io.lockstep.storage.rows.ReplicaDb",
                    "batch.rows().deleteRange(DbKeys.ofSet(kind, set),",
                    "if (kind != DbKeys.REPAIRING) batch.rows().deleteRange(DbKeys.ofSet(kind, set),")
                .assertCaughtBy(() -> {
                  try (FormerMemberRepairTest test = new FormerMemberRepairTest()) {
                    test.recordEndsWithItsReplica();
                  }
                }))
        .contains("wrong blocks of the new replica");
  }

  /** Returns the daemon that has left. It does not know that yet. */
  private StorageNode dropAMember() {
    setReplicas(1);
    it.cluster.await("a member to leave", 90, () -> !deletion.late().isEmpty());
    List<StorageNode> members = it.cluster.members(it.cluster.masters().config());
    return it.cluster.storages().stream()
        .filter(node -> !members.contains(node))
        .findAny()
        .orElseThrow();
  }

  /** A read fails, and the daemon is killed before it has synced the repair. */
  private void interruptRepair(StorageNode node) {
    SimDisk disk = node.disk();
    disk.failReads(disk.file(it.object())::equals);
    disk.failObjectSyncs(1);
    HashObject.Builder hash =
        HashObject.newBuilder()
            .setSet(it.object().set())
            .setInode(it.object().inode())
            .setBlocks(1);
    it.cluster.ask(node.address(), Request.newBuilder().setHashObject(hash).build(), reply -> {});
    it.cluster.await("the repair to write", 30, () -> disk.failedSyncs() == 1);
    node.kill(false);
    disk.heal();
    node.start();
    it.pass(3);
    assertThat(scrubRow(node).getPostponedBlocks()).as("interrupted repairs").isOne();
  }

  private void setReplicas(int replicas) {
    ChangeVolume.Builder change =
        ChangeVolume.newBuilder().setName(Cluster.VOLUME).setReplicas(replicas).setMinReplicas(1);
    var _ = it.order(Request.newBuilder().setChangeVolume(change));
  }

  private static ScrubRow scrubRow(StorageNode node) {
    return node.daemon().report().replicas().get(0).row().getScrub();
  }
}
