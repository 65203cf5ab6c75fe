package io.lockstep.storage.server.disk;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.lockstep.core.Agent;
import io.lockstep.core.DurableFiles;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.FeatureLevel;
import io.lockstep.core.IoReason;
import io.lockstep.core.MemberMode;
import io.lockstep.core.Outcome;
import io.lockstep.core.Range;
import io.lockstep.storage.heal.HealRules;
import io.lockstep.storage.marks.Decision;
import io.lockstep.storage.marks.MarkRules;
import io.lockstep.storage.marks.MarksFormat;
import io.lockstep.storage.marks.ObjectMarks;
import io.lockstep.storage.repair.CopyRepair;
import io.lockstep.storage.server.DaemonCounters;
import io.lockstep.storage.store.DbBatch;
import io.lockstep.storage.store.DiskSpace;
import io.lockstep.storage.store.FilesystemSync;
import io.lockstep.storage.store.ObjectKey;
import io.lockstep.storage.store.ObjectSync;
import io.lockstep.storage.store.ObjectTable;
import io.lockstep.storage.store.ReplicaDb;
import io.lockstep.storage.store.StorageDirectory;
import io.lockstep.storage.store.StoreFailure;
import io.lockstep.storage.store.StoredObject;
import io.lockstep.wire.message.PieceLabel;
import io.lockstep.wire.posix.Layouts;
import java.io.IOException;
import java.nio.file.FileSystems;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Owns a share of the daemon's objects and executes all operations on them. It takes a batch of
 * operations from its inbox, decides each, commits all their marks in one durable write, then
 * executes and answers them.
 *
 * <p>Syncs run on the I/O executor (but see {@link LoneSyncs}), one at a time per object. Their
 * completions come back through the inbox, which limits only new requests.
 *
 * <p>Confined to its agent, but for the inbox, which is guarded by its own lock.
 */
public final class DiskAgent {
  /** Called when a sync has ended. */
  public interface SyncListener {
    /** {@code code} is OK or CLOSING, or says why the object stopped. */
    void onSynced(ErrorCode code, String message);
  }

  /** Looks for a copy of an object on other members. */
  public interface CopyFinder {
    void find(Replica replica, long inode, Consumer<Boolean> then);

    /** Gets the block that begins with the {@code needed} bytes from a member in step. */
    void pullBlock(Replica replica, ObjectKey key, Range needed, Consumer<Optional<byte[]>> then);

    /** Such a block has replaced a damaged one. */
    void onMended(Replica replica, ObjectKey key, long block);
  }

  /** What the agent's operations use. */
  public record Tools(
      StorageDirectory data,
      ReplicaDb db,
      DiskSpace space,
      MarkRules markRules,
      HealRules healRules,
      DaemonCounters counters,
      Executor io,
      Map<Long, Replica> replicas) {}

  private static final Logger LOG = LoggerFactory.getLogger(DiskAgent.class);
  private static final int INBOX_MAX = 4096;
  private static final int DRAIN_MAX = 256;
  private static final long WRITE_OUT_BYTES = 8 << 20;
  private static final int MANY_FILES = 64;

  private enum SyncState {
    WAITING,
    RUNNING,
    SUCCEEDED,
    FAILED
  }

  private static final class SyncJob {
    List<SyncListener> served = new ArrayList<>();
    List<SyncListener> next = new ArrayList<>();
    boolean nextTimes;

    /** Set by the I/O thread, because a closing agent may never see the completion. */
    volatile SyncState state = SyncState.WAITING;

    boolean isHarmless() {
      SyncState now = state;
      return now == SyncState.WAITING || now == SyncState.SUCCEEDED;
    }
  }

  private final Agent agent;
  private final ObjectTable table;
  private final Tools tools;
  private final SyncGroup group;
  private final LoneSyncs lone;
  private final InlineKeeper inline;
  private final Prefetcher prefetcher;
  private final Fetches fetches;
  private final ChangeOrder<DiskOperation> changeOrder = new ChangeOrder<>(this::resume);
  private int batchSize;

  private final Map<StoredObject, SyncJob> syncs = new HashMap<>();
  private final ReentrantLock lock = new ReentrantLock();

  private volatile @Nullable FilesystemSync filesystem;
  private volatile CopyFinder otherCopies;

