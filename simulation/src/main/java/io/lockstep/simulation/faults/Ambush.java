package io.lockstep.simulation.faults;

import io.lockstep.simulation.cluster.Cluster;
import io.lockstep.simulation.cluster.MountNode;
import io.lockstep.simulation.cluster.StorageNode;
import io.lockstep.simulation.work.ApplicationPool;
import io.lockstep.simulation.world.SimHost;
import io.lockstep.simulation.world.SimNetwork;
import io.lockstep.simulation.world.SimNetwork.Stall;
import io.lockstep.wire.message.Request.BodyCase;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Random;
import java.util.function.BiFunction;

/**
 * Combines {@link Blows} in an order that a random {@link Storm} seldom finds: the first ones begin
 * a recovery or wait for a request, and the next ones hit it. Chance picks the plan, its victims
 * and its times. Confined to the thread of the simulation.
 */
final class Ambush implements SimNetwork.Stalls {
  private enum Plan {
    /** All members restart while a file with unsynced changes passes to another mount. */
    RESTART_AT_HANDOVER,
    /** A truncation arrives, but no later write or sync does, until all members lose power. */
    TRUNCATION_UNDONE,
    /** The masters restart while changes are on their way to the members. */
    CHANGES_OUTLAST_TERM,
    /** Members and masters are out of reach for longer than a lease lasts. */
    CHANGES_OUTLAST_LEASE,
    /** Mounts hear of no recall or cleared lease, often until lockd ends their sessions. */
    RECALLS_IN_VAIN,
    /** Writes reach only the source of a heal that has listed the marks already. */
    WRITES_OVERTAKE_HEAL,
    /** The source of a heal restarts, and the healing member hears of it late. */
    SOURCE_RESTARTS,
    /** A member returns with dirty copies, which the others cannot read. */
    SOURCES_UNREADABLE,
    /** Unequal copies are settled while a heal waits for one of them. */
    SETTLING_OVERTAKES_HEAL
  }

  private final Cluster cluster;
  private final Random random;
  private final AimedFaults.Outages faults;
  private final ApplicationPool pool;
  private final Blows blows;

  /** The storage daemons in a random order. The first one is the one that heals. */
  private final List<StorageNode> victims;

  private SimNetwork.Stalls trigger = SimNetwork.Stalls.NONE;

  Ambush(
      Cluster cluster,
      Random random,
      AimedFaults.Outages faults,
      ApplicationPool pool,
      Blows blows) {
    this.cluster = cluster;
    this.random = random;
    this.faults = faults;
    this.pool = pool;
    this.blows = blows;
    this.victims = new ArrayList<>(cluster.storages());
  }

  @Override
  public Stall onSend(SimHost from, SimHost to, BodyCase kind) {
    return trigger.onSend(from, to, kind);
  }

  void start() {
    Collections.shuffle(victims, random);
    List<Plan> plans =
        new ArrayList<>(
            List.of(
                Plan.RESTART_AT_HANDOVER,
                Plan.TRUNCATION_UNDONE,
                Plan.CHANGES_OUTLAST_TERM,
                Plan.CHANGES_OUTLAST_LEASE,
                Plan.RECALLS_IN_VAIN));
    if (victims.size() > 1) {
      Collections.addAll(plans, Plan.SOURCE_RESTARTS, Plan.SOURCES_UNREADABLE);
    }
    if (victims.size() > 2) {
      // Twice, because these often miss the objects that the heal is busy with.
      plans.addAll(Collections.nCopies(2, Plan.SETTLING_OVERTAKES_HEAL));
      plans.addAll(Collections.nCopies(2, Plan.WRITES_OVERTAKE_HEAL));
    }
    Plan plan = plans.get(random.nextInt(plans.size()));
    cluster.time().note("world", "an ambush begins: " + plan);
    rush();
    switch (plan) {
      case RESTART_AT_HANDOVER -> faults.later(betweenNs(0.05, 0.5), this::restartAtHandover);
      case TRUNCATION_UNDONE -> undoTruncation();
      case CHANGES_OUTLAST_TERM -> outlastTerm();
      case CHANGES_OUTLAST_LEASE -> faults.later(betweenNs(0.05, 0.5), this::outlastLease);
      case RECALLS_IN_VAIN -> deafenMounts();
      case WRITES_OVERTAKE_HEAL -> writeDuringHeal();
      case SOURCE_RESTARTS -> restartSource();
      case SOURCES_UNREADABLE -> faults.later(betweenNs(0.1, 0.8), this::breakSources);
      case SETTLING_OVERTAKES_HEAL -> settleDuringHeal();
    }
  }

  private void restartAtHandover() {
    rush();
    at(
        BodyCase.WRITE_OBJECT,
        (_, _) -> {
          // Most programs now close their files without a sync, and other mounts go on.
          pool.reaction().onAimedFault();
          at(BodyCase.RELEASE_LEASES, (_, _) -> restartMembers());
          return Stall.NONE;
        });
  }

