package io.lockstep.repro;

import io.lockstep.core.Outcome;
import io.lockstep.core.Times;
import io.lockstep.tools.UserError;
import io.lockstep.tools.cluster.ClusterDirectory;
import io.lockstep.tools.config.MountSettings;
import io.lockstep.tools.config.MountSource;
import io.lockstep.tools.mounts.MountPoint;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;

/**
 * Serves all mounts of a storm in one process, as one kernel serves all mounts of OpenZFS. One
 * pruner makes their background workers drop pages all the time, as memory pressure does there.
 *
 * <p>Both variants follow a rule of Linux that the bug needs: a volume is mounted again only when
 * its former mount is torn down. Linux waits for ever; this class gives up after a minute.
 *
 * <p>It reads lines {@code VOLUME ORDER}, and answers each with {@code VOLUME RACES [FAILURE]}.
 * Each order has a thread, and a volume has one order at a time.
 */
public final class StormHost implements AutoCloseable {
  static final String THREAD = "storm-order";

  private static final long PRUNE_NS = TimeUnit.MILLISECONDS.toNanos(20);
  private static final long LEFTOVERS_NS = TimeUnit.SECONDS.toNanos(10);
  private static final long POLL_NS = TimeUnit.MILLISECONDS.toNanos(50);

  private final ClusterDirectory directory;
  private final StormVariant variant;

  /** The newest mount of each volume. */
  private final Map<String, HostedMount> mounts = new ConcurrentHashMap<>();

  private final AtomicLong races = new AtomicLong();
  private volatile Leftovers leftovers;

  public StormHost(ClusterDirectory directory, StormVariant variant) {
    this.directory = directory;
    this.variant = variant;
  }

  static Path mountPoint(ClusterDirectory directory, String volume) {
    return directory.top().resolve("mounts").resolve(volume);
  }

  /** Returns at the end of the orders. */
  public void serve(BufferedReader orders, PrintStream answers) throws IOException {
    ExecutorService threads = Executors.newCachedThreadPool(task -> new Thread(task, THREAD));
    for (String line = orders.readLine(); line != null; line = orders.readLine()) {
      String[] words = line.split(" ", 2);
      threads.execute(() -> answers.println(answer(words[0], StormOrder.valueOf(words[1]))));
    }
  }

  private void prune() {
    while (true) {
      mounts.values().forEach(HostedMount::prune);
      LockSupport.parkNanos(PRUNE_NS);
    }
  }

  private String answer(String volume, StormOrder order) {
    String failure = "";
    try {
      execute(volume, order);
    } catch (UserError | Outcome e) {
      failure = e.getMessage();
    } catch (IOException | InterruptedException e) {
      failure = e.toString();
    }
    return volume + " " + races.get() + " " + failure.replace('\n', ' ');
  }

  private void execute(String volume, StormOrder order)
      throws IOException, UserError, Outcome, InterruptedException {
    MountPoint point = new MountPoint(mountPoint(directory, volume));
    switch (order) {
      case MOUNT -> mount(volume, point.directory());
      case STOP -> {
        mounts.get(volume).stop();
        mounts.get(volume).awaitEnded();
      }
      case PLAIN -> point.unmount(MountPoint.How.PLAIN);
      case LAZY -> point.unmount(MountPoint.How.LAZY);
      case FORCE -> point.unmount(MountPoint.How.FORCE);
      case BEGIN -> {
        new Thread(this::prune, "pruner").start();
        leftovers = Leftovers.fromNow();
      }
      case END -> refuseLeftovers();
    }
    if (StormOrder.UNMOUNTS.contains(order) && point.isThere()) {
      throw UserError.failed("a mount is left on %s", point.directory());
    }
  }

  private void mount(String volume, Path point)
      throws IOException, UserError, Outcome, InterruptedException {
    HostedMount former = mounts.get(volume);
    if (former != null) {
      former.awaitTornDown();
    }
    MountSettings settings =
        new MountSettings(
            MountSource.parse(volume),
            point,
            List.of(directory.masterAddress()),
            directory.secretFile(),
            List.of("soft"),
            Times.DEFAULT.operationNs(),
            null,
            null);
    mounts.put(
        volume,
        HostedMount.start(
            settings,
            directory.run().resolve(volume),
            (what, teardown) -> new WatchedLife(what, teardown, variant, races::incrementAndGet)));
  }

  private void refuseLeftovers() throws UserError, InterruptedException {
    for (HostedMount mount : mounts.values()) {
      mount.awaitEnded();
    }
    long deadlineNs = System.nanoTime() + LEFTOVERS_NS;
    for (List<String> found = leftovers.find(); !found.isEmpty(); found = leftovers.find()) {
      if (System.nanoTime() - deadlineNs >= 0) {
        throw UserError.failed("%s", String.join("; ", found));
      }
      LockSupport.parkNanos(POLL_NS);
    }
  }

  /** Unmounts what is still mounted. */
  @Override
  public void close() throws UserError {
    mounts.values().forEach(HostedMount::stop);
    try {
      for (HostedMount mount : mounts.values()) {
        mount.awaitEnded();
      }
    } catch (InterruptedException _) {
      Thread.currentThread().interrupt();
    }
  }
}
