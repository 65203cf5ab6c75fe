package io.lockstep.simulation.drills;

import io.lockstep.core.Check;
import io.lockstep.metadata.catalogue.Catalogue;
import io.lockstep.metadata.catalogue.Deletions;
import io.lockstep.simulation.faults.Fault;
import io.lockstep.simulation.faults.FaultRounds;
import io.lockstep.simulation.faults.ReplicaChurn;
import io.lockstep.simulation.invariants.Convergence;
import io.lockstep.simulation.run.Run;
import io.lockstep.wire.message.VolumeRecord;
import java.util.List;
import java.util.Set;
import java.util.concurrent.TimeUnit;

/** The steps that all drills share. Confined to the thread of the simulation. */
public final class DrillStage {
  /** Less than a daemon keeps for itself, but enough for its database. */
  private static final long NEARLY_FULL_BYTES = 1 << 19;

  private static final long FULL_NS = TimeUnit.SECONDS.toNanos(5);

  private final Run run;
  private final FaultRounds faults;
  private boolean hasReplicated;

  public DrillStage(Run run, FaultRounds faults) {
    this.run = run;
    this.faults = faults;
  }

  /** Injects faults for a few seconds, and waits until all members are in step again. */
  void shake() {
    faults.runStorm();
    run.awaitHealthy();
  }

  /**
   * The same while nobody can mount. No write waits for room, so not even full disks may end the
   * deleted volume. But the repair of a clone might, so a storm beside one fills no disk.
   */
  void shakeDeleted() {
    boolean alone = run.cluster().masters().catalogue(Catalogue::volumes).size() == 1;
    faults.runStormWithout(alone ? Set.of() : Set.of(Fault.FULL_DISK));
    checkNotEnded();
    run.awaitReplicas();
    if (alone) {
      run.cluster().storages().forEach(node -> node.disk().leaveBytes(NEARLY_FULL_BYTES));
      run.cluster().time().runUntil(run.cluster().time().nowNs() + FULL_NS);
      run.cluster().storages().forEach(node -> node.disk().makeRoom());
      checkNotEnded();
    }
    Check.that(
        run.cluster().masters().catalogue(Catalogue::sessions).stream()
            .noneMatch(each -> each.getVolume() == run.cluster().masters().volume().getVolume()),
        "P48 a deleted volume is mounted");
  }

  private void checkNotEnded() {
    VolumeRecord volume = run.cluster().masters().volume();
    Check.that(
        volume != null && Deletions.waits(volume), "P48 a deleted volume has ended too early");
  }

  /** Unmounts, and fails unless the replicas are equal. */
  public void rest() {
    run.awaitReplicas();
    List<String> problems = new Convergence(run.cluster()).problems();
    Check.that(problems.isEmpty(), "after a drill: %s", problems);
  }

  /** Gives the volume so many replicas, and waits until all are in step. */
  void replicate(int count) {
    run.expectReplicas(count);
    if (!hasReplicated) {
      hasReplicated = true;
      new ReplicaChurn(run).prepare();
    }
    run.awaitReplicas();
  }
}
