package io.lockstep.fs.vfs;

import io.lockstep.core.AgentThread;
import io.lockstep.core.DaemonThreads;
import io.lockstep.fs.calls.OperationLog.InFlight;
import io.lockstep.fs.calls.WaitLog;
import io.lockstep.fs.calls.Waiting;
import java.lang.management.ManagementFactory;
import java.lang.management.ThreadInfo;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Watches the operations of a mount. Logs each one that lasts longer than 10 s, once, with the
 * place in the code where it waits.
 *
 * <p>The process fails if it is wedged: its threads wait for each other in a circle, or an
 * operation lasts twice as long as it may. Programs then get an error, or a successor takes over.
 * The time in which an operation waits for the cluster does not count, as long as the mount's agent
 * runs.
 *
 * <p>Confined to a thread of its own, but for {@link #close}.
 */
public final class SlowOperations implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(SlowOperations.class);
  private static final long TICK_MS = 1000;

  /** An operation is slow after this time. */
  public static final long SLOW_NS = TimeUnit.SECONDS.toNanos(10);

  /**
   * An operation that stays slow for so many ticks has lasted 60 s. Ticks are counted, not time, so
   * that a process that was stopped, or a machine that slept, goes on.
   */
  static final int WEDGED_TICKS = 50;

  /** Names an operation, whose phase may change. */
  private record Begun(Thread thread, long startNs) {}

  private final Vfs vfs;
  private final AgentThread.FailureHandler onWedged;
  private final CountDownLatch closed = new CountDownLatch(1);

  /** For how many ticks each slow operation has been slow. */
  private Map<Begun, Integer> ticks = Map.of();

  private final Executor agent;

  /** Whether the agent has run the task that it got last. */
  private final AtomicBoolean agentRuns = new AtomicBoolean(true);

  SlowOperations(Vfs vfs, Executor agent, AgentThread.FailureHandler onWedged) {
    this.agent = agent;
    this.vfs = vfs;
    this.onWedged = onWedged;
  }

  /** Begins to watch a mount with this agent. Also logs what the mount waits for. */
  public static SlowOperations watch(
      Vfs vfs,
      Executor agent,
      Supplier<Optional<Waiting>> waiting,
      AgentThread.FailureHandler onWedged) {
    SlowOperations watch = new SlowOperations(vfs, agent, onWedged);
    DaemonThreads.start("fuse-watch", () -> watch.run(waiting));
    return watch;
  }

  private void run(Supplier<Optional<Waiting>> waiting) {
    WaitLog log = new WaitLog(vfs.clock());
    try {
      while (!closed.await(TICK_MS, TimeUnit.MILLISECONDS)) {
        onTick(vfs.clock().nowNs());
        log.onTick(waiting.get());
      }
    } catch (InterruptedException _) {
      Thread.currentThread().interrupt();
    }
  }

  /** Returns the operations that have become slow since the last tick. */
  List<InFlight> onTick(long nowNs) {
    List<InFlight> fresh = new ArrayList<>();
    Map<Begun, Integer> next = new HashMap<>();
    Set<Thread> waiting = waiting(nowNs);
    for (InFlight operation : vfs.operations().inFlight()) {
      if (nowNs - operation.startNs() <= SLOW_NS || waiting.contains(operation.thread())) {
        continue;
      }
      Begun begun = new Begun(operation.thread(), operation.startNs());
      int count = ticks.getOrDefault(begun, 0) + 1;
      next.put(begun, count);
      if (count == 1) {
        fresh.add(operation);
        LOG.warn("{}", describe(operation, nowNs));
      } else if (count == wedgedTicks()) {
        fail("wedged: " + describe(operation, nowNs));
      }
    }
    ticks = next;
    if (!fresh.isEmpty()) {
      failIfDeadlocked();
    }
    return fresh;
  }

  private Set<Thread> waiting(long nowNs) {
    List<InFlight> calls = vfs.operations().waiting(nowNs);
    if (calls.isEmpty() || !agentRuns.getAndSet(false)) {
      return Set.of();
    }
    agent.execute(() -> agentRuns.set(true));
    return calls.stream().map(InFlight::thread).collect(Collectors.toSet());
  }

  private long wedgedTicks() {
    return Math.max(
        WEDGED_TICKS,
        TimeUnit.NANOSECONDS.toMillis(2 * vfs.options().operationNs() - SLOW_NS) / TICK_MS);
  }

  private static String describe(InFlight operation, long nowNs) {
    return String.format(
        Locale.ROOT,
        "%s of inode %d for process %d has lasted %d s and waits in phase %s, at%s",
        operation.kind(),
        operation.inode(),
        operation.pid(),
        TimeUnit.NANOSECONDS.toSeconds(nowNs - operation.startNs()),
        operation.phase(),
        Arrays.stream(operation.thread().getStackTrace())
            .map(frame -> "\n\t" + frame)
            .collect(Collectors.joining()));
  }

  private void failIfDeadlocked() {
    long[] threads = ManagementFactory.getThreadMXBean().findDeadlockedThreads();
    if (threads != null) {
      ThreadInfo[] infos = ManagementFactory.getThreadMXBean().getThreadInfo(threads, true, true);
      fail("deadlock: " + Arrays.toString(infos));
    }
  }

  private void fail(String reason) {
    onWedged.onFailure("mount", new IllegalStateException(reason));
  }

  @Override
  public void close() {
    closed.countDown();
  }
}
