package io.lockstep.storage.files;

import io.lockstep.core.Limits;
import java.io.IOException;

/** The disk cannot read one block of an object. Immutable. */
public final class BadSector extends IOException {
  private static final long serialVersionUID = 1;

  public BadSector(long block) {
    super("Input/output error in the block at offset " + block * Limits.BLOCK_BYTES);
  }
}
