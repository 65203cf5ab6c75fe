package io.lockstep.replication.leases;

import io.lockstep.core.coverage.RareBranch;
import io.lockstep.replication.eagerlock.Mode;
import io.lockstep.replication.pages.KernelPages;
import io.lockstep.replication.session.MountSession;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Delays the recall of a file's lease for its {@link HoldingTime} (P42). To the rest of the mount,
 * that looks like a slow network.
 *
 * <p>Confined to the replication agent, but for what says otherwise.
 */
public final class BusyLease {
  private static final long LOOK_NS = TimeUnit.MILLISECONDS.toNanos(2);

  private final MountSession session;
  private final KernelPages pages;
  private final HoldingTime time;

  /** Whether a program has locked or unlocked the file since the last release. */
  private volatile boolean locked;

  /** Carries out the delayed recall; null = none. */
  private volatile @Nullable Runnable recall;

  /** The count of reads and writes when the lease was first kept from others; null = it was not. */
  private @Nullable Long usesBeforeHold;

  private long uses;
  private long usedNs;

  BusyLease(MountSession session, KernelPages pages) {
    this.session = session;
    this.pages = pages;
    this.time = new HoldingTime(session.nowNs());
  }

  /** By any thread. The programs take turns by their locks, so holding would only delay them. */
  void onFileLock() {
    locked = true;
  }

  /** By any thread. */
  public boolean isRecallDelayed() {
    return recall != null;
  }

  /** An upgrade queues behind the session that waits, so it ends the hold. */
  void onAsked(long lease, Mode mode) {
    Runnable delayed = recall;
    if (delayed != null) {
      session.schedule(0, delayed);
    }
    recall = null;
    usesBeforeHold = null;
    time.onAsked(lease, mode, session.nowNs());
  }

  void onGranted() {
    time.onGranted(session.nowNs());
  }

  /** The calls that have waited for the grant have begun. They would have run without a hold. */
  void afterGrant() {
    if (recall != null) {
      beginHold(recall);
    }
  }

  void onTransferBegins() {
    time.onTransferBegins(session.nowNs());
  }

  void onTransferEnds() {
    usedNs = session.nowNs();
    time.onTransferEnds(usedNs);
  }

  void onReleased(boolean recalled) {
    locked = false;
    if (recalled) {
      time.onGivenUp(session.nowNs());
    }
  }

  /** Whether this granted lease stays though its file is closed, and another mount looks at it. */
  boolean tryKeep(long lease) {
    boolean keeps = isBusy(lease);
    if (keeps) {
      noteHold();
    }
    return keeps;
  }

  /** Returns true if {@code then} will run later, or an earlier copy of this recall will. */
  boolean tryDelay(long lease, boolean granted, Runnable then) {
    long nowNs = session.nowNs();
    if (!isBusy(lease) || (granted && time.leftNs(nowNs, nowNs) <= 0)) {
      return false;
    }
    if (recall == null) {
      RareBranch.RECALL_DELAYED.reach();
      recall = then;
      if (granted) {
        beginHold(then);
      }
    }
    return true;
  }

  /** The recall of this lease is carried out now. */
  void end(long lease) {
    if (time.isBusy(lease)) {
      if (usesBeforeHold != null) {
        time.onHeld(pages.uses() > usesBeforeHold, session.nowNs());
      }
      time.end();
      recall = null;
    }
  }

  private boolean isBusy(long lease) {
    return time.isBusy(lease) && !locked;
  }

  private void noteHold() {
    if (usesBeforeHold == null) {
      usesBeforeHold = pages.uses();
    }
  }

  private void beginHold(Runnable delayed) {
    noteHold();
    usedNs = session.nowNs();
    look(delayed);
  }

  private void look(Runnable delayed) {
    if (!delayed.equals(recall)) {
      return;
    }
    long nowNs = session.nowNs();
    if (uses != pages.uses()) {
      uses = pages.uses();
      usedNs = nowNs;
    }
    if (!locked && time.leftNs(usedNs, nowNs) > 0) {
      session.schedule(LOOK_NS, () -> look(delayed));
    } else {
      delayed.run();
    }
  }
}
