package io.lockstep.wire.master;

import io.lockstep.wire.message.Request;

/**
 * Says under which session the changes of a mount go on (P32). A change that meets the end of its
 * session waits for the reclaiming session, and keeps its sequence number: the reclaiming session
 * has the answers (P11).
 *
 * <p>Changed on the mount's agent; any thread may read it.
 */
public final class SessionContinuity {
  /** The sessions that share one history of changes. */
  static final class Line {
    /** The one that takes changes now; 0 = they wait. */
    volatile long session;

    volatile boolean ended;
  }

  private volatile Line line = new Line();
  private volatile boolean expectsReclaimer;

  /** The line of a change that begins now. */
  Line line() {
    return line;
  }

  /** Whether the end of the session is no answer yet. */
  boolean expectsReclaimer() {
    return expectsReclaimer;
  }

  public void expectReclaimer(boolean expects) {
    expectsReclaimer = expects;
  }

  /** Holds all changes back until {@link #resume}. */
  public void pause() {
    line.session = 0;
  }

  public void resume(long session) {
    line.session = session;
  }

  /** Fails the changes that have begun. Later ones go to this session; 0 = they wait. */
  public void restart(long session) {
    Line next = new Line();
    next.session = session;
    line.ended = true;
    line = next;
  }

  /**
   * A reclaiming session has no lease of its predecessor, and another mount may have those files
   * now (P33).
   */
  static void withoutLeases(Request.Builder change) {
    if (change.hasRefreshInodes()) {
      change.getRefreshInodesBuilder().clearUpdates();
    } else if (change.getSetAttributes().hasToken()) {
      change.getSetAttributesBuilder().setLeaseEnded(true);
    }
  }
}
