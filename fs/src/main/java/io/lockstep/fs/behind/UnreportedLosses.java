package io.lockstep.fs.behind;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import java.util.EnumSet;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.LongConsumer;

/**
 * Records the files and directories that have lost changes or bytes after the call had succeeded
 * (P18). Each loss is reported twice: by the next use, and by the next fsync. So a program that
 * calls fsync gets the error even if another one has used the file first. Guarded by its own lock.
 */
public final class UnreportedLosses {
  private static final int INODES_MAX = 65_536;

  /** How a program hears of a loss. */
  public enum Occasion {
    /** It opens, moves or links the file, or changes the directory. */
    USE,
    FSYNC
  }

  private final BehindRules rules;
  private final Object lock = new Object();
  private volatile LongConsumer overflow = _ -> {};

  /** By inode, the oldest first. */
  @GuardedBy("lock")
  private final Map<Long, Set<Occasion>> unreported = new LinkedHashMap<>();

  /** Those of which no program has heard at all. */
  @GuardedBy("lock")
  private final Set<Long> unheard = new HashSet<>();

  @GuardedBy("lock")
  private long count;

  UnreportedLosses(BehindRules rules) {
    this.rules = rules;
  }

  public void add(long inode) {
    add(inode, EnumSet.allOf(Occasion.class));
  }

  /** No data is lost, so the next change in the directory need not fail (P32). */
  void addSkippedRemoval(long directory) {
    add(directory, EnumSet.of(Occasion.FSYNC));
  }

  /** Sets who takes over an inode that no fsync has reported when it no longer fits. */
  public void onOverflow(LongConsumer listener) {
    overflow = listener;
  }

  private void add(long inode, Set<Occasion> occasions) {
    synchronized (lock) {
      if (rules.reportsLoss()) {
        count++;
        unreported.computeIfAbsent(inode, _ -> EnumSet.noneOf(Occasion.class)).addAll(occasions);
        unheard.add(inode);
      }
      if (unreported.size() > INODES_MAX) {
        long oldest = unreported.keySet().iterator().next();
        // Under the lock, so that an fsync finds the loss in one place or the other.
        if (unreported.remove(oldest).contains(Occasion.FSYNC)) {
          overflow.accept(oldest);
        }
        unheard.remove(oldest);
      }
    }
  }

  /** Whether there is a loss to report now. It counts as reported on such occasions from now on. */
  public boolean take(long inode, Occasion occasion) {
    synchronized (lock) {
      Set<Occasion> left = unreported.get(inode);
      boolean found = left != null && left.remove(occasion);
      if (found) {
        unheard.remove(inode);
      }
      if (found && left.isEmpty()) {
        unreported.remove(inode);
      }
      return found;
    }
  }

  /** The inodes that have a loss to report on this occasion, the oldest first. */
  public List<Long> dueAt(Occasion occasion) {
    synchronized (lock) {
      return unreported.entrySet().stream()
          .filter(each -> each.getValue().contains(occasion))
          .map(Map.Entry::getKey)
          .toList();
    }
  }

  /** Takes over a result of {@link #dueAt} from an earlier process (P17). */
  public void inherit(long inode, Occasion occasion) {
    synchronized (lock) {
      Set<Occasion> due = unreported.computeIfAbsent(inode, _ -> EnumSet.noneOf(Occasion.class));
      due.add(occasion);
      if (due.equals(EnumSet.allOf(Occasion.class))) {
        // No program has heard of it, so a sync of the mount and its end report it, too.
        unheard.add(inode);
        count++;
      }
    }
  }

  /** How many losses there have been, reported or not. */
  public long count() {
    synchronized (lock) {
      return count;
    }
  }

  public boolean isEmpty() {
    synchronized (lock) {
      return unreported.isEmpty();
    }
  }

  /** Whether there is a loss of which no program has heard at all. */
  boolean isAnyUnheard() {
    synchronized (lock) {
      return !unheard.isEmpty();
    }
  }
}
