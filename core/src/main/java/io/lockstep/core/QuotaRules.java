package io.lockstep.core;

/**
 * The decisions of a mount under a quota. A test can change each of them, to show what it is for.
 * Internal. Immutable.
 */
public class QuotaRules {
  public static final QuotaRules PRODUCTION = new QuotaRules();

  /** Whether the master gets all sizes before a refusal. Some may be those of deleted files. */
  public boolean reportsBeforeRefusing() {
    return true;
  }

  /** Whether the master learns of closed files, whose late bytes a deletion then frees. */
  public boolean reportsClosedFiles() {
    return true;
  }

  /**
   * The bytes for which a write may be refused.
   *
   * @param estimated what the write adds at most, by the mount's knowledge
   * @param vacant what it adds by the count of a member
   */
  public long charged(long estimated, long vacant) {
    return vacant;
  }

  /** Whether fallocate(2) has the members reserve its blocks. */
  public boolean reserves() {
    return true;
  }
}
