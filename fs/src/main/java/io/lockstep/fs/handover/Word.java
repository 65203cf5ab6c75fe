package io.lockstep.fs.handover;

import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;

/**
 * Eight bytes of the state memory. A store is whole or absent after a crash, and keeps its order
 * with all stores around it. Safe for threads and processes.
 */
record Word(ByteBuffer memory, int index) {
  private static final VarHandle LONGS =
      MethodHandles.byteBufferViewVarHandle(long[].class, ByteOrder.nativeOrder());

  long get() {
    return (long) LONGS.getVolatile(memory, index * Long.BYTES);
  }

  boolean trySet(long expected, long value) {
    return LONGS.compareAndSet(memory, index * Long.BYTES, expected, value);
  }

  void set(long value) {
    LONGS.setVolatile(memory, index * Long.BYTES, value);
  }
}
