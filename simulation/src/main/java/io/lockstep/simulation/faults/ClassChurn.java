package io.lockstep.simulation.faults;

import io.lockstep.simulation.cluster.Cluster;
import io.lockstep.simulation.cluster.StorageNode;
import io.lockstep.simulation.run.Part;
import io.lockstep.simulation.run.Run;
import io.lockstep.wire.Convert;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.ConfigureDaemon;
import io.lockstep.wire.message.ConfigureVolume;
import io.lockstep.wire.message.DaemonRecord;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.VolumeOptions;
import java.util.List;
import java.util.Random;

/**
 * Changes the classes of the disks and of the volume at random, and checks that the replicas end in
 * the volume's class (P23). Confined to the thread of the simulation.
 */
public final class ClassChurn implements Part {
  private static final long SECOND_NS = 1_000_000_000L;
  private static final List<String> CLASSES = List.of("ssd", "hdd", "ssd", "hdd", "");

  private final Cluster cluster;
  private final Random random;
  private final int replicas;
  private boolean stopped;

  public ClassChurn(Run run) {
    this.cluster = run.cluster();
    this.random = run.chance().stream("classes");
    this.replicas = run.replicas();
  }

  /** Begins with two classes of equal size, so the repair of a lost disk has to borrow. */
  @Override
  public void prepare() {
    for (int i = 0; i < cluster.storages().size(); i++) {
      assign(cluster.storages().get(i), CLASSES.get(i % 2));
    }
    cluster.await(
        "the classes of the disks",
        10,
        () -> cluster.storages().stream().allMatch(node -> record(node).hasAssignedClass()));
    choose("ssd");
    cluster.await("the class of the volume", 10, () -> !wanted().isEmpty());
    schedule();
  }

  /**
   * From now on, the volume's class only gets the disks that it lacks. All replicas must reach it.
   */
  @Override
  public void calm() {
    stopped = true;
    cluster.time().runUntil(cluster.time().nowNs() + DiskChurn.CALM_NS);
    cluster.await(
        "P23 all replicas to be in their class",
        2 * Run.RECOVERY_SECONDS,
        () ->
            cluster.masters().isLeading()
                && cluster.masters().configs().stream()
                    .flatMap(set -> cluster.members(set).stream())
                    .allMatch(this::isInClass));
  }

  private void schedule() {
    cluster
        .time()
        .at(cluster.time().nowNs() + random.nextLong(6 * SECOND_NS), "classes", this::change);
  }

  private void change() {
    schedule();
    if (!cluster.masters().isLeading()) {
      return;
    }
    if (stopped) {
      replenish();
    } else if (random.nextInt(3) == 0) {
      assign(any(cluster.storages()), any(CLASSES));
    } else {
      choose(any(CLASSES));
    }
  }

  private void replenish() {
    List<StorageNode> usable =
        cluster.storages().stream()
            .filter(node -> !node.isDiskMissing() && !record(node).hasRetirement())
            .toList();
    if (usable.stream().filter(this::isInClass).count() < replicas) {
      assign(any(usable), wanted());
    }
  }

  private <T> T any(List<T> all) {
    return all.get(random.nextInt(all.size()));
  }

  private boolean isInClass(StorageNode node) {
    return wanted().isEmpty() || wanted().equals(record(node).getAssignedClass());
  }

  private String wanted() {
    return cluster.masters().volume().getOptions().getDiskClass();
  }

  private DaemonRecord record(StorageNode node) {
    return cluster.masters().catalogue(all -> all.daemon(node.id()));
  }

  private void assign(StorageNode node, String diskClass) {
    ConfigureDaemon.Builder change =
        ConfigureDaemon.newBuilder().setDaemon(Convert.message(node.id())).setDiskClass(diskClass);
    ask(node.host().name(), diskClass, Request.newBuilder().setConfigureDaemon(change));
  }

  private void choose(String diskClass) {
    ConfigureVolume.Builder change =
        ConfigureVolume.newBuilder()
            .setName(Cluster.VOLUME)
            .setOptions(VolumeOptions.newBuilder().setDiskClass(diskClass));
    ask("the volume", diskClass, Request.newBuilder().setConfigureVolume(change));
  }

  private void ask(String subject, String diskClass, Request.Builder request) {
    String what = "class '" + diskClass + "' for " + subject + ": ";
    cluster.ask(
        cluster.masters().leaderAddress(),
        request.build(),
        reply -> cluster.time().note("operator", what + Replies.code(reply)));
  }
}