  /** If not, a sync takes its simulated time in the I/O executor. */
  private volatile boolean hasKernelFiles;

  @GuardedBy("lock")
  private final ArrayDeque<DiskOperation> inbox = new ArrayDeque<>();

  @GuardedBy("lock")
  private boolean scheduled;

  @GuardedBy("lock")
  private boolean draining;

  @GuardedBy("lock")
  private boolean ended;

  public DiskAgent(Agent agent, ObjectTable table, Tools tools) {
    this.agent = agent;
    this.table = table;
    this.tools = tools;
    this.group = new SyncGroup(agent, tools.io());
    this.inline =
        new InlineKeeper(
            agent,
            this::post,
            table,
            group,
            new InlineKeeper.Daemon(tools.data(), tools.space(), tools.io(), this::serves));
    this.lone = new LoneSyncs(agent, () -> inboxSize() > 1);
    this.prefetcher = new Prefetcher(agent.clock(), () -> batchSize + inboxSize() > 1);
    this.fetches = new Fetches(agent.clock(), prefetcher, this::post);
  }

  /** Lets this agent sync many files with one call. Called before its first operation. */
  public void syncTogetherOn(Path directory) {
    FilesystemSync opened = FilesystemSync.tryOpen(directory);
    filesystem = opened;
    hasKernelFiles = directory.getFileSystem() == FileSystems.getDefault();
    if (opened != null) {
      agent.deliver(() -> group.use(() -> syncAll(opened)));
    }
  }

  /** Follows {@link #syncTogetherOn}. */
  public void prefetchOn(@Nullable Executor readers) {
    prefetcher.use(readers, !hasKernelFiles);
  }

  public Prefetcher prefetcher() {
    return prefetcher;
  }

  public Fetches fetches() {
    return fetches;
  }

  public ChangeOrder<DiskOperation> changeOrder() {
    return changeOrder;
  }

  private void syncAll(FilesystemSync opened) throws IOException {
    opened.run();
    // syncfs succeeds on a filesystem that has stopped, and may leave bytes in the disk's cache.
    DurableFiles.sync(tools.data().identityFile());
    tools.data().check();
  }

  /** Adds a request to the inbox. Fails it with BUSY if the inbox is full. Any thread. */
  public void submit(DiskOperation operation) {
    if (!offer(operation, INBOX_MAX)) {
      tools.counters().busy.increment();
      operation.onFailed(ErrorCode.BUSY, "the disk agent's inbox is full");
    }
  }

  /** Adds the continuation of an accepted operation to the inbox. Never refused. Any thread. */
  public void resume(DiskOperation operation) {
    offer(operation, Integer.MAX_VALUE);
  }

  private void post(Runnable step) {
    resume(
        new DiskOperation() {
          @Override
          public boolean onDecide(DiskAgent owner, DbBatch batch) {
            step.run();
            return false;
          }

          @Override
          public void onFailed(ErrorCode code, String message) {}
        });
  }

  private boolean serves(long set) {
    Replica replica = tools.replicas().get(set);
    return replica != null && !replica.isLost();
  }

  private boolean offer(DiskOperation operation, int max) {
    lock.lock();
    try {
      if (inbox.size() >= max) {
        return false;
      }
      inbox.add(operation);
      if (scheduled) {
        return true;
      }
      scheduled = true;
    } finally {
      lock.unlock();
    }
    // At most one drain is under way, so that this cannot fill the agent's own inbox.
    if (!agent.execute(this::drain)) {
      agent.schedule(0, this::drain);
    }
    return true;
  }

  /** Called before the first operation. */
  public void use(CopyFinder copies) {
    otherCopies = copies;
  }

  public CopyFinder otherCopies() {
    return otherCopies;
  }

  /** Whether the feature level allows missing copies (I14). */
  public boolean marksMissing() {
    return tools.data().level() >= FeatureLevel.SECOND;
  }

  /** Whether fallocate(2) reserves blocks. */
  public boolean reserves() {
    return tools.data().level() >= FeatureLevel.THIRD;
  }

  public InlineKeeper inline() {
    return inline;
  }

  public ObjectTable table() {
    return table;
  }

  ReplicaDb db() {
    return tools.db();
  }

  public DiskSpace space() {
    return tools.space();
  }

