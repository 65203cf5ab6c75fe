package io.lockstep.simulation.large;

import io.lockstep.core.Times;
import io.lockstep.metadata.namespace.Namespace;
import io.lockstep.simulation.cluster.Cluster;
import io.lockstep.simulation.cluster.MountNode;
import io.lockstep.simulation.faults.AimedFaults;
import io.lockstep.simulation.faults.Blows;
import io.lockstep.simulation.faults.Operator;
import io.lockstep.simulation.world.SimHost;
import io.lockstep.simulation.world.VirtualTime;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.Request.BodyCase;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.function.LongPredicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The faults around one step of a large file. Chance chooses each part:
 *
 * <ol>
 *   <li>One outage begins, before or just after the request arrives.
 *   <li>A request to the log may be late until the recovery is over.
 *   <li>Some pieces may be settled much later than the others.
 *   <li>The power may fail as soon as the next mount's fsync returns.
 * </ol>
 *
 * <p>Confined to the thread of the simulation and its fibers.
 */
final class LayoutStrike {
  private enum Outage {
    DEAD_SENDER,
    POWER_CUT,
    DEAD_DAEMON,
    CUT_OFF,
    LOCK_CLEAR,
    DEAD_MASTERS,
    ANY
  }

  private static final List<Outage> USUAL =
      Stream.of(
              Collections.nCopies(4, Outage.DEAD_SENDER),
              Collections.nCopies(2, Outage.POWER_CUT),
              List.of(Outage.values()))
          .flatMap(List::stream)
          .toList();

  /** A late request can do harm only if its lease has ended, and its session has not. */
  private static final List<Outage> END_LEASES =
      List.of(Outage.POWER_CUT, Outage.LOCK_CLEAR, Outage.DEAD_MASTERS, Outage.DEAD_MASTERS);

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
  private final boolean slowLinks;
  private @Nullable SimHost sender;
  private @Nullable BodyCase lateKind;
  private long arrivalNs;
  private LongPredicate settlesLate = _ -> false;
  private final long settlingDelayNs;
  private final Map<Long, Long> sealArrivalsNs = new HashMap<>();
  private int syncsToPowerCut;
  private long endNs;

  LayoutStrike(
      Cluster cluster,
      Random random,
      AimedFaults.Outages faults,
      Operator operator,
      boolean slowLinks) {
    this.slowLinks = slowLinks;
    this.cluster = cluster;
    this.time = cluster.time();
    this.random = random;
    this.faults = faults;
    this.operator = operator;
    this.blows = new Blows(cluster, random, faults);
    this.settlingDelayNs =
        random.nextBoolean() ? random.nextLong(IN_TIME_NS / 3, IN_TIME_NS) : betweenNs(9, 14);
  }

  boolean settlesInTime() {
    return !slowLinks && settlingDelayNs < IN_TIME_NS;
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
    boolean isLate = TO_LOG.contains(step) && random.nextInt(3) > 0;
    List<Outage> outages = isLate ? END_LEASES : USUAL;
    endNs =
        time.nowNs() + delayNs + plan(outages.get(random.nextInt(outages.size())), mount, delayNs);
    if (isLate) {
      lateKind = step;
      endNs += betweenNs(1, 15);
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
  private long plan(Outage outage, MountNode mount, long delayNs) {
    long lastsNs = betweenNs(0.1, 3);
    switch (outage) {
      case DEAD_SENDER -> faults.later(delayNs, () -> faults.killMount(mount));
      case POWER_CUT -> faults.later(delayNs, () -> cutPower(lastsNs));
      case DEAD_DAEMON ->
          faults.later(
              delayNs,
              () ->
                  blows.stop(
                      cluster.storages().get(random.nextInt(cluster.storages().size())), lastsNs));
      case CUT_OFF -> faults.later(delayNs, () -> cutOffFromMembers(mount, lastsNs));
      case LOCK_CLEAR -> faults.later(delayNs, blows::clearLeases);
      case DEAD_MASTERS -> {
        long downNs = Times.DEFAULT.leaseLifeNs() + lastsNs;
        faults.later(
            delayNs,
            () -> cluster.masters().nodes().forEach(node -> faults.killMaster(node, downNs)));
        return downNs;
      }
      case ANY -> faults.later(delayNs, () -> blows.strike(lastsNs));
    }
    return lastsNs;
  }

  private void cutOffFromMembers(MountNode mount, long lastsNs) {
    List<String> members = cluster.storages().stream().map(node -> node.host().name()).toList();
    blows.cut(List.of(mount.host().name()), members, lastsNs);
  }

  private void cutPower(long lastsNs) {
    cluster.storages().forEach(node -> blows.stop(node, lastsNs, true));
  }

  void onSynced() {
    if (--syncsToPowerCut == 0) {
      beginPowerCut();
    }
  }

  void beginPowerCut() {
    long delayNs = betweenNs(0, 0.02);
    endNs = Math.max(endNs, time.nowNs() + delayNs);
    faults.later(delayNs, () -> cutPower(betweenNs(0.1, 1)));
  }

  /** Delays only requests that their senders repeat, so that others may overtake them anyway. */
  long delayNs(SimHost from, Request request) {
    if (from == sender && request.getBodyCase() == lateKind) {
      return Math.max(0, arrivalNs - time.nowNs());
    }
    long inode = request.getSealObject().getInode();
    if (request.hasSealObject() && settlesLate.test(inode)) {
      long sealNs = sealArrivalsNs.computeIfAbsent(inode, _ -> time.nowNs() + settlingDelayNs);
      endNs = Math.max(endNs, sealNs);
      return Math.max(0, sealNs - time.nowNs());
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
