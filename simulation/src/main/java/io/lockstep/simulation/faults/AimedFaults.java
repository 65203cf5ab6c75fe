package io.lockstep.simulation.faults;

import io.lockstep.simulation.cluster.Cluster;
import io.lockstep.simulation.cluster.MasterNode;
import io.lockstep.simulation.cluster.MountNode;
import io.lockstep.simulation.cluster.StorageNode;
import io.lockstep.simulation.world.SimHost;
import io.lockstep.simulation.world.SimNetwork;
import io.lockstep.simulation.world.VirtualTime;
import io.lockstep.wire.message.Request.BodyCase;
import java.util.List;
import java.util.Random;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Waits until a process sends a chosen kind of request, and then combines faults around it, again
 * and again. Chance picks a {@link Plot} and all its times. A request is late only because its
 * connection stalls: as with TCP, all that follows on that connection waits, too. Confined to the
 * thread of the simulation.
 */
public final class AimedFaults implements SimNetwork.Stalls {
  private static final long SECOND_NS = 1_000_000_000L;

  /** The copies of one request for several members are sent within this time. */
  private static final long FAN_OUT_NS = 1_000_000;

  /** What happens when the request is sent. */
  public enum Plot {
    /** The masters are away for less than a session, so requests to them are repeated. */
    REPEATED,
    /** A request to the master is late until the members have restarted. Then its sender dies. */
    LATE_AT_MASTER,
    /** The masters are away for longer than a lease. The repeated request is late at the next. */
    LATE_AT_NEXT_MASTER,
    /** A request to the members is late until a new lockd has begun without its lease. */
    LATE_AT_MEMBERS,
    /** The request arrives. Writes and syncs then stall, until the members lose power. */
    NEVER_DURABLE,
    /** The request or its answer may be late. Any outage happens meanwhile, and one afterwards. */
    ANY
  }

  private static final List<BodyCase> CHANGES =
      List.of(BodyCase.WRITE_OBJECT, BodyCase.TRUNCATE_OBJECT);
  static final Set<BodyCase> MAY_SYNC =
      Set.of(BodyCase.WRITE_OBJECT, BodyCase.WRITE_OBJECTS, BodyCase.SYNC_OBJECTS);
  private static final List<BodyCase> OF_WORK =
      List.of(
          BodyCase.WRITE_OBJECT,
          BodyCase.TRUNCATE_OBJECT,
          BodyCase.ALLOCATE_OBJECT,
          BodyCase.SYNC_OBJECTS,
          BodyCase.CLEAR_DIRTY,
          BodyCase.REFRESH_INODES,
          BodyCase.SET_ATTRIBUTES,
          BodyCase.ACQUIRE_LEASE,
          BodyCase.RELEASE_LEASES);
  private static final List<BodyCase> OF_RECOVERY =
      List.of(
          BodyCase.LIST_MARKS,
          BodyCase.SEAL_OBJECT,
          BodyCase.SETTLE_OBJECT,
          BodyCase.PULL_OBJECT,
          BodyCase.RECLAIM_LEASES,
          BodyCase.ADOPT_CONFIG);

  /** The single faults of which plots are made. */
  public interface Outages {
    /** Runs the task after the delay, unless the faults have ended. */
    void later(long delayNs, Runnable task);

    void killMount(MountNode mount);

    void killMaster(MasterNode master, long downNs);

    void startStorage(StorageNode node);
  }

  private record Aim(Plot plot, BodyCase kind) {}

  /** Requests of these kinds that are sent before {@code closesNs}, or their answers, are late. */
  private record Hold(Set<BodyCase> kinds, long closesNs, long arrivalNs, boolean answers) {}

  private final Cluster cluster;
  private final VirtualTime time;
  private final Random random;
  private final Outages faults;
  private final Runnable onHit;
  private List<Plot> plots = List.of();
  private @Nullable Aim aim;
  private Hold hold = new Hold(Set.of(), 0, 0, false);

  private int hits;

  AimedFaults(Cluster cluster, Random random, Outages faults, Runnable onHit) {
    this.cluster = cluster;
    this.time = cluster.time();
    this.random = random;
    this.faults = faults;
    this.onHit = onHit;
  }

  int hits() {
    return hits;
  }

  void start(List<Plot> possible) {
    plots = possible;

    aimAfter(0);
  }

  /** Aims at the recovery that begins after the delay, or at the work that follows it. */
  private void aimAfter(long delayNs) {
    if (plots.contains(Plot.ANY) && random.nextInt(6) == 0) {
      faults.later(delayNs, () -> aim(new Aim(Plot.ANY, pick(OF_RECOVERY))));
    } else {
      faults.later(delayNs + betweenNs(2, 4), this::aimAtWork);
    }
  }

  private void aimAtWork() {
    Plot plot = pick(plots);
    BodyCase kind =
        switch (plot) {
          case REPEATED, LATE_AT_MASTER, LATE_AT_NEXT_MASTER -> BodyCase.REFRESH_INODES;
          case LATE_AT_MEMBERS -> pick(CHANGES);
          case NEVER_DURABLE -> BodyCase.TRUNCATE_OBJECT;
          case ANY -> pick(OF_WORK);
        };
    aim(new Aim(plot, kind));
  }

  private void aim(Aim next) {
    aim = next;
    int before = hits;
    faults.later(
        3 * SECOND_NS,
        () -> {
          if (hits == before) {
            aimAtWork();
          }
        });
  }

