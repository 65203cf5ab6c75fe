package io.lockstep.replication.reads;

import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Keeps the chunks of files in which programs have lately read small pieces, for the whole mount.
 * The kernel reads ahead only for a program that reads in order; this helps the others. The chunk
 * that was not used for the longest time is dropped first. {@link QuickRead} decides what is
 * fetched, and whether it is still right.
 *
 * <p>Any thread may call this class.
 */
public final class ChunkCache {
  /** A chunk begins at a multiple of this. */
  static final int CHUNK_BYTES = 128 << 10;

  /** 64 MiB. */
  static final int CHUNKS_MAX = 512;

  /**
   * Names a chunk.
   *
   * @param file compared by identity: a file that is opened anew counts its versions anew
   */
  record Key(Object file, long offset) {}

  /** What a chunk was when this mount had this lease, and its buffer this version. Immutable. */
  static final class Chunk {
    final long lease;
    final long version;

    /** Up to the end of the file. Null if a piece was read, and the chunk was not fetched. */
    final byte @Nullable [] bytes;

    Chunk(long lease, long version, byte @Nullable [] bytes) {
      this.lease = lease;
      this.version = version;
      this.bytes = bytes;
    }
  }

  private final Map<Key, Chunk> chunks =
      Collections.synchronizedMap(
          new LinkedHashMap<>(16, 0.75f, /* accessOrder= */ true) {
            @Override
            protected boolean removeEldestEntry(Map.Entry<Key, Chunk> eldest) {
              return size() > CHUNKS_MAX;
            }
          });

  @Nullable Chunk get(Key key) {
    return chunks.get(key);
  }

  void put(Key key, Chunk chunk) {
    chunks.put(key, chunk);
  }
}
