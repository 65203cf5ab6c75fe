package io.lockstep.fs.behind;

import org.jetbrains.lincheck.datastructures.Operation;

/** The operations that Lincheck runs on {@link UnreportedLosses} with one file. */
public class UnreportedLossesOperations {
  private final UnreportedLosses losses = new UnreportedLosses(BehindRules.PRODUCTION);

  @Operation
  public void add() {
    losses.add(1);
  }

  @Operation
  public boolean use() {
    return losses.take(1, UnreportedLosses.Occasion.USE);
  }

  @Operation
  public boolean fsync() {
    return losses.take(1, UnreportedLosses.Occasion.FSYNC);
  }

  @Operation
  public boolean isAnyUnheard() {
    return losses.isAnyUnheard();
  }
}
