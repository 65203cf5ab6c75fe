package io.lockstep.simulation.mirror;

import io.lockstep.core.FeatureLevel;
import io.lockstep.simulation.cluster.Cluster;
import io.lockstep.simulation.cluster.MirrorNode;
import io.lockstep.simulation.cluster.MountNode;
import io.lockstep.simulation.faults.FaultRounds;
import io.lockstep.simulation.run.Part;
import io.lockstep.simulation.run.Run;
import io.lockstep.simulation.world.VirtualTime;
import io.lockstep.wire.message.MirrorOrder;
import java.util.List;
import java.util.Random;

/**
 * Lets one volume follow another through storms, while the source changes. Two services compete for
 * the volume, and are killed and paused. Between the storms come reverts, lost bases, resyncs and
 * switches. In some seeds, the sites are two clusters, and the source's metadata is restored.
 * Confined to the thread of the simulation.
 */
public final class MirrorDrill implements Part {
  private static final long SECOND_NS = 1_000_000_000L;
  private static final int STORMS = 4;

  private final Run run;
  private final FaultRounds faults;
  private final Random random;
  private final boolean restoresSource;
  private TwoSites sites;
  private boolean stormy;
  private int blows;

  public MirrorDrill(Run run, FaultRounds faults, boolean restoresSource) {
    this.restoresSource = restoresSource;
    this.run = run;
    this.faults = faults;
    this.random = run.chance().stream("mirror");
  }

  @Override
  public void check() {
    Cluster cluster = run.cluster();
    // The checkers have unmounted, but the storms aim at mounts, too.
    cluster.mounts().forEach(MountNode::start);
    run.awaitHealthy();
    Cluster second =
        restoresSource ? cluster.startSecondSite(run.replicas(), FeatureLevel.HIGHEST) : cluster;
    long segmentBytes = cluster.segmentBytes() == 0 ? 0 : 256 << 10;
    sites = new TwoSites(cluster, second, random, run.replicas(), segmentBytes);
    sites.checkpointNs(
        run.chance().pick("checkpoints", List.of(0L, SECOND_NS / 20, 10 * SECOND_NS)));
    sites.run(sites.source(), sites.churn(40));
    sites.follow(run.chance().pick("rate", List.of(0L, 100_000L)));
    if (restoresSource) {
      playRestores();
    } else {
      for (int i = 0; i < STORMS; i++) {
        storm();
        sites.catchUp();
        between(i);
      }
    }
    sites.catchUp();
    sites.complete(MirrorOrder.Kind.CHECK);
    sites.judgeHistory();
  }

  /** The storms hit only the first cluster, which may be the mirror by then. */
  private void playRestores() {
    SourceRestores restores =
        new SourceRestores(sites, run.chance().stream("restores of a source"));
    for (int i = 0; i < STORMS / 2; i++) {
      restores.backUp();
      storm();
      restores.backUp();
      sites.catchUp();
      restores.play();
      run.awaitHealthy();
      between(i);
    }
    restores.prune();
  }

  private void storm() {
    sites.begin(sites.source(), sites.churn(20));
    sites.order(MirrorOrder.Kind.ROUND);
    stormy = true;
    strike();
    faults.runStorm();
    stormy = false;
    run.awaitHealthy();
    sites.start(sites.service(0));
    sites.awaitProgram();
    if (!sites.await(MirrorOrder.Kind.ROUND).getFailure().isEmpty()) {
      // The storm may have prevented the round that replaces a lost base.
      sites.complete(MirrorOrder.Kind.ROUND);
    }
    sites.judge();
  }

  /** Kills or pauses the service at a random moment, mostly in a round. */
  private void strike() {
    VirtualTime time = run.cluster().time();
    MirrorNode service = sites.service(random.nextInt(2));
    if (!service.host().isUp()) {
      sites.start(service);
    } else if (sites.row().getRecord().hasRound() && random.nextInt(20) == 0) {
      blows++;
      if (random.nextBoolean()) {
        time.note(service.host().name(), "is killed");
        service.host().crash();
      } else {
        time.note(service.host().name(), "stands still");
        service.host().pause(random.nextLong(40 * SECOND_NS));
      }
    }
    time.at(
        time.nowNs() + random.nextLong(SECOND_NS / 10),
        "strike",
        () -> {
          if (stormy) {
            strike();
          }
        });
  }

  private void between(int storm) {
    switch (random.nextInt(6)) {
      case 0 -> {
        sites.snapshotSource("before-" + storm);
        sites.run(sites.source(), sites.churn(20));
        sites.catchUp();
        sites.revertSource("before-" + storm);
      }
      case 1 -> sites.losePairs();
      case 2 -> {
        sites.promote(false);
        sites.turnAround();
      }
      case 3 -> {
        sites.run(sites.source(), sites.churn(20));
        sites.order(MirrorOrder.Kind.ROUND);
        VirtualTime time = run.cluster().time();
        time.runUntil(time.nowNs() + random.nextLong(2 * SECOND_NS));
        sites.promote(true);
        sites.turnAround();
      }
      default -> {}
    }
    sites.run(sites.source(), sites.churn(random.nextInt(40)));
  }

  @Override
  public int faultCount() {
    return blows;
  }
}
