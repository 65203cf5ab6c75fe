package io.lockstep.storage.rows;

import io.lockstep.core.Outcome;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Deque;
import java.util.concurrent.ConcurrentLinkedDeque;
import java.util.concurrent.atomic.AtomicLong;

/**
 * Counts the synced batches of a daemon's database (P55). Each such batch also raises a stored
 * counter, so the count needs no flush, and goes back in time with the disk.
 *
 * <p>Batches of several threads reach the disk in any order, and a single row could end with the
 * lower of two numbers. So each batch under way has a counter to itself, and the tally is their
 * sum.
 *
 * <p>Guarded by its atomic fields. A counter is confined to the thread that has taken it.
 */
public final class BatchTally {
  private record Counter(long id, long batches) {}

  private final Deque<Counter> idle = new ConcurrentLinkedDeque<>();
  private final AtomicLong nextId = new AtomicLong();
  private final AtomicLong sum = new AtomicLong();
  private volatile boolean counting;

  /** Reads the counters. A damaged one counts as 0, which makes the directory an old copy. */
  void open(RowStore rows) throws IOException, Outcome {
    rows.scan(
        DbKeys.first(DbKeys.TALLY),
        DbKeys.behind(DbKeys.TALLY),
        (key, value) -> {
          Counter counter = new Counter(DbKeys.set(key), decode(value));
          idle.add(counter);
          nextId.set(counter.id() + 1);
          sum.addAndGet(counter.batches());
          return true;
        });
  }

  private static long decode(byte[] value) {
    try {
      return ByteBuffer.wrap(Checksummed.open(value, "a counter of batches")).getLong();
    } catch (Outcome _) {
      return 0;
    }
  }

  /**
   * Counts from now on. A run must not count before the log has judged it: it would catch up with
   * what the disk has forgotten.
   */
  public void start() {
    counting = true;
  }

  public boolean isCounting() {
    return counting;
  }

  /** The batches that are durable, in all runs. */
  public long batches() {
    return sum.get();
  }

  /** Writes and syncs the batch. After a failure, the store takes no further one. */
  void writeSynced(RowStore rows, RowStore.Batch batch) throws IOException {
    if (!counting) {
      rows.write(batch, /* sync= */ true);
      return;
    }
    Counter last = idle.poll();
    Counter next =
        last == null
            ? new Counter(nextId.getAndIncrement(), 1)
            : new Counter(last.id(), last.batches() + 1);
    byte[] value = ByteBuffer.allocate(Long.BYTES).putLong(next.batches()).array();
    batch.put(DbKeys.ofSet(DbKeys.TALLY, next.id()), Checksummed.seal(value));
    rows.write(batch, /* sync= */ true);
    sum.incrementAndGet();
    idle.push(next);
  }
}
