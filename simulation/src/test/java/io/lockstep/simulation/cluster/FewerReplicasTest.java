package io.lockstep.simulation.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.patch.Patch;
import io.lockstep.simulation.disk.Damage;
import io.lockstep.wire.Convert;
import io.lockstep.wire.message.ChangeVolume;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.RetireDaemon;
import io.lockstep.wire.message.Retirement;
import io.lockstep.wire.message.ScrubReplicas;
import io.lockstep.wire.message.ScrubRow;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** A replica goes only when a scrub has found whole those that stay (P23). */
class FewerReplicasTest {
  private static SizeCase scene(int mebibytes, Variants variants) {
    SizeCase scene = new SizeCase(1, 2, variants);
    scene.first.run(program -> program.append("x".repeat(mebibytes << 20)).append("end").fsync());
    scene.pass(3);
    return scene;
  }

  private static void set(SizeCase scene, int replicas) {
    scene.order(
        Request.newBuilder()
            .setChangeVolume(
                ChangeVolume.newBuilder()
                    .setName(Cluster.VOLUME)
                    .setReplicas(replicas)
                    .setMinReplicas(1)));
  }

  private static List<StorageNode> members(SizeCase scene) {
    return scene.cluster.members(scene.cluster.masters().config());
  }

  private static ScrubRow scrub(StorageNode node) {
    return node.daemon().report().replicas().get(0).row().getScrub();
  }

  @Test
  void moveKeepsTheOldReplicaUntilTheNewOneIsReadBack() {
    try (SizeCase scene = new SizeCase(1, 2, 1, Variants.production())) {
      scene.first.run(program -> program.append("x".repeat(4 << 20)).fsync());
      scene.pass(8);
      StorageNode from = members(scene).get(0);
      StorageNode to =
          scene.cluster.storages().stream().filter(node -> node != from).findAny().orElseThrow();
      to.disk().byteNs(1000);

      scene.order(
          Request.newBuilder()
              .setRetireDaemon(
                  RetireDaemon.newBuilder()
                      .setDaemon(Convert.message(from.id()))
                      .setRetirement(Retirement.getDefaultInstance())));
      scene.cluster.await(
          "the copy", 90, () -> scene.cluster.masters().config().readers().size() == 2);
      for (int page = 0; page < 8; page++) {
        assertThat(to.disk().damage(Damage.ZEROED_PAGE)).isTrue();
      }
      scene.cluster.await(
          "the move", 90, () -> members(scene).size() == 1 && !scrub(to).getRebuilt());

      assertThat(scrub(to).getLostBlocks()).as("lost blocks").isZero();
      assertThat(scrub(to).getRepairedBlocks()).isPositive();
    }
  }

  @Test
  @Tag("long")
  void moveWithoutReadingBackIsCaught() {
    assertThat(
            Patch.of(
                    "io.lockstep.metadata.placement.Departures",
                    "scrubbed != Disk.Scrubbed.UNREAD",
                    "true")
                .assertCaughtBy(
                    () -> new FewerReplicasTest().moveKeepsTheOldReplicaUntilTheNewOneIsReadBack()))
        .contains("lost blocks");
  }

  @ParameterizedTest
  @EnumSource
  void absentMemberWithTheLastGoodBlockStaysAcrossAChangeOfLeader(SmallFiles small) {
    try (SizeCase scene = scene(0, small.variants())) {
      StorageNode good = members(scene).get(1);
      good.kill(false);
      small.damage(members(scene).get(0), scene.object(), Damage.ZEROED_PAGE);
      scene.pass(10);
      set(scene, 1);
      scene.pass(5);
      scene.loseMaster(1);
      scene.pass(20);
      assertThat(members(scene)).hasSize(2);
      good.start();
      scene.cluster.await("one member", 90, () -> members(scene).size() == 1);
      assertThat(scene.second.content()).isEqualTo("end");
    }
  }

  @Test
  @Tag("soak")
  void proofThatStartsAnewAfterARestartIsCaught() {
    Patch.of(
            "io.lockstep.storage.server.repair.Scrubber",
            "context.db().putProving(replica.set, members);",
            "")
        .assertCaughtBy(() -> new FewerReplicasTest().scrubKeepsItsPositionWhenAllDaemonsRestart());
  }

  @Test
  @Tag("soak")
  void scrubKeepsItsPositionWhenAllDaemonsRestart() {
    try (SizeCase scene = scene(24, Variants.production())) {
      List<StorageNode> all = members(scene);
      set(scene, 1);
      scene.cluster.await(
          "a stored position",
          10,
          () -> all.stream().allMatch(node -> scrub(node).getBytesDone() > 18 << 20));
      long before = bytesRead(all);
      all.forEach(node -> node.kill(false));
      scene.restorePower();
      scene.cluster.await("one member", 90, () -> members(scene).size() == 1);
      assertThat(bytesRead(all) - before).isBetween(1L << 20, 20L << 20);
    }
  }

  private static long bytesRead(List<StorageNode> nodes) {
    return nodes.stream().mapToLong(node -> node.disk().bytesRead()).sum();
  }

  @ParameterizedTest
  @EnumSource
  void damagedReplicaIsScrubbedAgainWhenAnotherMemberReturns(SmallFiles small) {
    try (SizeCase scene = scene(0, small.variants())) {
      StorageNode bad = members(scene).get(0);
      StorageNode good = members(scene).get(1);
      good.kill(false);
      small.damage(bad, scene.object(), Damage.ZEROED_PAGE);
      scene.cluster.ask(
          bad.address(),
          Request.newBuilder().setScrubReplicas(ScrubReplicas.newBuilder().setStart(true)).build(),
          reply -> {});
      scene.cluster.await("a block that waits", 90, () -> scrub(bad).getPostponedBlocks() == 1);
      assertThat(scrub(bad).getLostBlocks()).isZero();
      good.start();
      scene.cluster.await("its repair", 90, () -> scrub(bad).getPostponedBlocks() == 0);
      assertThat(scrub(bad).getLostBlocks()).isZero();
    }
  }
}
