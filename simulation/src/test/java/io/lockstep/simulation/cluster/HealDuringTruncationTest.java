package io.lockstep.simulation.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Limits;
import io.lockstep.storage.heal.HealRules;
import io.lockstep.wire.message.Request;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** A mount dies with a truncation that only the source of a heal has got (P10). */
class HealDuringTruncationTest {
  private static final int START = Limits.BLOCK_BYTES - 1;

  /** The step of the heal that the truncation overtakes, and how much of "abc" it leaves. */
  @ParameterizedTest
  @CsvSource({"STAT_OBJECT, 1", "HASH_OBJECT, 1", "HASH_OBJECT, 2", "PULL_OBJECT, 2"})
  void fileIsCutOrWhole(Request.BodyCase step, int kept) {
    HealRules mutant =
        new HealRules() {
          @Override
          public boolean awaitsTruncation() {
            return false;
          }
        };

    assertThat(content(Variants.production().with(mutant), step, kept))
        .as("the mutant")
        .contains(".");
    assertThat(content(Variants.production(), step, kept)).isIn("abcd", "abc".substring(0, kept));
  }

  private static String content(Variants variants, Request.BodyCase step, int kept) {
    Delays delays = new Delays();
    try (SizeCase it =
        new SizeCase(1, 3, variants.withPeers((role, peers) -> delays.delaying(peers)))) {
      StorageNode healing = it.cluster.storages().get(2);
      healing.kill(false);
      it.first.run(file -> file.write(START, "abc").fsync());
      it.pass(5);
      Delays.Delay heal = delays.delay((to, request) -> request.getBodyCase() == step);
      healing.start();
      it.pass(2);
      delays.delay((to, request) -> request.hasTruncateObject() && to.equals(healing.address()));
      it.first.start(file -> file.append("d").truncate(START + kept));
      it.pass(0.2);
      it.first.mount.host().crash();
      delays.end(heal, it);
      return it.second.content(START);
    }
  }
}
