package io.lockstep.replication.writes;

import java.util.concurrent.atomic.AtomicLong;

/**
 * Adds up by how much files had grown when the mount reported them to the master. The room of a
 * quota may lack the reports that were under way while it was asked for. Internal. Guarded by its
 * atomic fields.
 */
public final class ReportedGrowth {
  private final AtomicLong sentBytes = new AtomicLong();
  private final AtomicLong answeredBytes = new AtomicLong();

  public long sentBytes() {
    return sentBytes.get();
  }

  /** The part of {@link #sentBytes} that each later request finds at the master. */
  public long answeredBytes() {
    return answeredBytes.get();
  }

  void onSending(long bytes) {
    sentBytes.addAndGet(bytes);
  }

  void onAnswered(long bytes) {
    answeredBytes.addAndGet(bytes);
  }
}
