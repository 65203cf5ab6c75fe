package io.lockstep.replication.leases;

import java.util.concurrent.TimeUnit;

/**
 * Notices a program that reads and then writes, in turns with other mounts. It would ask for two
 * leases in each turn. After one such turn, its read asks for the exclusive lease at once. Confined
 * to the replication agent.
 */
final class WriteTurns {
  /** For this long after a read that a write has followed, the next read expects a write, too. */
  private static final long EXPECTS_WRITE_NS = TimeUnit.SECONDS.toNanos(1);

  /** Until when a read asks for the exclusive lease. */
  private long expectsWriteUntilNs;

  /** Whether a read has asked for the present lease. */
  private boolean askedToRead;

  WriteTurns(long nowNs) {
    expectsWriteUntilNs = nowNs;
  }

  boolean expectsWrite(long nowNs) {
    return expectsWriteUntilNs - nowNs > 0;
  }

  void onReadAsks(long nowNs) {
    expectsWriteUntilNs = nowNs;
    askedToRead = true;
  }

  void onChange(long nowNs) {
    expectsWriteUntilNs = askedToRead ? nowNs + EXPECTS_WRITE_NS : expectsWriteUntilNs;
    askedToRead = false;
  }

  void onReleased() {
    askedToRead = false;
  }
}
