package io.lockstep.replication.writes;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.MemberMode;
import io.lockstep.core.RetryPause;
import io.lockstep.core.SetConfig;
import io.lockstep.core.Token;
import io.lockstep.replication.members.TransactionRunner;
import io.lockstep.replication.members.Transactions;
import io.lockstep.replication.session.Counters;
import io.lockstep.replication.session.MountSession;
import io.lockstep.wire.Convert;
import io.lockstep.wire.message.ClearDirty;
import io.lockstep.wire.message.PreOp;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.SyncObjects;
import io.lockstep.wire.message.SyncObjectsReply;
import io.lockstep.wire.message.Tally;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;

/**
 * Runs the post-ops of one replica set for the {@link PostOpBatcher}, one batch at a time. Confined
 * to the replication agent.
 */
final class SetPostOps {
  private static final int BATCH_MAX = 256;
  private static final long PAUSE_NS = TimeUnit.MILLISECONDS.toNanos(100);
  private static final long PAUSE_MAX_NS = TimeUnit.SECONDS.toNanos(2);

  /**
   * An ended cycle. Its mark is named by token and cycle.
   *
   * @param firstEpoch the oldest epoch at which one of its transactions was done
   * @param unmarked a member refused to clear the mark: pending marks have to be set first
   */
  record Item(WriteCycles cycles, Token token, long cycle, long firstEpoch, boolean unmarked) {
    Item asUnmarked() {
      return new Item(cycles, token, cycle, firstEpoch, true);
    }

    boolean mayGo(SetConfig config) {
      boolean healing = config.members().stream().anyMatch(m -> m.mode() == MemberMode.WO);
      return config.isWritable()
          && !cycles.suspension().isPaused()
          && (!healing || firstEpoch == config.epoch());
    }

    /**
     * Whether pending marks may be missing, because a member left after a write of the cycle (P2).
     */
    boolean needsMarks(SetConfig config) {
      return !config.absent().isEmpty() && (unmarked || firstEpoch < config.epoch());
    }
  }

  private final MountSession session;
  private final Transactions transactions;
  private final Refresher refresher;
  private final Map<WriteCycles, Item> ready = new LinkedHashMap<>();
  private final RetryPause pause = new RetryPause(PAUSE_NS, PAUSE_MAX_NS);

  /** The batch that is under way; null = none. */
  private List<Item> batch;

  private SetConfig config;

  SetPostOps(MountSession session, Transactions transactions, Refresher refresher) {
    this.session = session;
    this.transactions = transactions;
    this.refresher = refresher;
  }

  /** The cycle replaces an older one of the same file, whose mark no longer exists. */
  void add(Item item) {
    Item before = ready.remove(item.cycles());
    ready.put(item.cycles(), item);
    if (before != null) {
      item.cycles().onPostOpDone(before.cycle());
    }
  }

  boolean isIdle() {
    return ready.isEmpty() && batch == null;
  }

  boolean isRunning() {
    return batch != null;
  }

  /** Forgets the cycles that wait. */
  void drop() {
    List<Item> gone = List.copyOf(ready.values());
    ready.clear();
    gone.forEach(item -> item.cycles().onPostOpDone(item.cycle()));
  }

  /**
   * Returns whether a batch has begun.
   *
   * @param urgent without a pause after a failure
   */
  boolean tryStart(SetConfig current, boolean urgent) {
    if (batch != null || !(urgent || pause.isOver(session.nowNs()))) {
      return false;
    }
    List<Item> next =
        ready.values().stream().filter(item -> item.mayGo(current)).limit(BATCH_MAX).toList();
    if (next.isEmpty()) {
      return false;
    }
    next.forEach(item -> ready.remove(item.cycles()));
    config = current;
    batch = next;
    session.counters().add(Counters.Phase.POST_OPS);
    sync();
    return true;
  }

  private void refresh(List<Tally> tallies) {
    refresher.refresh(batch.stream().map(Item::cycles).toList(), tallies, this::onRefreshed);
  }

  /**
   * Files whose lease is lost keep their marks, because this mount no longer sends their size. The
   * mark says that the size at the master may be too small.
   */
  private void onRefreshed(boolean told) {
    List<Item> lost =
        batch.stream().filter(item -> item.cycles().buffer().isSizeLeftToMembers()).toList();
    batch = batch.stream().filter(item -> !lost.contains(item)).toList();
    lost.forEach(item -> item.cycles().onPostOpDone(item.cycle()));
    if (batch.isEmpty()) {
      batch = null;
    } else if (told) {
      mark();
    } else {
      again(batch);
    }
  }

