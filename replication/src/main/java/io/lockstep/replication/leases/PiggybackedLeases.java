package io.lockstep.replication.leases;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.lockstep.wire.message.LeaseMode;
import java.util.HashMap;
import java.util.Map;

/**
 * Chooses the ids of leases that are proposed with other requests (P14), and remembers recalls that
 * arrive before the grant. It also says where the lease ids of a new or forgotten file begin: above
 * all ids that were used for any such file. Guarded by its own lock.
 */
public final class PiggybackedLeases {
  private static final int RECALLED_MAX = 10_000;
  private static final int SLOTS = 1024;

  private final Object lock = new Object();

  @GuardedBy("lock")
  private final Map<Long, Long> recalled = new HashMap<>();

  @GuardedBy("lock")
  private final Map<Long, Long> inodesByProposal = new HashMap<>();

  /** By inode: its open proposal, unless the file was used and forgotten since. */
  @GuardedBy("lock")
  private final Map<Long, Long> proposals = new HashMap<>();

  /** The highest id that an inode was proposed or forgotten with. Inodes share slots. */
  @GuardedBy("lock")
  private final long[] used = new long[SLOTS];

  @GuardedBy("lock")
  private long era;

  /** No file that is unknown here has had a lease id above this one. */
  @GuardedBy("lock")
  private long base;

  public LeaseProposal propose(LeaseMode mode) {
    return propose(0, mode);
  }

  /**
   * @param inode of a file that is unknown here; 0 = the request creates it
   */
  public LeaseProposal propose(long inode, LeaseMode mode) {
    synchronized (lock) {
      base++;
      inodesByProposal.put(base, inode);
      proposals.put(inode, base);
      used[slot(inode)] = base;
      return new LeaseProposal(base, mode, era);
    }
  }

  /**
   * The request of an open proposal has made this file. From now on the proposal counts as one for
   * that file, unless another thread has found and used the file first.
   */
  public void onCreated(LeaseProposal proposal, long inode) {
    synchronized (lock) {
      if (used[slot(inode)] < proposal.lease()
          && inodesByProposal.replace(proposal.lease(), 0L, inode)) {
        proposals.put(inode, proposal.lease());
      }
    }
  }

  private static int slot(long inode) {
    return Math.floorMod(Long.hashCode(inode), SLOTS);
  }

  /** The lease ids of a file that is opened now are above this one. */
  public long base() {
    synchronized (lock) {
      return base;
    }
  }

  /**
   * As {@link #base()}, but later proposals for other files do not outdate the one for this file.
   */
  public long base(long inode) {
    synchronized (lock) {
      return proposals.getOrDefault(inode, base);
    }
  }

  /** As {@link #raise}. lockd may have replaced a proposed lease by one of those ids. */
  public void onForgotten(long inode, long lastLease) {
    synchronized (lock) {
      proposals.remove(inode);
      used[slot(inode)] = Math.max(used[slot(inode)], lastLease);
      raise(lastLease);
    }
  }

  /** A file is forgotten. Its last lease id was this one. */
  public void raise(long lastLease) {
    synchronized (lock) {
      base = Math.max(base, lastLease);
    }
  }

  /** An unknown lease was recalled. Returns whether its grant may be on its way. */
  public boolean onRecall(long inode, long lease) {
    synchronized (lock) {
      if (!inodesByProposal.containsKey(lease)) {
        return false;
      }
      recalled.merge(inode, lease, Math::max);
      if (recalled.size() > RECALLED_MAX) {
        recalled.clear();
        era++;
      }
      return true;
    }
  }

  /** The leases are lost, or lockd is a new one: all earlier proposals are void. */
  public void end() {
    synchronized (lock) {
      era++;
    }
  }

  /**
   * The proposal has its answer. Returns whether a grant in it is valid. Once for each proposal.
   */
  public boolean take(LeaseProposal proposal, long inode) {
    synchronized (lock) {
      boolean good = proposal.era() == era && recalled.getOrDefault(inode, 0L) < proposal.lease();
      proposals.remove(inodesByProposal.remove(proposal.lease()), proposal.lease());
      if (inodesByProposal.isEmpty()) {
        recalled.clear();
      }
      return good;
    }
  }
}
