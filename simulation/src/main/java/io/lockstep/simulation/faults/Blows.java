package io.lockstep.simulation.faults;

import io.lockstep.simulation.cluster.Cluster;
import io.lockstep.simulation.cluster.MountNode;
import io.lockstep.simulation.cluster.StorageNode;
import io.lockstep.simulation.invariants.DiskCopy;
import io.lockstep.simulation.world.SimHost;
import io.lockstep.simulation.world.VirtualTime;
import io.lockstep.wire.message.ClearLeases;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.Request.BodyCase;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.EnumSet;
import java.util.HashSet;
import java.util.List;
import java.util.Random;
import java.util.Set;
import java.util.function.Predicate;

/**
 * The single faults of a {@link Storm}. Each ends by itself. Confined to the thread of the
 * simulation.
 */
public final class Blows {
  private static final long SECOND_NS = 1_000_000_000L;

  private final Cluster cluster;
  private final VirtualTime time;
  private final Random random;
  private final AimedFaults.Outages faults;
  private final Set<StorageNode> down = new HashSet<>();
  private final Set<BodyCase> seen = EnumSet.of(BodyCase.RELEASE_LEASES);
  private long endNs;

  public Blows(Cluster cluster, Random random, AimedFaults.Outages faults) {
    this.cluster = cluster;
    this.time = cluster.time();
    this.random = random;
    this.faults = faults;
  }

  /** When the last blow so far ends. */
  public long endNs() {
    return endNs;
  }

  /** Whether the end of a blow will start this daemon again. */
  boolean keepsDown(StorageNode node) {
    return down.contains(node);
  }

  void onSend(BodyCase kind) {
    seen.add(kind);
  }

  /** Chooses a fault and its victims. */
  public void strike(long lastsNs) {
    endNs = Math.max(endNs, time.nowNs() + lastsNs);
    switch (random.nextInt(24)) {
      case 0, 1, 2, 3, 4 -> stop(pick(cluster.storages()), lastsNs);
      case 5, 6 -> cluster.storages().forEach(node -> stop(node, lastsNs));
      case 7, 8, 9 -> cluster.masters().nodes().forEach(node -> faults.killMaster(node, lastsNs));
      case 10, 11, 12 -> killMounts();
      case 13 -> failSyncs(pick(cluster.storages()), lastsNs);
      case 14 -> breakFiles(someOf(cluster.storages()), lastsNs);
      case 15 -> stop(pick(cluster.storages()), 0);
      case 16, 17 -> swallow(beyond(lastsNs));
      case 18 -> clearLeases();
      default -> cut(lastsNs);
    }
  }

  /** Chooses a fault for a step of a repair, which leaves that step's two ends running. */
  void strikeBeside(SimHost sender, SimHost receiver, long lastsNs) {
    List<StorageNode> others =
        cluster.storages().stream().filter(node -> node.host() != sender).toList();
    List<String> bystanders =
        roles().get(1).stream().filter(name -> !name.equals(receiver.name())).toList();
    switch (random.nextInt(9)) {
      case 0 -> killMounts();
      case 1, 2 -> clearLeases();
      case 3, 4 -> breakFiles(others, lastsNs);
      case 5 -> cut(mountNames(), List.of(receiver.name()), beyond(lastsNs));
      case 6 ->
          cluster.storages().stream()
              .filter(node -> node.host() == receiver)
              .forEach(node -> failSyncs(node, lastsNs));
      default -> cut(mountNames(), bystanders, beyond(lastsNs));
    }
  }

  private void endAfter(long delayNs, Runnable end) {
    endNs = Math.max(endNs, time.nowNs() + delayNs);
    faults.later(delayNs, end);
  }

  /** So that the recovery from the other blows may meet this one. */
  private long beyond(long lastsNs) {
    return lastsNs + random.nextLong(pick(List.of(SECOND_NS / 100, SECOND_NS, 4 * SECOND_NS)));
  }

  public void stop(StorageNode node, long downNs) {
    if (node.host().isUp()) {
      stop(node, downNs, random.nextInt(4) > 0);
    }
  }

  public void stop(StorageNode node, long downNs, boolean power) {
    if (!node.host().isUp()) {
      return;
    }

    time.note(node.host().name(), power ? "loses power" : "is killed");
    down.add(node);
    node.kill(power);
    endAfter(
        downNs + random.nextLong(SECOND_NS / 200),
        () -> {
          down.remove(node);
          faults.startStorage(node);
        });
  }

