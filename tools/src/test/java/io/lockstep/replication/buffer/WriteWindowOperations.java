package io.lockstep.replication.buffer;

import org.jetbrains.lincheck.datastructures.Operation;

/** One write fills the smallest window. Time stands still. */
public class WriteWindowOperations {
  private static final int BYTES = 3 << 20;

  private final WriteWindow window = new WriteWindow();

  @Operation
  public void buffer() {
    window.onBuffered(new Written(0, BYTES, true));
  }

  @Operation
  public void free() {
    window.onFreed(BYTES / 2, 0);
  }

  @Operation
  public boolean hasRoom() {
    return window.room().isDone();
  }
}
