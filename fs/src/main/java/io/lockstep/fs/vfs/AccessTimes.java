package io.lockstep.fs.vfs;

import io.lockstep.core.FeatureLevel;
import io.lockstep.core.Outcome;
import io.lockstep.fs.calls.MasterCalls;
import io.lockstep.fs.snapshots.SnapshotTree;
import io.lockstep.wire.Convert;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.MarkRead;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.posix.Inodes;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Notes the reads of a mount with relatime, and reports them to the master, many in one entry of
 * the log (P61). A reader sends no message for that, unless the master falls far behind.
 *
 * <p>Guarded by the concurrent map of its {@link UnsentReads}.
 */
final class AccessTimes implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(AccessTimes.class);
  private static final int BATCH_MAX = 512;
  private static final int WAITING_MAX = 1 << 16;
  private static final long ROUND_NS = TimeUnit.SECONDS.toNanos(1);
  private static final long CLOSE_TIMEOUT_NS = TimeUnit.SECONDS.toNanos(5);

  /** Times that were set just before the read reach the master first, with their post-op. */
  private static final long DELAY_NS = TimeUnit.SECONDS.toNanos(2);

  /** How long a read waits for others to fill its batch. */
  private static final long FILL_NS = TimeUnit.MINUTES.toNanos(1);

  private final MasterCalls master;
  private final Lookups lookups;
  private final Names names;
  private final UnsentReads unsent;
  private final NameChanges changes;
  private final boolean enabled;

  private final AtomicBoolean started = new AtomicBoolean();
  private final CompletableFuture<Void> closing = new CompletableFuture<>();
  private final CompletableFuture<Void> ended = new CompletableFuture<>();

  AccessTimes(
      MasterCalls master, Lookups lookups, Names names, NameChanges changes, VfsOptions options) {
    this.master = master;
    this.lookups = lookups;
    this.names = names;
    this.unsent = names.reads();
    this.changes = changes;
    this.enabled = options.relatime() && !options.readOnly();
  }

  void onRead(long inode) {
    if (!unsent.tryShow(inode)) {
      onOpened(inode);
      unsent.tryShow(inode);
    }
  }

  void onOpened(long inode) {
    if (!enabled || SnapshotTree.contains(inode)) {
      return;
    }
    // Without cached attributes, the master judges whether the read counts.
    Attributes known = lookups.cachedAttributes(inode);
    long timeNs = master.clock().wallTimeNs();
    if ((known == null || Inodes.isAtimeDue(known, timeNs))
        && (unsent.count() < WAITING_MAX || trySendBatch(0, 1))) {
      unsent.add(
          inode,
          Convert.timestamp(timeNs),
          known == null ? null : known.getAtime(),
          master.clock().nowNs());
      if (!started.getAndSet(true)) {
        master.threads().starter().accept("lockstep-access-times", this::loop);
      }
    }
  }

  private void loop() {
    try {
      while (!master.threads().waits().await(closing, ROUND_NS)) {
        sendAll(DELAY_NS, BATCH_MAX);
        if (!waitingFor(FILL_NS).isEmpty()) {
          trySendBatch(DELAY_NS, 1);
        }
      }
      sendAll(0, 1);
    } finally {
      ended.complete(null);
    }
  }

  private List<MarkRead.Read> waitingFor(long ageNs) {
    return unsent.waitingSince(master.clock().nowNs() - ageNs, BATCH_MAX);
  }

  private void sendAll(long ageNs, int readsMin) {
    while (trySendBatch(ageNs, readsMin)) {
      // More may be waiting.
    }
  }

  /** False if too few reads are that old, or if the master has failed: they then go on waiting. */
  private boolean trySendBatch(long ageNs, int readsMin) {
    List<MarkRead.Read> batch = waitingFor(ageNs);
    if (batch.size() < readsMin) {
      return false;
    }
    try {
      send(batch);
    } catch (Outcome e) {
      LOG.debug("{} access times are not stored yet: {}", batch.size(), e.code());
      return false;
    }
    batch.forEach(unsent::onSent);
    return true;
  }

  private void send(List<MarkRead.Read> batch) throws Outcome {
    MarkRead.Builder mark = MarkRead.newBuilder();
    if (master.level() < FeatureLevel.SEVENTH) {
      batch.forEach(read -> mark.addInodes(read.getInode()));
      changes.send(Request.newBuilder().setMarkRead(mark));
      return;
    }
    // The master may not have the inodes yet (P18).
    lookups.awaitChanges();
    master.mutate(Request.newBuilder().setMarkRead(mark.addAllReads(batch)));
    batch.forEach(names.cache()::onRead);
  }

  /** Sends what is left, within a limited time. Access times delay no unmount in an outage. */
  @Override
  public void close() {
    if (started.get()) {
      closing.complete(null);
      if (!master.isSilent()) {
        master.threads().waits().await(ended, CLOSE_TIMEOUT_NS);
      }
    }
  }
}