  private Stall restartMembers() {
    long downNs = betweenNs(0.05, 1);
    faults.later(0, () -> victims.forEach(node -> blows.stop(node, downNs)));
    return Stall.NONE;
  }

  private void undoTruncation() {
    rush();
    at(
        BodyCase.TRUNCATE_OBJECT,
        (_, _) -> {
          pool.reaction().onAimedFault();
          long heldNs = betweenNs(0.1, 1);
          trigger =
              (_, _, kind) ->
                  AimedFaults.MAY_SYNC.contains(kind) ? new Stall(heldNs, 0) : Stall.NONE;
          faults.later(heldNs, this::cutPower);
          return Stall.NONE;
        });
  }

  private void cutPower() {
    trigger = SimNetwork.Stalls.NONE;
    long downNs = betweenNs(0.05, 1);
    victims.forEach(node -> blows.stop(node, downNs, /* power= */ true));
  }

  private void outlastTerm() {
    at(
        random.nextInt(3) == 0 ? BodyCase.TRUNCATE_OBJECT : BodyCase.WRITE_OBJECT,
        (_, _) -> {
          long downNs = betweenNs(0.05, 0.5);
          faults.later(
              0, () -> cluster.masters().nodes().forEach(node -> faults.killMaster(node, downNs)));
          return new Stall(betweenNs(2, 6), 0);
        });
  }

  private void deafenMounts() {
    blows.swallowPushes(betweenNs(50, 90));
    faults.later(betweenNs(0.1, 1), blows::clearLeases);
  }

  private void outlastLease() {
    long lastsNs = betweenNs(10, 13);
    blows.cut(blows.mountNames(), blows.masterNames(), lastsNs);
    victims.forEach(node -> blows.stop(node, lastsNs));
  }

  private void writeDuringHeal() {
    // Long enough that the work ends, and its dirty marks are cleared.
    blows.stop(victims.getFirst(), betweenNs(6, 9));
    at(
        BodyCase.STAT_OBJECT,
        (_, to) -> {
          List<String> others =
              victims.stream()
                  .map(node -> node.host().name())
                  .filter(name -> !name.equals(to.name()))
                  .toList();
          faults.later(
              0,
              () -> {
                blows.cut(blows.mountNames(), others, betweenNs(2, 4));
                rush();
              });
          return new Stall(betweenNs(0.2, 1), 0);
        });
  }

  private void restartSource() {
    if (random.nextBoolean()) {
      blows.failSyncs(victims.getFirst(), betweenNs(3, 12));
    } else {
      faults.later(betweenNs(0, 0.5), () -> blows.stop(victims.getFirst(), betweenNs(0, 0.3)));
    }
    at(
        random.nextBoolean() ? BodyCase.STAT_OBJECT : BodyCase.HASH_OBJECT,
        (from, to) -> {
          faults.later(
              0,
              () -> {
                blows.cut(blows.masterNames(), List.of(from.name(), to.name()), betweenNs(0.5, 3));
                victims.stream()
                    .filter(node -> node.host() == to)
                    .forEach(node -> blows.stop(node, 0));
              });
          return Stall.NONE;
        });
  }

  /** Without mounts, no further write or sync makes the returning member miss anything. */
  private void breakSources() {
    blows.killMounts();
    blows.stop(victims.getFirst(), betweenNs(0, 0.5));
    blows.breakFiles(victims.subList(1, victims.size()), betweenNs(2, 6));
  }

  private void settleDuringHeal() {
    long downNs = betweenNs(0.8, 2);
    SimHost behind = victims.get(1).host();
    blows.stop(victims.get(0), downNs);
    cluster.mounts().forEach(mount -> cluster.network().cut(mount.host().name(), behind.name()));
    faults.later(
        downNs,
        () -> {
          for (MountNode mount : cluster.mounts()) {
            if (mount.isMounted()) {
              cluster.network().loseRequestsOf(mount.host());
              faults.killMount(mount);
            }
            cluster.network().mend(mount.host().name(), behind.name());
          }
          settleAtStatOf(behind);
        });
  }

  private void settleAtStatOf(SimHost behind) {
    trigger =
        (_, to, kind) -> {
          if (kind != BodyCase.STAT_OBJECT || to != behind) {
            return Stall.NONE;
          }
          trigger = SimNetwork.Stalls.NONE;
          faults.later(betweenNs(0, 0.1), blows::clearLeases);
          return new Stall(0, betweenNs(1, 3.5));
        };
  }

  /** Strikes once, when the next request of this kind is sent. */
  private void at(BodyCase awaited, BiFunction<SimHost, SimHost, Stall> strike) {
    trigger =
        (from, to, kind) -> {
          if (kind != awaited) {
            return Stall.NONE;
          }
          trigger = SimNetwork.Stalls.NONE;
          return strike.apply(from, to);
        };
  }

  private void rush() {
    pool.reaction().rush(betweenNs(0.001, 0.1), betweenNs(1, 3));
  }

  private long betweenNs(double fromSeconds, double toSeconds) {
    return (long) (random.nextDouble(fromSeconds, toSeconds) * 1e9);
  }
}
