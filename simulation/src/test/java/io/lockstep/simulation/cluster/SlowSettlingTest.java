package io.lockstep.simulation.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.patch.Patch;
import io.lockstep.storage.server.repair.Settlings;
import org.junit.jupiter.api.Test;

/** A member reports each second how much settling is left, and the master then asks again (P1). */
class SlowSettlingTest {
  @Test
  void workThatEndsBetweenTwoRequestsDoesNotBeginAnew() {
    Delays delays = new Delays();
    try (SizeCase it =
        new SizeCase(
            1, 2, Variants.production().withPeers((role, peers) -> delays.delaying(peers)))) {
      it.first.run(file -> file.append("synced").fsync());
      Delays.Delay comparison = delays.delay((to, request) -> request.hasHashObject());
      Delays.Delay report = delays.delayAnswers((to, request) -> request.hasSettleObject());
      it.first.mount.host().crash();
      it.cluster.await("a report of progress", 20, () -> !report.late().isEmpty());
      delays.end(comparison, it);

      Delays.Delay again = delays.delay((to, request) -> request.hasHashObject());
      delays.end(report, it);
      assertThat(again.late()).as("repeated comparisons").isEmpty();
      assertThat(it.second.content()).isEqualTo("synced");
    }
  }

  @Test
  void forgettingItsResultIsCaught() {
    assertThat(
            Patch.of(Settlings.class, "untold.put(object, ended);", "")
                .assertCaughtBy(
                    () -> new SlowSettlingTest().workThatEndsBetweenTwoRequestsDoesNotBeginAnew()))
        .contains("repeated comparisons");
  }
}
