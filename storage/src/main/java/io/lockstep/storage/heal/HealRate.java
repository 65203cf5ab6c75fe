package io.lockstep.storage.heal;

/**
 * Spreads what the heals of a storage daemon read and copy over time, so that mounts keep the rest
 * of the disks and of the network. All heals of the daemon share one rate. A step waits until what
 * the others have used is paid off, and is counted when it has happened. So a heal may run ahead by
 * a few steps, but not on average.
 *
 * <p>Confined to the control agent.
 */
public final class HealRate {
  /** Half of what a network of 1 Gbit/s carries. */
  public static final long DEFAULT_BYTES_PER_SECOND = 64L << 20;

  /** A heal that had nothing to do for so long may use that time at once. */
  private static final long CREDIT_NS = 100_000_000L;

  private static final long SECOND_NS = 1_000_000_000L;

  private long bytesPerSecond = DEFAULT_BYTES_PER_SECOND;
  private long debtNs;
  private long countedNs;

  /** Changes the rate from the next step on; 0 = the default. */
  public void set(long newBytesPerSecond) {
    bytesPerSecond = newBytesPerSecond <= 0 ? DEFAULT_BYTES_PER_SECOND : newBytesPerSecond;
  }

  long bytesPerSecond() {
    return bytesPerSecond;
  }

  /** A rate that begins with the debt of this one. */
  HealRate copy() {
    HealRate copy = new HealRate();
    copy.debtNs = debtNs;
    copy.countedNs = countedNs;
    return copy;
  }

  /** Returns how long the next step has to wait; 0 = not at all. */
  public long delayNs(long nowNs) {
    return Math.max(0, owedNs(nowNs) - CREDIT_NS);
  }

  /** Counts a step that has read or copied so many bytes, {@code 0} to some MiB. */
  public void onUsed(long bytes, long nowNs) {
    debtNs = owedNs(nowNs) + bytes * SECOND_NS / bytesPerSecond;
    countedNs = nowNs;
  }

  private long owedNs(long nowNs) {
    // Without a debt, the time at which it was counted means nothing.
    return debtNs == 0 ? 0 : Math.max(0, debtNs - (nowNs - countedNs));
  }
}
