package io.lockstep.replication.writes;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/**
 * The files that this mount has written and closed lately. Bytes that are reported for a deleted
 * file count against a quota, even one that is set later, unless the master learns that the file is
 * closed. An open file that this mount has deleted counts as closed until it is written again. A
 * file that drops out of this list counts until the master has collected it. Guarded by its own
 * lock.
 */
public final class ClosedInodes {
  private static final int COUNT_MAX = 4096;

  private final Object lock = new Object();

  /** Whether the master has confirmed the close, by inode; the oldest first. */
  @GuardedBy("lock")
  private final Map<Long, Boolean> confirmed = new LinkedHashMap<>();

  private volatile boolean wanted;

  /** The master wants to hear of closed files only under a quota. */
  public void setWanted(boolean now) {
    wanted = now;
  }

  public boolean isWanted() {
    return wanted;
  }

  public void onClosed(long inode) {
    synchronized (lock) {
      confirmed.put(inode, false);
      if (confirmed.size() > COUNT_MAX) {
        confirmed.remove(confirmed.keySet().iterator().next());
      }
    }
  }

  public void onOpened(long inode) {
    synchronized (lock) {
      confirmed.remove(inode);
    }
  }

  /** What a program adds to a deleted file counts. */
  public void onGrowing(long inode) {
    if (wanted) {
      onOpened(inode);
    }
  }

  boolean contains(long inode) {
    synchronized (lock) {
      return confirmed.containsKey(inode);
    }
  }

  public List<Long> unconfirmed() {
    synchronized (lock) {
      return confirmed.entrySet().stream()
          .filter(entry -> !entry.getValue())
          .map(Map.Entry::getKey)
          .toList();
    }
  }

  public void onConfirmed(List<Long> inodes) {
    synchronized (lock) {
      for (long inode : inodes) {
        confirmed.replace(inode, true);
      }
    }
  }
}
