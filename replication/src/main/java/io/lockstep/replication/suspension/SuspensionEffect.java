package io.lockstep.replication.suspension;

/**
 * What the owner of a {@link Suspension} has to do, in the order of the list. An effect may cause
 * further events before the next one is executed. An answer counts only while the step is that at
 * which it was asked for. Immutable.
 */
public enum SuspensionEffect {
  /** Neither begin, send nor confirm a change. */
  SUSPEND,
  /** Have the kernel drop its pages, and answer with {@code onEnding}. */
  DROP_PAGES,
  /** Release the lease unclean, and answer with {@code onReleased}. */
  RELEASE,
  /**
   * Call {@code onAsking} with a new id, and ask lockd. Answer {@code onOffered} or {@code
   * onRefused}.
   */
  ASK,
  /**
   * Ask whether another mount has taken a released lock (P32), and answer with {@code onChecked}.
   */
  CHECK_LOCKS,
  /** The token in use is this mount's own: a segment calls {@code onSegmentToken} of its file. */
  OWN_TOKEN,
  /** Move the work under the new grant, and then call {@code onRetaken}. */
  RETAKE,
  /** The work goes on. */
  RESUME,
  /** Drop the work, and then call {@code onLost}. */
  LOSE,
  /** Call {@code onTick}. */
  TICK,
  /** Call {@code onTick} once the eager lock has taken the grant. */
  TICK_LATER,
  /** Call {@code onExpired} of each segment. */
  EXPIRE_SEGMENTS,
  /** Call {@code onConfirmed} of each segment. */
  CONFIRM_SEGMENTS,
  /** Let each segment give way. */
  LEAVE_SEGMENTS,
  /** Call {@code onEnding} of each segment. */
  END_SEGMENTS,
  /** Call {@code onTick} of each segment. */
  TICK_SEGMENTS
}
