package io.lockstep.storage.server.disk;

import io.lockstep.core.Agent;
import io.lockstep.core.DurableFiles;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.IoReason;
import io.lockstep.core.Outcome;
import io.lockstep.storage.directory.StorageDirectory;
import io.lockstep.storage.files.FilesystemSync;
import io.lockstep.storage.rows.DbBatch;
import io.lockstep.storage.rows.ReplicaDb;
import io.lockstep.storage.store.ObjectSync;
import io.lockstep.storage.store.ObjectTable;
import io.lockstep.storage.store.StoredObject;
import java.io.IOException;
import java.nio.file.FileSystems;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Makes the objects of one disk agent durable. Syncs run on the I/O executor (but see {@link
 * LoneSyncs}), one at a time per object. Confined to that agent.
 */
public final class ObjectSyncs {
  /** Called when a sync has ended. */
  public interface Listener {
    /** {@code code} is OK or CLOSING, or says why the object stopped. */
    void onSynced(ErrorCode code, String message);
  }

  /** The disk agent, as its syncs need it. */
  interface Owner {
    int inboxSize();

    /** On any thread. Runs the completion around the agent's next group commit. */
    void complete(Completion completion);

    /** Returns whether it has put the mark of a lost copy into the batch. */
    boolean maybeMarkLost(StoredObject object, DbBatch batch);
  }

  /** A failure, or a changed block map, is durable before any listener hears of the sync. */
  interface Completion {
    /** Returns whether the listeners must wait for the commit of this batch. */
    boolean store(DbBatch batch) throws IOException;

    void onStored();

    void onNotStored(String why);
  }

  /** What all agents of a daemon share. */
  record Daemon(StorageDirectory data, ReplicaDb db, Executor io, DaemonCounters counters) {}

  private static final Logger LOG = LoggerFactory.getLogger(ObjectSyncs.class);
  private static final long WRITE_OUT_BYTES = 8 << 20;
  private static final int MANY_FILES = 64;

  private enum SyncState {
    WAITING,
    RUNNING,
    SUCCEEDED,
    FAILED
  }

  private static final class SyncJob {
    List<Listener> served = new ArrayList<>();
    List<Listener> next = new ArrayList<>();
    boolean nextTimes;

    /** Set by the I/O thread, because a closing agent may never see the completion. */
    volatile SyncState state = SyncState.WAITING;

    boolean isHarmless() {
      SyncState now = state;
      return now == SyncState.WAITING || now == SyncState.SUCCEEDED;
    }
  }

  private final Agent agent;
  private final Owner owner;
  private final ObjectTable table;
  private final Daemon daemon;
  private final SyncGroup group;
  private final LoneSyncs lone;
  private final Map<StoredObject, SyncJob> syncs = new HashMap<>();
  private volatile @Nullable FilesystemSync filesystem;

  /** If not, a sync takes its simulated time in the I/O executor. */
  private volatile boolean hasKernelFiles;

  ObjectSyncs(Agent agent, Owner owner, ObjectTable table, Daemon daemon) {
    this.agent = agent;
    this.owner = owner;
    this.table = table;
    this.daemon = daemon;
    this.group = new SyncGroup(agent, daemon.io());
    this.lone = new LoneSyncs(agent, () -> owner.inboxSize() > 1);
  }

  /** Lets many files be synced with one call. Called before the first operation. */
  public void togetherOn(Path directory) {
    FilesystemSync opened = FilesystemSync.tryOpen(directory);
    filesystem = opened;
    hasKernelFiles = directory.getFileSystem().equals(FileSystems.getDefault());
    if (opened != null) {
      agent.deliver(() -> group.use(() -> syncAll(opened)));
    }
  }

  private void syncAll(FilesystemSync opened) throws IOException {
    opened.run();
    // syncfs succeeds on a filesystem that has stopped, and may leave bytes in the disk's cache.
    DurableFiles.sync(daemon.data().identityFile());
    daemon.data().check();
  }

  SyncGroup group() {
    return group;
  }

  boolean hasKernelFiles() {
    return hasKernelFiles;
  }

  /** Begins the syncs that the table of objects asks for. */
  void startDue() {
    for (StoredObject due : table.dueForSync()) {
      if (!isSyncing(due)) {
        startSync(due, false, List.of(), true);
      }
    }
  }

  /** Makes all bytes written so far durable, but not their times, then calls the listener. */
  public void sync(StoredObject object, Listener listener) {
    sync(object, false, listener);
  }

  /** The same; with {@code times}, the modification time becomes durable too. */
  public void sync(StoredObject object, boolean times, Listener listener) {
    SyncJob running = syncs.get(object);
    if (running != null) {
      running.next.add(listener);
      running.nextTimes |= times;
      return;
    }
    startSync(object, times, List.of(listener), false);
  }

  /** As {@link #sync}, for one of many objects in the background. */
  public void syncAmongMany(StoredObject object, Listener listener) {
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
    try (DbBatch batch = daemon.db().batch()) {
      sync.run();
      daemon.data().check();
      object.storeMap(sync, batch);
      daemon.db().commit(batch);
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
      StoredObject object, boolean times, List<Listener> listeners, boolean amongMany) {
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
    daemon.counters().syncs.increment();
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
    return syncs.size() == 1 && owner.inboxSize() == 0 && hasKernelFiles;
  }

  private void syncAlone(StoredObject object, ObjectSync sync, SyncJob job) {
    try {
      daemon.io().execute(() -> runSync(object, sync, job));
    } catch (RejectedExecutionException _) {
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
    long beginNs = agent.clock().nowNs();
    try {
      sync.run();
      daemon.data().check();
    } catch (IOException e) {
      failure = e;
    }
    lone.onSynced(agent.clock().nowNs() - beginNs);
    endSync(object, sync, job, failure);
  }

  /** On any thread. */
  private void endSync(
      StoredObject object, ObjectSync sync, SyncJob job, @Nullable IOException problem) {
    job.state = problem == null ? SyncState.SUCCEEDED : SyncState.FAILED;
    owner.complete(
        new Completion() {
          @Override
          public boolean store(DbBatch batch) throws IOException {
            return problem == null
                ? object.storeMap(sync, batch)
                : owner.maybeMarkLost(object, batch);
          }

          @Override
          public void onStored() {
            onSynced(object, sync, problem);
          }

          @Override
          public void onNotStored(String why) {
            onSynced(object, sync, problem == null ? new IOException(why) : problem);
          }
        });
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

  /** At the end of the agent. Returns whether all that it has confirmed is durable (P3). */
  boolean trySyncAll() {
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

  /** The kernel reports a failed sync only once, so the next run must learn of it here (I5). */
  private void storeLost(StoredObject object) {
    try (DbBatch batch = daemon.db().batch()) {
      owner.maybeMarkLost(object, batch);
      daemon.db().commit(batch);
    } catch (IOException e) {
      LOG.error("object {} cannot be marked as lost: {}", object.key(), IoReason.of(e));
    }
  }

  void close() {
    if (filesystem != null) {
      filesystem.close();
    }
  }
}
