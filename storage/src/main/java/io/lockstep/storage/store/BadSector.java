package io.lockstep.storage.store;

import io.lockstep.core.Limits;
import java.io.IOException;

/** The disk cannot read one block of an object. Immutable. */
final class BadSector extends IOException {
  private static final long serialVersionUID = 1;

  BadSector(long block) {
    super("Input/output error in the block at offset " + block * Limits.BLOCK_BYTES);
  }
}
