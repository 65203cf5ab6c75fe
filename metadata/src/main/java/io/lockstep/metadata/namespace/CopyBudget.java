package io.lockstep.metadata.namespace;

import io.lockstep.core.Limits;
import io.lockstep.wire.message.FileCopy;

/**
 * Limits the copies that one step of a revert or clone begins. The members make them at the same
 * time. Many small copies count as one large one, because they share a call. The numbers are part
 * of what a log entry means (P19). Confined to one operation of the log.
 */
public final class CopyBudget {
  private static final int UNITS = 256;
  private static final int UNIT_BYTES = 32 << 10;

  private final int largeUnits;
  private final boolean batches;
  private long unitsLeft = UNITS;

  /**
   * @param largeMax how many large copies a step may begin
   * @param batches if not, each copy counts as a large one
   */
  CopyBudget(int largeMax, boolean batches) {
    this.largeUnits = UNITS / largeMax;
    this.batches = batches;
  }

  /** Whether the copy can share a call with others. */
  public static boolean isSmall(FileCopy copy) {
    return copy.getFrom() != 0
        && copy.getSize() > 0
        && copy.getSize() <= Limits.SMALL_COPY_BYTES
        && !copy.hasLabel();
  }

  boolean isSpent() {
    return unitsLeft <= 0;
  }

  /**
   * @param rowBytes what the next step must write to the log's state when the copy is whole
   */
  void take(FileCopy copy, long rowBytes) {
    long units = (copy.getSize() + rowBytes + UNIT_BYTES - 1) / UNIT_BYTES;
    unitsLeft -= batches && isSmall(copy) ? Math.min(units, largeUnits) : largeUnits;
  }
}
