package io.lockstep.storage.server.replicas;

import io.lockstep.core.Outcome;
import io.lockstep.storage.rows.Family;
import io.lockstep.storage.rows.ObjectKey;
import io.lockstep.storage.server.disk.DaemonContext;
import io.lockstep.storage.server.disk.DiskAgent;
import io.lockstep.storage.server.disk.EpochBarrier;
import io.lockstep.storage.server.disk.Replica;
import io.lockstep.storage.store.ReplicaWalk;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Walks over the replicas once after each start, slowly, and clears away what a crash or another
 * program has left. Only space depends on it: an object that is used earlier is put right when it
 * is loaded. Confined to the control agent, which hands the walk to an I/O thread for each page.
 */
public final class LeftoverSweeper {
  private static final Logger LOG = LoggerFactory.getLogger(LeftoverSweeper.class);

  /** After a page, the disk is left to others for this many times as long. */
  private static final int PAUSE_FACTOR = 19;

  /** The walk waits while so many families are being swept. */
  private static final int SWEEPS_MAX = 1024;

  private static final long SWEEPS_WAIT_NS = TimeUnit.SECONDS.toNanos(1);

  private record Job(Replica replica, ReplicaWalk walk) {}

  private final DaemonContext context;
  private final QuarantineTasks quarantine;
  private final LayerSweeper sweeper;
  private final ArrayDeque<Job> jobs = new ArrayDeque<>();

  public LeftoverSweeper(DaemonContext context, QuarantineTasks quarantine, LayerSweeper sweeper) {
    this.context = context;
    this.quarantine = quarantine;
    this.sweeper = sweeper;
  }

  public void start() {
    for (Replica replica : context.replicas().values()) {
      jobs.add(
          new Job(replica, new ReplicaWalk(context.layers(), context.directories(), replica.set)));
    }
    next();
  }

  /** Called when all threads of the daemon have ended. */
  public void close() {
    jobs.forEach(job -> job.walk.close());
  }

  private void next() {
    Job job = jobs.peek();
    if (job == null) {
      return;
    }
    if (job.walk.isDone() || job.replica.isLost()) {
      context.toControl(this::endJob);
    } else if (sweeper.backlog() >= SWEEPS_MAX) {
      context.control().schedule(SWEEPS_WAIT_NS, this::next);
    } else {
      context.onIo(() -> read(job));
    }
  }

  private void endJob() {
    jobs.remove().walk.close();
    next();
  }

  /** Runs on an I/O thread. */
  private void read(Job job) {
    long startNs = context.nowNs();
    try {
      ReplicaWalk.Page page = job.walk.next();
      long pauseNs = PAUSE_FACTOR * (context.nowNs() - startNs);
      // Behind the barrier, the sweeper knows each family that has just lost its last object.
      EpochBarrier.run(
          context,
          disk -> load(job.replica, page.objects(), disk),
          () -> context.toControl(() -> onLoaded(job.replica, page, pauseNs)));
    } catch (IOException | Outcome e) {
      warn(job.replica, e);
      context.toControl(this::endJob);
    }
  }

  /** Runs on the disk agent. */
  private void load(Replica replica, List<ObjectKey> keys, DiskAgent disk) {
    for (ObjectKey key : keys) {
      try {
        if (context.disk(key.inode()) == disk && !replica.isLost()) {
          disk.table().object(key);
        }
      } catch (IOException | Outcome e) {
        warn(replica, e);
      }
    }
  }

  private void onLoaded(Replica replica, ReplicaWalk.Page page, long pauseNs) {
    try {
      if (!replica.isLost()) {
        page.families().forEach(sweeper::onRegrouped);
        putAside(replica, page);
      }
    } catch (IOException e) {
      warn(replica, e);
    }
    context.control().schedule(pauseNs, this::next);
  }

  private void putAside(Replica replica, ReplicaWalk.Page page) throws IOException {
    for (Family family : page.unknown()) {
      // They are not swept: if the database has lost rows, they may be the only copy.
      if (!sweeper.has(family) && context.layers().isUnknown(family)) {
        quarantine.take(context.layers().directory(family), "no object uses these layers");
      }
    }
    for (Path stray : page.strays()) {
      if (!replica.scrub.isRestoring() && Files.exists(stray)) {
        quarantine.take(
            stray, "no object of set " + Long.toHexString(replica.set) + " has this name");
      }
    }
  }

  private static void warn(Replica replica, Exception cause) {
    if (!replica.isLost()) {
      LOG.warn(
          "set {}: leftovers may stay until the next start: {}",
          Long.toHexString(replica.set),
          cause.toString());
    }
  }
}
