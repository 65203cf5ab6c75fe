package io.lockstep.storage.server.disk;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.lockstep.core.Agent;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.MemberMode;
import io.lockstep.core.Outcome;
import io.lockstep.core.Range;
import io.lockstep.core.Shares;
import io.lockstep.storage.directory.StorageDirectory;
import io.lockstep.storage.files.StoreFailure;
import io.lockstep.storage.heal.HealRules;
import io.lockstep.storage.marks.Decision;
import io.lockstep.storage.marks.MarkRules;
import io.lockstep.storage.marks.MarksFormat;
import io.lockstep.storage.marks.ObjectMarks;
import io.lockstep.storage.repair.CopyRepair;
import io.lockstep.storage.rows.DbBatch;
import io.lockstep.storage.rows.ObjectKey;
import io.lockstep.storage.rows.ReplicaDb;
import io.lockstep.storage.store.DiskSpace;
import io.lockstep.storage.store.ObjectTable;
import io.lockstep.storage.store.StoredObject;
import io.lockstep.wire.message.PieceLabel;
import java.io.IOException;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.Executor;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Owns a share of the daemon's objects and executes all operations on them. It takes a batch of
 * operations from its inbox, decides each, commits all their marks in one durable write, then
 * executes and answers them.
 *
 * <p>The completions of its {@link ObjectSyncs} come back through the inbox, which limits only new
 * requests.
 *
 * <p>Confined to its agent, but for the inbox, which is guarded by its own lock.
 */
public final class DiskAgent {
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

  /** The party of all operations that no client has asked for. */
  public static final String CLUSTER = "";

  /** One party alone gets 4,096. */
  private static final int INBOX_MAX = 4682;

  private static final int DRAIN_MAX = 256;

  private final Agent agent;
  private final ObjectTable table;
  private final Tools tools;
  private final ObjectSyncs syncs;
  private final InlinePolicy inline;
  private final Prefetcher prefetcher;
  private final Fetches fetches;
  private final AgentBorrowing loans;
  private final DirtyObjects<StoredObject> dirtyObjects;
  private final ChangeOrder<DiskOperation> changeOrder = new ChangeOrder<>(this::resume);
  private int batchSize;

  private final Object lock = new Object();

  private volatile CopyFinder otherCopies;

  @GuardedBy("lock")
  private final ArrayDeque<DiskOperation> inbox = new ArrayDeque<>();

  @GuardedBy("lock")
  private final Shares<String> inboxShares = new Shares<>(INBOX_MAX);

  @GuardedBy("lock")
  private boolean scheduled;

  @GuardedBy("lock")
  private boolean draining;

  @GuardedBy("lock")
  private boolean ended;

  public DiskAgent(Agent agent, ObjectTable table, Tools tools, long dirtyMax) {
    this.dirtyObjects =
        new DirtyObjects<>(
            dirtyMax,
            object ->
                object.marks().dirty() != null && tools.replicas().containsKey(object.key().set()));
    this.agent = agent;
    this.table = table;
    this.tools = tools;
    this.syncs =
        new ObjectSyncs(
            agent,
            new SyncOwner(),
            table,
            new ObjectSyncs.Daemon(tools.data(), tools.db(), tools.io(), tools.counters()));
    this.inline =
        new InlinePolicy(
            agent,
            this::post,
            table,
            syncs.group(),
            new InlinePolicy.Daemon(tools.data(), tools.space(), tools.io(), this::serves));
    this.prefetcher = new Prefetcher(agent.clock(), () -> batchSize + inboxSize() > 1);
    this.fetches = new Fetches(agent.clock(), prefetcher, this::runOrPost);
    this.loans = new AgentBorrowing(agent);
  }

  public DirtyObjects<StoredObject> dirtyObjects() {
    return dirtyObjects;
  }

  public ObjectSyncs syncs() {
    return syncs;
  }

