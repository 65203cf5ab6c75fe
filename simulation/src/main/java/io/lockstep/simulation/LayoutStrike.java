package io.lockstep.simulation;

import io.lockstep.core.Times;
import io.lockstep.metadata.namespace.Namespace;
import io.lockstep.simulation.cluster.Cluster;
import io.lockstep.simulation.cluster.MountNode;
import io.lockstep.simulation.world.SimHost;
import io.lockstep.simulation.world.VirtualTime;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.Request.BodyCase;
import java.util.HashSet;
import java.util.List;
import java.util.Random;
import java.util.Set;
import java.util.function.LongPredicate;
import org.jspecify.annotations.Nullable;

/**
 * The faults around one step of a large file. Chance chooses each part by itself:
 *
 * <ol>
 *   <li>One outage begins, before or just after the request arrives.
 *   <li>The sender's changes of the metadata may be late until the recovery is over.
 *   <li>Some pieces may be settled much later than the others.
 *   <li>The power may fail as soon as the next mount's fsync returns.
 * </ol>
 *
 * <p>Confined to the thread of the simulation and its fibers.
 */
final class LayoutStrike {
  private static final Set<BodyCase> TO_LOG =
      Set.of(BodyCase.SET_ATTRIBUTES, BodyCase.ADD_SEGMENT, BodyCase.REFRESH_INODES);

  /** A file waits longer for its segments to be settled, with any timeouts. */
  private static final long IN_TIME_NS = 300_000_000;

  private final Cluster cluster;
  private final VirtualTime time;
  private final Random random;
  private final AimedFaults.Outages faults;
  private final Operator operator;
  private final Blows blows;
  private @Nullable SimHost sender;
  private @Nullable BodyCase lateKind;
  private long arrivalNs;
  private LongPredicate settlesLate = inode -> false;
  private final long settlingDelayNs;
  private final Set<Long> delayed = new HashSet<>();
  private int syncsToPowerCut;
  private long endNs;

  LayoutStrike(Cluster cluster, Random random, AimedFaults.Outages faults, Operator operator) {
    this.cluster = cluster;
    this.time = cluster.time();
    this.random = random;
    this.faults = faults;
    this.operator = operator;
    this.blows = new Blows(cluster, random, faults);
    this.settlingDelayNs = random.nextBoolean() ? random.nextLong(IN_TIME_NS) : betweenNs(9, 14);
  }

  boolean settlesInTime() {
    return settlingDelayNs < IN_TIME_NS;
  }

  /** The writer cannot finish what it does in the background. */
  void beginAtRest(MountNode writer) {
    faults.later(
        0,
        random.nextInt(3) == 0
            ? () -> cutOffFromMembers(writer, betweenNs(0.1, 1))
            : () -> faults.killMount(writer));
    settlesLate = this::isSegment;
    syncsToPowerCut = 1 + random.nextInt(LayoutRound.FILES);
  }

  boolean isOver() {
    return time.nowNs() > Math.max(endNs, blows.endNs());
  }

  void orderSnapshot() {
    faults.later(betweenNs(0, 0.01), operator::orderNewSnapshot);
  }

  void begin(MountNode mount, BodyCase step) {
    time.note(mount.host().name(), "sends " + step + ", which begins a strike");
    sender = mount.host();
    long delayNs = random.nextBoolean() ? 0 : betweenNs(0, 0.005);
    endNs = time.nowNs() + delayNs + planOutage(mount, delayNs);
    if (TO_LOG.contains(step) && random.nextInt(3) > 0) {
      lateKind = step;
      endNs += betweenNs(1, 5);
      arrivalNs = endNs;
    }
    settlesLate =
        switch (random.nextInt(4)) {
          case 0 -> this::isSegment;
          case 1 -> inode -> inode % 2 == 0;
          default -> settlesLate;
        };

    syncsToPowerCut = 1 + random.nextInt(2 * LayoutRound.FILES);
  }

  /** Returns for how long the outage lasts. */
  private long planOutage(MountNode mount, long delayNs) {
    long lastsNs = betweenNs(0.1, 3);
    switch (random.nextInt(12)) {
      case 0, 1, 2, 3 -> faults.later(delayNs, () -> faults.killMount(mount));
      case 4, 5, 6 -> faults.later(delayNs, () -> cutPower(lastsNs));
      case 7 ->
          faults.later(
              delayNs,
              () ->
                  blows.stop(
                      cluster.storages().get(random.nextInt(cluster.storages().size())), lastsNs));
      case 8 -> faults.later(delayNs, () -> cutOffFromMembers(mount, lastsNs));
      case 9 -> faults.later(delayNs, blows::clearLeases);
      case 10 -> {
        long downNs = Times.DEFAULT.leaseLifeNs() + lastsNs;
        faults.later(
            delayNs,
            () -> cluster.masters().nodes().forEach(node -> faults.killMaster(node, downNs)));
        return downNs;
      }
      default -> faults.later(delayNs, () -> blows.strike(lastsNs));
    }
    return lastsNs;
  }

  private void cutOffFromMembers(MountNode mount, long lastsNs) {
    List<String> members = cluster.storages().stream().map(node -> node.host().name()).toList();
    blows.cut(List.of(mount.host().name()), members, lastsNs);
  }

  private void cutPower(long lastsNs) {
    cluster.storages().forEach(node -> blows.stop(node, lastsNs));
  }

  void onSynced() {
    if (--syncsToPowerCut == 0) {
      long delayNs = betweenNs(0, random.nextBoolean() ? 0.001 : 0.05);
      endNs = Math.max(endNs, time.nowNs() + delayNs);
      faults.later(delayNs, () -> cutPower(betweenNs(0.1, 1)));
    }
  }

  /** Delays only requests that their senders repeat, so that others may overtake them anyway. */
  long delayNs(SimHost from, Request request) {
    if (from == sender && request.getBodyCase() == lateKind) {
      return Math.max(0, arrivalNs - time.nowNs());
    }
    long inode = request.getSealObject().getInode();
    if (request.hasSealObject() && settlesLate.test(inode) && delayed.add(inode)) {
      endNs = Math.max(endNs, time.nowNs() + settlingDelayNs);
      return settlingDelayNs;
    }
    return 0;
  }

  private boolean isSegment(long inode) {
    return cluster.masters().read(state -> new Namespace().fileOf(state, inode)) != inode;
  }

  private long betweenNs(double fromSeconds, double toSeconds) {
    return (long) (random.nextDouble(fromSeconds, toSeconds) * 1e9);
  }
}
