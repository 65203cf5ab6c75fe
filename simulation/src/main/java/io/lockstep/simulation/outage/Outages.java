package io.lockstep.simulation.outage;

import io.lockstep.simulation.cluster.Cluster;
import io.lockstep.simulation.cluster.MountNode;
import io.lockstep.simulation.world.SimHost;
import io.lockstep.simulation.world.SimNetwork;
import io.lockstep.simulation.world.VirtualTime;
import io.lockstep.wire.message.Request.BodyCase;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.List;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;

/**
 * The faults of one round: an outage, and up to three more, each at some step of the return from
 * the one before. A step is the first request of a kind that the chosen mount sends. Confined to
 * the simulation.
 */
final class Outages {
  private static final int STEPS_MAX = 10;
  private static final long RETURN_NS = TimeUnit.SECONDS.toNanos(4);

  /** The life of a session, an election, and the search for the new leader. */
  private static final long WAIT_NS = TimeUnit.SECONDS.toNanos(16);

  /** A mount that renews its session may keep a recalled lease for 40 s (I10). */
  private static final long RECALL_WAIT_NS = TimeUnit.SECONDS.toNanos(45);

  private final VirtualTime time;
  private final Random random;
  private final MountNode victim;
  private final Switchboard board;
  private final List<Outage> begun = new ArrayList<>();
  private final List<Outage> active = new ArrayList<>();
  private final Set<BodyCase> steps = EnumSet.noneOf(BodyCase.class);
  private CompletableFuture<Void> nextChange = new CompletableFuture<>();
  private long changedNs;
  private int left;

  /** The number of the step at which the next outage begins; 0 = none. */
  private int aim;

  Outages(Cluster cluster, Random random, MountNode victim) {
    this.time = cluster.time();
    this.random = random;
    this.victim = victim;
    this.board = new Switchboard(cluster, random);
    this.left = random.nextBoolean() ? 1 : random.nextInt(2, 5);
  }

  /** Begins soon, at any time or at a step of the work. */
  void start() {
    board.later(
        random.nextLong(500_000_000),
        random.nextBoolean() ? this::strike : () -> takeAim(100_000_000));
  }

  private void takeAim(long withinNs) {
    steps.clear();
    aim = 1 + random.nextInt(STEPS_MAX);
    int before = left;
    board.later(
        withinNs,
        () -> {
          if (aim != 0 && left == before) {
            strike();
          }
        });
  }

  SimNetwork.Stall onSend(SimHost from, SimHost to, BodyCase kind) {
    if (from == victim.host() && steps.add(kind) && steps.size() == aim) {
      aim = 0;
      time.note("world", "the next outage meets " + kind + " to " + to.name());
      if (random.nextBoolean()) {
        strike();
      } else {
        board.later(random.nextInt(400_000), this::strike);
      }
    }
    return SimNetwork.Stall.NONE;
  }

  private void strike() {
    aim = 0;
    left--;
    Outage outage = Outage.any(random, victim);
    begin(outage);
    if (left > 0) {
      board.later(outage.lastsNs(), () -> takeAim(RETURN_NS));
    }
  }

  /** The mount loses its session before it can tell the master what it has just written. */
  void silence(MountNode mount) {
    begin(new Outage(Outage.Kind.MOUNT_CUT_OFF, mount, TimeUnit.SECONDS.toNanos(13)));
  }

  private void begin(Outage outage) {
    begun.add(outage);
    active.add(outage);
    board.apply(outage);
    onChange("begins: " + outage);
    board.later(
        outage.lastsNs(),
        () -> {
          active.remove(outage);
          onChange("is over: " + outage);
        });
  }

  private void onChange(String what) {
    time.note("world", what);
    changedNs = time.nowNs();
    nextChange.complete(null);
    nextChange = new CompletableFuture<>();
  }

  /** Is completed when the next outage begins or ends. */
  CompletableFuture<Void> nextChange() {
    return nextChange;
  }

  int count() {
    return begun.size();
  }

  boolean areOver() {
    return left == 0 && active.isEmpty();
  }

  boolean isSilent(MountNode mount) {
    return active.stream().anyMatch(outage -> outage.silences(mount));
  }

  boolean wasSilent(MountNode mount) {
    return begun.stream().anyMatch(outage -> outage.silences(mount));
  }

  /** Whether a call of this mount should have returned by now. */
  boolean isOverdue(MountNode mount, long startNs) {
    boolean recalls =
        active.stream().anyMatch(outage -> outage.kind() == Outage.Kind.MOUNT_WITHOUT_MEMBERS);
    return active.stream().noneMatch(outage -> outage.holdsUp(mount))
        && time.nowNs() - Math.max(startNs, changedNs) > (recalls ? RECALL_WAIT_NS : WAIT_NS);
  }
}
