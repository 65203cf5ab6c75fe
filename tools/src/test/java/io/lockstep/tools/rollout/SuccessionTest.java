package io.lockstep.tools.rollout;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Test;

/** Tests how replicas and masters pass from one machine to another. */
class SuccessionTest {
  private final Pool pool = new Pool();
  private Evacuation evacuation = Evacuation.decide(pool.fleet(), Set.of());
  private MasterMove move = MasterMove.NONE;

  private void round() {
    evacuation = Evacuation.decide(pool.fleet(), evacuation.ordered());
    move = move.next(pool.fleet(), evacuation.machines());
    if (move.isDue(pool.fleet())) {
      pool.masters.remove(move.from());
    }
    evacuation.drain().forEach(each -> pool.daemons.get(each.getName()).setRetiring(true));
    evacuation.keep().forEach(each -> pool.daemons.get(each.getName()).setRetiring(false));
    evacuation.forget().forEach(each -> pool.daemons.remove(each.getName()));
    assertThat(pool.daemons.keySet()).containsAll(pool.members);
  }

  /** Starts the masters that are asked for, until nothing changes any more. */
  private void settle() {
    for (int i = 0; i < 10; i++) {
      round();
      if (!move.to().isEmpty() && !pool.masters.contains(move.to())) {
        pool.masters.add(move.to());
      }
    }
    assertThat(move).isEqualTo(MasterMove.NONE);
  }

  @Test
  void silentNodesAndOutsideMachinesAreLeftAlone() {
    pool.silence("b");
    pool.nodes.remove("c");
    pool.known.remove("c");
    pool.daemons.get("d").setRetiring(true);
    settle();
    assertThat(evacuation.machines()).isEmpty();
    assertThat(pool.masters).containsExactly("a", "b", "c");
    assertThat(pool.daemons.get("d").getRetiring()).isTrue();
  }

  @Test
  void formerSelfGoesOnlyWhenItsSuccessorHasEverything() {
    pool.silence("c");
    pool.add("c_2");
    pool.cordon("c");
    round();
    assertThat(move).isEqualTo(new MasterMove("c", "c_2"));
    pool.masters.add("c_2");
    pool.illMasters.add("c_2");
    round();
    assertThat(pool.masters).contains("c");
    pool.illMasters.remove("c_2");
    settle();
    assertThat(pool.masters).containsExactly("a", "b", "c_2");

    assertThat(pool.daemons.get("c").getRetiring()).isTrue();
    pool.members.set(2, "c_2");
    round();
    assertThat(pool.fleet().fault()).isEmpty();
  }

  @Test
  void lostMasterStaysListedUntilAMachineCanTakeIt() {
    pool.silence("c");
    pool.nodes.remove("c");
    pool.node("d").pod = PoolNode.Pod.ABSENT;
    settle();
    assertThat(pool.masters).contains("c");
    pool.add("e");
    settle();
    assertThat(pool.masters).containsExactly("a", "b", "e");
  }

  @Test
  void fiveMastersStayFive() {
    List.of("e", "f", "g").forEach(pool::add);
    pool.masters.addAll(List.of("d", "e"));
    for (String name : List.of("b", "c")) {
      pool.silence(name);
      pool.nodes.remove(name);
    }
    settle();
    assertThat(pool.masters).containsExactly("a", "d", "e", "f", "g");
  }

  @Test
  void fourthMasterIsRemoved() {
    pool.masters.add("d");
    settle();
    assertThat(pool.masters).containsExactly("a", "b", "c");
  }

  @Test
  void leaderHandsOverIfItLeaves() {
    assertThat(MasterMove.leaderToChange(pool.fleet(), "a")).contains("a");
    assertThat(MasterMove.leaderToChange(pool.fleet(), "b")).isEmpty();
  }

  @Test
  void restoredMasterGetsTwoMore() {
    pool.masters.retainAll(List.of("a"));
    settle();
    assertThat(pool.masters).hasSize(3);
  }

  @Test
  void cordonedPoolIsEmptiedOnceTheNewOneIsLargeEnough() {
    pool.cordon("a", "b", "c");
    pool.add("e");
    settle();
    assertThat(evacuation.machines()).isEmpty();
    pool.add("f");
    settle();
    assertThat(evacuation.ordered()).hasSize(3);
    assertThat(pool.masters).containsExactly("d", "e", "f");
  }

  @Test
  void lastCopyLeavesACordonedNodeAndDoesNotReturnBeforeTheUncordon() {
    pool.cordon("d");
    round();
    assertThat(evacuation.machines()).isEmpty();
    pool.replicas = 1;
    pool.members.clear();
    pool.members.add("d");
    round();
    pool.members.set(0, "a");
    settle();
    assertThat(pool.daemons.get("d").getRetiring()).isTrue();
    pool.node("d").cordoned = false;
    settle();
    assertThat(pool.daemons.get("d").getRetiring()).isFalse();
    assertThat(evacuation.ordered()).isEmpty();
  }

  @Test
  void mastersSpreadOverTheZonesOfAWholeCluster() {
    pool.nodes.values().forEach(node -> node.zone = "east");
    pool.node("d").zone = "west";
    pool.healing.add("b");
    settle();
    assertThat(pool.masters).containsExactly("a", "b", "c");
    pool.healing.clear();
    settle();
    assertThat(pool.masters).containsExactly("a", "c", "d");
    pool.node("b").zone = "north";
    settle();
    assertThat(pool.masters).containsExactly("a", "d", "b");
  }

  @Test
  void runningMasterIsNotGivenUpForOneThatMayBeDestroyed() {
    pool.masters.add("d");
    assertThat(new MasterMove("b", "d").isDue(pool.fleet())).isTrue();
    pool.node("d").guard = PoolNode.Guard.GONE;
    assertThat(new MasterMove("b", "d").isDue(pool.fleet())).isFalse();
  }

  @Test
  void longNamesAreCutAsInVersion03() {
    assertThat(PoolNode.machineName("n".repeat(70), 1)).isEqualTo("n".repeat(55) + "-47c6c0d6");
    assertThat(PoolNode.machineName("n".repeat(70), 12)).hasSize(64).endsWith("-47c6c0d6_12");
  }
}
