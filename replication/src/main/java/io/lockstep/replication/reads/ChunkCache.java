package io.lockstep.replication.reads;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.ReentrantLock;
import org.jspecify.annotations.Nullable;

/**
 * Keeps chunks of files, for the whole mount. The chunk that was not used for the longest time is
 * dropped first. {@link QuickRead} decides what is kept, and whether it is still right.
 *
 * <p>Guarded by its own lock.
 */
public final class ChunkCache {
  /** A chunk begins at a multiple of this. */
  static final int CHUNK_BYTES = 128 << 10;

  /**
   * Names a chunk.
   *
   * @param file compared by identity: a file that is opened anew counts its versions anew
   */
  record Key(Object file, long offset) {}

  /**
   * What a chunk was when this mount had this lease, and its bytes this version. Immutable but for
   * its counter.
   */
  static final class Chunk {
    final long lease;
    final long version;

    /** Up to the end of the file. Null if a piece was read, and the chunk was not fetched. */
    final byte @Nullable [] bytes;

    /** How many pieces were read instead. */
    final AtomicInteger misses = new AtomicInteger();

    Chunk(long lease, long version, byte @Nullable [] bytes) {
      this.lease = lease;
      this.version = version;
      this.bytes = bytes;
    }
  }

  private final long bytesMax;
  private final int chunkBytesMin;
  private final ReentrantLock lock = new ReentrantLock();

  @GuardedBy("lock")
  private final Map<Key, Chunk> chunks = new LinkedHashMap<>(16, 0.75f, /* accessOrder= */ true);

  @GuardedBy("lock")
  private long sizeBytes;

  /**
   * @param chunkBytesMin a smaller chunk counts as this large
   */
  ChunkCache(long bytesMax, int chunkBytesMin) {
    this.bytesMax = bytesMax;
    this.chunkBytesMin = chunkBytesMin;
  }

  /**
   * For the 512 chunks in which programs have last read small pieces. The kernel reads ahead only
   * for a program that reads in order; this helps the others.
   */
  public static ChunkCache forReads() {
    return new ChunkCache(64 << 20, CHUNK_BYTES);
  }

  /** For the small files that were written last: compilers and git read them again at once. */
  public static ChunkCache forWrittenFiles() {
    return new ChunkCache(16 << 20, 4 << 10);
  }

  boolean hasRoomFor(long fileBytes) {
    return fileBytes <= bytesMax;
  }

  @Nullable Chunk get(Key key) {
    lock.lock();
    try {
      return chunks.get(key);
    } finally {
      lock.unlock();
    }
  }

  /** As {@link #get}, but slow, and does not count as a use. */
  @Nullable Chunk peek(Key key) {
    lock.lock();
    try {
      if (chunks.containsKey(key)) {
        for (Map.Entry<Key, Chunk> each : chunks.entrySet()) {
          if (each.getKey().equals(key)) {
            return each.getValue();
          }
        }
      }
      return null;
    } finally {
      lock.unlock();
    }
  }

  void put(Key key, Chunk chunk) {
    lock.lock();
    try {
      Chunk replaced = chunks.put(key, chunk);
      sizeBytes += weight(chunk) - (replaced == null ? 0 : weight(replaced));
      for (Iterator<Chunk> oldest = chunks.values().iterator(); sizeBytes > bytesMax; ) {
        sizeBytes -= weight(oldest.next());
        oldest.remove();
      }
    } finally {
      lock.unlock();
    }
  }

  private int weight(Chunk chunk) {
    return Math.max(chunkBytesMin, chunk.bytes == null ? 0 : chunk.bytes.length);
  }
}
