package io.lockstep.simulation.faults;

import io.lockstep.core.Check;
import io.lockstep.simulation.cluster.Cluster;
import io.lockstep.simulation.cluster.MountNode;
import io.lockstep.simulation.cluster.StorageNode;
import io.lockstep.simulation.run.Part;
import io.lockstep.simulation.run.Run;
import io.lockstep.simulation.work.ApplicationPool;
import io.lockstep.simulation.work.ConfirmedFiles;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;

/**
 * Stops most or all storage daemons in order, and often switches their machines off then (P3).
 * Confined to the thread of the simulation.
 */
public final class OrderlyStops implements Part {
  private static final long SECOND_NS = 1_000_000_000L;
  private static final int WAVES_PER_ROUND = 3;

  /** What else happens to the cluster. */
  public enum Mode {
    /** Nothing, so no call may fail, and no write may be lost or count as lost. */
    ALONE,
    /** Other faults, and some of these stops go wrong. */
    AMONG_FAULTS
  }

  private final Cluster cluster;
  private final Random random;
  private final FaultRounds rounds;
  private final Mode mode;
  private final ApplicationPool pool;
  private final ConfirmedFiles confirmed = new ConfirmedFiles();
  private int stops;

  public OrderlyStops(Run run, ApplicationPool pool, FaultRounds rounds, Mode mode) {
    this.cluster = run.cluster();
    this.random = run.chance().stream("orderly stops");
    this.rounds = rounds;
    this.mode = mode;
    this.pool = pool;
  }

  @Override
  public void disturb() {
    Faults faults = rounds.current();
    if (mode == Mode.ALONE) {
      faults.excuseNothing();
      pool.progress().forbidKills();
      cluster
          .storages()
          .forEach(node ->
              node.onStop(() ->
                  faults.later(random.nextLong(5 * SECOND_NS), () -> faults.startStorage(node))));
    }
    cluster.mounts().forEach(mount -> pool.start(mount, confirmed::write));
    long atNs = random.nextLong(2 * SECOND_NS);
    for (int i = 0; i < WAVES_PER_ROUND; i++) {
      faults.later(atNs, () -> wave(faults));
      atNs += random.nextLong(12 * SECOND_NS);
    }
  }

  private void wave(Faults faults) {
    List<StorageNode> nodes = new ArrayList<>(cluster.storages());
    if (nodes.size() > 1 && random.nextInt(3) == 0) {
      nodes.remove(random.nextInt(nodes.size()));
    }
    // From a fraction of a write to some heartbeats.
    long spreadNs = (2 * SECOND_NS) >> random.nextInt(14);
    nodes.forEach(node -> faults.later(random.nextLong(spreadNs), () -> stop(node)));
  }

  private void stop(StorageNode node) {
    if (node.daemon() == null) {
      return;
    }
    stops++;
    boolean failsSync = mode == Mode.AMONG_FAULTS && random.nextInt(5) == 0;
    boolean isCut = mode == Mode.AMONG_FAULTS && random.nextInt(5) == 0;
    cluster
        .time()
        .note(
            node.host().name(),
            "stops in order"
                + (failsSync ? ", a sync fails" : "")
                + (isCut ? ", the power fails" : ""));
    node.disk().failSyncs(failsSync ? 1 : 0);
    node.disk().cutAfter(isCut ? random.nextInt(8) : -1);
    node.stop(/* power= */ random.nextInt(4) > 0);
    node.disk().failSyncs(0);
    node.disk().cutAfter(-1);
  }

  @Override
  public int faultCount() {
    return stops;
  }

  @Override
  public void inspect() {
    pool.runToEnd("the confirmed files to be read", confirmed::check);
    if (mode == Mode.ALONE) {
      long losses = cluster.mounts().stream().mapToLong(MountNode::losses).sum();
      int failed = pool.progress().failed();
      Check.that(
          losses == 0 && failed == 0,
          "orderly stops have caused %d losses and %d errors",
          losses,
          failed);
    }
  }
}
