package io.lockstep.simulation;

import io.lockstep.simulation.cluster.Cluster;
import io.lockstep.simulation.cluster.MasterNode;
import io.lockstep.simulation.cluster.MountNode;
import io.lockstep.simulation.cluster.StorageNode;
import io.lockstep.simulation.world.SimHost;
import io.lockstep.simulation.world.SimNetwork;
import io.lockstep.simulation.world.SimNetwork.Stall;
import io.lockstep.simulation.world.VirtualTime;
import io.lockstep.wire.message.Request.BodyCase;
import java.util.ArrayList;
import java.util.Collections;
import java.util.EnumMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.TimeUnit;

/**
 * Strikes a healthy, busy cluster with a few faults, whose kinds, victims and times are all random:
 *
 * <pre>
 * work begins -> up to four blows, one soon after another -> the work stops
 *   -> most blows end together, so that their recoveries race -> aftershocks
 * </pre>
 *
 * <p>The work stops early because more of it would hide the damage. Aftershocks and delays hit the
 * first requests of each kind, which are mostly steps of the recovery.
 *
 * <p>Confined to the thread of the simulation.
 */
final class Storm implements SimNetwork.Stalls {
  private static final int BLOWS_MAX = 4;
  private static final int AFTERSHOCKS_MAX = 2;
  private static final long RECOVERY_NS = 3_000_000_000L;

  private final Cluster cluster;
  private final VirtualTime time;
  private final Random random;
  private final AimedFaults.Outages faults;
  private final Workload workload;
  private final Set<StorageNode> down = new HashSet<>();
  private final Map<BodyCase, Integer> sent = new EnumMap<>(BodyCase.class);
  private long overNs;
  private double lagSecondsMax;
  private int aftershocks;
  private int blows;

  Storm(Cluster cluster, Random random, AimedFaults.Outages faults, Workload workload) {
    this.cluster = cluster;
    this.time = cluster.time();
    this.random = random;
    this.faults = faults;
    this.workload = workload;
  }

  int blows() {
    return blows;
  }

  boolean isRaging() {
    return time.nowNs() < overNs;
  }

  /** Whether the storm itself will start this daemon again. */
  boolean keepsDown(StorageNode node) {
    return down.contains(node);
  }

  void start() {
    long[] startsNs = new long[1 + random.nextInt(BLOWS_MAX)];
    long lastNs = 0;
    if (workload.progress().isDone()) {
      // The target is a drill, which takes only a moment unless its requests are slow.
      disturbRequests();
    } else {
      lastNs = uptoNs(1.5);
    }
    for (int i = 0; i < startsNs.length; i++) {
      lastNs += soonNs();
      startsNs[i] = lastNs;
    }
    long endNs = lastNs + outageNs();
    for (long startNs : startsNs) {
      long lastsNs = random.nextInt(4) == 0 ? outageNs() : endNs - startNs;
      faults.later(startNs, () -> strike(lastsNs));
    }
    faults.later(lastNs + soonNs(), workload.progress()::stop);
    faults.later(endNs, this::disturbRequests);
    overNs = time.nowNs() + endNs + RECOVERY_NS;
  }

  private void disturbRequests() {
    sent.clear();
    aftershocks = random.nextInt(AFTERSHOCKS_MAX + 1);
    lagSecondsMax = pick(List.of(0.0, 0.02, 0.3, 1.5));
  }

  @Override
  public Stall onSend(SimHost from, SimHost to, BodyCase kind) {
    int count = sent.merge(kind, 1, Integer::sum);
    if (count == 1 && aftershocks > 0 && random.nextInt(12) == 0) {
      aftershocks--;
      faults.later(uptoNs(0.003), () -> strike(outageNs()));
    }
    if (lagSecondsMax == 0 || random.nextInt(count + 5) > 1) {
      return Stall.NONE;
    }
    long lagNs = uptoNs(lagSecondsMax);
    time.note(
        from.name(), "its " + kind + " to " + to.name() + " takes " + lagNs / 1_000_000 + " ms");
    return random.nextBoolean() ? new Stall(lagNs, 0) : new Stall(0, lagNs);
  }

