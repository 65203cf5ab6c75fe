package io.lockstep.replication.reads;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.concurrent.atomic.AtomicInteger;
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

  /** A fetch costs about as much more than a small read as so many of those do. */
  private static final int READS_TO_PAY = 2;

  /** The read of a chunk that fetches it, while that pays. */
  private static final int EARLY = 2;

  /** The same in a file larger than the cache, where two reads meet in a chunk by chance. */
  private static final int EARLY_IN_LARGE_FILE = 4;

  /** The same while it does not pay. Chance hardly brings so many reads together. */
  private static final int LATE = 8;

  /** So that the last few dozen chunks decide. */
  private static final int PROFIT_MAX = 64;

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

    /** How many pieces of it were read, from a member or from its bytes. */
    final AtomicInteger reads = new AtomicInteger();

    Chunk(long lease, long version, byte @Nullable [] bytes) {
      this.lease = lease;
      this.version = version;
      this.bytes = bytes;
    }

    /** The successor of this chunk, which takes over its count. */
    Chunk fetched(byte[] all) {
      Chunk next = new Chunk(lease, version, all);
      next.reads.set(reads.getAndSet(0));
      return next;
    }
  }

  private final long bytesMax;
  private final int chunkBytesMin;
  private final Object lock = new Object();

  @GuardedBy("lock")
  private final Map<Key, Chunk> chunks = new LinkedHashMap<>(16, 0.75f, /* accessOrder= */ true);

  @GuardedBy("lock")
  private long sizeBytes;

  /**
   * The reads that an early fetch has saved, or would have, in the chunks that have left, less its
   * cost. A chunk without bytes stays as long as one with them, so no fetch is needed to find out.
   */
  private volatile int profit;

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

  /** Which read of a chunk in such a file fetches all of it, counted from 1. */
  int missesToFetch(long fileBytes) {
    if (profit < 0) {
      return LATE;
    }
    return fileBytes <= bytesMax ? EARLY : EARLY_IN_LARGE_FILE;
  }

  @Nullable Chunk get(Key key) {
    synchronized (lock) {
      return chunks.get(key);
    }
  }

  /** As {@link #get}, but slow, and does not count as a use. */
  @Nullable Chunk peek(Key key) {
    synchronized (lock) {
      if (chunks.containsKey(key)) {
        for (Map.Entry<Key, Chunk> each : chunks.entrySet()) {
          if (each.getKey().equals(key)) {
            return each.getValue();
          }
        }
      }
      return null;
    }
  }

  void put(Key key, Chunk chunk) {
    synchronized (lock) {
      Chunk replaced = chunks.put(key, chunk);
      sizeBytes += weight(chunk);
      if (replaced != null) {
        onLeft(replaced);
      }
      for (Iterator<Chunk> oldest = chunks.values().iterator(); sizeBytes > bytesMax; ) {
        onLeft(oldest.next());
        oldest.remove();
      }
    }
  }

  @GuardedBy("lock")
  private void onLeft(Chunk chunk) {
    sizeBytes -= weight(chunk);
    int saved = chunk.reads.get() - EARLY;
    if (saved >= 0) {
      int sum = profit + Math.min(saved, PROFIT_MAX) - READS_TO_PAY;
      profit = Math.clamp(sum, -PROFIT_MAX, PROFIT_MAX);
    }
  }

  private int weight(Chunk chunk) {
    return Math.max(chunkBytesMin, chunk.bytes == null ? 0 : chunk.bytes.length);
  }
}
