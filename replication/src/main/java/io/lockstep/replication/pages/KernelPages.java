package io.lockstep.replication.pages;

import io.lockstep.replication.session.Counters;
import io.lockstep.replication.session.MountSession;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Knows whether the kernel may have pages of one file, and makes it drop them before the mount
 * releases the lease (P12).
 *
 * <p>Confined to the replication agent, but for what says otherwise.
 */
public final class KernelPages {
  private static final Logger LOG = LoggerFactory.getLogger(KernelPages.class);
  private static final long FIRST_NS = TimeUnit.SECONDS.toNanos(1);
  private static final long ROUND_PAUSE_NS = TimeUnit.MILLISECONDS.toNanos(1);

  private final MountSession session;
  private final CoherenceRules rules;
  private final long inode;
  private final CacheDropper caches;
  private final PageRetention kept;
  private final EarlierStores stores;
  private final LateStores lateStores;
  private final Waiters waiters = new Waiters();
  private final WritesUnderWay writes = new WritesUnderWay();
  private final ReadGate gate;
  private final StorablePages storable = new StorablePages();

  /** Whether the lease is held only until its last operations are done. */
  private boolean draining;

  /** Callbacks of {@link #dropFirst}. Not empty = such a drop is under way. */
  private final List<Runnable> afterFirst = new ArrayList<>();

  /** When that drop began. */
  private long firstBegunNs;

  /** How many drops by {@link #drop(Runnable)} are under way. */
  private int lastDrops;

  /**
   * Reads and writes of callers so far, counted before they begin. Each may leave pages in the
   * kernel.
   */
  private final AtomicLong uses = new AtomicLong();

  /** The number of uses before the last drop that the kernel has finished. */
  private long usesDropped;

  public KernelPages(MountSession session, CoherenceRules rules, long inode, CacheDropper caches) {
    this.session = session;
    this.rules = rules;
    this.inode = inode;
    this.caches = caches;
    this.kept = new PageRetention(rules);
    this.gate = new ReadGate(session, waiters);
    this.stores = new EarlierStores(session, inode, caches);
    this.lateStores = new LateStores(session, new Mappings());
  }

  /** By any thread. */
  public ReadGate gate() {
    return gate;
  }

  /** By any thread. */
  public StorablePages storable() {
    return storable;
  }

  /** By any thread. The file has lost its last descriptor. */
  public void onAllClosed() {
    kept.onAllClosed();
    storable.onAllClosed();
  }

  /** Says whether the lease is held only until its last operations are done. */
  public void onDraining(boolean now) {
    draining = now;
    if (!draining && afterFirst.isEmpty()) {
      gate.open();
    }
  }

  /** By any thread. */
  public LateStores lateStores() {
    return lateStores;
  }

  /** By any thread. */
  public EarlierStores stores() {
    return stores;
  }

  /** By any thread. */
  public PageRetention kept() {
    return kept;
  }

  /** By any thread. The reads and writes of callers that wait for a lease. */
  public Waiters waiters() {
    return waiters;
  }

  /** By any thread. The writes of callers that have not returned. */
  public WritesUnderWay writes() {
    return writes;
  }

  /** By any thread. Called before a read or write of a caller looks for a lease. */
  public void countUse() {
    uses.incrementAndGet();
  }

  /** Rises with each read and write of a caller. */
  public long uses() {
    return uses.get();
  }

  /** An operation begins under the lease. If it had waited, its pages now count like all others. */
  public void begins(Object waiter) {
    if (waiters.remove(waiter)) {
      countUse();
    }
  }

  /** Whether a write-back waits for a lease, or the kernel may still hold one back. */
  public boolean hasWaitingStores() {
    return storable.mayExist() && (stores.isWritingBack() || stores.isUndropped());
  }

  /**
   * By any thread. The kernel has stores from the time of an earlier process (P17). They count as
   * waiting until the result is run.
   */
  public Runnable inheritStores() {
    storable.beginFill().run();
    countUse();
    stores.onWriteBackBegun();
    return stores::onWriteBackEnded;
  }

  /** Whether the kernel may have pages that it must drop before the lease is released. */
  public boolean mayBeThere() {
    return rules.mustDropAgain(usesDropped, uses.get());
  }

