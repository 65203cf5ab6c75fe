package io.lockstep.simulation.faults;

import io.lockstep.simulation.cluster.Cluster;
import io.lockstep.simulation.cluster.MountNode;
import io.lockstep.simulation.run.Part;
import io.lockstep.simulation.run.Run;
import java.util.List;
import java.util.Random;

/**
 * Kills and upgrades the processes of mounts with {@code handover} (P17). Confined to the thread of
 * the simulation and its fibers.
 */
public final class Handovers implements Part {
  private static final long GAP_NS_MAX = 10_000_000_000L;
  private static final long HELD_NS = 2_000_000_000;
  private static final long TICK_NS = 50_000_000;
  private static final int UPGRADE_TICKS = 200;

  private final Cluster cluster;
  private final Random random;
  private final FaultRounds rounds;
  private int count;

  public Handovers(Run run, FaultRounds rounds) {
    this.cluster = run.cluster();
    this.random = run.chance().stream("handovers");
    this.rounds = rounds;
  }

  @Override
  public void disturb() {
    strikeLater(rounds.current());
    lurk(rounds.current());
  }

  /** Few random moments are near a change that is written behind. */
  private void lurk(Faults faults) {
    for (MountNode mount : cluster.mounts()) {
      if (mount.isMounted() && mount.vfs().counters().getOrDefault("batches_waiting", 0L) > 0) {
        faults.later(
            random.nextLong(HELD_NS >> random.nextInt(8)), () -> endProcess(faults, mount));
        faults.later(HELD_NS, () -> lurk(faults));
        return;
      }
    }
    faults.later(TICK_NS, () -> lurk(faults));
  }

  private void strikeLater(Faults faults) {
    faults.later(random.nextLong(GAP_NS_MAX), () -> strike(faults));
  }

  private void strike(Faults faults) {
    List<MountNode> mounts = cluster.mounts();
    MountNode mount = mounts.get(random.nextInt(mounts.size()));
    if (random.nextInt(3) > 0) {
      endProcess(faults, mount);
    } else if (mount.isMounted()) {
      mount.fibers().start(mount.host(), "upgrade", () -> upgrade(faults, mount));
    }
    strikeLater(faults);
  }

  /** Programs are not paused, so this waits for a moment at which they have nothing unsent. */
  private void upgrade(Faults faults, MountNode mount) {
    cluster.time().note(mount.host().name(), "prepares an upgrade");
    mount.shortcuts().refuse(true);
    for (int tick = 0; tick < UPGRADE_TICKS && !mount.isReadyForUpgrade(); tick++) {
      mount.fibers().sleep(TICK_NS);
    }
    mount.shortcuts().refuse(false);
    faults.later(0, () -> endProcess(faults, mount));
  }

  private void endProcess(Faults faults, MountNode mount) {
    if (mount.isMounted() && mount.tryHandOver()) {
      count++;
      cluster.time().note(mount.host().name(), "is handed over");
      faults.beginWhenMounted(mount);
    } else {
      faults.killMount(mount);
    }
  }

  @Override
  public int faultCount() {
    return count;
  }
}
