package io.lockstep.replication.reads;

import io.lockstep.core.Limits;
import io.lockstep.core.Member;
import io.lockstep.replication.leases.FileLease;
import io.lockstep.replication.members.FileId;
import io.lockstep.replication.members.ReadRunner;
import io.lockstep.replication.members.SetView;
import io.lockstep.replication.pages.CoherenceRules;
import io.lockstep.replication.session.Counters;
import io.lockstep.replication.session.MountSession;
import io.lockstep.wire.Payload;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.ObjectContext;
import io.lockstep.wire.message.ReadObject;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import java.nio.ByteBuffer;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Reads from one member on the caller's thread, if none of the bytes is buffered. It does not own
 * the lease, so a release does not wait for it. Instead it checks afterwards whether the mount
 * still has the same lease. If so, no other session has written meanwhile. In all other cases
 * {@link Read} does the work.
 *
 * <p>Repeated small reads in a chunk fetch the whole chunk into the {@link ChunkCache}, and later
 * ones need no message. The first one does not, because the file may change all the time.
 *
 * <p>A small file that this mount has written in one piece needs no message at all.
 *
 * <p>Immutable.
 */
final class QuickRead {
  /** The file cannot be read in this way just now. The target is unchanged. */
  static final int NOT_READ = -1;

  /**
   * How long to wait for the member, unless the link is busy. {@link ReadRunner} then asks another
   * one, too.
   */
  private static final long PATIENCE_NS = TimeUnit.MILLISECONDS.toNanos(300);

  /** Larger reads are cheap for their size already. */
  private static final int SMALL_BYTES_MAX = 16 << 10;

  private record Answer(Reply reply, Payload payload) {}

  /** Finds the bytes of a range, or returns null. */
  private interface Finder {
    @Nullable Payload find(FileLease.ReadGrant begun, long version, long offset, int count);
  }

  private final MountSession session;
  private final ReadSource source;
  private final CoherenceRules rules;

  /** Stands for this file in the cache, which must not keep the file itself alive. */
  private final Object identity = new Object();

  QuickRead(ReadSource source, CoherenceRules rules) {
    this.session = source.session();
    this.source = source;
    this.rules = rules;
  }

  /** Reads into the remaining bytes of {@code target}. Returns how many, or {@link #NOT_READ}. */
  int read(long offset, ByteBuffer target, ReceivedBytes received) {
    int count = read(offset, target, received, this::get);
    if (count != NOT_READ) {
      session.counters().add(Counters.Phase.QUICK_READS);
    }
    return count;
  }

  /** As {@link #read}, if that needs no message. Changes nothing. */
  int peek(long offset, ByteBuffer target) {
    return read(offset, target, ReceivedBytes.UNWANTED, this::peekChunks);
  }

  private int read(long offset, ByteBuffer target, ReceivedBytes received, Finder finder) {
    FileLease.ReadGrant begun = source.lease().readable();
    if (begun == null || !session.isLeaseValid()) {
      return NOT_READ;
    }
    // First, so that a write from now on outdates what is fetched.
    long version = source.buffer().bytesVersion();
    long stamp = source.buffer().resizes().stamp();
    int count = source.buffer().unbuffered(offset, target.remaining());
    if (count < 0) {
      return NOT_READ;
    }
    Payload payload = count == 0 ? Payload.EMPTY : finder.find(begun, version, offset, count);
    if (payload == null) {
      return NOT_READ;
    }
    try {
      FileLease.ReadGrant now = source.lease().readable();
      boolean good =
          rules.mayAnswer(begun.lease(), now == null ? 0 : now.lease())
              && !source.buffer().resizes().overlap(stamp);
      if (!good || !session.isLeaseValid() || source.lease().isBroken(begun.epoch())) {
        return NOT_READ;
      }
      if (!received.tryKeep(payload, count)) {
        copy(payload, target, count);
      }
      return count;
    } finally {
      payload.release();
    }
  }

  /** On the agent. The members have these bytes, which are the whole file at this version. */
  void onWrittenWhole(long version, byte[] bytes) {
    FileLease.ReadGrant held = source.lease().readable();
    if (held != null) {
      ChunkCache.Chunk chunk = new ChunkCache.Chunk(held.lease(), version, bytes);
      source.writtenFiles().put(new ChunkCache.Key(identity, 0), chunk);
    }
  }

  /**
   * The size of the file if it is small and leased, and only the members have its bytes; else 0.
   */
  int fetchableBytes() {
    FileLease.ReadGrant held = source.lease().readable();
    int sizeBytes = source.buffer().unbuffered(0, Limits.AHEAD_FILE_BYTES_MAX + 1);
    if (held == null || sizeBytes < 0 || sizeBytes > Limits.AHEAD_FILE_BYTES_MAX) {
      return 0;
    }
    ChunkCache.Chunk whole = source.writtenFiles().get(new ChunkCache.Key(identity, 0));
    return isCurrent(whole, held, source.buffer().bytesVersion()) ? 0 : sizeBytes;
  }

  /** The bytes of the range, from their chunk or from a member; or null. */
  private Payload get(FileLease.ReadGrant begun, long version, long offset, int count) {
    source.lease().onRead();
    ChunkCache.Chunk whole = source.writtenFiles().get(new ChunkCache.Key(identity, 0));
    Payload kept = partOf(whole, begun, version, offset, count);
    if (kept != null) {
      session.counters().add(Counters.Phase.READS_FROM_CHUNKS);
      return kept;
    }
    return getFromChunk(begun, version, offset, count);
  }

