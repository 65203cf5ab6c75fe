package io.lockstep.replication.pages;

import io.lockstep.core.Range;
import io.lockstep.replication.pages.DropQueue.Drop;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Tells the kernel to drop the pages and attributes that it keeps of an inode. The kernel may first
 * have to wait for a request of the same inode, so no FUSE thread and no agent makes these calls.
 * If the queue is full or no thread is free, not everything is dropped and the callback never runs:
 * the caller must retry. A drop that no caller waits for is always accepted. Runs on a few threads
 * of its own.
 */
public final class KernelCache {
  private static final Logger LOG = LoggerFactory.getLogger(KernelCache.class);

  /** Each may be blocked in the kernel until a request is answered. */
  static final int THREADS = 32;

  /** As many as the kernel writes pages back at once. */
  static final int PROBES_MAX = 64;

  private static final int QUEUE_MAX = 4096;
  private static final long WRITE_BACK_NS = TimeUnit.SECONDS.toNanos(1);
  private static final long POLL_NS = TimeUnit.MILLISECONDS.toNanos(1);
  private static final long STOP_TIMEOUT_NS = TimeUnit.SECONDS.toNanos(4);

  /** The calls into the kernel. */
  public interface Invalidation {
    /** Drops the attributes of a node. */
    void attributes(long node);

    /**
     * Drops the attributes of a node and these pages. Waits for requests that read or write them.
     */
    void pages(long node, Range pages);

    /**
     * Raises the size that the kernel knows to {@code atLeast}. May then wait for requests at the
     * end of the file.
     */
    void size(long node, long atLeast);

    /** Whether the kernel writes dirty pages back before a read or write that bypasses them. */
    default boolean writesBackBeforeBypass() {
      return true;
    }

    /** Waits for the write-backs of a node that the kernel has begun. A drop may not. */
    default WriteBack awaitWriteBack(long node, long timeoutNs) {
      return WriteBack.DONE;
    }

    /** Whether this thread waits for a locked page, in a call of {@link #pages}. */
    default boolean isAsleep(Thread caller) {
      return caller instanceof PageProbe probe && probe.isAsleep();
    }
  }

  /** How a wait for write-backs has ended. */
  public enum WriteBack {
    /** All are served. */
    DONE,
    /** The mount has so many requests that the kernel may still hold some back. */
    UNSURE,
    /** The time is over. */
    LATE
  }

  private final DropQueue queue = new DropQueue(THREADS, QUEUE_MAX);
  private final Invalidation kernel;
  private final Consumer<Thread> starter;
  private final List<Thread> threads = new ArrayList<>();

  /** The node whose drop each of those threads serves now. */
  private final Map<Thread, Long> served = new ConcurrentHashMap<>();

  /** Calls into the kernel on threads of their own. */
  private final Set<PageProbe> probes = ConcurrentHashMap.newKeySet();

  private final Semaphore probesFree = new Semaphore(PROBES_MAX);
  private final AtomicLong skipped = new AtomicLong();
  private final SharedDrops shared = new SharedDrops(this::offer);

  private final StalledDrops stalled;
  private final CoherenceRules rules;
  private volatile boolean stopped;

  /**
   * Creates the threads; {@link #start} starts them.
   *
   * @param kernel each of its calls returns when the kernel is done
   */
  public KernelCache(Invalidation kernel) {
    this(kernel, Thread::start);
  }

  /**
   * @param starter starts the threads of probes; tests have none
   */
  public KernelCache(Invalidation kernel, Consumer<Thread> starter) {
    this(kernel, starter, CoherenceRules.PRODUCTION);
  }

  /** The same, with the rules of a test. */
  public KernelCache(Invalidation kernel, Consumer<Thread> starter, CoherenceRules rules) {
    // These calls must not use up the threads that a recall needs.
    Semaphore free = new Semaphore(StalledDrops.CALLS_MAX);
    this.stalled =
        new StalledDrops(
            (node, pages) -> tryProbe(free, () -> kernel.pages(node, pages)), kernel::isAsleep);
    this.rules = rules;
    this.kernel = kernel;
    this.starter = starter;
    for (int i = 1; i <= THREADS; i++) {
      Thread thread = new PageProbe(_ -> loop());
      thread.setName("fuse-invalidate-" + i);
      threads.add(thread);
    }
  }

  public void start() {
    threads.forEach(Thread::start);
  }

  /**
   * Drops what the kernel keeps of the node, without a callback. At most one thread for each node
   * is blocked by such drops.
   */
  public void drop(long node) {
    shared.add(node, Range.ALL);
  }

  /** The same, and waits for that. Called on a FUSE thread. Gives up after the timeout. */
  public void dropAndWait(long node, long timeoutNs) {
    tryDrop(node, Range.ALL, timeoutNs);
  }

