package io.lockstep.fs.vfs;

/**
 * The decisions of the {@link NameCache} that tests replace, to show what goes wrong without them.
 * Production always uses {@link #PRODUCTION}. Immutable.
 */
class NameCacheRules {
  static final NameCacheRules PRODUCTION = new NameCacheRules();

  /** Whether this lease was recalled before the answer that grants it arrived. */
  boolean isRecalled(long lease, long recalled) {
    return lease <= recalled;
  }

  /** Whether a kept listing is dropped when this mount changes an entry of its directory. */
  boolean changeEndsListing() {
    return true;
  }

  /** Whether a thread tells the kernel of attributes that another one is about to tell it of. */
  boolean staysOutdatedUntilDropped() {
    return true;
  }
}
