package io.lockstep.simulation.invariants;

import io.lockstep.core.SetConfig;
import io.lockstep.simulation.cluster.Cluster;
import io.lockstep.simulation.run.Part;
import io.lockstep.simulation.run.Run;
import io.lockstep.simulation.world.VirtualTime;
import io.lockstep.wire.message.VolumeRecord;
import java.util.HashMap;
import java.util.Map;

/**
 * Checks that no member leaves a set before enough others are in step (P23), and when a set needs
 * more of them for a write (P25). Confined to the thread of the simulation.
 */
public final class MoveWatch implements Part {
  private static final long LOOK_NS = 20_000_000;

  private final Cluster cluster;
  private final VirtualTime time;
  private final Map<Long, SetConfig> seen = new HashMap<>();
  private int moved;
  private int seenReplicas;
  private boolean stopped;

  public MoveWatch(Run run) {
    this.cluster = run.cluster();
    this.time = cluster.time();
  }

  /** How many members have left their sets. */
  public int moved() {
    return moved;
  }

  @Override
  public void prepare() {
    seenReplicas = cluster.masters().volume().getReplicas();
    look();
  }

  /** The drills that follow may take the log back. */
  @Override
  public void check() {
    stopped = true;
  }

  private void look() {
    if (stopped) {
      return;
    }
    VolumeRecord volume = cluster.masters().volume();
    int replicas = Math.min(seenReplicas, volume.getReplicas());
    seenReplicas = volume.getReplicas();
    for (SetConfig set : cluster.masters().configs()) {
      SetConfig before = seen.put(set.set(), set);
      if (before == null || before.epoch() == set.epoch()) {
        continue;
      }
      time.note("log", describe(set));
      checkMinimum(before, set, volume);
      if (before.members().stream().anyMatch(member -> set.memberOn(member.daemon()) == null)) {
        moved++;
        if (set.epoch() == before.epoch() + 1 && set.readers().size() < replicas) {
          throw new AssertionError("P23 a member has left too early: " + describe(set));
        }
      }
    }
    time.at(time.nowNs() + LOOK_NS, "members", this::look);
  }

  private void checkMinimum(SetConfig before, SetConfig set, VolumeRecord volume) {
    boolean raised = set.epoch() == before.epoch() + 1 && set.minReplicas() > before.minReplicas();
    boolean whole = set.open() && set.readers().size() >= volume.getReplicas();
    if ((raised && !set.isWritable()) || (whole && set.minReplicas() != volume.getMinReplicas())) {
      throw new AssertionError("P25 min-replicas is " + set.minReplicas() + " in " + describe(set));
    }
  }

  private String describe(SetConfig set) {
    return "set "
        + set.set()
        + (set.open() ? "" : " closed")
        + " at epoch "
        + set.epoch()
        + ": "
        + cluster.members(set).stream()
            .map(node -> node.host().name() + "=" + set.memberOn(node.id()).mode())
            .toList();
  }
}
