package io.lockstep.simulation.faults;

import com.google.protobuf.ByteString;
import io.lockstep.core.Agent;
import io.lockstep.core.FeatureLevel;
import io.lockstep.simulation.cluster.Cluster;
import io.lockstep.simulation.run.Part;
import io.lockstep.simulation.run.Run;
import io.lockstep.simulation.world.Chance;
import io.lockstep.wire.Convert;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.ClearLeases;
import io.lockstep.wire.message.CloneSnapshot;
import io.lockstep.wire.message.ConfigureDaemon;
import io.lockstep.wire.message.ConfigureVolume;
import io.lockstep.wire.message.CreateSnapshot;
import io.lockstep.wire.message.RaiseLevel;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.RetireDaemon;
import io.lockstep.wire.message.ScrubReplicas;
import io.lockstep.wire.message.SetQuota;
import io.lockstep.wire.message.VolumeOptions;
import java.util.List;
import java.util.Random;

/**
 * Gives commands at random times, whatever else is happening. Confined to the thread of the
 * simulation.
 */
public final class Operator {

  private static final long PAUSE_NS_MAX = 3_000_000_000L;

  /** Some that the workloads make. */
  private static final List<String> DIRECTORIES = List.of("s0", "s1", "d0", "d1", "top", "top/d0");

  /** A command that is given again and again. */
  public enum Chore {
    UPGRADE,
    SCRUB,
    QUOTA,
    ACCOUNT_LIMIT,
    SNAPSHOT,
    CLONE,
    DRAIN,
    CLEAR_LEASES,
    BACKUP,
    SEGMENT_SIZE
  }

  private final Cluster cluster;
  private final Random random;
  private final Random limits;
  private final Chance chance;
  private int requests;
  private long backup;

  public Operator(Run run) {
    this.cluster = run.cluster();
    this.random = run.chance().stream("commands");
    this.limits = run.chance().stream("limits of accounts");
    this.chance = run.chance();
  }

  /** The last log entry in the backup of the metadata. */
  public long backup() {
    return backup;
  }

  /** Gives this command at random times in each round. */
  public Part repeating(Chore chore) {
    return new Repetition(chore);
  }

  private final class Repetition implements Part {
    private final Chore chore;
    private final Random pauses;
    private Agent.Timer next = () -> {};

    Repetition(Chore chore) {
      this.chore = chore;
      this.pauses = chance.stream("pauses of " + chore);
    }

    @Override
    public void disturb() {
      if (backup == 0) {
        backup = cluster.masters().appliedIndex();
      }
      plan();
    }

    @Override
    public void calm() {
      next.cancel();
    }

    private void plan() {
      long atNs = cluster.time().nowNs() + pauses.nextLong(PAUSE_NS_MAX);
      next =
          cluster
              .time()
              .at(
                  atNs,
                  "operator",
                  () -> {
                    give(chore);
                    plan();
                  });
    }
  }

  private void give(Chore chore) {
    Request.Builder request = Request.newBuilder();
    switch (chore) {
      case UPGRADE ->
          askLeader(request.setRaiseLevel(RaiseLevel.newBuilder().setLevel(FeatureLevel.HIGHEST)));
      case QUOTA -> askLeader(request.setConfigureVolume(anyQuota()));
      case ACCOUNT_LIMIT -> askLeader(request.setSetQuota(anyAccountLimit()));
      case SEGMENT_SIZE -> askLeader(request.setConfigureVolume(anySegmentSize()));
      case SNAPSHOT -> askLeader(request.setCreateSnapshot(anySnapshot()));
      case CLONE -> askLeader(request.setCloneSnapshot(anyClone()));
      case DRAIN -> askLeader(drainOrCancel());
      case CLEAR_LEASES ->
          askLeader(
              request.setClearLeases(
                  ClearLeases.newBuilder().setOlderThanMs(1 + random.nextInt(2000))));
      case BACKUP -> backup = random.nextInt(8) == 0 ? cluster.masters().appliedIndex() : backup;
      case SCRUB ->
          ask(
              cluster.storages().get(random.nextInt(cluster.storages().size())).address(),
              request.setScrubReplicas(ScrubReplicas.newBuilder().setStart(true)));
    }
  }

  public void orderNewSnapshot() {
    CreateSnapshot.Builder create = anySnapshot();
    askLeader(
        Request.newBuilder().setCreateSnapshot(create.setName("new" + create.getRequestId())));
  }

  /** None, or one that the applications may reach. */
  private ConfigureVolume.Builder anyQuota() {
    long bytes = random.nextBoolean() ? 0 : 1L << random.nextInt(16, 22);
    return ConfigureVolume.newBuilder()
        .setName(Cluster.VOLUME)
        .setOptions(VolumeOptions.newBuilder().setQuotaBytes(bytes));
  }

  /**
   * All applications run as root. The limit of files is out of their reach, but near enough to end
   * writing behind.
   */
  private SetQuota.Builder anyAccountLimit() {
    SetQuota.Builder limit = SetQuota.newBuilder().setVolume(Cluster.VOLUME);
    limit.setMaxBytes(limits.nextInt(3) == 0 ? 0 : 1L << limits.nextInt(16, 26));
    limit.setMaxFiles(limits.nextInt(6) == 0 ? 4000 : 0);
    return switch (limits.nextInt(6)) {
      case 0 -> limit.setUser(0);
      case 1 -> limit.setGroup(0);
      case 2 -> limit.setEachUser(true);
      default -> limit.setDirectory(DIRECTORIES.get(limits.nextInt(DIRECTORIES.size())));
    };
  }

  private ConfigureVolume.Builder anySegmentSize() {
    long bytes = cluster.segmentBytes() * (random.nextInt(4) == 0 ? 2 : 1);
    return ConfigureVolume.newBuilder()
        .setName(Cluster.VOLUME)
        .setOptions(VolumeOptions.newBuilder().setSegmentBytes(bytes));
  }

  /** The names repeat, which bounds the number of snapshots and volumes. */
  private String anyName() {
    return "copy-" + random.nextInt(2);
  }

  private CreateSnapshot.Builder anySnapshot() {
    return CreateSnapshot.newBuilder()
        .setVolume(Cluster.VOLUME)
        .setName(anyName())
        .setRequestId(nextRequestId());
  }

  private CloneSnapshot.Builder anyClone() {
    String name = anyName();
    return CloneSnapshot.newBuilder()
        .setVolume(Cluster.VOLUME)
        .setName(name)
        .setNewVolume(name)
        .setRequestId(nextRequestId());
  }

  /** Negative, because {@code SnapshotWork} counts up. */
  public long nextRequestId() {
    return --requests;
  }

  /** Always of the first daemon, so that the others have room for all replicas. */
  private Request.Builder drainOrCancel() {
    ByteString daemon = Convert.message(cluster.storages().getFirst().id());
    Request.Builder request = Request.newBuilder();
    return random.nextInt(3) == 0
        ? request.setConfigureDaemon(ConfigureDaemon.newBuilder().setDaemon(daemon).setStay(true))
        : request.setRetireDaemon(RetireDaemon.newBuilder().setDaemon(daemon));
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
