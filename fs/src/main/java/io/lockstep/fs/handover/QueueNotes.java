package io.lockstep.fs.handover;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.lockstep.fs.behind.ChangeQueue;
import io.lockstep.fs.behind.UnreportedLosses;
import io.lockstep.fs.behind.UnreportedLosses.Occasion;
import java.nio.ByteBuffer;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;

/**
 * Keeps what an empty {@link ChangeQueue} still knows (P18): the inodes that were synced last,
 * whose changes may be commits, and the losses that programs have yet to hear of.
 *
 * <pre>
 *   256 x (synced inode 8 | its rank 8) | for each occasion: count 8 | 65,536 x lost inode 8
 * </pre>
 *
 * <p>Guarded by its own lock, but for the losses, which only one thread notes.
 */
final class QueueNotes {
  // These are part of the format.
  private static final int SYNCED_MAX = 256;
  private static final int LOST_MAX = 65_536;
  private static final List<Occasion> OCCASIONS = List.of(Occasion.USE, Occasion.FSYNC);

  static final int BYTES = Long.BYTES * (2 * SYNCED_MAX + OCCASIONS.size() * (1 + LOST_MAX));

  private final ByteBuffer memory;
  private final UnreportedLosses losses;
  private long notedLosses;
  private final Object lock = new Object();

  /** By inode. The one that was synced longest ago is first. */
  @GuardedBy("lock")
  private final Map<Long, Integer> slots = new LinkedHashMap<>();

  @GuardedBy("lock")
  private long lastRank;

  /** Gives a new queue what the memory has. */
  QueueNotes(ByteBuffer memory, ChangeQueue queue) {
    this.memory = memory;
    this.losses = queue.losses();
    List<Integer> used =
        IntStream.range(0, SYNCED_MAX)
            .filter(slot -> synced(slot).get() != 0)
            .boxed()
            .sorted(Comparator.comparingLong(slot -> rank(slot).get()))
            .toList();
    for (int slot : used) {
      slots.put(synced(slot).get(), slot);
      lastRank = rank(slot).get();
      queue.onSynced(synced(slot).get());
    }
    for (Occasion occasion : OCCASIONS) {
      for (int index = 1; index <= lost(occasion, 0).get(); index++) {
        losses.inherit(lost(occasion, index).get(), occasion);
      }
    }
  }

  void onSynced(long inode) {
    synchronized (lock) {
      Integer slot = slots.remove(inode);
      if (slot == null) {
        slot =
            slots.size() < SYNCED_MAX
                ? slots.size()
                : slots.remove(slots.keySet().iterator().next());
      }
      slots.put(inode, slot);
      rank(slot).set(++lastRank);
      synced(slot).set(inode);
    }
  }

  /** As {@link #noteLosses}, if there was a loss since. */
  void noteNewLosses() {
    if (losses.count() != notedLosses) {
      noteLosses();
    }
  }

  /** Takes many stores. So the notes must say that something is held meanwhile. */
  void noteLosses() {
    notedLosses = losses.count();
    for (Occasion occasion : OCCASIONS) {
      List<Long> inodes = losses.dueAt(occasion);
      int count = 0;
      for (long inode : inodes.subList(Math.max(0, inodes.size() - LOST_MAX), inodes.size())) {
        lost(occasion, ++count).set(inode);
      }
      lost(occasion, 0).set(count);
    }
  }

  private Word synced(int slot) {
    return new Word(memory, 2 * slot);
  }

  private Word rank(int slot) {
    return new Word(memory, 2 * slot + 1);
  }

  private Word lost(Occasion occasion, int index) {
    return new Word(memory, 2 * SYNCED_MAX + OCCASIONS.indexOf(occasion) * (1 + LOST_MAX) + index);
  }
}
