package io.lockstep.tools.rollout;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.wire.message.DownReason;
import java.util.List;
import java.util.Set;
import java.util.function.Consumer;
import org.junit.jupiter.api.Test;

class SafetyMarginTest {
  private final Pool pool = new Pool();

  private static List<String> spare(Pool pool) {
    SafetyMargin cluster = pool.cluster();
    return cluster.machines().stream()
        .filter(each -> cluster.objectionToLosing(Set.of(each)).isEmpty())
        .toList();
  }

  @Test
  void wholeClusterSparesAnyMachine() {
    assertThat(spare(pool)).containsExactly("a", "b", "c", "d");
  }

  @Test
  void onlyTheFaultyMachineIsSpare() {
    List<Consumer<Pool>> faults =
        List.of(
            p -> p.illMasters.add("b"),
            p -> p.healing.add("b"),
            p -> p.daemons.get("b").setAlive(false),
            p -> p.daemons.get("b").setIncarnation(2),
            p -> p.daemons.get("b").setUnreachable("refused"),
            p -> p.daemons.get("b").setDown(DownReason.getDefaultInstance()),
            p -> p.daemons.get("b").clearReplicas(),
            p -> p.daemons.get("b").getReplicasBuilder(0).setState("LOST"),
            p -> p.daemons.get("b").getReplicasBuilder(0).setMissingObjects(1),
            p -> p.daemons.get("b").getReplicasBuilder(0).getScrubBuilder().setLostBlocks(1),
            p -> p.daemons.get("b").getReplicasBuilder(0).getScrubBuilder().setRebuilt(true));
    for (int i = 0; i < faults.size(); i++) {
      Pool faulty = new Pool();
      faults.get(i).accept(faulty);
      assertThat(spare(faulty)).as("fault %d", i).containsExactly("b");
      assertThat(faulty.cluster().isInStep("b")).isFalse();
      assertThat(faulty.cluster().isInStep("a")).isTrue();
    }
  }

  @Test
  void setThatLacksAMemberSparesNobody() {
    pool.members.remove("c");
    assertThat(spare(pool)).isEmpty();
  }

  @Test
  void moveBesideAWholeSetIsNoFault() {
    pool.members.add("d");
    pool.healing.add("d");
    assertThat(spare(pool)).hasSize(4);
  }

  @Test
  void lastCopyIsNeededUntilAnotherIsComplete() {
    pool.replicas = 1;
    pool.members.remove("c");
    pool.healing.add("b");
    assertThat(spare(pool)).containsExactly("b", "c", "d");
    pool.healing.clear();
    assertThat(spare(pool)).contains("a");
  }

  @Test
  void onlyVoterIsNeeded() {
    pool.masters.remove("c");
    assertThat(spare(pool)).containsExactly("b", "c", "d");
  }
}
