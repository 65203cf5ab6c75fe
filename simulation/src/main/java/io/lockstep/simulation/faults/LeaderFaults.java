package io.lockstep.simulation.faults;

import io.lockstep.simulation.cluster.Cluster;
import io.lockstep.simulation.cluster.MasterNode;
import io.lockstep.simulation.world.SimHost;
import io.lockstep.simulation.world.VirtualTime;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;

/**
 * Disturbs the leader of several masters, so that another one takes over. Confined to the thread of
 * the simulation.
 */
final class LeaderFaults {
  private static final long SECOND_NS = 1_000_000_000L;

  private final Cluster cluster;
  private final VirtualTime time;
  private final Random random;
  private final Faults faults;
  private long calmUntilNs;

  LeaderFaults(Cluster cluster, Random random, Faults faults) {
    this.cluster = cluster;
    this.time = cluster.time();
    this.random = random;
    this.faults = faults;
  }

  void disturb() {
    MasterNode leader = cluster.masters().leader();
    if (leader == null || time.nowNs() < calmUntilNs) {
      return;
    }
    switch (random.nextInt(11)) {
      case 0, 1 -> faults.killMaster(leader);
      case 2, 3 -> faults.pause(leader.host());
      case 4, 5 -> isolate(leader.host());
      case 6, 7 -> delayAnswers(leader, faults.pick(cluster.mounts()).host());
      case 8 -> sleep(leader.host(), faults.pick(cluster.mounts()).host());
      default -> handOver(leader);
    }
  }

  private void handOver(MasterNode leader) {
    List<MasterNode> others = new ArrayList<>(cluster.masters().nodes());
    others.remove(leader);
    MasterNode next = faults.pick(others);
    if (leader == cluster.masters().leader()) {
      time.note(leader.host().name(), "hands over to " + next.host().name());
      cluster.masters().transfer(leader, next);
    }
  }

  /**
   * A machine on which the leader and a mount run sleeps for so long that others change what the
   * mount has leased. When it wakes, the two talk to each other before they hear of anybody else.
   */
  private void sleep(SimHost leader, SimHost mount) {
    long sleepNs = 12 * SECOND_NS + faults.uptoNs(6);
    // Without a next leader that stays, nothing would change meanwhile.
    calmUntilNs = time.nowNs() + sleepNs;
    time.note(leader.name(), "sleeps with " + mount.name() + " for " + sleepNs / 1_000_000 + " ms");
    List<SimHost> others = new ArrayList<>(faults.hosts());
    others.removeAll(List.of(leader, mount));
    faults.cutOff(leader, others);
    faults.cutOff(mount, others);
    leader.pause(sleepNs);
    mount.pause(sleepNs);
    faults.later(
        sleepNs + faults.uptoNs(2),
        () -> {
          time.note(leader.name(), "and " + mount.name() + " are together with all again");
          faults.rejoin(leader, others);
          faults.rejoin(mount, others);
        });
  }

  /**
   * What the leader answers to a mount arrives when another master has taken over, and the mount
   * has found it. That takes two tries of two seconds at most.
   */
  private void delayAnswers(MasterNode leader, SimHost mount) {
    time.note(leader.host().name(), "its answers to " + mount.name() + " are late");
    cluster.network().cut(leader.host().name(), mount.name());
    faults.later(faults.uptoNs(0.5), () -> handOver(leader));
    faults.later(
        2 * SECOND_NS + faults.uptoNs(3),
        () -> {
          time.note(leader.host().name(), "its answers to " + mount.name() + " arrive");
          cluster.network().mend(leader.host().name(), mount.name());
        });
  }

  /** Cuts a master off from the other masters, or from everybody, perhaps in one direction only. */
  private void isolate(SimHost master) {
    boolean all = random.nextInt(3) == 0;
    boolean sends = random.nextInt(3) == 0;
    boolean hears = !sends && random.nextInt(2) == 0;
    List<SimHost> others = new ArrayList<>(faults.hosts());
    others.removeIf(host -> host == master || (!all && !host.name().startsWith("master")));
    time.note(
        master.name(),
        "is cut off from "
            + (all ? "all" : "the masters")
            + (sends ? ", but still sends" : "")
            + (hears ? ", but still hears" : ""));
    for (SimHost other : others) {
      if (!sends) {
        cluster.network().cut(master.name(), other.name());
      }
      if (!hears) {
        cluster.network().cut(other.name(), master.name());
      }
    }
    faults.later(
        SECOND_NS + faults.uptoNs(random.nextInt(3) == 0 ? 20 : 5),
        () -> {
          time.note(master.name(), "is together with all again");
          faults.rejoin(master, others);
        });
  }
}
