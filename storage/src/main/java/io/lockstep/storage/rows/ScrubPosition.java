package io.lockstep.storage.rows;

import io.lockstep.core.Outcome;
import java.nio.ByteBuffer;

/**
 * How far the scrub of a replica is. Stored as kind, version and these four numbers. Immutable.
 *
 * @param inode all objects before this one were read
 * @param offset so much of that object was read
 */
public record ScrubPosition(long inode, long offset, long objectsDone, long bytesDone) {
  public static final ScrubPosition START = new ScrubPosition(0, 0, 0, 0);

  private static final String KIND = "STSP";
  private static final int VERSION = 1;

  byte[] encode() {
    ByteBuffer content = ByteBuffer.allocate(4 * Long.BYTES);
    content.putLong(inode).putLong(offset).putLong(objectsDone).putLong(bytesDone);
    return Checksummed.file(KIND, VERSION, content.array());
  }

  static ScrubPosition decode(byte[] row) throws Outcome {
    ByteBuffer content = Checksummed.content(row, KIND, VERSION, "the position of a scrub");
    return new ScrubPosition(
        content.getLong(), content.getLong(), content.getLong(), content.getLong());
  }
}
