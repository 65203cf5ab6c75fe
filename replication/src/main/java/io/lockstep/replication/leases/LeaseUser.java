package io.lockstep.replication.leases;

import io.lockstep.core.Token;
import io.lockstep.wire.message.Attributes;
import java.util.function.Consumer;

/**
 * What the mount knows of a file only as long as it has the lease: buffered writes, size and times.
 * The lease tells it what happens, on the agent.
 */
public interface LeaseUser {
  /** An operation has arrived, which may have to wait. */
  void onArrived();

  /** A lease was granted. The size and times that came with it are right. */
  void onGranted(Attributes attributes, Token token, boolean exclusive);

  /** A write begins, which sets a dirty mark if there is none. */
  void onWriteBegins();

  /** The writes that began under this mark are over: it can be cleared. */
  void onCycleEnded(Token token, long cycle);

  /** Sends everything that is buffered, and buffers nothing more under this lease. */
  void endBuffering();

  /** A snapshot waits for the lease: for some seconds no write may stay in the buffer (P16). */
  void writeThrough();

  /** The lease is lost, and with it all that the members have not received. */
  void onLost();

  /** The lease will end unclean: the members settle on a size. */
  void onUncleanEnd();

  /** The members have all writes, and another session waits for the exclusive lease to end. */
  default void onHandingOver() {}

  /** No operation runs under the lease any more. Its release waits for {@code then}. */
  default void beforeRelease(Runnable then) {
    then.run();
  }

  /**
   * Sends size and times to the master. {@code then} gets false if the master does not take them.
   */
  void tellMaster(Consumer<Boolean> then);

  /** The mount no longer knows size and times better than the master. */
  void onOwnershipEnds();

  /** lockd has taken the lease back. */
  void onReleased();
}