  public MarkRules markRules() {
    return tools.markRules();
  }

  public CopyRepair repair() {
    return new CopyRepair(healRules().table(), markRules());
  }

  public HealRules healRules() {
    return tools.healRules();
  }

  public DaemonCounters counters() {
    return tools.counters();
  }

  public long nowNs() {
    return agent.clock().nowNs();
  }

  /** Sets new marks of an object, in the batch and in memory. */
  public void putMarks(
      Replica replica,
      StoredObject object,
      ObjectMarks marks,
      DbBatch batch,
      boolean mustBeDurable) {
    ObjectMarks next = marks;
    if (!marksRegions()) {
      next = marks.withoutRegions();
    } else if (replica.view().mode() == MemberMode.RW) {
      next = markRules().onInStep(marks);
    }
    batch.putMarks(object.key(), next, mustBeDurable);
    replica.onMarks(object.marks(), next);
    replica.missing.onMarks(object.key().inode(), object.marks(), next);
    object.setMarks(next);
  }

  /**
   * The marks with this label. Refuses until the directory has recorded the level of labels (P19).
   */
  public ObjectMarks labelled(ObjectMarks marks, PieceLabel label) throws Outcome {
    if (label.getFile() != 0 && tools.data().level() < FeatureLevel.THIRD) {
      throw new Outcome(ErrorCode.BUSY, "this daemon has not heard of feature level 3 yet");
    }
    if (Layouts.needsFourthLevel(label.getLayout()) && tools.data().level() < FeatureLevel.FOURTH) {
      throw new Outcome(ErrorCode.BUSY, "this daemon has not heard of feature level 4 yet");
    }
    if (label.getLayout().getCutsCount() > MarksFormat.CUTS_MAX) {
      throw new Outcome(ErrorCode.BAD_REQUEST, "a label has too many cuts");
    }
    return marks.withLabel(label);
  }

  /** Whether marks name regions. If not, each mark means the whole object. */
  public boolean marksRegions() {
    return tools.data().level() >= FeatureLevel.SECOND;
  }

  private int inboxSize() {
    lock.lock();
    try {
      return inbox.size();
    } finally {
      lock.unlock();
    }
  }

  /** Null after the end. */
  private @Nullable List<DiskOperation> take() {
    lock.lock();
    try {
      if (ended) {
        return null;
      }
      draining = true;
      int count = Math.min(DRAIN_MAX, inbox.size());
      List<DiskOperation> taken = new ArrayList<>(count);
      for (int i = 0; i < count; i++) {
        taken.add(inbox.poll());
      }
      return taken;
    } finally {
      lock.unlock();
    }
  }

  private void drain() {
    List<DiskOperation> operations = take();
    if (operations == null) {
      return;
    }
    try {
      runBatch(operations);
      for (StoredObject due : table.dueForSync()) {
        if (!isSyncing(due)) {
          startSync(due, false, List.of(), true);
        }
      }
      table.trimSums();
    } catch (IOException e) {
      // The database has stopped, and the next heartbeat ends the daemon.
      LOG.error("checksums cannot be stored: {}", e.getMessage());
    } finally {
      boolean more;
      lock.lock();
      try {
        more = !inbox.isEmpty();
        scheduled = more;
        draining = false;
      } finally {
        lock.unlock();
      }
      if (more && !agent.execute(this::drain)) {
        agent.schedule(0, this::drain);
      }
    }
  }

  private void runBatch(List<DiskOperation> operations) {
    batchSize = operations.size();
    prefetcher.onBatch();
    List<DiskOperation> admitted = new ArrayList<>(batchSize);
    try (DbBatch batch = tools.db().batch()) {
      for (DiskOperation operation : operations) {
        try {
          if (operation.onDecide(this, batch)) {
            admitted.add(operation);
          }
        } catch (Outcome e) {
          operation.onFailed(e.code(), e.getMessage());
        } catch (IOException e) {
          operation.onFailed(StoreFailure.code(e), e.getMessage());
        }
      }
      if (!commit(batch, admitted)) {
        return;
      }
    }
    for (DiskOperation operation : admitted) {
      try {
        operation.onCommitted(this);
      } catch (Outcome e) {
        operation.onFailed(e.code(), e.getMessage());
      } catch (IOException e) {
        operation.onFailed(StoreFailure.code(e), e.getMessage());
      }
    }
  }

