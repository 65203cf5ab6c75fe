package io.lockstep.simulation;

import io.lockstep.core.Agent;
import io.lockstep.simulation.cluster.Cluster;
import io.lockstep.simulation.world.VirtualTime;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.ChangeVolume;
import io.lockstep.wire.message.Request;
import java.util.Random;

/**
 * Changes the number of replicas at random (P25), and at last gives the volume its first number
 * back. Confined to the thread of the simulation.
 */
final class ReplicaChurn {
  private static final long SECOND_NS = 1_000_000_000L;

  private final Cluster cluster;
  private final Random random;
  private final int usual;
  private boolean stopped;
  private Agent.Timer next = () -> {};

  ReplicaChurn(Cluster cluster, Random random, int usual) {
    this.cluster = cluster;
    this.random = random;
    this.usual = usual;
  }

  void start() {
    VirtualTime time = cluster.time();
    next = time.at(time.nowNs() + random.nextLong(8 * SECOND_NS), "replicas", this::change);
  }

  void stop() {
    stopped = true;
  }

  /** Leaves the number to somebody else. */
  void end() {
    next.cancel();
  }

  /** Goes on after the stop, because a request may be refused, or overtaken by an older one. */
  private void change() {
    int replicas = stopped ? usual : 1 + random.nextInt(usual + 1);
    if (cluster.masters().isLeading() && cluster.masters().volume().getReplicas() != replicas) {
      ChangeVolume.Builder change =
          ChangeVolume.newBuilder().setName("volume").setReplicas(replicas);
      cluster.ask(
          cluster.masters().leaderAddress(),
          Request.newBuilder().setChangeVolume(change).build(),
          reply -> cluster.time().note("operator", replicas + " replicas: " + Replies.code(reply)));
    }
    start();
  }
}
