package io.lockstep.lockd.lease;

import io.lockstep.core.RetryPause;
import io.lockstep.core.Token;
import java.util.ArrayList;
import java.util.Collection;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;

/**
 * Has the master settle the dirty files that no lease covers (P1). A term needs such a sweep before
 * its first grant, and after each session that ends unclean. One sweep is under way at a time. It
 * is repeated with growing pauses until it has reached every replica set.
 *
 * <p>Confined to the agent of its table.
 */
final class OrphanSweep {
  private final LeaseLedger book;
  private final Collection<InodeLeases> inodes;
  private final Collection<InodeLeases> restless;
  private boolean wanted;

  /** The token of the sweep under way, or null. */
  private Token seal;

  private RetryPause repeat;

  /**
   * @param inodes a view of all inodes of the table
   * @param restless a view of those that may change when time passes
   */
  OrphanSweep(LeaseLedger book, Collection<InodeLeases> inodes, Collection<InodeLeases> restless) {
    this.book = book;
    this.inodes = inodes;
    this.restless = restless;
  }

  void request() {
    wanted = true;
  }

  /** Starts a sweep if one is due, but lets settles that have just begun finish first. */
  void maybeBegin(long nowNs) {
    if (!wanted || seal != null) {
      return;
    }
    for (InodeLeases leases : restless) {
      if (leases.isSettlingFirst(nowNs)) {
        return;
      }
    }
    if (repeat == null) {
      repeat = RetryPause.begun(book.limits.settlePauseNs(), book.limits.settlePauseMaxNs(), nowNs);
    } else if (!repeat.tryRepeat(nowNs)) {
      return;
    }
    wanted = false;
    List<LeaseEffect.Covered> covered = covered();
    seal = book.nextToken();
    book.emit(new LeaseEffect.AskSettleOrphans(covered, seal));
  }

  /**
   * Takes the master's answer. Returns whether the sweep under way has succeeded.
   *
   * @param unswept the replica sets that were away
   * @param first whether no sweep of this term has succeeded before
   */
  boolean onAnswer(Token answered, boolean done, Set<Long> unswept, boolean first) {
    if (!answered.equals(seal)) {
      return false;
    }
    seal = null;
    if (!done) {
      wanted = true;
      return false;
    }
    if (first) {
      book.setUnswept(unswept);
    } else {
      // A set that went away later has left nothing that this term does not know of.
      Set<Long> still = new LinkedHashSet<>(book.unswept());
      still.retainAll(unswept);
      book.setUnswept(still);
    }
    if (book.unswept().isEmpty()) {
      repeat = null;
    } else {
      wanted = true;
    }
    return true;
  }

  private List<LeaseEffect.Covered> covered() {
    List<LeaseEffect.Covered> covered = new ArrayList<>();
    for (InodeLeases leases : inodes) {
      if (leases.state() == InodeLeases.State.EXCLUSIVE) {
        Token token = leases.holders().iterator().next().token;
        covered.add(new LeaseEffect.Covered(leases.inode(), token));
      } else if (leases.state() == InodeLeases.State.SETTLING) {
        covered.add(new LeaseEffect.Covered(leases.inode(), leases.settleToken()));
      }
    }
    return List.copyOf(covered);
  }
}
