package io.lockstep.simulation.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.patch.Patch;
import io.lockstep.metadata.server.sets.MasterSettler;
import io.lockstep.storage.server.repair.Settlings;
import io.lockstep.wire.message.Request;
import org.junit.jupiter.api.Tag;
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
  void lateRequestOfAnEarlierTryDoesNotChangeTheNextSource() {
    Delays delays = new Delays();
    try (SizeCase it =
        new SizeCase(
            1, 2, Variants.production().withPeers((role, peers) -> delays.delaying(peers)))) {
      StorageNode full = it.cluster.storages().get(0);
      it.first.run(file -> file.append("synced").fsync());
      it.pass(12);
      delays.delay((to, request) -> request.hasWriteObject() && to.equals(full.address()));
      it.first.run(file -> file.append(" and more"));
      it.pass(0.2);
      full.disk().capacity(0);
      Delays.Delay first =
          delays.delay((to, request) -> request.hasStatObject() && to.equals(full.address()));
      it.first.mount.host().crash();
      it.cluster.await("a copy from the full disk", 20, () -> !first.late().isEmpty());
      full.disk().makeRoom();
      Delays.Delay second = delays.delay((to, request) -> request.hasStatObject());
      it.cluster.network().swallow(Request.BodyCase.SETTLE_OBJECT);
      it.pass(2);
      it.cluster.network().deliver(Request.BodyCase.SETTLE_OBJECT);
      it.cluster.await("a copy in the other direction", 20, () -> !second.late().isEmpty());
      delays.end(first, it);
      delays.end(second, it);
      assertThat(it.second.content()).as("the file").isEqualTo("synced and more");
    }
  }

  @Test
  @Tag("long")
  void twoSourcesUnderOneTokenAreCaught() {
    assertThat(
            Patch.of(MasterSettler.class, "member.id() == source", "true")
                .assertCaughtBy(() ->
                    new SlowSettlingTest().lateRequestOfAnEarlierTryDoesNotChangeTheNextSource()))
        .contains("the file");
  }

  @Test
  @Tag("long")
  void forgettingItsResultIsCaught() {
    assertThat(
            Patch.of(Settlings.class, "untold.put(object, ended);", "")
                .assertCaughtBy(
                    () -> new SlowSettlingTest().workThatEndsBetweenTwoRequestsDoesNotBeginAnew()))
        .contains("repeated comparisons");
  }
}
