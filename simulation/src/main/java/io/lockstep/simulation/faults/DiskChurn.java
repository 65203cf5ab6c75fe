package io.lockstep.simulation.faults;

import io.lockstep.core.SetConfig;
import io.lockstep.simulation.cluster.Cluster;
import io.lockstep.simulation.cluster.StorageNode;
import io.lockstep.simulation.invariants.MarkRows;
import io.lockstep.simulation.run.Part;
import io.lockstep.simulation.run.Run;
import io.lockstep.simulation.world.VirtualTime;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.SetRepair;
import java.util.List;
import java.util.Random;

/**
 * Keeps replicas on the move, beside the faults: repairs begin after seconds, other programs fill
 * and empty the disks, and one disk is lost. Confined to the thread of the simulation.
 */
public final class DiskChurn implements Part {
  private static final long SECOND_NS = 1_000_000_000L;

  private static final long REPAIR_AFTER_MS = 2000;

  /** Until moves that were decided on old heartbeats have begun. */
  static final long CALM_NS = 15 * SECOND_NS;

  private final Cluster cluster;
  private final VirtualTime time;
  private final Random random;

  private final StorageNode doomed;

  private boolean stopped;

  public DiskChurn(Run run) {
    this.cluster = run.cluster();
    this.random = run.chance().stream("disks");
    this.time = cluster.time();
    this.doomed = anyDaemon();
  }

  @Override
  public void prepare() {
    Request set =
        Request.newBuilder()
            .setSetRepair(SetRepair.newBuilder().setAfterMs(REPAIR_AFTER_MS))
            .build();
    boolean[] done = {false};
    cluster.ask(cluster.masters().leaderAddress(), set, reply -> done[0] = Replies.isOk(reply));
    cluster.await("early repairs", 10, () -> done[0]);
  }

  @Override
  public void disturb() {
    refill();
    time.at(time.nowNs() + random.nextLong(30 * SECOND_NS), "disk", this::loseDisk);
  }

  private StorageNode anyDaemon() {
    return cluster.storages().get(random.nextInt(cluster.storages().size()));
  }

  private void refill() {
    if (!stopped) {
      anyDaemon().disk().foreignShare(0.8 * random.nextDouble());
      time.at(time.nowNs() + random.nextLong(6 * SECOND_NS), "refill", this::refill);
    }
  }

  private void loseDisk() {
    if (!stopped) {
      time.note(doomed.host().name(), "loses its disk");
      doomed.diskMissing(true);
      doomed.kill(true);
    }
  }

  /**
   * The disk stays lost, unless other faults have left a set that cannot do without it (P3), or a
   * file with no other copy (I14).
   */
  @Override
  public void calm() {
    stopped = true;

    cluster.storages().forEach(node -> node.disk().foreignShare(0));
    time.runUntil(time.nowNs() + CALM_NS);
    maybeFindDisk();
  }

  private void maybeFindDisk() {
    if (doomed.isDiskMissing()
        && cluster.masters().configs().stream().anyMatch(this::needsDoomed)) {
      time.note(doomed.host().name(), "gets its disk back");
      doomed.diskMissing(false);
      doomed.start();
    }
    time.at(time.nowNs() + CALM_NS, "disk", this::maybeFindDisk);
  }

  private boolean needsDoomed(SetConfig set) {
    List<StorageNode> inStep = cluster.inStep(set);
    if (inStep.isEmpty()) {
      return set.readers().stream().anyMatch(member -> member.daemon().equals(doomed.id()));
    }
    return set.memberOn(doomed.id()) != null
        && MarkRows.objects(doomed)
            .anyMatch(key ->
                inStep.stream()
                    .allMatch(node -> MarkRows.current(node, set.set(), key.inode()).isMissing()));
  }
}
