package io.lockstep.wire;

import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;

/** A range of another payload, with which it shares the count of references. Immutable. */
record PayloadSlice(Payload whole, int offset, int sizeBytes) implements Payload {
  @Override
  public ByteBuffer[] buffers() {
    List<ByteBuffer> views = new ArrayList<>();
    int start = 0;
    for (ByteBuffer buffer : whole.buffers()) {
      int from = Math.max(start, offset);
      int to = Math.min(start + buffer.remaining(), offset + sizeBytes);
      if (from < to) {
        views.add(buffer.slice(buffer.position() + from - start, to - from));
      }
      start += buffer.remaining();
    }
    return views.toArray(ByteBuffer[]::new);
  }

  @Override
  public Payload retain() {
    whole.retain();
    return this;
  }

  @Override
  public void release() {
    whole.release();
  }
}
