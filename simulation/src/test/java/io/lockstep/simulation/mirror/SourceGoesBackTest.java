package io.lockstep.simulation.mirror;

import static io.lockstep.simulation.mirror.MirrorStage.MIB;
import static io.lockstep.simulation.mirror.MirrorStage.SECOND_NS;
import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.FeatureLevel;
import io.lockstep.core.patch.Patch;
import io.lockstep.metadata.catalogue.MirrorRows;
import io.lockstep.simulation.cluster.Cluster;
import io.lockstep.simulation.cluster.StorageNode;
import io.lockstep.simulation.cluster.Variants;
import io.lockstep.simulation.disk.SimDisk;
import io.lockstep.simulation.world.Chance;
import io.lockstep.wire.message.AcceptOldCopies;
import io.lockstep.wire.message.MirrorOrder;
import io.lockstep.wire.message.MirrorRecord.State;
import io.lockstep.wire.message.RaiseLevel;
import io.lockstep.wire.message.Request;
import java.util.Random;
import java.util.function.Consumer;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The source of a mirror goes back in time, while the mirror's cluster does not (P51). */
@Tag("long")
class SourceGoesBackTest {
  /** The source has a backup from before its file {@code thesis}, which the mirror has copied. */
  private static final class Scene {
    final Cluster source;
    final TwoSites sites;
    final SourceRestores restores;
    WholeImage newest;

    Scene(Cluster source, int mirrorLevel) {
      this.source = source;
      source.start();
      Random random = new Chance(1).stream("sites");
      sites = new TwoSites(source, source.startSecondSite(1, mirrorLevel), random, 1, 0);
      restores = new SourceRestores(sites, random);
      sites.follow(0);
      sites.judge();
      restores.backUp();
      write("thesis", 9000);
      sites.catchUp();
      newest = sites.judge();
    }

    void write(String name, int length) {
      sites.run(
          sites.source(), vfs -> MirrorStage.write(vfs, vfs.options().root(), name, 0, length));
    }

    void sleep(long seconds) {
      source.time().runUntil(source.time().nowNs() + seconds * SECOND_NS);
    }

    void requirePause() {
      sites.awaitPause().requireSameAs(newest, "the copy of the paused mirror");
    }

    void followAndPrune() {
      sites.follow(0);
      sites.catchUp();
      restores.prune();
      sites.judgeHistory();
    }
  }

  private static void play(int sourceLevel, int mirrorLevel, Consumer<Scene> story) {
    try (Cluster source = new Cluster(1, 1, 0, Variants.production().withFirstLevel(sourceLevel))) {
      story.accept(new Scene(source, mirrorLevel));
    }
  }

  private static void play(Consumer<Scene> story) {
    play(FeatureLevel.HIGHEST, FeatureLevel.HIGHEST, story);
  }

  @ParameterizedTest
  @ValueSource(ints = {FeatureLevel.SIXTH, FeatureLevel.HIGHEST})
  void eachRestorePausesTheMirrorWhichKeepsItsCopy(int sourceLevel) {
    play(
        sourceLevel,
        FeatureLevel.HIGHEST,
        it -> {
          for (int restore = 0; restore < 2; restore++) {
            it.restores.restore();
            it.requirePause();
            assertThat(
                    it.source
                        .masters()
                        .read(state -> new MirrorRows(state, 0).all())
                        .getFirst()
                        .getCause())
                .contains("metadata restore", "the mirror pauses");
            it.sites.follow(0);
            it.write("chapter" + restore, 9000);
            it.sites.catchUp();
            it.newest = it.sites.judge();
          }
          it.restores.prune();
          it.sites.judgeHistory();
        });
  }

  @Test
  void mirrorTakesOverWithItsCopyAfterARestoreInTheMiddleOfAResync() {
    play(it -> {
      it.write("image", 4 * MIB);
      it.sites.order(MirrorOrder.Kind.RESYNC);
      it.source.await("a resync", 60, () -> it.sites.row().getRecord().getRound().getResync());
      it.sites.stopServices();
      it.restores.restore();
      it.requirePause();
      it.sites.promote(true);
      it.sites.image(it.sites.mirror(), "").requireSameAs(it.newest, "the promoted mirror");
    });
  }

  @Test
  void fallbackPausesTheMirror() {
    play(it -> {
      StorageNode daemon = it.source.storages().getFirst();
      SimDisk.Image old = daemon.disk().image(true);
      it.write("late", 9000);
      it.sites.catchUp();
      it.newest = it.sites.judge();
      it.sleep(20);
      daemon.rollBack(old);
      daemon.start();
      it.sleep(5);
      it.sites.command(
          Request.newBuilder()
              .setAcceptOldCopies(AcceptOldCopies.newBuilder().setVolume(it.sites.source())));
      it.requirePause();
    });
  }

  @Test
  void resyncsThatReplaceEachOtherKeepTheBase() {
    play(it -> {
      it.write("image", 4 * MIB);
      it.sites.order(MirrorOrder.Kind.RESYNC);
      it.source.await("a resync", 60, () -> it.sites.row().getRecord().getRound().getResync());
      it.sites.stopServices();
      it.sites.order(MirrorOrder.Kind.RESYNC);
      it.sites.start(it.sites.service(0));
      it.sleep(60);
      assertThat(it.sites.row().getRecord().getState()).isEqualTo(State.FOLLOWING);
      it.sites.catchUp();
    });
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void mirrorAtLevelSixStandsStillUntilItsUpgradeOrAnOrder(boolean upgrades) {
    play(
        FeatureLevel.SIXTH,
        FeatureLevel.SIXTH,
        it -> {
          it.restores.restore();
          it.sleep(40);
          it.sites.order(MirrorOrder.Kind.ROUND);
          assertThat(it.sites.await(MirrorOrder.Kind.ROUND).getFailure())
              .contains("metadata restore", "finish the upgrade");
          assertThat(it.sites.row().getPairCount()).isEqualTo(2);
          if (upgrades) {
            it.sites.command(
                it.sites.mirror(),
                Request.newBuilder()
                    .setRaiseLevel(RaiseLevel.newBuilder().setLevel(FeatureLevel.HIGHEST)));
            it.requirePause();
            it.followAndPrune();
          } else {
            it.sites.complete(MirrorOrder.Kind.RESYNC);
            it.sites.catchUp();
          }
        });
  }

  @Test
  void mirrorThatFollowsItsSourceBackIsCaught() {
    assertThat(
            Patch.of("io.lockstep.mirror.MirrorMasters", "onBaseLost(reply);", "")
                .assertCaughtBy(() -> new SourceGoesBackTest().fallbackPausesTheMirror()))
        .contains("has gone back in time");
  }

  @Test
  void resyncThatDisplacesTheBaseIsCaught() {
    Patch.of(
            "io.lockstep.mirror.MirrorMasters",
            "setTarget(id).setBase(needed())",
            "setTarget(id).setBase(base())")
        .assertCaughtBy(() -> new SourceGoesBackTest().resyncsThatReplaceEachOtherKeepTheBase());
  }
}
