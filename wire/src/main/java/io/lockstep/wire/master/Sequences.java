package io.lockstep.wire.master;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import java.util.Collection;
import java.util.TreeSet;

/**
 * Numbers the namespace changes of one session (P11). The master must remember its answers from the
 * low-water mark to the newest number, so the distance between the two is limited. Guarded by its
 * own lock.
 */
class Sequences {
  private final int windowMax;
  private final Object lock = new Object();

  @GuardedBy("lock")
  private final TreeSet<Long> open = new TreeSet<>();

  @GuardedBy("lock")
  private long last;

  Sequences(int windowMax) {
    this.windowMax = windowMax;
  }

  /** Returns the next number, or 0 (BUSY) if the oldest open number is too far behind. */
  long tryOpen() {
    synchronized (lock) {
      if (!open.isEmpty() && last - open.first() >= windowMax) {
        return 0;
      }
      last++;
      open.add(last);
      return last;
    }
  }

  /** Goes on behind the numbers of a replaced session, some of which are still open (P17). */
  void inherit(long lastUsed, Collection<Long> stillOpen) {
    synchronized (lock) {
      open.addAll(stillOpen);
      last = stillOpen.stream().reduce(Math.max(last, lastUsed), Math::max);
    }
  }

  /** The request was answered or given up. The master must not execute it any more. */
  void close(long sequence) {
    synchronized (lock) {
      open.remove(sequence);
    }
  }

  /** Every number below this is closed. */
  long lowWater() {
    synchronized (lock) {
      return open.isEmpty() ? last + 1 : open.first();
    }
  }
}
