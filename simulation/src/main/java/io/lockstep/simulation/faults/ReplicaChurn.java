package io.lockstep.simulation.faults;

import io.lockstep.simulation.cluster.Cluster;
import io.lockstep.simulation.run.Part;
import io.lockstep.simulation.run.Run;
import io.lockstep.simulation.world.VirtualTime;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.ChangeVolume;
import io.lockstep.wire.message.Request;
import java.util.Random;

/**
 * Changes the number of replicas at random (P25). Outside the rounds, it gives the volume the
 * number that the run expects. Confined to the thread of the simulation.
 */
public final class ReplicaChurn implements Part {
  private static final long SECOND_NS = 1_000_000_000L;

  private final Cluster cluster;
  private final Random random;
  private final Run run;
  private boolean active;

  public ReplicaChurn(Run run) {
    this.cluster = run.cluster();
    this.random = run.chance().stream("replica counts");
    this.run = run;
  }

  @Override
  public void prepare() {
    plan();
  }

  @Override
  public void disturb() {
    active = true;
  }

  @Override
  public void calm() {
    active = false;
  }

  private void plan() {
    VirtualTime time = cluster.time();
    time.at(time.nowNs() + random.nextLong(8 * SECOND_NS), "replicas", this::change);
  }

  /** Goes on after a round, because a request may be refused, or overtaken by an older one. */
  private void change() {
    int replicas = active ? 1 + random.nextInt(run.replicas() + 1) : run.replicas();
    if (cluster.masters().isLeading() && cluster.masters().volume().getReplicas() != replicas) {
      ChangeVolume.Builder change =
          ChangeVolume.newBuilder().setName("volume").setReplicas(replicas);
      cluster.ask(
          cluster.masters().leaderAddress(),
          Request.newBuilder().setChangeVolume(change).build(),
          reply -> cluster.time().note("operator", replicas + " replicas: " + Replies.code(reply)));
    }
    plan();
  }
}
