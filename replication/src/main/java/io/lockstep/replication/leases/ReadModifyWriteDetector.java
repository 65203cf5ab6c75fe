package io.lockstep.replication.leases;

import java.util.concurrent.TimeUnit;

/**
 * Notices a program that reads and then writes, in turns with other mounts. It would ask for two
 * leases in each turn. After one such turn, its read asks for the exclusive lease at once. So does
 * the first read after an exclusive file lock, if the last lease was used to write. Confined to the
 * replication agent, but for {@link #onFileLock}.
 */
final class ReadModifyWriteDetector {
  /** For this long after a read that a write has followed, the next read expects a write, too. */
  private static final long EXPECTS_WRITE_NS = TimeUnit.SECONDS.toNanos(1);

  /** Until when a read asks for the exclusive lease. */
  private long expectsWriteUntilNs;

  /** Whether a read has asked for the present lease. */
  private boolean askedToRead;

  private volatile boolean lockedToWrite;

  /** Whether the file was changed since a read last asked for a lease. */
  private boolean changed;

  ReadModifyWriteDetector(long nowNs) {
    expectsWriteUntilNs = nowNs;
  }

  boolean expectsWrite(long nowNs) {
    return expectsWriteUntilNs - nowNs > 0 || (lockedToWrite && changed);
  }

  void onFileLock(boolean toWrite) {
    lockedToWrite = toWrite;
  }

  void onReadAsks(long nowNs) {
    expectsWriteUntilNs = nowNs;
    askedToRead = true;
    lockedToWrite = false;
    changed = false;
  }

  void onChange(long nowNs) {
    changed = true;
    expectsWriteUntilNs = askedToRead ? nowNs + EXPECTS_WRITE_NS : expectsWriteUntilNs;
    askedToRead = false;
  }

  void onReleased() {
    askedToRead = false;
  }
}
