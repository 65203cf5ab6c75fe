package io.lockstep.simulation.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.lockstep.core.Limits;
import io.lockstep.core.SizeRules;
import io.lockstep.simulation.explore.RepairVariant;
import io.lockstep.storage.heal.HealRules;
import io.lockstep.wire.message.HashObject;
import io.lockstep.wire.message.Request;
import java.util.HashSet;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;

/** A mount dies with a truncation or a hole that a healing member has not got (P10, I13). */
class HealDuringTruncationTest {
  private static final int START = Limits.BLOCK_BYTES - 1;

  static final SizeRules ALL_AT_ONCE =
      new SizeRules() {
        @Override
        public boolean asksHealingLast() {
          return false;
        }
      };

  private static final HealRules HASTY = RepairVariant.IGNORES_TRUNCATION.rules();

  /**
   * The step of the heal that the truncation overtakes, a write over "abc" before it, and what it
   * leaves.
   */
  @ParameterizedTest
  @CsvSource({
    "STAT_OBJECT, 3, abcd, a",
    "STAT_OBJECT, 1, adc, a",
    "HASH_OBJECT, 3, abcd, a",
    "HASH_OBJECT, 3, abcd, ab",
    "PULL_OBJECT, 3, abcd, ab"
  })
  void fileIsCutOrWhole(Request.BodyCase step, int offset, String whole, String cut) {
    SizeCase.Steps change = file -> file.write(START + offset, "d").truncate(START + cut.length());

    assertThat(content(HASTY, step, change)).as("the mutant").isNotIn(whole, cut);
    assertThat(content(HealRules.DEFAULT, step, change)).isIn(whole, cut);
  }

  private static String content(HealRules rules, Request.BodyCase step, SizeCase.Steps change) {
    Delays delays = new Delays();
    try (SizeCase it = start(rules, delays)) {
      Delays.Delay heal = healUntil(it, delays, step);
      delays.delay((to, request) ->
          request.hasTruncateObject() && to.equals(it.cluster.storages().get(2).address()));
      dieIn(it, change);
      delays.end(heal, it);
      return it.second.content(START);
    }
  }

  @Test
  void holeThatEqualsTheUnhealedCopyIsSettled() {
    HealRules mutant = RepairVariant.DROPS_DIRTY_MARK.rules();

    assertThat(copiesAfterAHole(mutant)).as("the mutant").hasSize(2);
    assertThat(copiesAfterAHole(HealRules.DEFAULT)).hasSize(1);
  }

  @Test
  void holeBeyondTheEndDoesNotHideAnAppendFromHeal() {
    Delays delays = new Delays();
    try (SizeCase it = start(HealRules.DEFAULT, delays)) {
      Delays.Delay heal = healUntil(it, delays, Request.BodyCase.STAT_OBJECT);
      delays.delay((to, request) ->
          request.hasWriteObject() && to.equals(it.cluster.storages().get(2).address()));
      dieIn(
          it,
          file -> {
            file.files().allocate(file.handle(), START + 2, 1000, true, true, false);
            file.append("def").fsync();
          });
      delays.end(heal, it);
      it.cluster.storages().subList(0, 2).forEach(node -> node.kill(false));

      assertThat(it.second.content(START)).isEqualTo("ab.def");
    }
  }

  /** Only the source gets the hole, and it dies after the heal. */
  private static Set<ByteString> copiesAfterAHole(HealRules rules) {
    Delays delays = new Delays();
    try (SizeCase it = start(rules, delays)) {
      Delays.Delay heal = healUntil(it, delays, Request.BodyCase.HASH_OBJECT);
      StorageNode source =
          it.cluster.storages().get(Math.floorMod(Long.hashCode(it.first.inode()), 2));
      delays.delay((to, request) -> request.hasAllocateObject() && !to.equals(source.address()));
      dieIn(
          it,
          file ->
              file.files().allocate(file.handle(), 0, 2 * Limits.BLOCK_BYTES, true, true, false));
      delays.end(heal, it);
      source.kill(false);
      it.second.content(START);
      Request hash =
          Request.newBuilder()
              .setHashObject(
                  HashObject.newBuilder()
                      .setSet(it.cluster.masters().config().set())
                      .setInode(it.first.inode())
                      .setBlocks(2))
              .build();
      Set<ByteString> copies = new HashSet<>();
      it.cluster.storages().stream()
          .filter(node -> node != source)
          .forEach(node ->
              it.cluster.ask(
                  node.address(), hash, reply -> copies.add(reply.getHashObject().getCrcs())));
      it.pass(1);
      assertThat(copies).doesNotContain(ByteString.EMPTY);
      return copies;
    }
  }

  /** A power cut undoes the truncation, so the members in step refuse the next writer's append. */
  @ParameterizedTest
  @EnumSource
  void refusedAppendDoesNotReturnThroughAHealingMember(SmallFiles small) {

    assertThat(afterALostTruncation(small.applyTo(PlantedSizeRules.variants(ALL_AT_ONCE))))
        .isEqualTo("a!c");
    assertThat(afterALostTruncation(small.variants())).isEqualTo("abc");
  }

  private static String afterALostTruncation(Variants variants) {
    Delays delays = new Delays();
    try (SizeCase it =
        new SizeCase(1, 3, variants.withPeers((role, peers) -> delays.delaying(peers)))) {
      StorageNode healing = it.cluster.storages().get(2);
      healing.kill(false);
      it.first.run(file -> file.append("abc").fsync());
      Delays.Delay syncs =
          delays.delay((to, request) -> request.hasSyncObjects() || request.hasWriteObject());
      it.first.run(file -> file.truncate(1));
      it.second.start(file -> file.append("!").fsync());
      it.pass(0.3);
      it.cluster.storages().subList(0, 2).forEach(StorageNode::killLosingUnsynced);
      delays.drop(syncs);
      delays.delayAnswers((to, request) -> request.hasWriteObject());
      Delays.Delay heal = delays.delay((to, request) -> request.hasStatObject());
      it.restorePower();
      it.pass(2);
      delays.end(heal, it);
      it.second.mount.host().crash();
      it.pass(15);
      it.first.start(file -> file.fsync());
      it.first.await();
      return it.first.content();
    }
  }

  private static SizeCase start(HealRules rules, Delays delays) {
    return new SizeCase(
        1, 3, Variants.production().with(rules).withPeers((role, peers) -> delays.delaying(peers)));
  }

  private static Delays.Delay healUntil(SizeCase it, Delays delays, Request.BodyCase step) {
    StorageNode healing = it.cluster.storages().get(2);
    healing.kill(false);
    it.first.run(file -> file.write(START, "abc").fsync());
    it.pass(5);
    Delays.Delay heal = delays.delay((to, request) -> request.getBodyCase() == step);
    healing.start();
    it.pass(2);
    return heal;
  }

  private static void dieIn(SizeCase it, SizeCase.Steps change) {
    it.first.start(change);
    it.pass(0.2);
    it.first.mount.host().crash();
  }
}
