package io.lockstep.fs.handles;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.lockstep.core.Check;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.fs.calls.Threads;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;

/**
 * Counts the open descriptors of each inode. The mount reports the first and the last one to the
 * master, which therefore keeps an open file that has lost its name.
 *
 * <pre>
 *            enter            registered           leave, last one          takeDue        closed
 *   (absent) -----> OPENING ------------> OPEN -------------------> DUE --------------> CLOSING ----> (absent)
 *                      | abandon           ^          enter          |
 *                      +--> (absent)       +------------------------+
 * </pre>
 *
 * <p>While an inode is OPENING or CLOSING, a message about it is under way. A second message could
 * overtake it, so {@link #enter} waits for the answer.
 *
 * <p>Guarded by its own lock.
 */
public final class OpenInodes {
  private enum State {
    /** Its first descriptor is asking the master. */
    OPENING,
    /** The master knows it. */
    OPEN,
    /** The last descriptor is closed; the master does not know that yet. */
    DUE,
    /** A message to the master says that it is closed. */
    CLOSING
  }

  private static final class Entry {
    private State state = State.OPENING;

    /** The master may know it even if OPENING fails: it was just created, or no answer came. */
    private boolean made;

    /** The master has confirmed that it knows it. */
    private boolean confirmed;

    private int descriptors;
  }

  private static final long GATHER_NS = TimeUnit.MILLISECONDS.toNanos(50);
  private static final int SLOTS = 4096;

  private final Threads threads;
  private final Object lock = new Object();

  @GuardedBy("lock")
  private final Map<Long, Entry> entries = new HashMap<>();

  @GuardedBy("lock")
  private final ArrayDeque<Long> dueInodes = new ArrayDeque<>();

  /** How many lists of open or of closed inodes a leader has got. */
  @GuardedBy("lock")
  private long reports;

  /** The last of them after which the leader may not count an inode as open. Inodes share slots. */
  @GuardedBy("lock")
  private final long[] closingReports = new long[SLOTS];

  @GuardedBy("lock")
  private boolean closed;

  /** Completed and replaced whenever an inode leaves OPENING or CLOSING. */
  @GuardedBy("lock")
  private CompletableFuture<Void> settled = new CompletableFuture<>();

  @GuardedBy("lock")
  private CompletableFuture<Void> due = new CompletableFuture<>();

  public OpenInodes(Threads threads) {
    this.threads = threads;
  }

  /**
   * Counts one more descriptor.
   *
   * @return true if it is the first: the caller has to ask the master, and then call {@link
   *     #registered} or {@link #abandon}
   */
  public boolean enter(long inode, long deadlineNs) throws Outcome {
    while (true) {
      CompletableFuture<Void> change;
      synchronized (lock) {
        Entry entry = entries.get(inode);
        if (entry == null) {
          entries.put(inode, new Entry());
          return true;
        }
        if (entry.state == State.DUE && !entry.confirmed) {
          // The request that got no answer may never have arrived.
          entry.state = State.OPENING;
          return true;
        }
        if (entry.state != State.OPENING && entry.state != State.CLOSING) {
          entry.state = State.OPEN;
          entry.descriptors++;
          return false;
        }
        change = settled;
      }
      if (!threads.waits().awaitCluster(change, deadlineNs - threads.clock().nowNs())) {
        throw new Outcome(
            ErrorCode.TIMED_OUT, "inode " + inode + " was being opened or closed for too long");
      }
    }
  }

  /** As {@link #enter} if the inode is absent. Otherwise counts nothing, and returns false. */
  public boolean tryEnterFirst(long inode) {
    synchronized (lock) {
      return entries.putIfAbsent(inode, new Entry()) == null;
    }
  }

  public int count() {
    synchronized (lock) {
      return entries.size();
    }
  }

  public boolean contains(long inode) {
    synchronized (lock) {
      return entries.containsKey(inode);
    }
  }

  /** What {@link #enterCreated} wants to know: to be taken before the file is created. */
  public long reports() {
    synchronized (lock) {
      return reports;
    }
  }

  /**
   * Counts one more descriptor of a file that the master has just created and registered in one
   * step. Other threads of this mount may have found and opened the file before its creator got the
   * answer.
   *
   * @param reportsBefore {@link #reports} before the request was sent
   * @return false if the leader may not count the file as open: one of those threads has closed it
   *     again, or a new leader was sent the list of open inodes before this answer came. Nothing is
   *     counted then, and the caller has to register the file anew
   */
  public boolean enterCreated(long inode, long reportsBefore) {
    synchronized (lock) {
      Entry entry = entries.get(inode);
      if (entry == null && closingReports[slot(inode)] > reportsBefore) {
        return false;
      }
      if (entry == null) {
        entry = new Entry();
        entry.state = State.OPEN;
        entries.put(inode, entry);
      }
      if (entry.state == State.CLOSING) {
        return false;
      }
      entry.made = true;
      entry.confirmed = true;
      entry.state = entry.state == State.OPENING ? State.OPENING : State.OPEN;
      entry.descriptors++;
      return true;
    }
  }