  private @Nullable Payload peekChunks(
      FileLease.ReadGrant begun, long version, long offset, int count) {
    ChunkCache.Chunk whole = source.writtenFiles().peek(new ChunkCache.Key(identity, 0));
    Payload kept = partOf(whole, begun, version, offset, count);
    if (kept != null) {
      return kept;
    }
    long inChunk = offset % ChunkCache.CHUNK_BYTES;
    ChunkCache.Chunk chunk = source.chunks().peek(new ChunkCache.Key(identity, offset - inChunk));
    return partOf(chunk, begun, version, inChunk, count);
  }

  /** Null unless the chunk is current, and has all these bytes. */
  private @Nullable Payload partOf(
      ChunkCache.@Nullable Chunk kept,
      FileLease.ReadGrant begun,
      long version,
      long at,
      int count) {
    return isCurrent(kept, begun, version) && kept.bytes != null && at + count <= kept.bytes.length
        ? Payload.of(ByteBuffer.wrap(kept.bytes, (int) at, count))
        : null;
  }

  private boolean isCurrent(
      ChunkCache.@Nullable Chunk kept, FileLease.ReadGrant begun, long version) {
    return kept != null
        && rules.isChunkCurrent(kept.lease == begun.lease(), kept.version == version);
  }

  private Payload getFromChunk(FileLease.ReadGrant begun, long version, long offset, int count) {
    int inChunk = (int) (offset % ChunkCache.CHUNK_BYTES);
    ChunkCache.Key key = new ChunkCache.Key(identity, offset - inChunk);
    // Not positive if a part of the chunk is buffered.
    int chunkBytes = source.buffer().unbuffered(key.offset(), ChunkCache.CHUNK_BYTES);
    if (count > SMALL_BYTES_MAX || count == chunkBytes || inChunk + count > chunkBytes) {
      return ask(begun, offset, count, count);
    }
    ChunkCache.Chunk kept = source.chunks().get(key);
    if (!isCurrent(kept, begun, version)) {
      kept = new ChunkCache.Chunk(begun.lease(), version, null);
      source.chunks().put(key, kept);
    }
    byte[] bytes = kept.bytes;
    int reads = kept.reads.incrementAndGet();
    if (bytes == null && reads < source.chunks().missesToFetch(source.buffer().size())) {
      return ask(begun, offset, count, count);
    }
    if (bytes != null && inChunk + count <= bytes.length) {
      session.counters().add(Counters.Phase.READS_FROM_CHUNKS);
    } else {
      bytes = fetch(begun, key.offset(), chunkBytes, count);
      if (bytes == null) {
        return null;
      }
      source.chunks().put(key, kept.fetched(bytes));
    }
    return Payload.of(ByteBuffer.wrap(bytes, inChunk, count));
  }

  private byte @Nullable [] fetch(
      FileLease.ReadGrant begun, long offset, int chunkBytes, int count) {
    Payload payload = ask(begun, offset, /* count= */ chunkBytes, /* wantedBytes= */ count);
    if (payload == null) {
      return null;
    }
    try {
      byte[] bytes = new byte[chunkBytes];
      copy(payload, ByteBuffer.wrap(bytes), chunkBytes);
      session.counters().add(Counters.Phase.CHUNKS_FETCHED);
      return bytes;
    } finally {
      payload.release();
    }
  }

  /** The bytes that one member has of the range, or null. */
  private Payload ask(FileLease.ReadGrant begun, long offset, int count, int wantedBytes) {
    FileId file = source.lease().file();
    SetView view = source.members().configs().view(file.set());
    ReadObject body =
        ReadObject.newBuilder()
            .setContext(
                ObjectContext.newBuilder()
                    .setSet(file.set())
                    .setInode(file.inode())
                    .setEpoch(view.config().epoch()))
            .setOffset(offset)
            .setLength(count)
            .build();
    boolean known = begun.epoch() <= view.config().epoch();
    Member member = known ? source.members().choose(view, Set.of(), body) : null;
    if (member == null) {
      return null;
    }
    CompletableFuture<Answer> future = new CompletableFuture<>();
    long sentNs = session.nowNs();
    long deadlineNs = session.operationDeadlineNs();
    source
        .members()
        .readAwaited(
            view,
            member.id(),
            Request.newBuilder().setReadObject(body).build(),
            wantedBytes,
            future,
            PATIENCE_NS,
            (reply, payload) -> {
              if (!future.complete(new Answer(reply, payload))) {
                payload.release();
              }
            });
    long waitNs = Math.max(0, PATIENCE_NS - (session.nowNs() - sentNs));
    while (!session.waits().await(future, waitNs)) {
      waitNs = PATIENCE_NS;
      source.lease().onRead();
      boolean waits =
          source.members().isQueued(view, member.id(), sentNs) && mayWait(begun, deadlineNs);
      if (!waits && future.cancel(false)) {
        return null;
      }
    }

    Answer answer = future.join();
    boolean mayBeLost = answer.payload.sizeBytes() == 0 && offset < source.buffer().receivedSize();
    if (!Replies.isOk(answer.reply) || mayBeLost) {
      answer.payload.release();
      return null;
    }
    return answer.payload;
  }

  /** The end of a lease must not wait for the pages that the caller has locked (P12). */
  private boolean mayWait(FileLease.ReadGrant begun, long deadlineNs) {
    return begun.equals(source.lease().readable())
        && session.isLeaseValid()
        && !session.waits().isGivenUp()
        && deadlineNs - session.nowNs() > 0;
  }

  /** Copies the bytes. Those that the member does not have are a hole. */
  private static void copy(Payload payload, ByteBuffer target, int count) {
    int end = target.position() + count;
    for (ByteBuffer part : payload.buffers()) {
      part.limit(Math.min(part.limit(), part.position() + end - target.position()));
      target.put(part);
    }
    if (target.position() < end) {
      target.put(new byte[end - target.position()]);
    }
  }
}
