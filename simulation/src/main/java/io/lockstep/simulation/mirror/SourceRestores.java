package io.lockstep.simulation.mirror;

import io.lockstep.core.Check;
import io.lockstep.core.SetConfig;
import io.lockstep.core.Times;
import io.lockstep.metadata.catalogue.SetOperations;
import io.lockstep.metadata.sets.RestorePhase;
import io.lockstep.simulation.cluster.Cluster;
import io.lockstep.simulation.world.VirtualTime;
import io.lockstep.wire.message.MirrorOrder;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;

/**
 * Restores the metadata of the source alone, and plays the operator of the mirror, who then follows
 * it again (P51). Confined to the thread of the simulation.
 */
final class SourceRestores {
  private static final long SECOND_NS = 1_000_000_000L;
  private static final long END_SECONDS = 240;

  /** More than the last pairs that a mirror keeps anyway. */
  private static final int PRUNING_ROUNDS = 13;

  private final TwoSites sites;
  private final Random random;
  private final List<Runnable> backups = new ArrayList<>();
  private String backedUp = "";

  /**
   * @param sites in two clusters
   */
  SourceRestores(TwoSites sites, Random random) {
    this.sites = sites;
    this.random = random;
  }

  private Cluster source() {
    return sites.at(sites.source());
  }

  /** Forgets the backups of a former source. */
  void backUp() {
    if (!backedUp.equals(sites.source())) {
      backups.clear();
      backedUp = sites.source();
    }
    source().await("a leader", END_SECONDS, source().masters()::isLeading);
    backups.add(source().masters().backUp());
  }

  /** Restores any of the backups: while the service rests, is down, or is in a round. */
  void play() {
    List<WholeImage> possible = new ArrayList<>(List.of(sites.judge()));
    sites.run(sites.source(), sites.churn(20));
    switch (random.nextInt(3)) {
      case 0 -> sites.stopServices();
      case 1 -> {
        possible.add(sites.image(sites.source(), ""));
        sites.order(random.nextBoolean() ? MirrorOrder.Kind.ROUND : MirrorOrder.Kind.RESYNC);
        VirtualTime time = source().time();
        time.runUntil(time.nowNs() + random.nextLong(2 * SECOND_NS));
      }
      default -> {}
    }
    restore();
    Check.that(
        possible.contains(sites.awaitPause()),
        "P51 the newest copy is not from before the restore of its source");
    if (random.nextInt(4) == 0) {
      restore();
    }
    sites.follow(0);
    sites.catchUp();
  }

  void restore() {
    Cluster source = source();
    source.time().note("world", "all masters of the source are lost");
    source.masters().nodes().forEach(node -> node.host().crash());
    // The command takes so long that no mount relies on its former session.
    source.time().runUntil(source.time().nowNs() + Times.DEFAULT.graceNs());
    int chosen = random.nextInt(backups.size());
    source.time().note("operator", "restores backup " + chosen + " at the source");
    List<Long> sets =
        source.masters().configs().stream()
            .filter(set -> set.epoch() > SetOperations.PUBLISHED_EPOCH)
            .map(SetConfig::set)
            .toList();
    backups.get(chosen).run();
    source.await(
        "the restored source",
        END_SECONDS,
        () -> source.masters().isLeading() && sets.stream().allMatch(this::isBack));
    // Names go until the last set has opened, also one that was never disturbed before.
    source.await(
        "all sets of the source to open",
        END_SECONDS,
        () -> source.masters().configs().stream().allMatch(SetConfig::open));
  }

  private boolean isBack(long set) {
    return source().masters().catalogue(all -> RestorePhase.of(all.set(set))) == RestorePhase.DONE;
  }

  /** Runs so many rounds that the history loses all pairs that it has no reason to keep. */
  void prune() {
    for (int i = 0; i < PRUNING_ROUNDS; i++) {
      sites.complete(MirrorOrder.Kind.ROUND);
    }
  }
}
