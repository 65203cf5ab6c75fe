package io.lockstep.replication.eagerlock;

import io.lockstep.core.ErrorCode;

/**
 * The lease that the mount last asked lockd for, and what happened before the answer came. Lease
 * ids rise (P4). Confined to its {@link EagerLock}.
 */
final class AskedLease {
  private long id;
  private Mode mode;

  /** The recall of the lease arrived before its grant. */
  private boolean recalledEarly;

  /** During an upgrade: the shared lease was recalled. It is released when its readers are done. */
  private boolean sharedRecalled;

  /** An upgrade whose answer never came. It is released with the shared lease. 0 = none. */
  private long doubtful;

  /**
   * @param base ids will be greater than this
   */
  AskedLease(long base) {
    id = base;
  }

  AskedLease(AskedLease from) {
    id = from.id;
    mode = from.mode;
    recalledEarly = from.recalledEarly;
    sharedRecalled = from.sharedRecalled;
    doubtful = from.doubtful;
  }

  void ask(Mode wanted) {
    id++;
    mode = wanted;
  }

  void ride(long newId, Mode wanted) {
    id = newId;
    mode = wanted;
  }

  void recallEarly() {
    recalledEarly = true;
  }

  /** Whether a recall arrived before this answer. Resets the flag. */
  boolean takeRecalledEarly() {
    boolean taken = recalledEarly;
    recalledEarly = false;
    return taken;
  }

  void recallShared() {
    sharedRecalled = true;
  }

  boolean takeSharedRecalled() {
    boolean taken = sharedRecalled;
    sharedRecalled = false;
    return taken;
  }

  void doubt() {
    doubtful = id;
  }

  void forgetDoubtful() {
    doubtful = 0;
  }

  long id() {
    return id;
  }

  Mode mode() {
    return mode;
  }

  boolean isRecalledEarly() {
    return recalledEarly;
  }

  boolean isSharedRecalled() {
    return sharedRecalled;
  }

  long doubtful() {
    return doubtful;
  }

  /**
   * Whether lockd may have granted the lease in spite of this error. IO_ERROR follows a grant if a
   * restore misses segments of the file (P31).
   */
  static boolean isDoubtful(ErrorCode code) {
    return switch (code) {
      case TIMED_OUT, DISCONNECTED, LEASE_TIMEOUT, BUSY, CLOSING, IO_ERROR -> true;
      default -> false;
    };
  }
}
