package io.lockstep.storage.files;

import io.lockstep.core.Limits;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;

/** Writes a new file in which blocks of zeros are holes. Confined to its maker. */
public final class SparseFile implements AutoCloseable {
  private static final int BLOCK = Limits.BLOCK_BYTES;
  private static final ByteBuffer ZEROS = ByteBuffer.allocate(BLOCK);

  private final ObjectFile file;
  private final long sizeBytes;

  public SparseFile(Path path, long sizeBytes) throws IOException {
    this.file = ObjectFile.open(path);
    this.sizeBytes = sizeBytes;
  }

  /** {@code offset} is the start of a block. Returns how many bytes were not left out. */
  public long write(ByteBuffer bytes, long offset) throws IOException {
    long written = 0;
    for (int at = 0; at < bytes.remaining(); at += BLOCK) {
      int length = Math.min(BLOCK, bytes.remaining() - at);
      ByteBuffer block = bytes.slice(bytes.position() + at, length);
      if (!block.equals(ZEROS.slice(0, length))) {
        file.write(block, offset + at);
        written += length;
      }
    }
    return written;
  }

  /** Gives the file its size, and makes it durable. */
  public void sync() throws IOException {
    file.truncate(sizeBytes);
    file.sync(/* times= */ true);
  }

  @Override
  public void close() {
    file.letGo();
  }
}
