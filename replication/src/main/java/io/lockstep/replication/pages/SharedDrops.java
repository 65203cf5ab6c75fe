package io.lockstep.replication.pages;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.lockstep.core.Range;
import io.lockstep.replication.pages.DropQueue.Drop;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CountDownLatch;
import java.util.function.Consumer;

/**
 * Runs the drops that spare no pages, one at a time for each node. Such a drop may wait for a read
 * that waits for a recall, so it must leave a thread for the drop of that recall. All callers that
 * arrive during one drop share the next. Guarded by the monitor of its map.
 */
final class SharedDrops {
  private record Batch(PagePlan plan, CountDownLatch dropped) {
    Batch() {
      this(PagePlan.NOTHING, new CountDownLatch(1));
    }

    Batch with(Range bytes) {
      return new Batch(plan.with(bytes), dropped);
    }
  }

  private final Consumer<Drop> queue;

  /** The nodes with a drop under way, each with the batch that follows. */
  @GuardedBy("next")
  private final Map<Long, Batch> next = new HashMap<>();

  SharedDrops(Consumer<Drop> queue) {
    this.queue = queue;
  }

  /** The latch opens at the end of a drop of these bytes that begins after this call. */
  CountDownLatch add(long node, Range bytes) {
    synchronized (next) {
      if (next.putIfAbsent(node, new Batch()) != null) {
        return next.compute(node, (_, queued) -> queued.with(bytes)).dropped;
      }
    }
    Batch first = new Batch().with(bytes);
    begin(node, first);
    return first.dropped;
  }

  private void begin(long node, Batch batch) {
    List<Runnable> afterwards = List.of(batch.dropped::countDown, () -> onEnded(node));
    queue.accept(new Drop(node, batch.plan, false, afterwards));
  }

  private void onEnded(long node) {
    Batch queued;
    synchronized (next) {
      queued = next.remove(node);
      if (queued.plan.equals(PagePlan.NOTHING)) {
        return;
      }
      next.put(node, new Batch());
    }
    begin(node, queued);
  }
}