  /** A failed commit stops the database, so marks that are only in memory have no effect. */
  private boolean commit(DbBatch batch, List<DiskOperation> admitted) {
    try {
      if (batch.isDurable()) {
        tools.counters().markCommits.increment();
      }
      tools.db().commit(batch);
      return true;
    } catch (IOException e) {
      admitted.forEach(operation -> operation.onFailed(ErrorCode.IO_ERROR, e.getMessage()));
      return false;
    }
  }

  /** Makes all bytes written so far durable, but not their times, then calls the listener. */
  public void sync(StoredObject object, SyncListener listener) {
    sync(object, false, listener);
  }

  /** The same; with {@code times}, the modification time becomes durable too. */
  public void sync(StoredObject object, boolean times, SyncListener listener) {
    SyncJob running = syncs.get(object);
    if (running != null) {
      running.next.add(listener);
      running.nextTimes |= times;
      return;
    }
    startSync(object, times, List.of(listener), false);
  }

  /** As {@link #sync}, for one of many objects in the background. */
  public void syncAmongMany(StoredObject object, SyncListener listener) {
    if (isSyncing(object)) {
      sync(object, listener);
    } else {
      startSync(object, false, List.of(listener), true);
    }
  }

  /**
   * Begins a sync that nobody waits for, if the object has grown much. So the disk works while a
   * stream arrives, and the fsync at its end finds little to do. A failure stops the object.
   */
  public void maybeWriteOut(StoredObject object) {
    if (object.grownBytes() >= WRITE_OUT_BYTES && !isSyncing(object)) {
      startSync(object, false, List.of(), false);
    }
  }

  /**
   * Syncs on this agent, so that no change comes in between. All its objects wait for that, so it
   * should follow an ordinary sync. No batch may be open.
   *
   * @return whether all changes of the object are durable, and none is under way
   */
  public boolean tryBringToRest(StoredObject object) throws Outcome {
    if (isSyncing(object) || object.hasAdmitted()) {
      return false;
    }
    ObjectSync sync = object.beginSync(false);
    if (sync == null) {
      return true;
    }
    try (DbBatch batch = db().batch()) {
      sync.run();
      tools.data().check();
      object.storeMap(sync, batch);
      db().commit(batch);
      object.onSynced(sync, null);
      return true;
    } catch (IOException e) {
      storeLost(object);
      object.onSynced(sync, e);
      return false;
    }
  }

  public boolean isSyncing(StoredObject object) {
    return syncs.containsKey(object);
  }

  private void startSync(
      StoredObject object, boolean times, List<SyncListener> listeners, boolean amongMany) {
    long writtenBytes = object.writtenBytes();
    ObjectSync sync;
    try {
      sync = object.beginSync(times);
    } catch (Outcome e) {
      listeners.forEach(l -> l.onSynced(e.code(), e.getMessage()));
      return;
    }
    if (sync == null) {
      listeners.forEach(l -> l.onSynced(ErrorCode.OK, ""));
      return;
    }
    tools.counters().syncs.increment();
    SyncJob job = new SyncJob();
    job.served = listeners;
    syncs.put(object, job);
    if (amongMany && sync.isOnlyOfFiles()) {
      group.add(
          new SyncGroup.Member(
              () -> syncAlone(object, sync, job), () -> endSync(object, sync, job, null)));
    } else if (!isLone() || !lone.tryRun(writtenBytes, () -> runSync(object, sync, job))) {
      syncAlone(object, sync, job);
    }
  }

  private boolean isLone() {
    return syncs.size() == 1 && inboxSize() == 0 && hasKernelFiles;
  }

  private void syncAlone(StoredObject object, ObjectSync sync, SyncJob job) {
    try {
      tools.io().execute(() -> runSync(object, sync, job));
    } catch (RejectedExecutionException e) {
      // The disk has not failed, so the object must not stop: the daemon syncs it at its end.
      syncs.remove(object);
      sync.release();
      Stream.concat(job.served.stream(), job.next.stream())
          .forEach(l -> l.onSynced(ErrorCode.CLOSING, "the storage daemon is closing"));
    }
  }

