package io.lockstep.simulation.faults;

import io.lockstep.simulation.cluster.Cluster;
import io.lockstep.simulation.cluster.StorageNode;
import io.lockstep.simulation.work.ApplicationPool;
import io.lockstep.simulation.world.SimHost;
import io.lockstep.simulation.world.SimNetwork;
import io.lockstep.simulation.world.SimNetwork.Stall;
import io.lockstep.simulation.world.VirtualTime;
import io.lockstep.wire.message.Request.BodyCase;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.TimeUnit;
import java.util.stream.LongStream;

/**
 * Strikes a healthy, busy cluster with a few faults, whose kinds, victims and times are all random:
 *
 * <pre>
 * work begins -> up to four blows, one soon after another -> the work stops
 *   -> most blows end together, so that their recoveries race -> aftershocks
 * </pre>
 *
 * <p>The work stops early because more of it would hide the damage. Aftershocks and delays hit the
 * first requests of each kind, which are mostly steps of the recovery. In a race, such a step waits
 * while programs change its files. Half of the storms are an {@link Ambush} instead.
 *
 * <p>Confined to the thread of the simulation.
 */
final class Storm implements SimNetwork.Stalls {
  /** Beyond the longest patience of a master. */
  private static final long OUTAGE_NS_MAX = TimeUnit.MINUTES.toNanos(11);

  private static final int BLOWS_MAX = 4;
  private static final int AFTERSHOCKS_MAX = 2;
  private static final long RECOVERY_NS = 3_000_000_000L;

  private final VirtualTime time;
  private final Random random;
  private final AimedFaults.Outages faults;
  private final ApplicationPool pool;
  private final Blows blows;
  private final Ambush ambush;
  private final Map<BodyCase, Integer> sent = new EnumMap<>(BodyCase.class);
  private long overNs;
  private double lagSecondsMax;
  private int aftershocks;
  private int races;
  private boolean isDrill;
  private int struck;

  Storm(Cluster cluster, Random random, AimedFaults.Outages faults, ApplicationPool pool) {
    this.blows = new Blows(cluster, random, faults);
    this.ambush = new Ambush(cluster, random, faults, pool, blows);
    this.time = cluster.time();
    this.random = random;
    this.faults = faults;
    this.pool = pool;
  }

  int blows() {
    return struck;
  }

  boolean isRaging() {
    return time.nowNs() < Math.max(overNs, struck == 0 ? 0 : blows.endNs() + RECOVERY_NS);
  }

  /** Whether the storm itself will start this daemon again. */
  boolean keepsDown(StorageNode node) {
    return blows.keepsDown(node);
  }

  void start() {
    isDrill = pool.progress().isDone();
    if (!isDrill && random.nextBoolean()) {
      planAmbush();
    } else {
      planBlows();
    }
  }

  private void planAmbush() {
    long startNs = soonNs();
    struck++;
    faults.later(startNs, ambush::start);
    faults.later(startNs + RECOVERY_NS / 3 + soonNs(), pool.progress()::stop);
    overNs = time.nowNs() + startNs + 2 * RECOVERY_NS;
  }

  private void planBlows() {
    long[] startsNs = new long[1 + random.nextInt(BLOWS_MAX)];
    long lastNs = 0;

    if (isDrill) {
      // The target is a drill, which takes only a moment unless its requests are slow.
      disturbRequests();
    } else {
      lastNs = uptoNs(2.5);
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
    if (!isDrill) {
      LongStream.concat(LongStream.of(startsNs), LongStream.of(endNs)).forEach(this::maybeRush);
    }
    faults.later(lastNs + soonNs(), pool.progress()::stop);
    faults.later(endNs, this::disturbRequests);
    overNs = time.nowNs() + endNs + RECOVERY_NS;
  }

  /** Many programs begin around this time, so that a fault finds files in every state. */
  private void maybeRush(long aroundNs) {
    if (random.nextBoolean()) {
      long spreadNs = pick(List.of(RECOVERY_NS / 300, RECOVERY_NS / 20, RECOVERY_NS / 2));
      faults.later(
          Math.max(0, aroundNs - random.nextLong(spreadNs)),
          () -> pool.reaction().rush(spreadNs, RECOVERY_NS));
    }
  }

  private void disturbRequests() {
    sent.clear();
    aftershocks = random.nextInt(AFTERSHOCKS_MAX + 1);
    races = isDrill ? 0 : random.nextInt(AFTERSHOCKS_MAX + 1);
    lagSecondsMax = pick(List.of(0.0, 0.02, 0.3, 1.5));
  }

  @Override
  public Stall onSend(SimHost from, SimHost to, BodyCase kind) {
    blows.onSend(kind);
    Stall ambushed = ambush.onSend(from, to, kind);
    if (!ambushed.equals(Stall.NONE)) {
      return ambushed;
    }
    int count = sent.merge(kind, 1, Integer::sum);
    if (count == 1 && aftershocks > 0 && random.nextInt(12) == 0) {
      aftershocks--;
      faults.later(uptoNs(0.003), () -> strike(outageNs()));
    }
    if (count == 1 && races > 0 && isRaced(from, to)) {
      races--;
      return hold(from, to, kind, race(from, to));
    }
    if (lagSecondsMax == 0 || random.nextInt(count + 5) > 1) {
      return Stall.NONE;
    }
    return hold(from, to, kind, uptoNs(lagSecondsMax));
  }

  /** Daemons ask each other only to repair, but much of what a master tells them is routine. */
  private boolean isRaced(SimHost from, SimHost to) {
    return to.name().startsWith("storage")
        && !from.name().startsWith("mount")
        && random.nextInt(from.name().startsWith("storage") ? 3 : 8) == 0;
  }

  /**
   * Programs work, and one or two blows strike. Returns how long that takes: less than a timeout.
   */
  private long race(SimHost from, SimHost to) {
    long lastsNs = RECOVERY_NS / 10 + random.nextLong(RECOVERY_NS);
    faults.later(lastsNs / 4, () -> pool.reaction().rush(lastsNs / 4, RECOVERY_NS));
    for (long delayNs :
        pick(List.of(List.of(0L), List.of(lastsNs / 2), List.of(0L, lastsNs / 2)))) {
      faults.later(delayNs, () -> blows.strikeBeside(from, to, lastsNs));
      struck++;
    }
    overNs = Math.max(overNs, time.nowNs() + lastsNs + RECOVERY_NS);
    return lastsNs;
  }

  private Stall hold(SimHost from, SimHost to, BodyCase kind, long lagNs) {
    time.note(
        from.name(), "its " + kind + " to " + to.name() + " takes " + lagNs / 1_000_000 + " ms");
    return random.nextBoolean() ? new Stall(lagNs, 0) : new Stall(0, lagNs);
  }

  private void strike(long lastsNs) {
    struck++;
    blows.strike(lastsNs);

    if (random.nextBoolean()) {
      pool.reaction().onAimedFault();
    }
  }

  /**
   * Less than a heartbeat or a call's timeout, about a session, or seldom more than any deadline.
   */
  private long outageNs() {
    if (random.nextInt(25) == 0) {
      return random.nextInt(8) == 0 ? OUTAGE_NS_MAX : TimeUnit.SECONDS.toNanos(20) + uptoNs(60);
    }
    return switch (random.nextInt(5)) {
      case 0 -> uptoNs(0.5);
      case 1, 2 -> uptoNs(4);
      default -> TimeUnit.SECONDS.toNanos(8) + uptoNs(4);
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
