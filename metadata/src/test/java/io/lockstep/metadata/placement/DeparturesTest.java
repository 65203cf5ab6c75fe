package io.lockstep.metadata.placement;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.MemberMode;
import io.lockstep.core.patch.Patch;
import io.lockstep.metadata.sets.PlacementRules;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests which members have to wait for a scrub of those that stay (P23). */
class DeparturesTest {
  private final ModelCluster cluster = new ModelCluster(PlacementRules.PRODUCTION);
  private final long set;

  DeparturesTest() {
    cluster.addMachines(4, 1000);
    set = cluster.addSet(10, 0, 1, 2);
  }

  private void drainFirst() {
    cluster.nodes.get(0).retired = new PlacementRules.Retired(null, false);
  }

  @Test
  void moveNeedsNoScrubButDoesNotVouchForALaterReduction() {
    drainFirst();
    cluster.settle();
    assertThat(cluster.scrubs).isZero();
    cluster.wanted = 1;
    cluster.nodes.get(1).suspect = true;
    cluster.nodes.get(2).suspect = true;
    cluster.settle();
    assertThat(cluster.holders(set)).containsExactly(3);
    assertThat(cluster.scrubs).isOne();
  }

  @Test
  void newLeaderEndsAMoveAfterAScrub() {
    drainFirst();
    cluster.pass(1);
    cluster.elect();
    cluster.settle();
    assertThat(cluster.holders(set)).containsExactly(1, 2, 3);
    assertThat(cluster.scrubs).isOne();
  }

  @Test
  void damagedNewcomerReplacesNoMember() {
    drainFirst();
    cluster.nodes.get(3).damaged = true;
    cluster.pass(10);
    assertThat(cluster.holders(set)).containsExactly(0, 1, 2, 3);
  }

  @Test
  void onlyAMemberThatWasGivenUpLeavesBesideDamagedOnes() {
    cluster.nodes.forEach(node -> node.damaged = true);
    cluster.wanted = 1;
    drainFirst();
    cluster.nodes.get(1).heard = false;
    cluster.mode(set, 1, MemberMode.ERR);
    cluster.pass(2 * ModelCluster.REPAIR_AFTER_TICKS);
    assertThat(cluster.holders(set)).containsExactly(0, 1, 2);
    cluster.nodes.get(1).retired = new PlacementRules.Retired(null, true);
    cluster.pass(3);
    assertThat(cluster.holders(set)).containsExactly(0, 2);
  }

  @Test
  @Tag("long")
  void leavingWithoutAScrubIsCaught() {
    Patch.of("io.lockstep.metadata.placement.Departures", "unproven.isEmpty()", "true")
        .assertCaughtBy(
            () -> new DeparturesTest().onlyAMemberThatWasGivenUpLeavesBesideDamagedOnes());
  }
}
