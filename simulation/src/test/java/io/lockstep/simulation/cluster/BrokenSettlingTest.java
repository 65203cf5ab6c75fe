package io.lockstep.simulation.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.storage.heal.HealRules;
import org.junit.jupiter.api.Test;

/** A mount dies with its last change on one member only, from which the others then copy (P1). */
class BrokenSettlingTest {
  @Test
  void keptCopyHasNoZerosThatNobodyWrote() {
    assertThat(afterLosingTheSource(HealRules.DEFAULT)).isEqualTo("old");
  }

  @Test
  void growingBeforeTheBytesArriveIsCaught() {
    HealRules mutant =
        new HealRules() {
          @Override
          public boolean growsWithItsBytes() {
            return false;
          }
        };

    assertThat(afterLosingTheSource(mutant)).isEqualTo("old...");
  }

  @Test
  void holeAtTheEndIsNotCopied() {
    Delays delays = new Delays();
    try (SizeCase it = cluster(HealRules.DEFAULT, delays)) {
      Delays.Delay copies = dieIn(it, delays, file -> file.truncate(9 << 20));

      assertThat(copies.late()).isEmpty();
      it.second.run(
          file ->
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
    String source = it.cluster.storages().get(0).address();
    Delays.Delay lost =
        delays.delay(
            (to, request) ->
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
