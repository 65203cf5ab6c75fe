package io.lockstep.replication.pages;

import org.jetbrains.lincheck.datastructures.Operation;

/** The operations that Lincheck runs on the {@link PageRetention} of an open file. */
public class PageRetentionOperations {
  private final PageRetention pages = new PageRetention(CoherenceRules.PRODUCTION);

  public PageRetentionOperations() {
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
