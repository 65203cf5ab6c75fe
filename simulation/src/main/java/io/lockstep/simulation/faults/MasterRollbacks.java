package io.lockstep.simulation.faults;

import io.lockstep.simulation.cluster.Cluster;
import io.lockstep.simulation.cluster.MasterNode;
import io.lockstep.simulation.run.Part;
import io.lockstep.simulation.run.Run;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;

/**
 * Sets one of three masters back to an earlier state, beside the other faults (P30). It must catch
 * up, and no master may stop. {@code OldLogDrill} has the cases in which a majority lacks entries.
 * Confined to the thread of the simulation.
 */
public final class MasterRollbacks implements Part {
  private static final long GAP_NS = 4_000_000_000L;

  private final Cluster cluster;
  private final Random random;
  private final Map<MasterNode, MasterNode.Image> images = new HashMap<>();
  private boolean active;

  public MasterRollbacks(Run run) {
    this.cluster = run.cluster();
    this.random = run.chance().stream("master rollbacks");
  }

  @Override
  public void prepare() {
    cluster.masters().nodes().forEach(node -> images.put(node, node.image()));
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
    cluster
        .time()
        .at(
            cluster.time().nowNs() + random.nextLong(GAP_NS),
            "rollback",
            () -> {
              if (active) {
                step();
              }
              plan();
            });
  }

  private void step() {
    List<MasterNode> all = cluster.masters().nodes();
    MasterNode node = all.get(random.nextInt(all.size()));
    MasterNode.Image now = node.image();
    if (random.nextInt(3) == 0) {
      images.put(node, now);
    } else if (cluster.masters().isLeading() && all.stream().allMatch(each -> each.covers(now))) {
      node.rollBack(images.get(node));
      node.start();
    }
  }
}
