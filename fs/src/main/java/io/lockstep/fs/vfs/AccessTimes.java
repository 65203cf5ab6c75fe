package io.lockstep.fs.vfs;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.fs.calls.MasterCalls;
import io.lockstep.fs.snapshots.SnapshotTree;
import io.lockstep.wire.message.MarkRead;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.posix.Inodes;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Collects the inodes that programs have read on a mount with relatime, and has the master move
 * their access times, many in one entry of the log. Readers wait only if the master falls behind.
 *
 * <p>Guarded by its concurrent map.
 */
final class AccessTimes implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(AccessTimes.class);
  private static final int BATCH_MAX = 512;
  private static final int WAITING_MAX = 1 << 16;
  private static final long ROUND_NS = TimeUnit.SECONDS.toNanos(1);
  private static final long CLOSE_TIMEOUT_NS = TimeUnit.SECONDS.toNanos(5);

  /** Times that were set just before the read reach the master first, with their post-op. */
  private static final long DELAY_NS = TimeUnit.SECONDS.toNanos(2);

  private final MasterCalls master;
  private final Lookups lookups;
  private final NameChanges changes;
  private final boolean enabled;

  /** By inode: when it was first read. */
  private final Map<Long, Long> waiting = new ConcurrentHashMap<>();

  private final AtomicBoolean started = new AtomicBoolean();
  private final CompletableFuture<Void> closing = new CompletableFuture<>();
  private final CompletableFuture<Void> ended = new CompletableFuture<>();

  AccessTimes(MasterCalls master, Lookups lookups, NameChanges changes, VfsOptions options) {
    this.master = master;
    this.lookups = lookups;
    this.changes = changes;
    this.enabled = options.relatime() && !options.readOnly();
  }

  void onRead(long inode) {
    if (enabled
        && !SnapshotTree.contains(inode)
        && (waiting.size() < WAITING_MAX || trySendBatch(0))) {
      waiting.putIfAbsent(inode, master.clock().nowNs());
      if (!started.getAndSet(true)) {
        master.threads().starter().accept("lockstep-access-times", this::loop);
      }
    }
  }

  /** A program sets the access time, which earlier reads must not move again. */
  void onSet(long inode) {
    waiting.remove(inode);
  }

  private void loop() {
    try {
      while (!master.threads().waits().await(closing, ROUND_NS)) {
        sendAll(DELAY_NS);
      }
      sendAll(0);
    } finally {
      ended.complete(null);
    }
  }

  private void sendAll(long ageNs) {
    while (trySendBatch(ageNs)) {
      // More may be waiting.
    }
  }

  /** False if no read is that old, or if the master has failed: the reads then go on waiting. */
  private boolean trySendBatch(long ageNs) {
    long nowNs = master.clock().nowNs();
    List<Long> batch =
        waiting.entrySet().stream()
            .filter(read -> nowNs - read.getValue() >= ageNs)
            .limit(BATCH_MAX)
            .map(Map.Entry::getKey)
            .toList();
    batch.forEach(waiting::remove);
    try {
      MarkRead.Builder due = MarkRead.newBuilder();
      for (long inode : batch) {
        if (isDue(inode)) {
          due.addInodes(inode);
        }
      }
      if (due.getInodesCount() > 0) {
        changes.send(Request.newBuilder().setMarkRead(due));
      }
      return !batch.isEmpty();
    } catch (Outcome e) {
      LOG.warn("{} access times are not stored yet: {}", batch.size(), e.code());
      batch.forEach(inode -> waiting.putIfAbsent(inode, nowNs));
      return false;
    }
  }

  private boolean isDue(long inode) throws Outcome {
    try {
      return Inodes.isAtimeDue(lookups.attributes(inode), master.clock().wallTimeNs());
    } catch (Outcome e) {
      if (e.code() == ErrorCode.NOT_FOUND || e.code() == ErrorCode.STALE_HANDLE) {
        return false;
      }
      throw e;
    }
  }

  /** Sends what is left, within a limited time. */
  @Override
  public void close() {
    if (started.get()) {
      closing.complete(null);
      master.threads().waits().await(ended, CLOSE_TIMEOUT_NS);
    }
  }
}
