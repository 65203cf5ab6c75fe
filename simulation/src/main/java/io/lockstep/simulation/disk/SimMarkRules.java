package io.lockstep.simulation.disk;

import io.lockstep.core.Limits;
import io.lockstep.storage.marks.MarkRules;

/** The rules of production with regions of one block, so that small files have many. Immutable. */
public class SimMarkRules extends MarkRules {
  @Override
  protected long regionBytes() {
    return Limits.BLOCK_BYTES;
  }
}
