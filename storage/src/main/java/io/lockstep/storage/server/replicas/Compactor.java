package io.lockstep.storage.server.replicas;

import io.lockstep.core.MemberMode;
import io.lockstep.storage.rows.Family;
import io.lockstep.storage.server.disk.DaemonContext;
import io.lockstep.storage.server.disk.Replica;
import io.lockstep.storage.store.Scatter;
import java.util.LinkedHashSet;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.TimeUnit;

/**
 * Gives each family that snapshots have scattered its turns of {@link Compaction}, one family at a
 * time, and keeps them within the budgets of room, time and wear. It stores no position: the maps
 * show what is left, and each start looks at all families. Confined to the control agent.
 */
final class Compactor implements Compaction.Budgets {
  /** A family that finds no place waits for its next snapshot, or the next start. */
  private static final int WAITING_MAX = 16_384;

  /** Blocks take their room twice until a sweep, so this share of the disk must be free. */
  private static final double FREE_SHARE_MIN = 0.1;

  /** After a step, the disk is left to others for this many times as long. */
  private static final int PAUSE_FACTOR = 4;

  /**
   * Hourly snapshots of a busy image would keep an SSD writing for ever. So after the first 64 GiB,
   * a daemon moves no more than this on average.
   */
  private static final double LASTING_BYTES_PER_SECOND = 2 << 20;

  private static final long BURST_NS = timeFor(64L << 30, LASTING_BYTES_PER_SECOND);
  private static final long RETRY_NS = TimeUnit.SECONDS.toNanos(10);

  private record Job(Family family, long from) {}

  private final DaemonContext context;
  private final Set<Job> waiting = new LinkedHashSet<>();
  private boolean running;
  private boolean retrying;

  /** When the lasting rate would have moved all that was moved. */
  private long wornUntilNs;

  Compactor(DaemonContext context) {
    this.context = context;
    this.wornUntilNs = context.nowNs() - BURST_NS;
  }

  void onScattered(Family family) {
    if (waiting.size() < WAITING_MAX) {
      waiting.add(new Job(family, 0));
    }
    // While none may move, each search would go through all that wait.
    if (!retrying) {
      maybeBegin();
    }
  }

  private void maybeBegin() {
    if (running) {
      return;
    }
    Optional<Job> next = waiting.stream().filter(job -> mayMove(job.family)).findFirst();
    if (next.isPresent()) {
      running = true;
      waiting.remove(next.get());
      new Compaction(context, this, next.get().family, next.get().from).start();
    } else if (!waiting.isEmpty() && !retrying) {
      retrying = true;
      context.control().schedule(RETRY_NS, this::retry);
    }
  }

  private void retry() {
    retrying = false;
    waiting.removeIf(job -> !context.replicas().containsKey(job.family.set()));
    maybeBegin();
  }

  /** A replica that is not in step needs its disk for the heal. */
  @Override
  public boolean mayMove(Family family) {
    Replica replica = context.replicas().get(family.set());
    return replica != null
        && !replica.isLost()
        && replica.view().mode() == MemberMode.RW
        && context.space().availableBytes(context.nowNs())
            >= FREE_SHARE_MIN * context.space().capacityBytes();
  }

  @Override
  public long onStepped(long movedBytes, long tookNs) {
    long nowNs = context.nowNs();
    context.counters().compactedBytes.add(movedBytes);
    wornUntilNs =
        nowNs
            + Math.max(-BURST_NS, wornUntilNs - nowNs)
            + timeFor(movedBytes, LASTING_BYTES_PER_SECOND);
    long scrubNs = timeFor(movedBytes, (double) context.options().upkeep().scrubBytesPerSecond());
    return Math.max(PAUSE_FACTOR * tookNs, Math.max(scrubNs, wornUntilNs - nowNs));
  }

  private static long timeFor(long bytes, double bytesPerSecond) {
    return (long) (bytes / bytesPerSecond * TimeUnit.SECONDS.toNanos(1));
  }

  @Override
  public void onEnded(Family family, long next) {
    running = false;
    if (next != Scatter.END) {
      waiting.add(new Job(family, next));
    }
    maybeBegin();
  }
}
