package io.lockstep.replication.buffer;

import java.util.concurrent.atomic.AtomicLong;

/**
 * Tells a read whether this mount has resized the file meanwhile. Bytes that a member lacks may
 * then be cut off, and no hole.
 *
 * <p>Written by the replication agent, read by any thread.
 */
public final class Resizes {
  /** Odd while the members resize the object. */
  private final AtomicLong steps = new AtomicLong();

  /**
   * To be called before the members are asked, and again when the buffer has the resulting size.
   */
  public void step() {
    steps.incrementAndGet();
  }

  /** A read takes this before it looks at the size. */
  public long stamp() {
    return steps.get();
  }

  public boolean overlap(long stamp) {
    return stamp % 2 == 1 || steps.get() != stamp;
  }
}
