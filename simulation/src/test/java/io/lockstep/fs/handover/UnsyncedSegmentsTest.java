package io.lockstep.fs.handover;

import io.lockstep.core.Limits;
import org.junit.jupiter.api.Tag;

/** The same for a write to a segment (P26). */
@Tag("long")
class UnsyncedSegmentsTest extends UnsyncedWritesTest {
  @Override
  long offset() {
    return Limits.BLOCK_BYTES;
  }
}
