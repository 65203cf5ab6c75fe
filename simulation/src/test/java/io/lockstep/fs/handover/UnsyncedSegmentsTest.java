package io.lockstep.fs.handover;

import io.lockstep.core.Limits;

/** The same for a write to a segment (P26). */
class UnsyncedSegmentsTest extends UnsyncedWritesTest {
  @Override
  long offset() {
    return Limits.BLOCK_BYTES;
  }
}
