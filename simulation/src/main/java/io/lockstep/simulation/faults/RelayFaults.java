package io.lockstep.simulation.faults;

import io.lockstep.simulation.cluster.Cluster;
import io.lockstep.simulation.cluster.StorageNode;
import io.lockstep.simulation.run.Part;
import io.lockstep.simulation.run.Run;
import io.lockstep.simulation.world.SimHost;
import io.lockstep.wire.Payload;
import io.lockstep.wire.PeerIdentity;
import io.lockstep.wire.RequestHandler;
import io.lockstep.wire.Responder;
import io.lockstep.wire.StagedWrite;
import io.lockstep.wire.identity.Role;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.StageBytes;
import java.util.Random;

/**
 * Disturbs the members while they relay bytes (P44). Only a death may cost more than time, so only
 * seeds that kill daemons anyway have that. Confined to the thread of the simulation.
 */
public final class RelayFaults implements Part {
  /** Less than the mount's buffer waits, than its credit, than bytes are kept, and more. */
  private static final double[] HOLD_SECONDS_MAX = {0.05, 0.5, 1.9, 4, 15};

  /**
   * The first member waits no longer for the next one, and for nothing else. A hang-up relies on
   * that: it holds up the mount's connection until the earlier requests are answered.
   */
  private static final double FIRST_HOLD_SECONDS_MAX = 3;

  private enum Mishap {
    /** The bytes arrive late, perhaps after their transaction. */
    STALLS,
    /** The answer is late, perhaps until the bytes have expired. */
    ANSWERS_LATE,
    /** Other mounts have taken all places. */
    FILLS_UP,
    /** The member confirms bytes that it neither keeps nor passes on. */
    FORGETS,
    /** A bit flips in the member's memory. */
    DAMAGES,
    DIES
  }

  private final Cluster cluster;
  private final FaultRounds rounds;
  private final Random random;
  private final int oneIn;
  private boolean sparesRound;
  private boolean disturbing;
  private long strangers;
  private int count;

  /**
   * @param sparesFirstRound whether the workload needs a round in which no call has a reason to
   *     wait
   */
  public RelayFaults(Run run, FaultRounds rounds, boolean sparesFirstRound) {
    this.sparesRound = sparesFirstRound;
    this.cluster = run.cluster();
    this.rounds = rounds;
    this.random = run.chance().stream("relay faults");
    this.oneIn = run.chance().between("odds of relay faults", 2, 12);
    run.variants().withHandlers(this::disturbing);
  }

  private RequestHandler disturbing(String name, RequestHandler handler) {
    SimHost host =
        cluster.storages().stream()
            .map(StorageNode::host)
            .filter(each -> each.name().equals(name))
            .findFirst()
            .orElse(null);
    if (host == null) {
      return handler;
    }
    return (request, payload, responder) -> {
      if (disturbing && request.hasStageBytes() && random.nextInt(oneIn) == 0) {
        strike(host, handler, request, payload, responder);
      } else {
        handler.onRequest(request, payload, responder);
      }
    };
  }

  private void strike(
      SimHost host, RequestHandler handler, Request request, Payload payload, Responder responder) {
    // A failed relay pauses for a minute, so short stalls must be the most common mishap.
    Mishap mishap =
        random.nextBoolean()
            ? Mishap.STALLS
            : Mishap.values()[random.nextInt(Mishap.values().length)];
    cluster.time().note(host.name(), "as a relay, " + mishap);
    count++;
    switch (mishap) {
      case STALLS -> later(host, responder, () -> handler.onRequest(request, payload, responder));
      case ANSWERS_LATE -> handler.onRequest(request, payload, late(host, responder));
      case FILLS_UP -> {
        fill(handler, request.getStageBytes().getSet());
        handler.onRequest(request, payload, responder);
      }
      case FORGETS -> responder.ok();
      case DAMAGES -> handler.onRequest(request, flipped(payload), responder);
      case DIES -> {
        handler.onRequest(request, payload, responder);
        maybeKill(host);
      }
    }
  }

  private void later(SimHost host, Responder responder, Runnable task) {
    double seconds = random.nextDouble(HOLD_SECONDS_MAX[random.nextInt(HOLD_SECONDS_MAX.length)]);
    if (responder.peer().role() == Role.CLIENT) {
      seconds = Math.min(seconds, FIRST_HOLD_SECONDS_MAX);
    }
    host.after((long) (seconds * 1e9), "a late relay", task);
  }

  private void fill(RequestHandler handler, long set) {
    for (int i = 0; i < 2 * StagedWrite.OF_MOUNT_MAX; i++) {
      StageBytes.Builder bytes = StageBytes.newBuilder().setSet(set);
      handler.onRequest(
          Request.newBuilder().setStageBytes(bytes).build(),
          Payload.of(new byte[1]),
          new Stranger(PeerIdentity.client("stranger", ++strangers, 1, _ -> false)));
    }
  }

  private Payload flipped(Payload payload) {
    byte[] bytes = payload.toByteArray();
    bytes[random.nextInt(bytes.length)] ^= (byte) (1 << random.nextInt(8));
    return Payload.of(bytes);
  }

  private void maybeKill(SimHost host) {
    if (rounds.kinds().contains(Fault.TRAPS) || rounds.kinds().contains(Fault.STORAGE_POWER)) {
      Faults faults = rounds.current();
      faults.later(random.nextLong(1_000_000), () -> faults.kill(host));
    }
  }

  private record Stranger(PeerIdentity peer) implements Responder {
    @Override
    public void reply(Reply reply, Payload payload) {
      payload.release();
    }
  }

  private Responder late(SimHost host, Responder responder) {
    return responder.through(
        (reply, payload) -> later(host, responder, () -> responder.reply(reply, payload)));
  }

  @Override
  public void disturb() {
    disturbing = !sparesRound;
    sparesRound = false;
  }

  @Override
  public void calm() {
    disturbing = false;
  }

  @Override
  public int faultCount() {
    return count;
  }
}