  private void strike(long lastsNs) {
    blows++;
    overNs = Math.max(overNs, time.nowNs() + lastsNs + RECOVERY_NS);
    switch (random.nextInt(16)) {
      case 0, 1, 2, 3 -> stop(pick(cluster.storages()), lastsNs);
      case 4, 5 -> cluster.storages().forEach(node -> stop(node, lastsNs));
      case 6, 7, 8 -> cluster.masters().nodes().forEach(node -> faults.killMaster(node, lastsNs));
      case 9, 10 -> faults.killMount(pick(cluster.mounts()));
      case 11 -> failSyncs(pick(cluster.storages()), lastsNs);
      case 12 -> breakFiles(pick(cluster.storages()), lastsNs);
      default -> cut(lastsNs);
    }
    if (random.nextBoolean()) {
      workload.onAimedFault();
    }
  }

  private void stop(StorageNode node, long downNs) {
    if (!node.host().isUp()) {
      return;
    }
    boolean power = random.nextInt(4) > 0;
    time.note(node.host().name(), power ? "loses power" : "is killed");
    down.add(node);
    node.kill(power);
    faults.later(
        downNs + uptoNs(0.005),
        () -> {
          down.remove(node);
          faults.startStorage(node);
        });
  }

  /** Only a restart ends the failure of a daemon's last copy. */
  private void failSyncs(StorageNode node, long lastsNs) {
    time.note(node.host().name(), "its next syncs will fail");
    node.disk().failSyncs(1 + random.nextInt(3));
    faults.later(
        lastsNs,
        () -> {
          node.disk().failSyncs(0);
          stop(node, 0);
        });
  }

  /** Outlasts the other blows, so that their recovery meets the bad files (I14). */
  private void breakFiles(StorageNode node, long lastsNs) {
    String suffix = Integer.toHexString(random.nextInt(16)) + ".0";
    time.note(node.host().name(), "cannot open the objects that end with " + suffix);
    node.disk().breakFiles(file -> file.toString().endsWith(suffix));
    long brokenNs = lastsNs + uptoNs(10);
    overNs = Math.max(overNs, time.nowNs() + brokenNs + RECOVERY_NS);
    faults.later(
        brokenNs,
        () -> {
          node.disk().breakFiles(file -> false);
          stop(node, 0);
        });
  }

  /** Holds the messages between processes of two roles, in one direction or both. */
  private void cut(long lastsNs) {
    List<List<SimHost>> roles =
        new ArrayList<>(
            List.of(
                cluster.mounts().stream().map(MountNode::host).toList(),
                cluster.storages().stream().map(StorageNode::host).toList(),
                cluster.masters().nodes().stream().map(MasterNode::host).toList()));
    Collections.shuffle(roles, random);
    List<String> these = oneOrAll(roles.get(0));
    List<String> those = oneOrAll(roles.get(1));
    cut(these, those, lastsNs + soonNs());
    if (random.nextBoolean()) {
      cut(those, these, lastsNs + soonNs());
    }
  }

  private void cut(List<String> senders, List<String> receivers, long lastsNs) {
    time.note(
        "network",
        "nothing gets from "
            + senders
            + " to "
            + receivers
            + " for "
            + lastsNs / 1_000_000
            + " ms");
    for (String from : senders) {
      for (String to : receivers) {
        cluster.network().cut(from, to);
        faults.later(lastsNs, () -> cluster.network().mend(from, to));
      }
    }
  }

  private List<String> oneOrAll(List<SimHost> hosts) {
    return (random.nextBoolean() ? hosts : List.of(pick(hosts)))
        .stream().map(SimHost::name).toList();
  }

  /** Less than a heartbeat, less than a call's timeout, or about as long as a session. */
  private long outageNs() {
    return switch (random.nextInt(3)) {
      case 0 -> uptoNs(0.5);
      case 1 -> uptoNs(4);
      default -> TimeUnit.SECONDS.toNanos(9) + uptoNs(4);
    };
  }

  private long soonNs() {
    return uptoNs(pick(List.of(0.003, 0.1, 1.0, 2.0)));
  }

  private long uptoNs(double seconds) {
    return (long) (random.nextDouble(seconds) * 1e9);
  }

  private <T> T pick(List<T> all) {
    return all.get(random.nextInt(all.size()));
  }
}
