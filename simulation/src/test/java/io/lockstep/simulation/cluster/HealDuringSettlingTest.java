package io.lockstep.simulation.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.SizeRules;
import io.lockstep.metadata.namespace.HalfCopies;
import io.lockstep.simulation.cluster.Delays.Delay;
import io.lockstep.simulation.explore.RepairVariant;
import io.lockstep.storage.heal.HealRules;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.CreateSnapshot;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.StatObject;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * A mount dies with a write on one member, while the third heals from the other one. That heal must
 * not undo the settling (P10).
 */
class HealDuringSettlingTest {
  private static final SizeRules ALL_AT_ONCE =
      new SizeRules() {
        @Override
        public boolean settlesHealingLast() {
          return false;
        }
      };

  @Test
  @Tag("long")
  void healDoesNotCopyFromAMemberThatIsSettledLate() {

    assertCaught(
        PlantedSizeRules.variants(ALL_AT_ONCE),
        race -> {
          Delay heal =
              race.delays.delay((to, request) -> request.getListMarks().getForMember() != 0);
          Delay settling =
              race.delays.delay(
                  (to, request) -> request.hasSettleObject() && to.equals(race.behind));
          Delay report = race.delays.delay((to, request) -> request.hasReportHealed());
          race.healAndKillTheMount();
          race.end(heal);
          race.end(settling);
          race.end(report);
        });
  }

  @Test
  @Tag("long")
  void healDoesNotUseAnAnswerFromBeforeTheSettling() {
    HealRules mutant = RepairVariant.UNDOES_SETTLING.rules();
    assertCaught(
        Variants.production().with(mutant),
        race -> {
          Delay answer =
              race.delays.delayAnswers(
                  (to, request) -> request.hasStatObject() && to.equals(race.behind));
          race.healAndKillTheMount();
          race.end(answer);
        });
  }

  @Test
  void healDoesNotEmptyACopyForASnapshotThatItsSourcesMakeLate() {
    assertThat(keptBytes(PlantedSizeRules.variants(ALL_AT_ONCE))).as("the mutant").isZero();
    assertThat(keptBytes(Variants.production())).isEqualTo(3);
  }

  @Test
  void snapshotIsDurableOnAMemberThatIsAboutToBeInStep() {
    Race race = new Race(Variants.production());
    try (SizeCase it = race.it) {
      Delay report = race.delays.delay((to, request) -> request.hasReportHealed());
      race.storage(2).start();
      it.pass(3);
      it.hold(Request::hasSyncObjects);
      it.first.run(file -> file.write(0, "new"));
      Delay sync =
          race.delays.delay((to, request) ->
              request.hasSyncObjects()
                  && !request.getSyncObjects().getAllocated()
                  && to.equals(race.storage(2).address()));
      CompletableFuture<Reply> made =
          it.order(
              Request.newBuilder()
                  .setCreateSnapshot(
                      CreateSnapshot.newBuilder().setVolume(Cluster.VOLUME).setName("s")));
      it.pass(1);
      assertThat(made).isNotDone();

      race.end(sync);
      assertThat(made).isCompletedWithValueMatching(Replies::isOk);
      race.end(report);
    }
  }

  @Test
  void newLeaderDeletesACopyThatOnlySomeMembersHaveMade() {
    Race race = new Race(Variants.production());
    try (SizeCase it = race.it) {
      it.order(
          Request.newBuilder()
              .setCreateSnapshot(
                  CreateSnapshot.newBuilder().setVolume(Cluster.VOLUME).setName("s")));
      race.storage(2).start();
      it.pass(10);
      long volume = it.cluster.masters().volume().getVolume();
      long snapshot =
          it.cluster
              .masters()
              .catalogue(all -> all.snapshots(volume).getSnapshots(0).getSnapshot());
      Supplier<Map<Long, Long>> half =
          () -> it.cluster.masters().read(state -> HalfCopies.read(state, snapshot, 0, 1).copies());
      race.delays.delay((to, request) -> request.hasSettleObject() && to.equals(race.behind));
      it.first.start(file -> file.append("new"));
      it.pass(0.5);
      assertThat(half.get()).containsOnlyKeys(it.first.inode());

      it.first.mount.host().crash();
      it.loseMaster(1);
      it.pass(30);

      assertThat(half.get()).isEmpty();
    }
  }

  /** The heal lists the marks while its member copies, and asks its source after that. */
  private static long keptBytes(Variants variants) {
    Race race = new Race(variants);
    try (SizeCase it = race.it) {
      String healing = race.storage(2).address();
      it.order(
          Request.newBuilder()
              .setCreateSnapshot(
                  CreateSnapshot.newBuilder().setVolume(Cluster.VOLUME).setName("s")));
      it.pass(5);
      Delay listing = race.delays.delay((to, request) -> request.getAdoptConfig().getHeal());
      race.storage(2).start();
      it.pass(2);
      StatObject.Builder copy = StatObject.newBuilder();
      Delay sources =
          race.delays.delay((to, request) -> {
            if (request.hasSettleObject()) {
              copy.setSet(request.getSettleObject().getSet())
                  .setInode(request.getSettleObject().getInode());
            }
            return request.hasSettleObject() && !to.equals(healing);
          });
      Delay pulls = race.delays.delay((to, request) -> request.hasPullObject());
      Delay report = race.delays.delay((to, request) -> request.hasReportHealed());
      it.first.start(file -> file.append("new"));
      it.pass(0.5);
      List.of(listing, pulls, sources, report).forEach(race::end);
      it.pass(5);
      long[] bytes = {-1};
      it.cluster.ask(
          healing,
          Request.newBuilder().setStatObject(copy).build(),
          reply -> bytes[0] = reply.getObjectState().getSize());
      it.pass(1);
      return bytes[0];
    }
  }

  private static void assertCaught(Variants mutant, Consumer<Race> order) {
    assertThat(healedCopy(mutant, order)).as("the mutant").isEqualTo("old...");
    assertThat(healedCopy(Variants.production(), order)).as("production").isEqualTo("oldnew");
  }

  private static String healedCopy(Variants variants, Consumer<Race> order) {
    Race race = new Race(variants);
    try (SizeCase it = race.it) {
      order.accept(race);
      it.pass(5);
      race.storage(0).kill(false);
      race.storage(1).kill(false);
      return it.second.content();
    }
  }

  private static final class Race {
    final Delays delays = new Delays();
    final SizeCase it;

    /** The address of the heal's source, which lacks the last write. */
    final String behind;

    Race(Variants variants) {
      it = new SizeCase(1, 3, variants.withPeers((role, peers) -> delays.delaying(peers)));
      storage(2).kill(false);
      it.first.run(file -> file.append("old").fsync());
      behind = storage(Math.floorMod(Long.hashCode(it.first.inode()), 2)).address();
    }

    StorageNode storage(int index) {
      return it.cluster.storages().get(index);
    }

    void healAndKillTheMount() {
      delays.delay((to, request) -> request.hasWriteObject() && to.equals(behind));
      it.first.run(file -> file.append("new"));
      it.pass(0.2);
      it.first.mount.host().crash();
      it.pass(7);
      storage(2).start();
      it.pass(8);
    }

    void end(Delay delay) {
      delays.end(delay, it);
    }
  }
}
