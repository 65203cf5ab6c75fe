package io.lockstep.simulation.cluster;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.lockstep.simulation.explore.RepairVariant;
import io.lockstep.storage.heal.HealRules;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.StatObject;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

/** A mount dies with its last change on one member only, from which the others then copy (P1). */
class BrokenSettlingTest {
  private static final HealRules GROWS_AT_ONCE = RepairVariant.GROWS_EARLY.rules();

  @Test
  void keptCopyHasNoZerosThatNobodyWrote() {
    assertThat(afterLosingTheSource(HealRules.DEFAULT)).isEqualTo("old");
  }

  @Test
  void growingBeforeTheBytesArriveIsCaught() {
    assertThat(afterLosingTheSource(GROWS_AT_ONCE)).isEqualTo("old...");
  }

  @Test
  void copyShrinksOnlyAfterItsBytesHaveArrived() {
    shrinksLast(HealRules.DEFAULT);
    assertThatThrownBy(() -> shrinksLast(RepairVariant.SHRINKS_EARLY.rules()))
        .isInstanceOf(AssertionError.class)
        .hasMessageContaining("while the bytes are missing");
  }

  private static void shrinksLast(HealRules rules) {
    Delays delays = new Delays();
    try (SizeCase it = cluster(rules, delays)) {
      it.first.run(file -> file.append("old").fsync());
      // The truncation then brings a new mark, which makes its member the source.
      it.pass(8);
      Delays.Delay copies = dieInNext(it, delays, file -> file.truncate(2));
      assertThat(sizeOnLastMember(it)).as("while the bytes are missing").isEqualTo(3);
      delays.end(copies, it);
      assertThat(sizeOnLastMember(it)).isEqualTo(2);
      it.cluster.storages().get(0).kill(false);
      it.cluster.storages().get(1).kill(false);
      assertThat(it.second.content()).isEqualTo("ol");
    }
  }

  @Test
  void healGrowsACopyOnlyWithItsBytes() {
    assertThat(sizeWhileHealAwaitsBytes(HealRules.DEFAULT)).isEqualTo(3);
    assertThat(sizeWhileHealAwaitsBytes(GROWS_AT_ONCE)).isEqualTo(6);
  }

  @Test
  void truncationDuringAHealOutranksTheSizeThatItBeganWith() {
    Delays delays = new Delays();
    try (SizeCase it = cluster(HealRules.DEFAULT, delays)) {
      it.first.run(file -> file.append("old").fsync());
      for (int i = 0; i < 20; i++) {
        it.first.run(file -> file.append("new").files().flush(file.handle()));
      }
      Delays.Delay copies = delays.delay((to, request) -> request.hasPullObject());
      it.cluster.storages().get(2).kill(true);
      it.cluster.storages().get(2).start();
      it.cluster.await("the heal", 10, () -> !copies.late().isEmpty());
      assertThat(sizeOnLastMember(it)).as("after the power cut").isLessThan(63);
      it.first.run(file -> file.truncate(2).fsync());
      delays.end(copies, it);

      assertThat(it.cluster.masters().config().readers()).hasSize(3);
      assertThat(sizeOnLastMember(it)).isEqualTo(2);
    }
  }

  private static long sizeWhileHealAwaitsBytes(HealRules rules) {
    Delays delays = new Delays();
    try (SizeCase it = cluster(rules, delays)) {
      delays.drop(healAnAppend(it, delays));
      return sizeOnLastMember(it);
    }
  }

  private static Delays.Delay healAnAppend(SizeCase it, Delays delays) {
    it.first.run(file -> file.append("old").fsync());
    String last = it.cluster.storages().get(2).address();
    Delays.Delay lost = delays.delay((to, request) -> request.hasWriteObject() && to.equals(last));
    it.first.start(file -> file.append("new"));
    it.pass(0.2);
    it.first.mount.host().crash();
    delays.drop(lost);
    it.cluster.storages().get(2).kill(false);
    Delays.Delay copies = delays.delay((to, request) -> request.hasPullObject());
    it.cluster.storages().get(2).start();
    it.pass(5);
    return copies;
  }

  private static long sizeOnLastMember(SizeCase it) {
    StatObject.Builder stat =
        StatObject.newBuilder()
            .setSet(it.cluster.masters().config().set())
            .setInode(it.first.inode())
            .setSettling(true);
    List<Reply> answers = new ArrayList<>();
    it.cluster.ask(
        it.cluster.storages().get(2).address(),
        Request.newBuilder().setStatObject(stat).build(),
        reply -> answers.add(reply));
    it.pass(0.1);
    return answers.get(0).getObjectState().getSize();
  }

  @Test
  void holeAtTheEndIsNotCopied() {
    Delays delays = new Delays();
    try (SizeCase it = cluster(HealRules.DEFAULT, delays)) {
      Delays.Delay copies = dieIn(it, delays, file -> file.truncate(9 << 20));

      assertThat(copies.late()).isEmpty();
      it.second.run(file ->
          assertThat(file.mount.vfs().attributes(file.inode()).getSize()).isEqualTo(9 << 20));
      it.cluster.storages().get(0).kill(false);
      // The others refuse this unless they have that length (I15).
      it.second.run(file -> file.append("end").fsync());
    }
  }

  private static String afterLosingTheSource(HealRules rules) {
    Delays delays = new Delays();
    try (SizeCase it = cluster(rules, delays)) {
      Delays.Delay copies = dieIn(it, delays, file -> file.append("new"));
      it.cluster.storages().get(0).kill(false);
      delays.end(copies, it);
      return it.second.content();
    }
  }

  private static SizeCase cluster(HealRules rules, Delays delays) {
    return new SizeCase(
        1, 3, Variants.production().with(rules).withPeers((role, peers) -> delays.delaying(peers)));
  }

  /** Returns the requests for bytes that settling has made, which are held back. */
  private static Delays.Delay dieIn(SizeCase it, Delays delays, SizeCase.Steps change) {
    it.first.run(file -> file.append("old").fsync());
    return dieInNext(it, delays, change);
  }

  private static Delays.Delay dieInNext(SizeCase it, Delays delays, SizeCase.Steps change) {
    String source = it.cluster.storages().get(0).address();
    Delays.Delay lost =
        delays.delay((to, request) ->
            (request.hasWriteObject() || request.hasTruncateObject()) && !to.equals(source));
    Delays.Delay copies = delays.delay((to, request) -> request.hasPullObject());
    it.first.start(change);
    it.pass(0.2);
    it.first.mount.host().crash();
    delays.drop(lost);
    it.pass(12);
    return copies;
  }
}
