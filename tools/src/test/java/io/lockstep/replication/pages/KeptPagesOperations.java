package io.lockstep.replication.pages;

import org.jetbrains.lincheck.datastructures.Operation;

/** The operations that Lincheck runs on the {@link KeptPages} of an open file. */
public class KeptPagesOperations {
  private final KeptPages pages = new KeptPages(CoherenceRules.PRODUCTION);

  public KeptPagesOperations() {
    open();
  }

  @Operation
  public boolean open() {
    return pages.tryKeep(this);
  }

  @Operation
  public void read() {
    pages.onRead(this);
  }

  @Operation
  public void drop() {
    pages.onDropDue();
  }
}
