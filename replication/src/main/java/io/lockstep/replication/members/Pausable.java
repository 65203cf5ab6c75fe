package io.lockstep.replication.members;

import java.util.function.BooleanSupplier;

/** The lease of a change, as its transaction sees it in an outage (P33). Called on the agent. */
public interface Pausable {
  /** Whether nothing may be sent or confirmed under the lease just now. */
  boolean isPaused();

  /** By any thread. The same, but false if only the clock has run out so far. */
  boolean isSuspended();

  /** Runs the task when the lease goes on or is lost; at once if it is not paused. */
  void afterPause(Runnable task);

  /** Rises whenever the lease goes on under a new token. */
  int retakes();

  /** A member has long left a change unanswered, which only a new token allows to send again. */
  void onUnanswered(BooleanSupplier stillUnanswered);
}
