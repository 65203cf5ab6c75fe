package io.lockstep.storage.files;

import java.io.IOException;
import java.nio.ByteBuffer;

/** The bytes of one object: in one file, or spread over layers. */
public interface ObjectBytes {
  long size() throws IOException;

  /** Reads until the buffer is full or the object ends. */
  void read(ByteBuffer target, long offset) throws IOException;

  /**
   * As {@link #read}, for a direct buffer and bytes before the object's end. False if that might
   * wait for the disk.
   */
  default boolean tryReadCached(ByteBuffer target, long offset, CachedReads cache)
      throws IOException {
    read(target, offset);
    return true;
  }

  /** See {@code storage.store.LayeredFile}. Other objects have nothing to do. */
  default void rewriteUnmappedEnd() throws IOException {}

  void write(ByteBuffer bytes, long offset) throws IOException;

  /** Truncates the object, or extends it with a hole. */
  void truncate(long size) throws IOException;

  /** Returns the number of bytes read, or a negative number at the end. */
  default int readSome(ByteBuffer target, long offset) throws IOException {
    int before = target.position();
    read(target, offset);
    return target.position() == before ? -1 : target.position() - before;
  }
}
