package io.lockstep.simulation.outage;

import io.lockstep.simulation.cluster.Cluster;
import io.lockstep.simulation.cluster.MasterNode;
import io.lockstep.simulation.cluster.StorageNode;
import io.lockstep.simulation.world.SimHost;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;

/**
 * Does to hosts and links what an {@link Outage} says. Cuts may overlap. Confined to the
 * simulation.
 */
final class Switchboard {
  private record Link(String from, String to) {}

  private final Cluster cluster;
  private final Random random;
  private final List<SimHost> masters;
  private final List<SimHost> daemons;
  private final List<SimHost> all = new ArrayList<>();
  private final Map<Link, Integer> cuts = new HashMap<>();

  Switchboard(Cluster cluster, Random random) {
    this.cluster = cluster;
    this.random = random;
    this.masters = cluster.masters().nodes().stream().map(MasterNode::host).toList();
    this.daemons = cluster.storages().stream().map(StorageNode::host).toList();
    all.addAll(masters);
    all.addAll(daemons);
    cluster.mounts().forEach(mount -> all.add(mount.host()));
  }

  /** A cut begins at once, so it holds a request that is just being sent. */
  void apply(Outage outage) {
    SimHost mount = outage.mount().host();
    long lastsNs = outage.lastsNs();
    switch (outage.kind()) {
      case MOUNT_CUT_OFF -> isolate(List.of(mount), lastsNs);
      case MOUNT_STOPPED -> mount.pause(lastsNs);
      case MOUNT_WITHOUT_MASTERS -> cut(List.of(mount), masters, lastsNs);
      case MOUNT_WITHOUT_MEMBERS -> cut(List.of(mount), daemons, lastsNs);
      case MACHINE_CUT_OFF -> isolate(machineOf(mount), lastsNs);
      case NETWORK_AWAY -> all.forEach(host -> isolate(List.of(host), aLittleBefore(lastsNs)));
      case MASTERS_RESTART -> {
        for (MasterNode node : cluster.masters().nodes()) {
          later(0, node.host()::crash);
          later(aLittleBefore(lastsNs), node::start);
        }
      }
      case DAEMONS_RESTART -> {
        int spared = daemons.size() > 1 ? random.nextInt(2) : 0;
        for (StorageNode node : cluster.storages().subList(spared, daemons.size())) {
          later(random.nextInt(2_000_000), () -> node.stop(/* power= */ random.nextBoolean()));
          later(aLittleBefore(lastsNs), node::start);
        }
      }
    }
  }

  private long aLittleBefore(long endNs) {
    return endNs - random.nextLong(Math.min(endNs / 2, 2_000_000_000L));
  }

  private List<SimHost> machineOf(SimHost mount) {
    List<SimHost> machine = new ArrayList<>(List.of(mount));
    if (masters.size() > 1 && cluster.masters().isLeading()) {
      machine.add(cluster.masters().leader().host());
    }
    if (cluster.inStep(cluster.masters().config()).size() > 2) {
      machine.add(daemons.get(random.nextInt(daemons.size())));
    }
    return machine;
  }

  private void isolate(List<SimHost> hosts, long lastsNs) {
    cut(hosts, all.stream().filter(host -> !hosts.contains(host)).toList(), lastsNs);
  }

  /** The messages under way arrive afterwards, unless their connections are reset. */
  private void cut(List<SimHost> these, List<SimHost> those, long lastsNs) {
    boolean resets = random.nextBoolean();
    for (SimHost one : these) {
      for (SimHost other : those) {
        if (resets) {
          later(lastsNs, () -> cluster.network().reset(one.name(), other.name()));
        }
        cut(new Link(one.name(), other.name()), lastsNs);
        cut(new Link(other.name(), one.name()), lastsNs);
      }
    }
  }

  private void cut(Link link, long lastsNs) {
    cuts.merge(link, 1, Integer::sum);
    cluster.network().cut(link.from, link.to);
    later(
        lastsNs,
        () -> {
          if (cuts.merge(link, -1, Integer::sum) == 0) {
            cluster.network().mend(link.from, link.to);
          }
        });
  }

  void later(long delayNs, Runnable task) {
    cluster.time().at(cluster.time().nowNs() + delayNs, "outage", task);
  }
}
