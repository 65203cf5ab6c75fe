package io.lockstep.storage.rows;

import org.jetbrains.lincheck.datastructures.Operation;

/** The operations that Lincheck runs on {@link Loans}: a sweep and a loan race for one family. */
public class LoansOperations {
  private static final Family FAMILY = new Family(1, 1);

  private final Loans<Family> loans = new Loans<>();
  private boolean open;

  /** Begins the loan, or ends it. */
  @Operation(nonParallelGroup = "lender")
  public void lend() {
    open = !open;
    if (open) {
      loans.begin(FAMILY);
    } else {
      loans.end(FAMILY);
    }
  }

  @Operation
  public void watch() {
    loans.watch(FAMILY);
  }

  @Operation
  public boolean wasQuiet() {
    return loans.wasQuiet(FAMILY);
  }
}
