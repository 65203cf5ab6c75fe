package io.lockstep.simulation.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.replication.pages.CoherenceRules;
import io.lockstep.wire.message.Request;
import java.util.concurrent.TimeUnit;
import java.util.function.BiConsumer;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** An fsync covers the writes that had returned on other mounts (I3). */
class ForeignSyncTest {

  @Test
  @Tag("long")
  void fsyncRecallsTheBufferOfAnotherMount() {
    CoherenceRules mutant =
        new CoherenceRules() {
          @Override
          public boolean syncsUnderLease() {
            return false;
          }
        };
    assertCaught(mutant, (it, delays) -> it.second.run(file -> file.write(0, "new")));
  }

  @Test
  @Tag("long")
  void lateAnswerToAnEarlierSyncDoesNotCount() {
    CoherenceRules mutant =
        new CoherenceRules() {
          @Override
          public boolean syncCoversOthers(boolean sameLease) {
            return true;
          }
        };
    assertCaught(
        mutant,
        (it, delays) -> {
          Delays.Delay answers =
              delays.delayAnswers((to, request) -> request.getSyncObjects().getTimes());
          it.first.run(file -> file.write(0, "mid").files().flush(file.handle()));
          it.first.start(file -> file.fsync());
          it.pass(0.1);
          it.second.run(file -> file.write(0, "new"));
          assertThat(it.first.content()).isEqualTo("new");
          delays.end(answers, it);
        });
  }

  @Test
  void unmountWaitsForNoLease() {
    try (SizeCase it = new SizeCase(1, 1, Variants.production())) {
      it.first.run(file -> file.append("old").fsync());
      it.second.run(file -> file.append("new"));
      it.hold(Request::hasAcquireLease);

      it.first.run(file ->
          assertThat(file.mount.vfs().awaitWriteBack(TimeUnit.SECONDS.toNanos(2))).isTrue());
    }
  }

  private static void assertCaught(CoherenceRules mutant, BiConsumer<SizeCase, Delays> scene) {
    for (SmallFiles small : SmallFiles.values()) {
      assertThat(survivor(small.variants(), scene)).as("%s", small).isEqualTo("new");
      assertThat(survivor(small.variants().with(mutant), scene))
          .as("the mutant, %s", small)
          .isNotEqualTo("new");
    }
  }

  private static String survivor(Variants variants, BiConsumer<SizeCase, Delays> scene) {
    Delays delays = new Delays();
    try (SizeCase it =
        new SizeCase(1, 1, variants.withPeers((role, peers) -> delays.delaying(peers)))) {
      it.first.run(file -> file.append("old").fsync());
      it.pass(3);
      // Post-ops would sync the bytes.
      it.hold(request -> request.hasSyncObjects() && !request.getSyncObjects().getTimes());
      scene.accept(it, delays);
      it.first.run(file -> file.fsync());
      it.second.mount.host().crash();
      it.cutPowerLosingUnsynced();
      it.restorePower();
      it.pass(15);
      return it.first.content();
    }
  }
}
