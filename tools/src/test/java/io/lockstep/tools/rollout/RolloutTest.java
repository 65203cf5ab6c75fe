package io.lockstep.tools.rollout;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.tools.rollout.PoolNode.Guard;
import io.lockstep.tools.rollout.PoolNode.Pod;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

class RolloutTest {
  private final Pool pool = new Pool();

  @Test
  void upgradeTakesOnePodAtATimeAndTheLeaderLast() {
    pool.changeTemplate();
    for (String name : List.of("b", "c", "d", "a")) {
      assertThat(pool.turn().replace()).containsExactly(name);
      pool.node(name).outdated = false;
      // The cluster looks whole, as it does before it notices, or once it has repaired itself.
      for (Pod state : List.of(Pod.ABSENT, Pod.DEAD, Pod.UNREADY)) {
        pool.node(name).pod = state;
        assertThat(pool.turn().replace()).isEmpty();
      }
      pool.node(name).pod = Pod.READY;
    }
    assertThat(pool.turn()).isEqualTo(new Rollout(List.of(), "", Map.of()));
  }

  @Test
  void unreadyPodThatIsNeededStays() {
    pool.changeTemplate();
    pool.nodes.values().forEach(node -> node.pod = Pod.UNREADY);
    pool.silence("c");
    assertThat(pool.turn().replace()).containsExactly("c");
    pool.healing.add("b");
    assertThat(pool.turn().replace()).isEmpty();
  }

  @Test
  void secondBadImageHitsTheSameMachine() {
    pool.changeTemplate();
    for (Pod state : List.of(Pod.DEAD, Pod.UNREADY)) {
      pool.node("d").pod = state;
      assertThat(pool.turn().replace()).containsExactly("d");
    }
  }

  @Test
  void withoutMastersOnlyDeadPodsGo() {
    pool.changeTemplate();
    pool.cordon("a");
    pool.node("b").pod = Pod.DEAD;
    pool.node("c").pod = Pod.UNREADY;
    assertThat(Rollout.ofNobody(pool.fleet().nodes(), "why"))
        .isEqualTo(new Rollout(List.of("b"), "", Map.of("a", "why", "c", "why", "d", "why")));
  }

  @Test
  void lastCopyMayRestartButIsNotDrained() {
    pool.replicas = 1;
    pool.members.retainAll(List.of("b"));
    pool.cordon("b");
    assertThat(pool.turn().open()).isEmpty();
    pool.changeTemplate();
    assertThat(pool.turn().replace()).containsExactly("b");
  }

  @Test
  void cordonedNodesAreOpenedInTurnWithAClosedRoundBetween() {
    pool.cordon("a", "c", "d");
    String last = "";
    for (String name : List.of("a", "c", "d", "a")) {
      last = Rollout.decide(pool.fleet(), last, true).open();
      assertThat(last).isEqualTo(name);
      pool.node(name).guard = Guard.OPEN;
      assertThat(Rollout.decide(pool.fleet(), last, false).open()).isEqualTo(name);
      assertThat(Rollout.decide(pool.fleet(), last, true).open()).isEmpty();
      pool.node(name).guard = Guard.CLOSED;
    }
  }

  @Test
  void faultClosesAnOpenNode() {
    pool.cordon("a");
    pool.node("a").guard = Guard.OPEN;
    assertThat(Rollout.decide(pool.fleet(), "a", true).open()).isEqualTo("a");
    pool.healing.add("b");
    assertThat(pool.turn())
        .isEqualTo(
            new Rollout(List.of(), "", Map.of("a", "volume v has only 2 of 3 replicas in step")));
  }

  @Test
  void drainedNodeKeepsTheTurnThoughItStillRuns() {
    pool.cordon("a", "b");
    pool.node("c").outdated = true;
    pool.node("a").guard = Guard.GONE;
    assertThat(pool.turn().waiting()).containsOnlyKeys("b", "c");
    pool.node("a").cordoned = false;
    assertThat(pool.turn().waiting()).containsOnlyKeys("b", "c");
    pool.nodes.remove("a");
    assertThat(pool.turn().waiting()).containsOnlyKeys("b", "c");
  }

  @Test
  void drainedNodeGivesUpTheTurnWhenItCanGetNoReplica() {
    pool.cordon("a", "d");
    pool.node("d").guard = Guard.GONE;
    assertThat(pool.turn().open()).isEmpty();
    pool.daemons.get("d").setRetiring(true);
    assertThat(pool.turn().open()).isEqualTo("a");
  }
}
