package io.lockstep.fs.vfs;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.fs.calls.MasterCalls;
import io.lockstep.fs.snapshots.SnapshotTree;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.MarkRead;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.Timestamp;
import io.lockstep.wire.posix.Inodes;
import java.util.HashMap;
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

  /**
   * @param firstNs when the inode was first read
   * @param atime that it had when it was last opened
   */
  private record Read(long firstNs, Timestamp atime) {}

  /** By inode. */
  private final Map<Long, Read> waiting = new ConcurrentHashMap<>();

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
    if (!waiting.containsKey(inode)) {
      onOpened(inode);
    }
  }

  void onOpened(long inode) {
    if (enabled
        && !SnapshotTree.contains(inode)
        && (waiting.size() < WAITING_MAX || trySendBatch(0))) {
      try {
        Read read = new Read(master.clock().nowNs(), lookups.attributes(inode).getAtime());
        waiting.merge(inode, read, (first, last) -> new Read(first.firstNs, last.atime));
      } catch (Outcome e) {
        LOG.debug("a read of inode {} is not noted: {}", inode, e.code());
      }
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
    Map<Long, Read> batch = new HashMap<>();
    waiting.entrySet().stream()
        .filter(read -> nowNs - read.getValue().firstNs >= ageNs)
        .limit(BATCH_MAX)
        .forEach(read -> batch.put(read.getKey(), read.getValue()));
    batch.forEach(waiting::remove);
    try {
      MarkRead.Builder due = MarkRead.newBuilder();
      for (long inode : batch.keySet()) {
        if (isDue(inode, batch.get(inode))) {
          due.addInodes(inode);
        }
      }
      if (due.getInodesCount() > 0) {
        changes.send(Request.newBuilder().setMarkRead(due));
      }
      return !batch.isEmpty();
    } catch (Outcome e) {
      LOG.warn("{} access times are not stored yet: {}", batch.size(), e.code());
      batch.forEach((inode, read) -> waiting.putIfAbsent(inode, new Read(nowNs, read.atime)));
      return false;
    }
  }

  /** Not if a program on another mount has set the access time after the read. */
  private boolean isDue(long inode, Read read) throws Outcome {
    try {
      Attributes now = lookups.attributes(inode);
      return now.getAtime().equals(read.atime)
          && Inodes.isAtimeDue(now, master.clock().wallTimeNs());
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
