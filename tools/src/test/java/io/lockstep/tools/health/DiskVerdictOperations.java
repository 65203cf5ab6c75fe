package io.lockstep.tools.health;

import org.jetbrains.lincheck.datastructures.Operation;

/** A disk whose probes fail, while another thread looks whether it hangs. */
public class DiskVerdictOperations {
  private final DiskVerdict verdict = new DiskVerdict();

  @Operation
  public boolean failProbe() {
    return verdict.onProbe(false);
  }

  @Operation
  public boolean look() {
    return verdict.onLook(0);
  }
}