  void killMounts() {
    for (MountNode mount : someOf(cluster.mounts())) {
      if (mount.isMounted() && random.nextInt(4) > 0) {
        cluster.network().loseRequestsOf(mount.host());
      }
      faults.killMount(mount);
    }
  }

  public void clearLeases() {
    if (cluster.masters().isLeading()) {
      Request clear =
          Request.newBuilder().setClearLeases(ClearLeases.newBuilder().setOlderThanMs(1)).build();
      time.note("operator", "clears all leases");
      cluster.ask(cluster.masters().leaderAddress(), clear, _ -> {});
    }
  }

  /** Only a restart ends the failure of a daemon's last copy. */
  void failSyncs(StorageNode node, long lastsNs) {
    time.note(node.host().name(), "its next syncs of objects will fail");
    node.disk().failObjectSyncs(1 + random.nextInt(3));
    endAfter(
        beyond(lastsNs),
        () -> {
          node.disk().failSyncs(0);
          stop(node, 0);
        });
  }

  /** Mostly for long enough that a heal gives up (I14). */
  void breakFiles(List<StorageNode> nodes, long atLeastNs) {
    long lastsNs = atLeastNs + random.nextLong(20 * SECOND_NS);
    int chosen = 1 << random.nextInt(16) | (random.nextInt(4) > 0 ? random.nextInt(1 << 16) : 0);
    boolean opens = random.nextBoolean();
    for (StorageNode node : nodes) {
      Predicate<Path> bad =
          file ->
              DiskCopy.inFile(node, file)
                  .filter(copy -> (chosen >> (copy.key().inode() % 16) & 1) != 0)
                  .isPresent();
      time.note(node.host().name(), "cannot " + (opens ? "read" : "open") + " some objects");
      node.disk().failReads(bad);
      node.disk().breakFiles(opens ? _ -> false : bad);
      endAfter(
          lastsNs,
          () -> {
            node.disk().failReads(_ -> false);
            node.disk().breakFiles(_ -> false);
            stop(node, 0);
          });
    }
  }

  private void swallow(long lastsNs) {
    if (random.nextInt(3) == 0) {
      // Often for longer than lockd waits for the answer to a recall.
      swallowPushes(lastsNs + random.nextLong(20 * SECOND_NS));
      return;
    }
    for (BodyCase kind : seen) {
      if (random.nextInt(5) == 0) {

        time.note("network", "no " + kind + " arrives for " + lastsNs / 1_000_000 + " ms");
        cluster.network().swallow(kind);
        endAfter(lastsNs, () -> cluster.network().deliver(kind));
      }
    }
  }

  void swallowPushes(long lastsNs) {
    time.note("network", "no push arrives for " + lastsNs / 1_000_000 + " ms");
    cluster.network().swallowPushes(true);
    endAfter(lastsNs, () -> cluster.network().swallowPushes(false));
  }

  /** Holds the messages between processes of two roles, in one direction or both. */
  private void cut(long lastsNs) {
    List<List<String>> roles = new ArrayList<>(roles());
    Collections.shuffle(roles, random);
    List<String> these = someOf(roles.get(0));
    List<String> those = someOf(roles.get(1));
    cut(these, those, beyond(lastsNs));
    if (random.nextBoolean()) {
      cut(those, these, beyond(lastsNs));
    }
  }

  public void cut(List<String> senders, List<String> receivers, long lastsNs) {
    time.note(
        "network",
        "nothing gets from "
            + senders
            + " to "
            + receivers
            + " for "
            + lastsNs / 1_000_000
            + " ms");
    boolean resets = random.nextBoolean();
    for (String from : senders) {
      for (String to : receivers) {
        cluster.network().cut(from, to);
        if (resets) {
          cluster.network().reset(from, to);
        }
        endAfter(lastsNs, () -> cluster.network().mend(from, to));
      }
    }
  }

  /** The names of the mounts, of the storage daemons, and of the masters. */
  private List<List<String>> roles() {
    return List.of(
        mountNames(),
        cluster.storages().stream().map(node -> node.host().name()).toList(),
        masterNames());
  }

  List<String> mountNames() {
    return cluster.mounts().stream().map(node -> node.host().name()).toList();
  }

  List<String> masterNames() {
    return cluster.masters().nodes().stream().map(node -> node.host().name()).toList();
  }

  /** One, all others, or all. */
  private <T> List<T> someOf(List<T> all) {
    T one = pick(all);
    List<T> others = all.stream().filter(each -> !each.equals(one)).toList();
    return others.isEmpty() ? all : pick(List.of(List.of(one), others, all));
  }

  private <T> T pick(List<T> all) {
    return all.get(random.nextInt(all.size()));
  }
}
