package io.lockstep.simulation.faults;

import io.lockstep.simulation.world.SimHost;
import io.lockstep.simulation.world.SimNetwork;
import io.lockstep.simulation.world.SimNetwork.Stall;
import io.lockstep.wire.message.Request.BodyCase;
import java.util.HashMap;
import java.util.Map;
import java.util.Random;

/**
 * Gives the way between each two hosts a latency of its own, which changes now and then. On a fast
 * network, a fault would seldom find a write on only some members, or a repair half done. Confined
 * to the thread of the simulation.
 */
final class SlowLinks implements SimNetwork.Stalls {
  private static final long[] LAG_NS_MAX = {30_000_000, 200_000_000, 600_000_000};
  private static final long LASTS_NS_MAX = 6_000_000_000L;

  private record Link(SimHost from, SimHost to) {}

  private record Lag(long takesNs, long endNs) {}

  private final Random random;
  private final long lagNsMax;
  private final Map<Link, Lag> lags = new HashMap<>();

  SlowLinks(Random random) {
    this.random = random;
    this.lagNsMax = LAG_NS_MAX[random.nextInt(LAG_NS_MAX.length)];
  }

  @Override
  public Stall onSend(SimHost from, SimHost to, BodyCase kind) {
    long thereNs = takesNs(new Link(from, to));
    return new Stall(thereNs, thereNs + takesNs(new Link(to, from)));
  }

  private long takesNs(Link link) {
    long nowNs = link.from().time().nowNs();
    return lags.compute(link, (_, lag) -> lag != null && nowNs < lag.endNs() ? lag : anyLag(nowNs))
        .takesNs();
  }

  /** Most links are fast, so that one process can overtake another. */
  private Lag anyLag(long nowNs) {
    long takesNs = (long) (lagNsMax * StrictMath.pow(random.nextDouble(), 3));
    return new Lag(takesNs, nowNs + random.nextLong(LASTS_NS_MAX));
  }
}
