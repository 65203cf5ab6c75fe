package io.lockstep.storage.rows;

import org.jetbrains.lincheck.datastructures.Operation;

/**
 * The operations that Lincheck runs on {@link OpenSharedRanges}: a sweep and a shared range race
 * for one family.
 */
public class OpenSharedRangesOperations {
  private static final Family FAMILY = new Family(1, 1);

  private final OpenSharedRanges<Family> sharedRanges = new OpenSharedRanges<>();
  private boolean open;

  /** Begins the shared range, or ends it. */
  @Operation(nonParallelGroup = "donor")
  public void donate() {
    open = !open;
    if (open) {
      sharedRanges.begin(FAMILY);
    } else {
      sharedRanges.end(FAMILY);
    }
  }

  @Operation
  public void watch() {
    sharedRanges.watch(FAMILY);
  }

  @Operation
  public boolean wasQuiet() {
    return sharedRanges.wasQuiet(FAMILY);
  }
}