  private static int slot(long inode) {
    return Math.floorMod(Long.hashCode(inode), SLOTS);
  }

  public void registered(long inode) {
    CompletableFuture<Void> change;
    synchronized (lock) {
      Entry entry = entries.get(inode);
      entry.state = State.OPEN;
      entry.confirmed = true;
      entry.descriptors++;
      change = takeSettled();
    }
    change.complete(null);
  }

  /**
   * The master did not register the inode, or gave no answer.
   *
   * @param unanswered whether it may have registered it: it is then told that the inode is closed
   */
  public void abandon(long inode, boolean unanswered) {
    CompletableFuture<Void> change;
    synchronized (lock) {
      Entry entry = entries.get(inode);
      entry.state = State.OPEN;
      entry.made |= unanswered;
      if (!entry.made) {
        entries.remove(inode);
      } else if (entry.descriptors == 0) {
        becomeDue(inode, entry);
      }
      change = takeSettled();
    }
    change.complete(null);
  }

  /** The master has counted the inode as open for a call that then failed. */
  public void disown(long inode) {
    synchronized (lock) {
      Entry entry = entries.get(inode);
      if (entry == null) {
        entry = new Entry();
        entries.put(inode, entry);
        becomeDue(inode, entry);
      }
      entry.made = true;
    }
  }

  /** One descriptor less. */
  public void leave(long inode) {
    CompletableFuture<Void> change = null;
    synchronized (lock) {
      Entry entry = entries.get(inode);
      Check.that(entry != null && entry.descriptors > 0, "inode %d is not open", inode);
      entry.descriptors--;
      if (entry.descriptors == 0 && entry.state != State.OPENING) {
        becomeDue(inode, entry);
        change = takeDueSignal();
      }
    }
    if (change != null) {
      change.complete(null);
    }
  }

  @GuardedBy("lock")
  private void becomeDue(long inode, Entry entry) {
    entry.state = State.DUE;
    dueInodes.add(inode);
  }

  @GuardedBy("lock")
  private CompletableFuture<Void> takeSettled() {
    CompletableFuture<Void> taken = settled;
    settled = new CompletableFuture<>();
    return taken;
  }

  @GuardedBy("lock")
  private CompletableFuture<Void> takeDueSignal() {
    CompletableFuture<Void> taken = due;
    due = new CompletableFuture<>();
    return taken;
  }

  /**
   * Waits for closed inodes, then a moment for more of them. An inode that is opened again in that
   * moment costs no message. Does not wait after {@link #close}.
   */
  void gatherDue(int max, long timeoutNs) {
    awaitDue(1, timeoutNs);
    awaitDue(max, GATHER_NS);
  }

  /** Takes up to {@code max} closed inodes that were not opened again. */
  public List<Long> takeDue(int max) {
    synchronized (lock) {
      List<Long> taken = new ArrayList<>();
      while (taken.size() < max && !dueInodes.isEmpty()) {
        long inode = dueInodes.poll();
        Entry entry = entries.get(inode);
        if (entry != null && entry.state == State.DUE) {
          entry.state = State.CLOSING;
          taken.add(inode);
        }
      }
      return taken;
    }
  }

  /**
   * Waits until {@code count} inodes are due. If {@code count} is above 1, does not wait for a
   * first one.
   */
  private void awaitDue(int count, long timeoutNs) {
    long endNs = threads.clock().nowNs() + timeoutNs;
    for (long leftNs = timeoutNs; leftNs > 0; leftNs = endNs - threads.clock().nowNs()) {
      CompletableFuture<Void> change;
      synchronized (lock) {
        boolean nothingToGather = count > 1 && dueInodes.isEmpty();
        if (dueInodes.size() >= count || closed || nothingToGather) {
          return;
        }
        change = due;
      }
      threads.waits().await(change, leftNs);
    }
  }

  /** The master knows that these are closed, or will know it when the session ends. */
  public void closed(List<Long> inodes) {
    CompletableFuture<Void> change;
    synchronized (lock) {
      reports++;
      for (long inode : inodes) {
        entries.remove(inode);
        closingReports[slot(inode)] = reports;
      }
      change = takeSettled();
    }
    change.complete(null);
  }

  /**
   * The inodes that the master counts as open. A new leader is sent this list. What is being closed
   * is not in it: the leader may have been told of that before. Nor are the due ones, which are
   * thousands after a loss of leases; their next open asks again.
   */
  public List<Long> all() {
    synchronized (lock) {
      reports++;
      Arrays.fill(closingReports, reports);
      List<Long> open = new ArrayList<>();
      entries.forEach((inode, entry) -> {
        if (entry.state == State.DUE) {
          entry.confirmed = false;
        } else if (entry.state != State.CLOSING) {
          open.add(inode);
        }
      });
      return open;
    }
  }

  public boolean isClosed() {
    synchronized (lock) {
      return closed && dueInodes.isEmpty();
    }
  }

  void close() {
    CompletableFuture<Void> change;
    synchronized (lock) {
      closed = true;
      change = takeDueSignal();
    }
    change.complete(null);
  }
}
