package io.lockstep.lockd.lease;

import io.lockstep.core.RetryPause;
import io.lockstep.core.Token;
import io.lockstep.core.coverage.RareBranch;

/**
 * Has the master keep the bytes of one file before a session may write it for the first time since
 * the newest snapshot. A failed try is repeated with a newer token as long as a writer waits.
 * Confined to the agent of its table.
 */
final class PreserveBeforeWrite {
  private final long inode;
  private final LeaseLedger book;

  /** The newest snapshot for which the bytes are kept, or need not be. */
  private long kept;

  /** The snapshot for which the master was asked; 0 = it was not. */
  private long wanted;

  private long set;
  private Token token = Token.NONE;
  private boolean asked;
  private RetryPause repeat;

  PreserveBeforeWrite(long inode, LeaseLedger book) {
    this.inode = inode;
    this.book = book;
  }

  boolean isPending() {
    return wanted != 0;
  }

  /** Whether a snapshot may still need the present bytes. */
  boolean isNeeded(long writtenSet) {
    long newest = book.cuts.newestOf(writtenSet);
    return inode < newest && kept < newest;
  }

  /** A writer waits for this: asks the master, unless it was asked already. */
  void maybeAsk(long writtenSet, long nowNs) {
    if (wanted == 0) {
      wanted = book.cuts.newestOf(writtenSet);
      set = writtenSet;
      repeat = RetryPause.begun(book.limits.settlePauseNs(), book.limits.settlePauseMaxNs(), nowNs);
      ask();
    }
  }

  private void ask() {
    asked = true;
    token = book.nextToken();
    book.emit(new LeaseEffect.AskKeep(inode, set, token, book.nextToken()));
  }

  /**
   * This table has let a session write since the newest snapshot. A reclaimed lease proves nothing:
   * an operator may have cleared it before that snapshot, without its holder hearing of it.
   */
  void onGranted(long writtenSet) {
    kept = Math.max(kept, book.cuts.newestOf(writtenSet));
  }

  /** Whether this answers the last question. */
  boolean isAnswer(Token answered) {
    return asked && token.equals(answered);
  }

  void onKept() {
    kept = wanted;
    giveUp();
  }

  void onFailed() {
    asked = false;
  }

  void giveUp() {
    wanted = 0;
    asked = false;
  }

  /**
   * @param writers whether a session still waits to write the file
   */
  void onTick(boolean writers, long nowNs) {
    if (wanted == 0 || asked) {
      return;
    }
    if (!writers) {
      giveUp();
    } else if (repeat.tryRepeat(nowNs)) {
      RareBranch.KEEPING_REPEATED.reach();
      ask();
    }
  }
}
