package io.lockstep.replication.reads;

import io.lockstep.wire.Payload;
import java.nio.ByteBuffer;
import org.jspecify.annotations.Nullable;

/**
 * Spares a read the copy into its target. If a member's answer is all that the caller has asked
 * for, it stays in the memory in which it was received, until the caller closes this.
 *
 * <p>Confined to the caller's thread.
 */
public final class ReceivedBytes implements AutoCloseable {
  /** Keeps nothing, so all bytes are in the target. Immutable. */
  public static final ReceivedBytes UNWANTED = new ReceivedBytes(-1);

  private final int askedBytes;
  private @Nullable Payload kept;

  public ReceivedBytes(int askedBytes) {
    this.askedBytes = askedBytes;
  }

  /** False if the first {@code count} bytes must be copied. The caller keeps its own reference. */
  boolean tryKeep(Payload answer, int count) {
    if (count != askedBytes || answer.sizeBytes() != count) {
      return false;
    }
    ByteBuffer[] parts = answer.buffers();
    if (parts.length != 1 || !parts[0].isDirect()) {
      return false;
    }
    discard();
    kept = answer.retain();
    return true;
  }

  /** All bytes of the read, in direct memory. Null if they are in the target. */
  public @Nullable ByteBuffer bytes() {
    return kept == null ? null : kept.buffers()[0];
  }

  /** Must precede each new try of the read, whose bytes may go into the target. */
  public void discard() {
    if (kept != null) {
      kept.release();
      kept = null;
    }
  }

  @Override
  public void close() {
    discard();
  }
}
