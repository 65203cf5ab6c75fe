package io.lockstep.simulation.outage;

import io.lockstep.simulation.run.Part;
import io.lockstep.simulation.run.Run;
import java.util.Random;

/**
 * The workload of a seed in which each error needs a cause. It brings its own faults, and is over
 * before any others begin. Confined to the thread of the simulation.
 */
public final class OutageRounds implements Part {
  private static final int ROUNDS = 3;

  private final Run run;
  private int outages;

  public OutageRounds(Run run) {
    this.run = run;
  }

  @Override
  public void disturb() {
    for (int round = 1; round <= ROUNDS; round++) {
      Random random = run.chance().stream("outages " + round);
      outages +=
          new OutageRound(run.cluster(), random, round, run.variants().hasNamesBehind()).run();
      run.awaitReplicas();
    }
  }

  @Override
  public int faultCount() {
    return outages;
  }
}
