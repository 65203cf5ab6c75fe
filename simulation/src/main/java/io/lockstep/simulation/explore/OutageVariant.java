package io.lockstep.simulation.explore;

import java.util.Locale;

/** The rules of {@link OutageScene}: all of them, or all but one. Immutable. */
enum OutageVariant {
  /** All rules. */
  LOCKSTEP,
  /** A grace period ends by a timer, and the session that has not reported stays open. */
  TIMED_GRACE,
  /** A mount goes on with all that it holds when a renewal tells a new reclaim right. */
  ADOPTS_TENURE,
  /** lockd takes a report though the mount has its reclaim right from a former leader. */
  OLD_REPORT,
  /** A reclaiming session inherits though it names an ended reclaim right. */
  ANY_TENURE_INHERITS,
  /**
   * A courtesy state is gone once a reclaiming session has it, even if the mount never heard of
   * that reclaiming session.
   */
  INHERITS_ONCE,
  /** A courtesy state lacks the answers of its session. */
  NO_ANSWERS,
  /** lockd takes no note of a lock that ends. */
  NO_NOTES,
  /** lockd counts only the locks that it has granted since the end, not those held since. */
  NOTES_GRANTS,
  /** A new lockd vouches for the time since an end that it has not seen. */
  UNSEEN_END,
  /** A claim names the latest session, though that one never got a verdict. */
  NAMES_LATEST,
  /** A reclaiming session repeats its changes before the verdict. */
  EARLY_CHANGES,
  /** A refused claim costs only the lock. */
  KEEPS_GUARDED_WORK,
  /** Queued names are sent without a check of the locks released since. */
  UNCHECKED_NAMES,
  /** Kept bytes are sent without a check of the locks released since. */
  UNCHECKED_BYTES,
  /** A courtesy state keeps its delegation when another mount changes the directory. */
  KEEPS_DELEGATION,
  /** A late removal takes a file that another mount has written. */
  REMOVES_WRITTEN,
  /** A late removal takes a file that another mount has listed. */
  REMOVES_SEEN,
  /** Another mount's query ends the delegation of a courtesy state. */
  QUERY_CONFLICTS,
  /** Kept bytes are sent whatever the writer token is. */
  NO_WRITER_TOKEN,
  /** The writer token is compared with the first lease, not with the last one that passed. */
  FIRST_TOKEN;

  /** As on the command line. */
  @Override
  public String toString() {
    return name().toLowerCase(Locale.ROOT).replace('_', '-');
  }
}
