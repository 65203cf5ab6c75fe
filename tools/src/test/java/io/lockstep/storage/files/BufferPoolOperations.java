package io.lockstep.storage.files;

import java.nio.ByteBuffer;
import org.jetbrains.lincheck.datastructures.IntGen;
import org.jetbrains.lincheck.datastructures.Operation;
import org.jetbrains.lincheck.datastructures.Param;

/**
 * The operations that Lincheck runs on a {@link BufferPool} with two buffers. Two callers never get
 * the same buffer.
 */
@Param(name = "number", gen = IntGen.class, conf = "0:1")
public class BufferPoolOperations {
  private final BufferPool pool = new BufferPool();
  private final ByteBuffer[] buffers = {
    ByteBuffer.allocate(16 << 10), ByteBuffer.allocate(16 << 10)
  };

  public BufferPoolOperations() {
    buffers[0].put(0, (byte) 1);
    buffers[1].put(0, (byte) 2);
  }

  @Operation
  public void give(@Param(name = "number") int number) {
    pool.give(buffers[number]);
  }

  /** Returns 1 or 2 for one of the two buffers, or 0 for a new one. */
  @Operation
  public int take() {
    return pool.take(1).get(0);
  }
}
