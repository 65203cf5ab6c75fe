package io.lockstep.fs.names;

/**
 * The decisions of the {@link NameCache} and the {@code KernelLoans} that tests replace, to show
 * what goes wrong without them. Production always uses {@link #PRODUCTION}. Immutable.
 */
public class NameCacheRules {
  public static final NameCacheRules PRODUCTION = new NameCacheRules();

  /** Whether this lease was recalled before the answer that grants it arrived. */
  boolean isRecalled(long lease, long recalled) {
    return lease <= recalled;
  }

  /** Whether a notice of changed entries also counts for the answers that it has overtaken. */
  boolean noticeOutdatesAnswers() {
    return true;
  }

  /** Whether a kept listing is dropped when this mount changes an entry of its directory. */
  boolean changeEndsListing() {
    return true;
  }

  /** Whether a rename ends the listings that this mount keeps of directories that it has made. */
  boolean renameEndsOwnListing() {
    return true;
  }

  /** Whether an evicted name is unknown, and not absent, in a directory that was known whole. */
  public boolean evictedNameIsUnknown() {
    return true;
  }

  /** Whether a listing proves no name absent if names were evicted while it ran. */
  public boolean evictionVoidsListing() {
    return true;
  }

  /** Whether a thread tells the kernel of attributes that another one is about to tell it of. */
  public boolean staysOutdatedUntilDropped() {
    return true;
  }

  /** Whether the kernel may keep the names and attributes that a listing brings. */
  public boolean listingLends() {
    return false;
  }

  /** Whether a lookup lends the attributes of an inode that the kernel does not have yet. */
  public boolean lendsNewInodes() {
    return false;
  }

  /** Whether a stat of a directory waits while the kernel may have a wrong name in it. */
  public boolean waitsForWrongNames() {
    return true;
  }

  /** Whether the attributes of a directory are lent only if all names lent in it are cached. */
  public boolean attributesGuardNames() {
    return true;
  }

  /** Whether a lent name lasts from its thread's next question on, not from the answer. */
  public boolean countsFromNextQuestion() {
    return true;
  }

  /** Whether a lent name that the kernel moves counts as lent in its new directory. */
  public boolean loanMovesWithItsName() {
    return true;
  }
}