  /** Follows {@link ObjectSyncs#togetherOn}. */
  public void prefetchOn(@Nullable Executor readers) {
    prefetcher.use(readers, !syncs.hasKernelFiles());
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

  /** Adds a request to the inbox. Fails it with BUSY if the inbox is full. Any thread. */
  public void submit(DiskOperation operation) {
    submit(operation, CLUSTER);
  }

  /** The same within the share of a party. */
  public void submit(DiskOperation operation, String party) {
    boolean taken =
        operation.mayNeedNoDisk() && loans.tryRunHere(() -> decideOnLoan(operation, party));
    if (!taken) {
      enqueue(operation, party);
    }
  }

  private void decideOnLoan(DiskOperation operation, String party) {
    if (!tryAsBatch(() -> operation.tryWithoutDisk(this))) {
      enqueue(operation, party);
    }
  }

  private void enqueue(DiskOperation operation, String party) {
    if (!offer(operation, party)) {
      tools.counters().busy.increment();
      operation.onFailed(ErrorCode.BUSY, "the disk agent's inbox is full");
    }
  }

  /** Adds the continuation of an accepted operation to the inbox. Never refused. Any thread. */
  public void resume(DiskOperation operation) {
    offer(operation, null);
  }

  /** On this agent. As {@link #resume}, but at once if that needs no disk. */
  public void continueWith(DiskOperation operation) {
    if (!operation.tryWithoutDisk(this)) {
      resume(operation);
    }
  }

  /** For a thread that has waited for the disk, and may do so again. */
  private void runOrPost(Runnable step) {
    BooleanSupplier whole =
        () -> {
          step.run();
          return true;
        };
    Runnable onLoan =
        () -> {
          if (!tryAsBatch(whole)) {
            post(step);
          }
        };
    if (!agent.tryRunHere(onLoan)) {
      post(step);
    }
  }

  /** Runs a step on a borrowed agent, unless it would overtake the inbox, or follow the end. */
  private boolean tryAsBatch(BooleanSupplier step) {
    synchronized (lock) {
      if (scheduled || ended) {
        return false;
      }
      draining = true;
    }
    try {
      return step.getAsBoolean();
    } finally {
      synchronized (lock) {
        draining = false;
      }
    }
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

  private boolean offer(DiskOperation operation, @Nullable String party) {
    synchronized (lock) {
      if (party != null && !inboxShares.tryTake(party, 1)) {
        return false;
      }
      operation.inboxParty = party;
      inbox.add(operation);
      if (scheduled) {
        return true;
      }
      scheduled = true;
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

  public InlinePolicy inline() {
    return inline;
  }

  public ObjectTable table() {
    return table;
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
    ObjectMarks next = replica.view().mode() == MemberMode.RW ? markRules().onInStep(marks) : marks;
    batch.putMarks(object.key(), next, mustBeDurable);
    replica.onMarks(object.marks(), next);
    replica.missing.onMarks(object.key().inode(), object.marks(), next);
    object.setMarks(next);
  }

  /** The marks with this label, if their format has room for its cuts. */
  public ObjectMarks labelled(ObjectMarks marks, PieceLabel label) throws Outcome {
    if (label.getLayout().getCutsCount() > MarksFormat.CUTS_MAX) {
      throw new Outcome(ErrorCode.BAD_REQUEST, "a label has too many cuts");
    }
    return marks.withLabel(label);
  }

  private int inboxSize() {
    synchronized (lock) {
      return inbox.size();
    }
  }

  /** Null after the end. */
  private @Nullable List<DiskOperation> take() {
    synchronized (lock) {
      if (ended) {
        return null;
      }
      draining = true;
      int count = Math.min(DRAIN_MAX, inbox.size());
      List<DiskOperation> taken = new ArrayList<>(count);
      for (int i = 0; i < count; i++) {
        DiskOperation next = inbox.remove();
        if (next.inboxParty != null) {
          inboxShares.giveBack(next.inboxParty, 1);
          next.inboxParty = null;
        }
        taken.add(next);
      }
      return taken;
    }
  }

  private void drain() {
    List<DiskOperation> operations = take();
    if (operations == null) {
      return;
    }
    try {
      runBatch(operations);
      syncs.startDue();
      table.trimSums();
    } catch (IOException e) {
      // The database has stopped, and the next heartbeat ends the daemon.
      LOG.error("checksums cannot be stored: {}", e.getMessage());
    } finally {
      boolean more;
      synchronized (lock) {
        more = !inbox.isEmpty();
        scheduled = more;
        draining = false;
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

  /**
   * Takes no more operations, and syncs all objects. Called after the agent was told to end.
   *
   * @return whether every change that this agent has ever confirmed is durable (P3)
   */
  public boolean trySyncAtEnd() {
    synchronized (lock) {
      ended = true;
      if (draining) {
        // The agent hangs in the disk, and still owns its objects.
        return false;
      }
    }
    return syncs.trySyncAll();
  }

  /** Closes all files. Follows {@link #trySyncAtEnd}. */
  public void close() {
    table.closeAll();
    syncs.close();
  }

  private final class SyncOwner implements ObjectSyncs.Owner {
    @Override
    public int inboxSize() {
      return DiskAgent.this.inboxSize();
    }

    @Override
    public void complete(ObjectSyncs.Completion completion) {
      resume(
          new DiskOperation() {
            @Override
            public boolean onDecide(DiskAgent owner, DbBatch batch) throws IOException {
              boolean waits = completion.store(batch);
              if (!waits) {
                completion.onStored();
              }
              return waits;
            }

            @Override
            public void onCommitted(DiskAgent owner) {
              completion.onStored();
            }

            @Override
            public void onFailed(ErrorCode code, String message) {
              completion.onNotStored(message);
            }
          });
    }

    @Override
    public boolean maybeMarkLost(StoredObject object, DbBatch batch) {
      Replica replica = tools.replicas().get(object.key().set());
      Decision.Admit lost = (Decision.Admit) markRules().onSyncFailed(object.marks());
      boolean marks = replica != null && lost.persist();
      if (marks) {
        putMarks(replica, object, lost.marks(), batch, true);
      }
      return marks;
    }
  }
}
