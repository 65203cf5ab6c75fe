package io.lockstep.simulation;

import io.lockstep.core.FeatureLevel;
import io.lockstep.simulation.cluster.Cluster;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.ConfigureVolume;
import io.lockstep.wire.message.RaiseLevel;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.ScrubReplicas;
import io.lockstep.wire.message.VolumeOptions;
import java.util.Random;

/**
 * Gives commands at random times, whatever else is happening. Confined to the thread of the
 * simulation.
 */
final class Operator {
  private static final String VOLUME = "volume";
  private static final long PAUSE_NS_MAX = 10_000_000_000L;

  /** A command that is given again and again. */
  enum Chore {
    UPGRADE,
    SCRUB,
    QUOTA,
    CLONE
  }

  private final Cluster cluster;
  private final Random random;
  private final Progress progress;
  private int requests;

  Operator(Cluster cluster, Random random, Progress progress) {
    this.cluster = cluster;
    this.random = random;
    this.progress = progress;
  }

  /** Until the applications are done. */
  void repeat(Chore chore) {
    long atNs = cluster.time().nowNs() + random.nextLong(PAUSE_NS_MAX);
    cluster.time().at(atNs, "operator", () -> give(chore));
  }

  private void give(Chore chore) {
    if (progress.isDone()) {
      return;
    }
    Request.Builder request = Request.newBuilder();
    switch (chore) {
      case UPGRADE ->
          askLeader(request.setRaiseLevel(RaiseLevel.newBuilder().setLevel(FeatureLevel.HIGHEST)));
      case QUOTA -> askLeader(request.setConfigureVolume(anyQuota()));
      case CLONE -> snapshotOrClone();
      case SCRUB ->
          ask(
              cluster.storages().get(random.nextInt(cluster.storages().size())).address(),
              request.setScrubReplicas(ScrubReplicas.newBuilder().setStart(true)));
    }
    repeat(chore);
  }

  /** None, or one that the applications may reach. */
  private ConfigureVolume.Builder anyQuota() {
    long bytes = random.nextBoolean() ? 0 : 1L << random.nextInt(16, 22);
    return ConfigureVolume.newBuilder()
        .setName(VOLUME)
        .setOptions(VolumeOptions.newBuilder().setQuotaBytes(bytes));
  }

  /** In turns. The names repeat, which bounds the number of volumes. */
  private void snapshotOrClone() {
    String name = "copy-" + requests / 2 % 2;
    Request.Builder request = Request.newBuilder();
    if (++requests % 2 == 1) {
      request.getCreateSnapshotBuilder().setVolume(VOLUME).setName(name).setRequestId(requests);
    } else {
      request
          .getCloneSnapshotBuilder()
          .setVolume(VOLUME)
          .setName(name)
          .setNewVolume(name)
          .setRequestId(requests);
    }
    askLeader(request);
  }

  private void askLeader(Request.Builder request) {
    if (cluster.masters().isLeading()) {
      ask(cluster.masters().leaderAddress(), request);
    }
  }

  private void ask(String address, Request.Builder request) {
    String what = request.getBodyCase() + " to " + address + ": ";
    cluster.ask(
        address,
        request.build(),
        reply -> cluster.time().note("operator", what + Replies.code(reply)));
  }
}