  /** The same for the pages of these bytes. False if it is not done in time; it is done later. */
  public boolean tryDrop(long node, Range bytes, long timeoutNs) {
    return bytes.isEmpty() || isOpenedInTime(shared.add(node, bytes), timeoutNs);
  }

  /**
   * The same for a request that the kernel may have sent asynchronously, so that reads can be
   * queued behind it.
   *
   * @param maySpare whether a page that stays locked from now on needs no drop
   */
  public boolean tryDropOrSpare(long node, Range bytes, BooleanSupplier maySpare, long timeoutNs) {
    try {
      return bytes.isEmpty()
          || stalled.await(shared.add(node, bytes), node, bytes, maySpare, timeoutNs);
    } catch (InterruptedException _) {
      Thread.currentThread().interrupt();
      return false;
    }
  }

  /**
   * Drops the pages of an unanswered write through the pages. It may itself lock the last one,
   * which no program can read then.
   */
  public void dropWritten(long node, Range bytes, long timeoutNs) {
    Range pages = PageSize.pagesOf(bytes);
    boolean endsWhole = bytes.end() == pages.end() && bytes.length() >= PageSize.BYTES;
    long lockedFrom = endsWhole ? pages.end() : pages.end() - PageSize.BYTES;
    PageProbe unlocked = tryProbe(node, new Range(pages.offset(), lockedFrom));
    PageProbe last = tryProbe(node, new Range(lockedFrom, pages.end()));
    try {
      if (unlocked != null) {
        TimeUnit.NANOSECONDS.timedJoin(unlocked, timeoutNs);
      }
      if (last != null) {
        last.awaitDoneOrAsleep();
      }
    } catch (InterruptedException _) {
      Thread.currentThread().interrupt();
    }
  }

  /**
   * Waits until each drop of the node has ended, or sleeps on a locked page, which may be the
   * caller's. A drop that was slow or was repeated goes on after its caller has stopped waiting.
   * Called on a FUSE thread.
   */
  public void awaitDrops(long node, long timeoutNs) {
    long begunNs = System.nanoTime();
    while (hasRunningDrop(node) && System.nanoTime() - begunNs < timeoutNs) {
      LockSupport.parkNanos(POLL_NS);
    }
  }

  private boolean hasRunningDrop(long node) {
    long asleep =
        served.entrySet().stream()
            .filter(each -> each.getValue() == node && kernel.isAsleep(each.getKey()))
            .count();
    return queue.underWay(node) > asleep;
  }

  public CoherenceRules rules() {
    return rules;
  }

  /** See {@link Invalidation#writesBackBeforeBypass}. */
  public boolean writesBackBeforeBypass() {
    return kernel.writesBackBeforeBypass();
  }

  /** See {@link Invalidation#awaitWriteBack}. No agent may call it. */
  public WriteBack awaitWriteBack(long node, long timeoutNs) {
    return kernel.awaitWriteBack(node, timeoutNs);
  }

  /**
   * Drops what the kernel keeps of the node, soon.
   *
   * @param waiting requests whose locked pages are spared: nobody can read those
   * @param dropped runs when all is dropped; never if no thread was free for a part of it
   * @return false if the queue is full: nothing will be dropped
   */
  public boolean drop(long node, WaitingRequests waiting, Runnable dropped) {
    return offer(new Drop(node, PagePlan.of(waiting), true, List.of(dropped)));
  }

  /**
   * Drops what the kernel keeps of the node, and waits for that. The kernel first writes back what
   * programs have stored through mappings; but see {@link #awaitWriteBack}. Called on a FUSE
   * thread.
   *
   * @return false if it is not done in time
   */
  public boolean dropNow(long node, long timeoutNs) {
    CountDownLatch dropped = new CountDownLatch(1);
    return drop(node, WaitingRequests.NONE, dropped::countDown)
        && isOpenedInTime(dropped, timeoutNs);
  }

  /** See {@link CacheDropper#fetchStores}. */
  public void fetchStores(long node, Consumer<Boolean> fetched) {
    Runnable dropped =
        () -> fetched.accept(stopped || awaitWriteBack(node, WRITE_BACK_NS) == WriteBack.DONE);
    if (!drop(node, WaitingRequests.NONE, dropped)) {
      fetched.accept(false);
    }
  }

  /** See {@link CacheDropper#awaitWriteBacks}. */
  public void awaitWriteBacks(long node, Consumer<Boolean> served) {
    Runnable await =
        () -> served.accept(stopped || awaitWriteBack(node, WRITE_BACK_NS) == WriteBack.DONE);
    offer(new Drop(node, PagePlan.NOTHING, false, List.of(await)));
  }

  private static boolean isOpenedInTime(CountDownLatch latch, long timeoutNs) {
    try {
      return latch.await(timeoutNs, TimeUnit.NANOSECONDS);
    } catch (InterruptedException _) {
      Thread.currentThread().interrupt();
      return false;
    }
  }