  /**
   * Drops the pages before the release begins, while new operations still join the lease, but for
   * reads of a file that programs may have mapped to write. If the kernel takes too long, {@code
   * then} runs all the same, and the release drops the pages: by then the requests for which the
   * kernel waits have ended, or are spared. A repeated call waits for the drop under way. During
   * the drop of a release {@code then} runs at once.
   *
   * <p>Stores through mappings must arrive under this lease (P60). If there may be any, the drop is
   * repeated until no page was read or written back during one.
   */
  public void dropFirst(Runnable then) {
    if (lastDrops > 0 && !storable.canBeFetched()) {
      then.run();
      return;
    }
    afterFirst.add(then);
    if (afterFirst.size() > 1) {
      return;
    }
    firstBegunNs = session.nowNs();
    beginRound();
  }

  private void beginRound() {
    if (kept.isWritable()) {
      gate.close(this::beginFirst);
    } else {
      beginFirst();
    }
  }

  private void beginFirst() {
    long served = served();
    drop(
        FIRST_NS,
        () -> afterWriteBacks(() -> endRound(served)),
        () -> {
          session.counters().add(Counters.Phase.SLOW_DROPS);
          endRound(served);
        });
  }

  private long served() {
    return gate.served() + stores.served();
  }

  /** Older kernels take a page for clean as soon as its write-back has begun. */
  private void afterWriteBacks(Runnable then) {
    if (!storable.canBeFetched()) {
      then.run();
      return;
    }
    gate.prolong();
    CompletableFuture<Void> ended = new CompletableFuture<>();
    Runnable once =
        () -> {
          if (ended.complete(null)) {
            then.run();
          }
        };
    session.schedule(FIRST_NS, once);
    caches.awaitWriteBacks(inode, _ -> session.run(once));
  }

  private void endRound(long servedBefore) {
    boolean busy = gate.hasReads() || stores.isWritingBack();
    boolean quiet = !busy && served() == servedBefore;
    if (quiet
        || !storable.canBeFetched()
        || session.nowNs() - firstBegunNs >= ReadGate.STORES_MAX_NS) {
      endFirst();
    } else {
      gate.prolong();
      session.schedule(busy ? ROUND_PAUSE_NS : 0, this::beginRound);
    }
  }

  private void endFirst() {
    List<Runnable> all = List.copyOf(afterFirst);
    afterFirst.clear();
    all.forEach(Runnable::run);
    onDraining(draining);
  }

  /**
   * For a file without a lease: whether the kernel surely has neither pages nor stores of it. If
   * only a drop is missing for that, one begins.
   */
  public boolean tryEmpty() {
    if (lastDrops > 0 || !afterFirst.isEmpty() || lateStores.isInDoubt() || stores.mayArrive()) {
      return false;
    }
    if (mayBeThere() || stores.isUndropped()) {
      drop(() -> {});
      return false;
    }
    return true;
  }

  /**
   * Drops the pages at the release. {@code then} runs afterwards, or after a time limit:
   * applications that write into shared mappings can keep pages for ever, and all others would
   * wait.
   */
  public void drop(Runnable then) {
    lastDrops++;
    stores.onLeaseEnded();
    Runnable done =
        () -> {
          lastDrops--;
          then.run();
        };
    drop(
        rules.keepsLeaseNs(session.times()),
        () -> {
          stores.onDropped();
          done.run();
        },
        () -> {
          session.counters().add(Counters.Phase.LATE_DROPS);
          LOG.warn("the kernel still keeps pages of inode {} that others may write now", inode);
          done.run();
        });
  }

  /** Drops the pages while the lease stays. {@code then} runs afterwards, or after a second. */
  public void dropMeanwhile(Runnable then) {
    drop(FIRST_NS, then, then);
  }

  private void drop(long timeoutNs, Runnable dropped, Runnable late) {
    kept.onDropDue();
    long before = uses.get();
    noteDropped(before, false);
    Runnable done =
        () -> {
          noteDropped(before, true);
          dropped.run();
        };
    new PageDrop(
            session,
            rules,
            waiters,
            (waiting, then) -> caches.drop(inode, waiting, then),
            done,
            late)
        .begin(timeoutNs);
  }

  private void noteDropped(long usesBefore, boolean done) {
    if (rules.counts(done)) {
      usesDropped = Math.max(usesDropped, usesBefore);
    }
  }

  private final class Mappings implements LateStores.Kernel {
    @Override
    public boolean mayHaveStores() {
      return isWritingBack() || (kept.isWritable() && mayBeThere());
    }

    @Override
    public boolean isWritingBack() {
      return stores.isWritingBack();
    }

    @Override
    public void drop(Consumer<Boolean> then) {
      KernelPages.this.drop(FIRST_NS, () -> then.accept(true), () -> then.accept(false));
    }

    @Override
    public void awaitWriteBacks(Consumer<Boolean> then) {
      caches.awaitWriteBacks(inode, all -> session.run(() -> then.accept(all)));
    }
  }
}
