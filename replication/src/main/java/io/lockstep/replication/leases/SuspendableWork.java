package io.lockstep.replication.leases;

import io.lockstep.core.Token;
import io.lockstep.wire.message.Attributes;

/**
 * What a mount has accepted for one object, and keeps through an outage (P33). Called on the agent.
 */
public interface SuspendableWork {
  /** Whether there are bytes or times that only this mount has. */
  boolean exists();

  /** Whether it was accepted without any lease, and other mounts could use the file since. */
  boolean isLate();

  /** Whether it waits for members that other mounts may reach. */
  boolean isStuck();

  /** {@code then} runs when the members have answered this mount. */
  void probe(Runnable then);

  /** The lease is suspended: nothing more may be accepted or sent. */
  void onSuspended();

  /** The work goes on under this token. The object was settled meanwhile. */
  void onRetaken(Attributes settled, Token token);

  /** The master has deleted the file meanwhile. {@link #onForfeited} follows. */
  void onDeleted();

  /** The work must never be sent. */
  void onForfeited();
}