  private boolean offer(Drop drop) {
    boolean taken = queue.offer(drop);
    if (!taken && stopped) {
      // The mount is gone, and its pages with it.
      drop.dropped().forEach(Runnable::run);
      return true;
    }
    if (!taken) {
      skip("the kernel is told later to drop pages: too much waits");
    }
    return taken;
  }

  /**
   * Drops only the attributes, at once. Any thread may call, because the kernel waits for no
   * request here.
   */
  public void dropAttributes(long node) {
    kernel.attributes(node);
  }

  /**
   * Raises the size that the kernel knows to {@code atLeast}; false if no thread was free for it.
   */
  public boolean raiseSize(long node, long atLeast) {
    PageProbe probe = tryProbe(probesFree, () -> kernel.size(node, atLeast));
    if (probe == null) {
      return false;
    }
    try {
      probe.awaitDoneOrAsleep();
    } catch (InterruptedException _) {
      Thread.currentThread().interrupt();
    }
    return true;
  }

  /**
   * How many calls into the kernel were skipped because the queue was full or no thread was free.
   */
  long skipped() {
    return skipped.get();
  }

  /**
   * Starts the call on a new thread; null if there are too many such threads, or none can be
   * started. Calls nothing if the mount is gone.
   */
  private @Nullable PageProbe tryProbe(Semaphore free, Runnable call) {
    if (!free.tryAcquire()) {
      skip("the kernel is not asked for a page: too many such calls");
      return null;
    }
    PageProbe probe =
        new PageProbe(me -> {
          try {
            if (!stopped) {
              call.run();
            }
          } finally {
            ended(free, me);
          }
        });
    probes.add(probe);
    try {
      starter.accept(probe);
      return probe;
    } catch (OutOfMemoryError e) {
      // No thread can be made just now; there is memory enough.
      ended(free, probe);
      skip("the kernel is not asked for a page: " + e.getMessage());
      return null;
    }
  }

  /** Starts a drop. If no thread is free, it is done later. */
  private @Nullable PageProbe tryProbe(long node, Range pages) {
    if (pages.isEmpty()) {
      return null;
    }
    PageProbe probe = tryProbe(probesFree, () -> kernel.pages(node, pages));
    if (probe == null) {
      shared.add(node, pages);
    }
    return probe;
  }

  private void ended(Semaphore free, PageProbe probe) {
    probes.remove(probe);
    free.release();
  }

  /** Counts a skipped call, and logs the first, the second, the fourth and so on. */
  private void skip(String what) {
    long count = skipped.incrementAndGet();
    if (Long.bitCount(count) == 1) {
      LOG.warn("{} ({} so far)", what, count);
    }
  }

  private void loop() {
    try {
      for (Drop drop = queue.take(); drop != null; drop = queue.take()) {
        serve(drop);
      }
    } catch (InterruptedException _) {
      Thread.currentThread().interrupt();
    }
  }

  /** Serves one drop. If it fails, the thread goes on to the next one. */
  private void serve(Drop drop) throws InterruptedException {
    boolean dropped = false;
    served.put(Thread.currentThread(), drop.node());
    try {
      dropped = drop(drop);
    } catch (RuntimeException e) {
      LOG.error("the kernel keeps its pages of node {}", drop.node(), e);
    } finally {
      served.remove(Thread.currentThread());
      queue.end(drop.node());
    }
    if (dropped || !drop.awaited()) {
      drop.dropped().forEach(Runnable::run);
    }
  }

  /** False if a part of it was not done. */
  private boolean drop(Drop drop) throws InterruptedException {
    List<PageProbe> doubtful = new ArrayList<>();
    boolean all = true;
    for (Range pages : drop.plan().doubtful()) {
      PageProbe probe = tryProbe(probesFree, () -> kernel.pages(drop.node(), pages));
      if (probe == null) {
        all = false;
      } else {
        doubtful.add(probe);
      }
    }
    for (Range pages : drop.plan().certain()) {
      kernel.pages(drop.node(), pages);
    }
    for (PageProbe probe : doubtful) {
      probe.awaitDoneOrAsleep();
    }
    return all;
  }

  /** Ends the threads; false if one is still blocked in the kernel after a while. */
  public boolean stop() {
    stopped = true;
    queue.close().forEach(drop -> drop.dropped().forEach(Runnable::run));
    List<Thread> all = new ArrayList<>(threads);
    all.addAll(probes);
    long endNs = System.nanoTime() + STOP_TIMEOUT_NS;
    try {
      for (Thread thread : all) {
        thread.join(Math.max(1, TimeUnit.NANOSECONDS.toMillis(endNs - System.nanoTime())));
      }
    } catch (InterruptedException _) {
      Thread.currentThread().interrupt();
    }
    return all.stream().noneMatch(Thread::isAlive) && probes.isEmpty();
  }
}
