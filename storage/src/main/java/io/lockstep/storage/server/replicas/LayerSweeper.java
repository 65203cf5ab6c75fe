package io.lockstep.storage.server.replicas;

import io.lockstep.core.IoReason;
import io.lockstep.storage.rows.Family;
import io.lockstep.storage.rows.Sweep;
import io.lockstep.storage.server.disk.DaemonContext;
import io.lockstep.storage.server.disk.Replica;
import io.lockstep.storage.store.LayerSweep;
import java.io.IOException;
import java.util.ArrayDeque;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs a {@link Sweep} for each family that may have blocks to free. Sweeps take turns step by step
 * on an I/O thread, so a large file delays no other, and no disk agent waits. Confined to the
 * control agent.
 */
public final class LayerSweeper {
  private static final Logger LOG = LoggerFactory.getLogger(LayerSweeper.class);

  /** A file that is being written releases blocks with each sync. One sweep frees many of them. */
  private static final long GATHER_NS = TimeUnit.SECONDS.toNanos(2);

  /** After a step, the disk is left to others for this many times as long. */
  private static final int PAUSE_FACTOR = 4;

  private static final long PAUSE_NS_MIN = TimeUnit.MILLISECONDS.toNanos(5);
  private static final long RETRY_NS = TimeUnit.MINUTES.toNanos(10);

  private record Turn(Sweep sweep, boolean compacts) {}

  private final DaemonContext context;

  /** The families that have a sweep, and whether each needs another one after it. */
  private final Map<Family, Boolean> again = new HashMap<>();

  /** The first one has its turn. At most one for each family. */
  private final ArrayDeque<Turn> turns = new ArrayDeque<>();

  /** The families that are swept again after a pause. */
  private final Set<Family> postponed = new HashSet<>();

  /** The families whose next sweep is followed by a compaction, if it sees a need. */
  private final Set<Family> regrouped = new HashSet<>();

  private final Compactor compactor;

  public LayerSweeper(DaemonContext context) {
    this.context = context;
    this.compactor = new Compactor(context);
  }

  /**
   * Only snapshots and starts lead to a compaction. After each overwrite, it would move the hot
   * blocks of a file again and again.
   */
  public void onRegrouped(Family family) {
    regrouped.add(family);
    onReleased(family);
  }

  public void onReleased(Family family) {
    if (again.put(family, true) == null) {
      context.control().schedule(GATHER_NS, () -> begin(family));
    }
  }

  /** Whether the family is being swept, or will be. */
  boolean has(Family family) {
    return again.containsKey(family) || postponed.contains(family);
  }

  /** How many families are being swept. */
  int backlog() {
    return again.size();
  }

  private void begin(Family family) {
    again.put(family, false);
    turns.add(new Turn(LayerSweep.of(context.layers(), family), regrouped.remove(family)));
    if (turns.size() == 1) {
      maybeStep();
    }
  }

  private void maybeStep() {
    Turn turn = turns.peek();
    if (turn != null) {
      context.onIo(() -> step(turn.sweep));
    }
  }

  /** Runs on an I/O thread. */
  private void step(Sweep sweep) {
    long startNs = context.nowNs();
    boolean ended = stepOrGiveUp(sweep);
    long pauseNs = Math.max(PAUSE_NS_MIN, PAUSE_FACTOR * (context.nowNs() - startNs));
    context.control().schedule(pauseNs, () -> onStepped(ended));
  }

  private boolean stepOrGiveUp(Sweep sweep) {
    try {
      context.data().check();
      return sweep.step();
    } catch (IOException e) {
      LOG.warn("unused blocks of layers {} stay for now: {}", sweep.family(), IoReason.withFile(e));
      context.toControl(() -> postpone(sweep.family()));
      return true;
    }
  }

  private void postpone(Family family) {
    if (postponed.add(family)) {
      context.control().schedule(RETRY_NS, () -> resume(family));
    }
  }

  private void resume(Family family) {
    postponed.remove(family);
    onReleased(family);
  }

  private void onStepped(boolean ended) {
    Turn turn = turns.remove();
    Sweep sweep = turn.sweep;
    Replica replica = context.replicas().get(sweep.family().set());
    if (ended && replica != null) {
      replica.spaceChanged.set(true);
    }
    if (ended && sweep.hasSpared()) {
      // Nothing tells this family when the other replica deletes its link.
      postpone(sweep.family());
    }
    if (ended && turn.compacts && sweep.hasSeenScatter()) {
      compactor.onScattered(sweep.family());
    }
    if (!ended) {
      turns.add(turn);
    } else if (again.remove(sweep.family())) {
      onReleased(sweep.family());
    }
    maybeStep();
  }
}
