package io.lockstep.storage.server.replicas;

import io.lockstep.core.Outcome;
import io.lockstep.storage.server.disk.DaemonContext;
import io.lockstep.storage.server.disk.Replica;
import io.lockstep.storage.store.ReplicaSpace;
import java.io.IOException;
import java.nio.file.FileSystems;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Measures what each replica takes on the disk, slowly, and only after it has changed. Replicas
 * take turns page by page, so a large one delays no other. Confined to the control agent, which
 * lends a measurement to an I/O thread for each page.
 */
public final class SpaceGauge {
  private static final Logger LOG = LoggerFactory.getLogger(SpaceGauge.class);
  private static final long LOOK_NS = TimeUnit.SECONDS.toNanos(2);

  /** After a page, the disk is left to others for this many times as long. */
  private static final int PAUSE_FACTOR = 49;

  private final DaemonContext context;

  /** The first one has its turn. */
  private final Map<Replica, ReplicaSpace> turns = new LinkedHashMap<>();

  public SpaceGauge(DaemonContext context) {
    this.context = context;
  }

  /** Does nothing on a simulated disk, which has no blocks. */
  public void start() {
    if (context.directories().root().getFileSystem().equals(FileSystems.getDefault())) {
      look();
    }
  }

  private void look() {
    boolean idle = turns.isEmpty();
    for (Replica replica : context.replicas().values()) {
      if (!turns.containsKey(replica)
          && (replica.spaceChanged.getAndSet(false) || replica.dirty.sum() > 0)) {
        turns.put(replica, new ReplicaSpace(context.layers(), context.directories(), replica.set));
      }
    }
    if (idle) {
      maybeStep();
    }
    context.control().schedule(LOOK_NS, this::look);
  }

  private void maybeStep() {
    if (!turns.isEmpty()) {
      Replica replica = turns.keySet().iterator().next();
      ReplicaSpace space = turns.get(replica);
      context.onIo(() -> step(replica, space));
    }
  }

  /** Runs on an I/O thread. */
  private void step(Replica replica, ReplicaSpace space) {
    long startNs = context.nowNs();
    boolean ended = stepOrGiveUp(replica, space);
    long pauseNs = Math.min(LOOK_NS, PAUSE_FACTOR * (context.nowNs() - startNs));
    context
        .control()
        .schedule(
            pauseNs,
            () -> {
              turns.remove(replica);
              if (!ended) {
                turns.put(replica, space);
              }
              maybeStep();
            });
  }

  private static boolean stepOrGiveUp(Replica replica, ReplicaSpace space) {
    try {
      boolean ended = space.step();
      if (ended) {
        replica.allocatedBytes.set(space.bytes());
      }
      return ended;
    } catch (IOException | Outcome e) {
      LOG.debug("set {} cannot be measured: {}", Long.toHexString(replica.set), e.toString());
      replica.allocatedBytes.set(-1);
      return true;
    }
  }
}