  @Override
  public SimNetwork.Stall onSend(SimHost from, SimHost to, BodyCase kind) {
    if (aim != null && aim.kind() == kind) {
      time.note(from.name(), "sends " + kind + ", which begins the plot " + aim.plot());
      aimAfter(plan(aim, mountOn(from)));
      aim = null;
      hits++;
      onHit.run();
    }
    if (time.nowNs() >= hold.closesNs() || !hold.kinds().contains(kind)) {
      return SimNetwork.Stall.NONE;
    }
    long stallNs = random.nextInt(10) == 0 ? betweenNs(0, 40) : hold.arrivalNs() - time.nowNs();

    String way = (hold.answers() ? "from " : "to ") + to.name();
    time.note(from.name(), "its connection " + way + " stalls for " + stallNs / 1_000_000 + " ms");
    return hold.answers() ? new SimNetwork.Stall(0, stallNs) : new SimNetwork.Stall(stallNs, 0);
  }

  /** Any mount, if the host has none. */
  private MountNode mountOn(SimHost host) {
    return cluster.mounts().stream()
        .filter(each -> each.host() == host)
        .findFirst()
        .orElseGet(() -> pick(cluster.mounts()));
  }

  /** Each plan schedules faults, and returns the delay after which they are over. */
  private long plan(Aim hit, MountNode mount) {
    return switch (hit.plot()) {
      case REPEATED -> planMastersDown(0, betweenNs(0.5, 3));
      case LATE_AT_MASTER -> {
        long backNs = planMembersDown(betweenNs(0, 1), random.nextBoolean());
        yield planMachineLoss(mount, planStall(hit.kind(), backNs, false));
      }
      case LATE_AT_MEMBERS ->
          planStall(hit.kind(), planMastersDown(soonNs(), betweenNs(10, 13)), false);
      case LATE_AT_NEXT_MASTER -> {
        long endNs = planMastersDown(0, betweenNs(10, 13)) + betweenNs(0.5, 3);
        hold = new Hold(Set.of(hit.kind()), time.nowNs() + endNs, time.nowNs() + endNs, false);
        // Its next report would mend the size.
        faults.later(endNs + FAN_OUT_NS, () -> faults.killMount(mount));
        yield endNs;
      }
      case NEVER_DURABLE -> {
        long delayNs = betweenNs(0, 1);
        hold = new Hold(MAY_SYNC, time.nowNs() + delayNs, time.nowNs() + delayNs, false);
        yield planMembersDown(delayNs, true);
      }
      case ANY -> {
        long endNs = planOutage(mount, soonNs());
        if (random.nextInt(3) > 0) {
          endNs = planStall(hit.kind(), endNs, random.nextInt(3) == 0);
        }
        yield random.nextBoolean() ? endNs : planOutage(mount, endNs + soonNs());
      }
    };
  }

  /**
   * Stalls the request that is being sent until a recovery that begins at {@code backNs} is over.
   */
  private long planStall(BodyCase kind, long backNs, boolean answers) {
    long stallNs = backNs + betweenNs(0.5, 4);
    hold = new Hold(Set.of(kind), time.nowNs() + FAN_OUT_NS, time.nowNs() + stallNs, answers);
    return stallNs;
  }

  private long planOutage(MountNode mount, long delayNs) {
    return switch (random.nextInt(10)) {
      case 0, 1, 2 -> planMembersDown(delayNs, true);
      case 3 -> planMembersDown(delayNs, false);
      case 4 -> planMastersDown(delayNs, betweenNs(0.1, 4));
      case 5, 6 -> planMastersDown(delayNs, betweenNs(10, 15));
      case 7 -> planMachineLoss(mount, delayNs);
      case 8 -> Math.max(planMembersDown(delayNs, true), planMastersDown(delayNs, betweenNs(0, 4)));
      default -> {
        faults.later(delayNs, () -> faults.killMount(mount));
        yield delayNs;
      }
    };
  }

  /** A mount dies, and the masters die before they have ended its session. */
  private long planMachineLoss(MountNode mount, long delayNs) {
    faults.later(delayNs, () -> faults.killMount(mount));
    return planMastersDown(delayNs + soonNs(), betweenNs(0.1, 2));
  }

  private long planMembersDown(long delayNs, boolean power) {
    long backNs = delayNs + betweenNs(0.1, 1.5);
    faults.later(
        delayNs,
        () -> {
          time.note("world", "all storage daemons " + (power ? "lose power" : "are killed"));
          cluster.storages().forEach(node -> node.kill(power));
        });
    double spreadSeconds = pick(List.of(0.0001, 0.0001, 0.5));
    for (StorageNode node : cluster.storages()) {
      faults.later(backNs + betweenNs(0, spreadSeconds), () -> faults.startStorage(node));
    }
    return backNs;
  }

  private long planMastersDown(long delayNs, long downNs) {
    for (MasterNode master : cluster.masters().nodes()) {
      faults.later(delayNs, () -> faults.killMaster(master, downNs));
    }
    return delayNs + downNs;
  }

  /** While a request is under way, just after it, or a few calls of a program later. */
  private long soonNs() {
    return betweenNs(0, pick(List.of(0.002, 0.05, 2.0)));
  }

  private long betweenNs(double fromSeconds, double toSeconds) {
    return (long) (random.nextDouble(fromSeconds, toSeconds) * SECOND_NS);
  }

  private <T> T pick(List<T> all) {
    return all.get(random.nextInt(all.size()));
  }
}
