package io.lockstep.simulation.run;

import io.lockstep.core.Check;
import io.lockstep.core.Member;
import io.lockstep.metadata.catalogue.Catalogue;
import io.lockstep.metadata.namespace.Cloning;
import io.lockstep.metadata.namespace.Reverting;
import io.lockstep.simulation.check.History;
import io.lockstep.simulation.cluster.Cluster;
import io.lockstep.simulation.cluster.Variants;
import io.lockstep.simulation.world.Chance;
import io.lockstep.wire.message.VolumeSnapshotsRecord;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Predicate;

/**
 * Takes a list of {@link Part}s through their phases on one cluster, and holds what they share.
 * Confined to the thread of the simulation and its fibers.
 */
public final class Run {
  /** The cluster has this long for each step of its recovery from a round. */
  public static final long RECOVERY_SECONDS = 240;

  private final Cluster cluster;
  private final Variants variants;
  private final Chance chance;
  private final History history = new History();
  private final Findings findings = new Findings();
  private final List<Part> parts = new ArrayList<>();
  private int replicas;

  /**
   * @param cluster built with these variants, and not started yet
   */
  public Run(Cluster cluster, Variants variants, Chance chance, int replicas) {
    this.cluster = cluster;
    this.variants = variants;
    this.chance = chance;
    this.replicas = replicas;
  }

  public Cluster cluster() {
    return cluster;
  }

  public Variants variants() {
    return variants;
  }

  public Chance chance() {
    return chance;
  }

  public History history() {
    return history;
  }

  public Findings findings() {
    return findings;
  }

  /** In the order in which they act in each phase. The list may be changed until {@link #play}. */
  public List<Part> parts() {
    return parts;
  }

  /** The number of replicas that the volume must have whenever the cluster is healthy. */
  public int replicas() {
    return replicas;
  }

  public void expectReplicas(int count) {
    replicas = count;
  }

  /** Starts the cluster, and runs all phases. */
  public void play(int rounds) {
    cluster.start(replicas);
    int level = cluster.masters().catalogue(Catalogue::level);
    Check.that(level == variants.firstLevel(), "the cluster has begun at level %d", level);
    parts.forEach(Part::prepare);
    for (int round = 0; round < rounds; round++) {
      parts.forEach(Part::disturb);
      while (any(Part::isBusy) && cluster.time().step()) {}
      parts.forEach(Part::calm);
      awaitHealthy();
      parts.forEach(Part::inspect);
    }
    parts.forEach(Part::check);
  }

  /** Waits until no fault lingers, each mount has a session, and all replicas are in step. */
  public void awaitHealthy() {
    cluster.await(
        "all members to be in step, and all mounts to have a session",
        RECOVERY_SECONDS,
        () ->
            cluster.mounts().stream().allMatch(mount -> mount.isMounted() && mount.isLeaseValid())
                && isReplicated()
                && !any(Part::lingers));
  }

  /** Waits only for the replicas. */
  public void awaitReplicas() {
    cluster.await("all members to be in step", RECOVERY_SECONDS, this::isReplicated);
  }

  /** Waits until the volume has no clone or revert under way. */
  public void awaitCopies() {
    cluster.await(
        "clones and reverts to end",
        RECOVERY_SECONDS,
        () -> {
          long volume = cluster.masters().volume().getVolume();
          VolumeSnapshotsRecord all = cluster.masters().catalogue(each -> each.snapshots(volume));
          return !Reverting.isUnderWay(all.getRevert())
              && all.getClonesList().stream().noneMatch(Cloning::isUnderWay);
        });
  }

  /** Runs after each event, so it avoids the cost of a stream. */
  private boolean any(Predicate<Part> condition) {
    for (Part part : parts) {
      if (condition.test(part)) {
        return true;
      }
    }
    return false;
  }

  private boolean isReplicated() {
    return cluster.masters().isLeading()
        && cluster.masters().volume().getReplicas() == replicas
        && cluster.masters().configs().stream()
            .allMatch(set ->
                set.open()
                    && cluster.inStep(set).size() == replicas
                    && set.members().size() == replicas
                    && set.members().stream().noneMatch(this::isDraining));
  }

  /** A daemon that is still being drained must lose all its replicas. */
  private boolean isDraining(Member member) {
    return cluster.masters().catalogue(all -> all.daemon(member.daemon())).hasRetirement();
  }
}