  private void sync() {
    List<Long> inodes = batch.stream().map(item -> item.cycles().file().inode()).toList();
    List<Long> versions = batch.stream().map(item -> item.cycles().durable().done()).toList();
    List<Long> states = batch.stream().map(item -> item.cycles().buffer().blocksState()).toList();
    Sync sync = new Sync(config.set(), inodes);
    session.counters().add(Counters.Phase.SYNCS);
    step(
        sync,
        code -> {
          if (!code.isOk()) {
            again(batch);
            return;
          }
          for (int i = 0; i < batch.size(); i++) {
            WriteCycles cycles = batch.get(i).cycles();
            if (sync.skipped.contains(cycles.file().inode())) {
              cycles.durable().onSyncSkipped(versions.get(i));
            } else {
              cycles.durable().onOwnSynced(versions.get(i));
            }
            SyncObjectsReply.Allocated allocated = sync.allocated.get(cycles.file().inode());
            if (allocated != null) {
              cycles.learnAllocated(states.get(i), allocated);
            }
          }
          refresh(List.copyOf(sync.tallies));
        });
  }

  /**
   * Syncs objects, and learns how much data they have: the highest number that a member reports.
   */
  private static final class Sync implements TransactionRunner.Message {
    private final long set;
    private final List<Long> inodes;
    private final Map<Long, SyncObjectsReply.Allocated> allocated = new HashMap<>();
    private final Set<Long> skipped = new HashSet<>();
    private final List<Tally> tallies = new ArrayList<>();

    Sync(long set, List<Long> inodes) {
      this.set = set;
      this.inodes = inodes;
    }

    @Override
    public Request request(long epoch, List<Integer> absent) {
      return Request.newBuilder()
          .setSyncObjects(
              SyncObjects.newBuilder()
                  .setSet(set)
                  .setEpoch(epoch)
                  .addAllInodes(inodes)
                  .setAllocated(true))
          .build();
    }

    @Override
    public void onReply(Reply reply) {
      if (reply.hasTally()) {
        tallies.add(reply.getTally());
      }
      skipped.addAll(reply.getSyncObjects().getSkippedList());
      reply
          .getSyncObjects()
          .getAllocatedList()
          .forEach(object ->
              allocated.merge(
                  object.getInode(), object, (a, b) -> a.getBytes() < b.getBytes() ? b : a));
    }
  }

  private void mark() {
    List<Item> unmarked = batch.stream().filter(item -> item.needsMarks(config)).toList();
    List<Item> marked = new ArrayList<>(batch);
    if (unmarked.isEmpty()) {
      clear(marked);
      return;
    }
    int[] left = {unmarked.size()};
    for (Item item : unmarked) {
      step(
          (epoch, absent) ->
              Request.newBuilder()
                  .setPreOp(
                      PreOp.newBuilder()
                          .setContext(
                              item.cycles().context(item.token(), item.cycle(), epoch, absent)))
                  .build(),
          code -> {
            if (!code.isOk()) {
              marked.remove(item);
              notMarked(item, code);
            }
            left[0]--;
            if (left[0] == 0) {
              clear(marked);
            }
          });
    }
  }

  /**
   * The pre-op failed. If the token is old, another session has written since, and has its own
   * mark. Otherwise the cycle is tried again.
   */
  private void notMarked(Item item, ErrorCode code) {
    if (code == ErrorCode.STALE_TOKEN || code == ErrorCode.OBJECT_DELETED) {
      item.cycles().onPostOpDone(item.cycle());
    } else {
      pause.onRefused(session.nowNs());
      ready.putIfAbsent(item.cycles(), item);
    }
  }

  private void clear(List<Item> marked) {
    if (marked.isEmpty()) {
      batch = null;
      return;
    }
    List<ClearDirty.Item> items = new ArrayList<>();
    for (Item item : marked) {
      items.add(
          ClearDirty.Item.newBuilder()
              .setInode(item.cycles().file().inode())
              .setToken(Convert.message(item.token()))
              .setCycle(item.cycle())
              .build());
    }
    step(
        (epoch, absent) ->
            Request.newBuilder()
                .setClearDirty(
                    ClearDirty.newBuilder()
                        .setSet(config.set())
                        .setEpoch(epoch)
                        .addAllAbsent(absent)
                        .addAllItems(items))
                .build(),
        code -> {
          if (code == ErrorCode.CONFLICT) {
            again(marked.stream().map(Item::asUnmarked).toList());
          } else if (!code.isOk()) {
            again(marked);
          } else {
            batch = null;
            pause.onDone();
            marked.forEach(item -> item.cycles().onPostOpDone(item.cycle()));
          }
        });
  }

  private void step(TransactionRunner.Message message, Consumer<ErrorCode> then) {
    transactions.runAt(config.set(), config.epoch(), message, done -> then.accept(done.code()));
  }

  /** Tries the cycles again later, but for files with a newer cycle that has ended. */
  private void again(List<Item> items) {
    batch = null;
    pause.onRefused(session.nowNs());
    items.forEach(item -> ready.putIfAbsent(item.cycles(), item));
  }
}
