package io.lockstep.simulation.faults;

import io.lockstep.simulation.world.SimHost;
import io.lockstep.simulation.world.SimNetwork;
import io.lockstep.simulation.world.SimNetwork.Stall;
import io.lockstep.simulation.world.VirtualTime;
import io.lockstep.wire.message.Request.BodyCase;
import java.util.EnumMap;
import java.util.Map;
import java.util.Random;
import java.util.function.Consumer;

/**
 * Sets traps on some kinds of requests, without knowing what they mean. A trap holds a request or
 * its answer, or kills a process at one end of it. The more often a kind has been sent, the less
 * likely its trap springs. So the rare steps of a recovery get about as many faults as writes do.
 *
 * <p>Confined to the thread of the simulation.
 */
final class Traps implements SimNetwork.Stalls {
  /** Less than a retry, than a call's timeout, than a lease, and more than any deadline. */
  private static final double[] HOLD_SECONDS_MAX = {0.1, 1, 1, 4, 12, 40};

  /** While the request is under way, while it is executed, or soon after. */
  private static final double[] KILL_SECONDS_MAX = {0.0005, 0.003, 0.05};

  private enum Trap {
    HOLD_REQUEST,
    HOLD_ANSWER,
    KILL_SENDER,
    KILL_RECEIVER
  }

  private final VirtualTime time;
  private final Random random;
  private final AimedFaults.Outages faults;
  private final Consumer<SimHost> kill;
  private final Map<BodyCase, Trap> traps = new EnumMap<>(BodyCase.class);
  private final Map<BodyCase, Integer> sent = new EnumMap<>(BodyCase.class);
  private int sprung;

  Traps(VirtualTime time, Random random, AimedFaults.Outages faults, Consumer<SimHost> kill) {
    this.time = time;
    this.random = random;
    this.faults = faults;
    this.kill = kill;
  }

  int sprung() {
    return sprung;
  }

  @Override
  public Stall onSend(SimHost from, SimHost to, BodyCase kind) {
    int count = sent.merge(kind, 1, Integer::sum);
    if (count == 1 && random.nextInt(5) == 0) {
      traps.put(kind, Trap.values()[random.nextInt(Trap.values().length)]);
    }
    Trap trap = traps.get(kind);
    if (trap == null || random.nextInt(count + 2) > 0) {
      return Stall.NONE;
    }
    sprung++;
    boolean holds = trap == Trap.HOLD_REQUEST || trap == Trap.HOLD_ANSWER;
    long delayNs = uptoNs(holds ? HOLD_SECONDS_MAX : KILL_SECONDS_MAX);
    time.note(
        from.name(),
        "sends " + kind + " to " + to.name() + ": " + trap + ", " + delayNs / 1_000_000 + " ms");
    if (holds) {
      return trap == Trap.HOLD_REQUEST ? new Stall(delayNs, 0) : new Stall(0, delayNs);
    }
    faults.later(delayNs, () -> kill.accept(trap == Trap.KILL_SENDER ? from : to));
    return Stall.NONE;
  }

  private long uptoNs(double[] secondsMax) {
    return (long) (random.nextDouble(secondsMax[random.nextInt(secondsMax.length)]) * 1e9);
  }
}
