package io.lockstep.replication.writes;

import io.lockstep.replication.buffer.ExtentBatch;
import java.util.LinkedHashSet;
import java.util.Set;

/**
 * Limits the flushes that are in flight to one replica set. Several small ones count as one, so
 * that a member can commit the marks of many new files at once. Confined to the replication agent.
 */
final class FlushSlots {
  /** The slots of a flush that is not small. */
  private static final int LARGE = 8;

  private static final long SMALL_BYTES = 32 << 10;

  /** A flush of fewer bytes is no part of a stream. So many may be in flight without free slots. */
  private static final long SHORT_BYTES = 128 << 10;

  private static final int SHORT_FLUSHES_MAX = 8;

  private final Set<Runnable> waiting = new LinkedHashSet<>();
  private int free;
  private int shortFlushes;
  private boolean serving;

  /**
   * @param count how many large flushes may be in flight
   */
  FlushSlots(int count) {
    this.free = count * LARGE;
  }

  /**
   * Whether a flush of any size may begin. If not, {@code onFree} runs when one may.
   *
   * @param onFree the same object in each call of one file
   */
  boolean hasRoom(Runnable onFree) {
    if (free < LARGE) {
      waiting.add(onFree);
      return false;
    }
    return true;
  }

  /** Whether a file that has only these bytes to send may pass the streams that hold all slots. */
  boolean mayPass(long bufferedBytes) {
    return bufferedBytes < SHORT_BYTES && shortFlushes < SHORT_FLUSHES_MAX;
  }

  void take(ExtentBatch flush) {
    free -= slots(flush);
    shortFlushes += flush.capacity() < SHORT_BYTES ? 1 : 0;
  }

  /** The flush is done. */
  void give(ExtentBatch flush) {
    free += slots(flush);
    shortFlushes -= flush.capacity() < SHORT_BYTES ? 1 : 0;
    if (serving) {
      // The loop below uses these slots. A flush that it has begun may have failed at once.
      return;
    }
    serving = true;
    while (free >= LARGE && !waiting.isEmpty()) {
      Runnable next = waiting.iterator().next();
      waiting.remove(next);
      next.run();
    }
    serving = false;
  }

  private static int slots(ExtentBatch flush) {
    return flush.capacity() <= SMALL_BYTES ? 1 : LARGE;
  }
}
