package io.lockstep.replication.pages;

import io.lockstep.core.SizeRules;
import io.lockstep.core.Times;

/**
 * The decisions that keep programs from reading outdated data. A test can change each of them, to
 * show what it is for. Production uses the methods as they are here. Immutable.
 */
public class CoherenceRules {
  public static final CoherenceRules PRODUCTION = new CoherenceRules();

  /**
   * Whether a read on a caller's thread may use the answer of a member. Only if the mount still has
   * the lease under which the read began: else another mount may have written meanwhile.
   *
   * @param begun the id of that lease
   * @param now the lease that is held now; 0 = none, or it is being released
   */
  public boolean mayAnswer(long begun, long now) {
    return begun == now;
  }

  /**
   * Whether a write under way goes on (P13). Its mount may have reported to a new lockd since, so
   * the fence of that term would let it pass.
   */
  public boolean finishesWrite(boolean leaseValid) {
    return leaseValid;
  }

  /**
   * Whether the mount uses a grant (P5). lockd would never recall one to a session that has ended.
   */
  public boolean takesGrant(boolean toThisSession) {
    return toThisSession;
  }

  /** Whether a new write waits, because its lease may end before the members have it (P13). */
  public boolean holdsWriteBack(long leaseLeftNs, Times times) {
    return leaseLeftNs > 0 && leaseLeftNs < times.holderLifeNs() / 3;
  }

  /** Whether fsync first gets a lease, which makes another mount send what it has buffered (I3). */
  public boolean syncsUnderLease() {
    return true;
  }

  /** Whether a sync has covered all writes of other mounts, so that the next one may be skipped. */
  public boolean syncCoversOthers(boolean sameLease) {
    return sameLease;
  }

  /** The decisions about sizes (I15). */
  public SizeRules sizes() {
    return SizeRules.PRODUCTION;
  }

  /** Whether a lease is released when its set reopens (P3): the next grant has the settled size. */
  public boolean releasesAtReopening() {
    return true;
  }

  /**
   * Whether a chunk that the mount has kept is still right: no other mount can have written, since
   * the lease is the same, and this one has not, since the version of its buffer is the same.
   */
  public boolean isChunkCurrent(boolean sameLease, boolean sameVersion) {
    return sameLease && sameVersion;
  }

  /**
   * Whether the kernel has to drop its pages (again) before the lease is released: operations since
   * the last drop may have left new ones.
   *
   * @param dropped the number of uses of the file when the last drop that {@linkplain #counts
   *     counts} began
   * @param uses the number of uses so far
   */
  public boolean mustDropAgain(long dropped, long uses) {
    return dropped != uses;
  }

  /**
   * Whether a drop counts, so that pages of earlier uses need not be dropped again.
   *
   * @param done true: the kernel has dropped its pages; false: it has only been asked to
   */
  public boolean counts(boolean done) {
    return done;
  }

  /**
   * How long the mount keeps a lease that it should release, if the kernel does not drop its pages.
   * Meanwhile it renews the session and asks the kernel again. The time is longer than a member may
   * take for a read. It is well within the life of a lease, so that other sessions wait no longer
   * than for a dead mount.
   */
  public long keepsLeaseNs(Times times) {
    return times.holderLifeNs() / 2;
  }

  /**
   * The requests whose pages the kernel is not asked to drop: those that wait for the next lease.
   * The kernel would wait for them, and they wait until this lease is released.
   */
  public WaitingRequests spared(WaitingRequests waiting) {
    return waiting;
  }

  /**
   * Whether to ask the kernel again, which has not dropped its pages yet. While new requests
   * arrive, each attempt would wait for the page of a new one and keep one more thread in the
   * kernel, until none is left.
   *
   * @param others a request waits for a lease now that did not wait at the last attempt
   * @param settled no request has arrived since the last look
   * @param again the last attempt was a while ago
   */
  public boolean mustTellAgain(boolean others, boolean settled, boolean again) {
    return (others && settled) || again;
  }

  /**
   * Whether this mount stops being the owner of size and times after it has released a lease. While
   * the kernel dropped the pages of a shared lease, its upgrade may have been granted: then the
   * mount stays the owner.
   *
   * @param held the lease that is held now; 0 = none
   */
  public boolean endsOwnership(long released, long held) {
    return held == 0 || held == released;
  }

  /** Whether a read waits for earlier writes of its pages. {@link WritesUnderWay} explains why. */
  public boolean mustWaitForWrites() {
    return true;
  }

  /** Whether a write drops its pages if a read may have filled them since the kernel took it. */
  public boolean dropsOvertakenPages() {
    return true;
  }

  /** Whether the pages of a write that has bypassed them are dropped before its answer. */
  public boolean dropsBypassedPages() {
    return true;
  }

  /** Whether a direct read or write waits for write-backs that the kernel may be holding back. */
  public boolean awaitsQueuedWriteBacks() {
    return true;
  }

  /** Whether the last page is dropped before the kernel learns the size of an unanswered write. */
  public boolean dropsOldEnd() {
    return true;
  }

  /**
   * Whether such a write may be answered while some of its pages stay locked.
   *
   * @param earlierRead a read of them that may bring the old bytes is unanswered
   * @param mayBeDirty the lock may be that of a write-back, during which a page can be read
   */
  public boolean sparesLockedPages(boolean earlierRead, boolean mayBeDirty) {
    return !earlierRead && !mayBeDirty;
  }

  /** Whether the next open empties the kernel's pages after a drop was due (P20). */
  public boolean distrustsPagesAfterDrop() {
    return true;
  }

  /** The same after an open to write. */
  public boolean distrustsPagesOfWriters() {
    return true;
  }

  /**
   * Whether an open counts as having emptied the pages only from its first read on. The kernel
   * empties them after the answer, so a second open may return before that.
   */
  public boolean emptiesAtFirstRead() {
    return true;
  }

  /** Whether the pages of a file may stay when its lease ends. The next open empties them. */
  public boolean leavesPages(boolean open) {
    return !open;
  }

  /**
   * Whether an unused shared lease stays (P20).
   *
   * @param writable a descriptor may write: the kernel sends what it stores through a mapping when
   *     the lease ends
   * @param setUnbroken the replica set has been open since the grant, so it has lost no bytes
   */
  public boolean keepsLease(boolean writable, boolean setUnbroken) {
    return !writable && setUnbroken;
  }
}
