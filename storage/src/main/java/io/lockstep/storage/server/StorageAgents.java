package io.lockstep.storage.server;

import io.lockstep.core.Agent;
import io.lockstep.core.AgentThread;
import io.lockstep.core.Clock;
import io.lockstep.core.DaemonThreads;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Executor;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;

/**
 * The agents and threads on which a storage daemon runs: real threads in production, the
 * simulator's one thread in tests. Immutable.
 *
 * @param control owns registry, configurations, registration, heal
 * @param disks each owns a share of the objects
 * @param io runs blocking work; the callers limit how much they submit
 * @param readers wait for the disk before reads; null = the disk agents wait themselves
 * @param onClose ends the threads
 */
public record StorageAgents(
    Agent control, List<Agent> disks, Executor io, @Nullable Executor readers, Runnable onClose) {
  private static final int INBOX_MAX = 4096;
  private static final int DISK_AGENTS = 2;
  private static final int IO_THREADS = 4;
  private static final long CLOSE_SECONDS = 10;

  /** As many requests as a SATA disk can queue. */
  private static final int READ_THREADS = 32;

  public StorageAgents {
    disks = List.copyOf(disks);
  }

  /** Starts real threads. */
  public static StorageAgents threads(Clock clock, AgentThread.FailureHandler failures) {
    AgentThread control = new AgentThread("storage-control", clock, INBOX_MAX, failures).start();
    List<AgentThread> disks = new ArrayList<>();
    for (int i = 0; i < DISK_AGENTS; i++) {
      disks.add(new AgentThread("storage-disk-" + i, clock, INBOX_MAX, failures).start());
    }
    ExecutorService io = pool("storage-io-", IO_THREADS);
    ExecutorService readers = pool("storage-read-", READ_THREADS);
    return new StorageAgents(
        control,
        List.copyOf(disks),
        io,
        readers,
        () -> {
          readers.shutdown();
          close(control, disks, io);
        });
  }

  private static ExecutorService pool(String name, int threads) {
    AtomicInteger number = new AtomicInteger();
    return Executors.newFixedThreadPool(
        threads, task -> DaemonThreads.unstarted(name + number.getAndIncrement(), task));
  }

  private static void close(AgentThread control, List<AgentThread> disks, ExecutorService io) {
    // Blocking work reports its results to the agents, so it ends first.
    io.shutdown();
    try {
      io.awaitTermination(CLOSE_SECONDS, TimeUnit.SECONDS);
    } catch (InterruptedException _) {
      Thread.currentThread().interrupt();
    }
    control.close();
    disks.forEach(AgentThread::close);
  }
}
