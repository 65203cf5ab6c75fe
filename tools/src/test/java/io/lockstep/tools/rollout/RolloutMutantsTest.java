package io.lockstep.tools.rollout;

import io.lockstep.core.patch.Patch;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Each rule that keeps an upgrade or a drain from taking a second machine is needed. */
@Tag("long")
class RolloutMutantsTest {
  @Test
  void upgradeThatIgnoresTheCluster() {
    Patch.of(Rollout.class, ".or(() -> fleet.cluster().faultBeside(fleet.machinesOn(node)))", "")
        .assertCaughtBy(() -> new RolloutTest().unreadyPodThatIsNeededStays());
  }

  @Test
  void upgradeThatGoesOnBesideAFailingPod() {
    Patch.of(
            Rollout.class, "node.pod() == PoolNode.Pod.READY || wantsUpgrade(node)", "node != null")
        .assertCaughtBy(() -> new RolloutTest().upgradeTakesOnePodAtATimeAndTheLeaderLast());
  }

  @Test
  void secondDrainBesideADrainedNode() {
    Patch.of(Rollout.class, "unguarded(other).or(() -> restarting(other))", "restarting(other)")
        .assertCaughtBy(() -> new RolloutTest().drainedNodeKeepsTheTurnThoughItStillRuns());
  }

  @Test
  void drainOfALastCopy() {
    Patch.of(SafetyMargin.class, ".or(() -> dependenceOn(machines))", "")
        .assertCaughtBy(() -> new RolloutTest().lastCopyMayRestartButIsNotDrained());
  }

  @Test
  void restartedMemberThatCountsAsInStep() {
    Patch.of(SafetyMargin.class, "&& daemon.getIncarnation() == member.getIncarnation()", "")
        .assertCaughtBy(() -> new SafetyMarginTest().onlyTheFaultyMachineIsSpare());
  }

  @Test
  void masterThatLeavesBeforeItsSuccessorIsWell() {
    Patch.of(MasterMove.class, "|| (!to.isEmpty() && !cluster.isWellMaster(to))", "")
        .assertCaughtBy(
            () -> new SuccessionTest().formerSelfGoesOnlyWhenItsSuccessorHasEverything());
  }

  @Test
  void lostDaemonThatIsForgottenWithItsReplicas() {
    Patch.of(Evacuation.class, "&& !cluster.hasReplicas(daemon)", "")
        .assertCaughtBy(
            () -> new SuccessionTest().formerSelfGoesOnlyWhenItsSuccessorHasEverything());
  }
}
