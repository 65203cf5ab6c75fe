package io.lockstep.storage.server.objects;

import io.lockstep.core.Outcome;
import io.lockstep.core.Range;
import io.lockstep.core.coverage.RareBranch;
import io.lockstep.storage.rows.ObjectKey;
import io.lockstep.storage.server.disk.DiskAgent;
import io.lockstep.storage.store.Prefetch;
import io.lockstep.storage.store.StoredObject;
import io.lockstep.wire.Payload;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.ReadObject;
import java.io.IOException;

/**
 * Reads bytes for a client. A small read of an object in use asks the kernel once, and needs no
 * disk agent that is awake (P49). Confined to its disk agent.
 */
final class ObjectRead extends ClientRead {
  /** Larger reads would keep an event loop from its other connections. */
  private static final int SMALL_BYTES_MAX = 64 << 10;

  private final long offset;
  private final int length;
  private final ObjectKey key;
  private final DoubtedReads votes;
  private boolean prefetched;
  private long beginNs;

  ObjectRead(Call call, ReadObject request, DoubtedReads votes) {
    super(call, request.getContext());
    this.offset = request.getOffset();
    this.length = request.getLength();
    this.key = new ObjectKey(call.replica().set, request.getContext().getInode());
    this.votes = votes;
  }

  @Override
  public boolean mayNeedNoDisk() {
    return length > 0 && length <= SMALL_BYTES_MAX && offset >= 0 && offset + length > 0;
  }

  @Override
  public boolean tryWithoutDisk(DiskAgent agent) {
    StoredObject object = mayNeedNoDisk() ? agent.table().loaded(key) : null;
    if (object == null) {
      return false;
    }
    Range range = new Range(offset, offset + length);
    if (!object.isReadableAtOnce(range)) {
      return false;
    }
    try {
      checkRequest(agent);
      checkAlive(object);
      if (votes.holds(this, object, offset, length)) {
        return true;
      }
      // Asking for a block starts its read, which would try a bad sector once more (I16).
      if (agent.fetches().tryFollow(key, range, () -> agent.continueWith(this))) {
        return true;
      }
      Payload bytes = object.readAtOnce(offset, length);
      if (bytes == null) {
        RareBranch.READ_AT_ONCE_MISSED.reach();
        return !prefetched && tryFetch(agent, Prefetch.ofMissed(agent.table(), key, range));
      }
      send(agent, bytes);
    } catch (Outcome e) {
      onFailed(e.code(), e.getMessage());
    }
    return true;
  }

  @Override
  boolean tryPrefetch(DiskAgent agent) throws IOException, Outcome {
    checkRead(offset, length);
    beginNs = agent.nowNs();
    if (prefetched || !agent.prefetcher().isNeeded()) {
      return false;
    }
    prefetched = true;
    Prefetch prefetch = Prefetch.of(agent.table(), key, offset, length);
    return prefetch != null && tryFetch(agent, prefetch);
  }

  private boolean tryFetch(DiskAgent agent, Prefetch prefetch) {
    prefetched = true;
    return agent.fetches().tryStart(prefetch, call.deadlineNs(), () -> agent.continueWith(this));
  }

  @Override
  void answer(DiskAgent agent, StoredObject object) throws Outcome {
    if (votes.holds(this, object, offset, length)) {
      return;
    }
    Payload bytes = object.read(offset, length, /* waits= */ false);
    if (bytes == null) {
      if (awaitsBytes(agent, object, offset, length)) {
        return;
      }
      bytes = object.read(offset, length);
    }
    agent.prefetcher().onRead(beginNs);
    send(agent, bytes);
  }

  private void send(DiskAgent agent, Payload bytes) {
    agent.counters().reads.increment();
    agent.counters().readBytes.add(bytes.sizeBytes());
    reply(Replies.OK, bytes);
  }
}