  private void runSync(StoredObject object, ObjectSync sync, SyncJob job) {
    job.state = SyncState.RUNNING;
    IOException failure = null;
    long beginNs = nowNs();
    try {
      sync.run();
      tools.data().check();
    } catch (IOException e) {
      failure = e;
    }
    lone.onSynced(nowNs() - beginNs);
    endSync(object, sync, job, failure);
  }

  /** On any thread. */
  private void endSync(
      StoredObject object, ObjectSync sync, SyncJob job, @Nullable IOException problem) {
    job.state = problem == null ? SyncState.SUCCEEDED : SyncState.FAILED;
    resume(
        new DiskOperation() {
          /**
           * A failure, or a changed block map, is durable before any listener hears of the sync.
           */
          @Override
          public boolean onDecide(DiskAgent owner, DbBatch batch) throws IOException {
            boolean waits =
                problem == null ? object.storeMap(sync, batch) : owner.maybeMarkLost(object, batch);
            if (!waits) {
              owner.onSynced(object, sync, problem);
            }
            return waits;
          }

          @Override
          public void onCommitted(DiskAgent owner) {
            owner.onSynced(object, sync, problem);
          }

          @Override
          public void onFailed(ErrorCode code, String message) {
            onSynced(object, sync, problem == null ? new IOException(message) : problem);
          }
        });
  }

  private boolean maybeMarkLost(StoredObject object, DbBatch batch) {
    Replica replica = tools.replicas().get(object.key().set());
    Decision.Admit lost = (Decision.Admit) markRules().onSyncFailed(object.marks());
    boolean marks = replica != null && lost.persist();
    if (marks) {
      putMarks(replica, object, lost.marks(), batch, true);
    }
    return marks;
  }

  private void onSynced(StoredObject object, ObjectSync sync, @Nullable IOException problem) {
    SyncJob job = syncs.remove(object);
    object.onSynced(sync, problem);
    String failure = object.failure();
    ErrorCode code = failure == null ? ErrorCode.OK : ErrorCode.IO_ERROR;
    job.served.forEach(l -> l.onSynced(code, failure == null ? "" : failure));
    if (!job.next.isEmpty()) {
      startSync(object, job.nextTimes, job.next, false);
    }
  }

  /**
   * Takes no more operations, and syncs all objects. Called after the agent was told to end.
   *
   * @return whether every change that this agent has ever confirmed is durable (P3)
   */
  public boolean trySyncAtEnd() {
    lock.lock();
    try {
      ended = true;
      if (draining) {
        // The agent hangs in the disk, and still owns its objects.
        return false;
      }
    } finally {
      lock.unlock();
    }
    List<StoredObject> unsynced = table.unsynced();
    if (filesystem != null && unsynced.size() >= MANY_FILES) {
      try {
        // Only for speed: the sync of each file says whether it has failed.
        filesystem.run();
      } catch (IOException e) {
        LOG.warn("the disk cannot be synced as a whole: {}", IoReason.of(e));
      }
    }
    boolean durable = true;
    for (StoredObject object : unsynced) {
      durable &= tryLastSync(object);
    }
    return durable && !table.hasBadCopies();
  }

  /** An earlier sync may take the kernel's only report of a failure, even during this one. */
  private boolean tryLastSync(StoredObject object) {
    SyncJob earlier = Objects.requireNonNullElseGet(syncs.remove(object), SyncJob::new);
    try {
      if (earlier.isHarmless() && tryBringToRest(object) && earlier.isHarmless()) {
        return true;
      }
    } catch (Outcome e) {
      LOG.error("object {} cannot be synced: {}", object.key(), e.getMessage());
    }
    if (earlier.state == SyncState.FAILED) {
      storeLost(object);
    }
    return false;
  }

  /** Closes all files. Follows {@link #trySyncAtEnd}. */
  public void close() {
    table.closeAll();
    if (filesystem != null) {
      filesystem.close();
    }
  }

  /** The kernel reports a failed sync only once, so the next run must learn of it here (I5). */
  private void storeLost(StoredObject object) {
    try (DbBatch batch = db().batch()) {
      maybeMarkLost(object, batch);
      db().commit(batch);
    } catch (IOException e) {
      LOG.error("object {} cannot be marked as lost: {}", object.key(), IoReason.of(e));
    }
  }
}
