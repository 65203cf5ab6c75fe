package io.lockstep.fs.behind;

import java.util.LinkedHashSet;
import java.util.Set;

/**
 * Decides which changes may be commits, and so are never written behind (P18). A program commits by
 * syncing its data and then changing a name: it removes a journal, makes a marker, or sets a mode.
 * Many programs do not sync that change.
 *
 * <p>The first changes after a sync count as commits, wherever they are. Other programs on the
 * mount may use those up, so each change of a synced inode counts, too. No clock takes part: a
 * program may be held up between its sync and its commit.
 *
 * <p>Confined to the lock of its {@link ChangeQueue}.
 */
final class RecentSyncs {
  private static final int CHANGES_AFTER_SYNC = 8;
  private static final int INODES_MAX = 256;

  private final BehindRules rules;

  /** The inode that was synced longest ago is first. */
  private final Set<Long> inodes = new LinkedHashSet<>();

  private int changesLeft;

  RecentSyncs(BehindRules rules) {
    this.rules = rules;
  }

  void onSynced(long inode) {
    changesLeft = CHANGES_AFTER_SYNC;
    inodes.remove(inode);
    inodes.add(inode);
    if (inodes.size() > INODES_MAX) {
      inodes.remove(inodes.iterator().next());
    }
  }

  /** Counts a change of an inode (0 = a new one), and returns whether it may be a commit. */
  boolean onChange(long inode) {
    boolean follows = changesLeft > 0;
    changesLeft -= follows ? 1 : 0;
    return rules.mayBeCommit(follows, inodes.contains(inode));
  }
}
