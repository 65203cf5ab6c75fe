package io.lockstep.repro;

import io.lockstep.core.Outcome;
import io.lockstep.tools.UserError;
import io.lockstep.tools.cluster.AdminConnection;
import io.lockstep.tools.cluster.ClusterAddress;
import io.lockstep.tools.cluster.ClusterDirectory;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;

/**
 * Reproduces OpenZFS's issue 17138 with real mounts: a background worker is the last user of a
 * mount that was unmounted, nobody tears the mount down, and the next one waits for it. Threads of
 * this process work in many volumes, and unmount and mount them in every way. Another process
 * serves the mounts ({@link StormHost}). Confined to its caller, but for the threads of the load.
 */
public final class StormRepro {
  static final long FILE_MAX_MS = 5_000;
  static final long MOUNT_MAX_MS = 30_000;

  /** One of so many rounds of a thread is an unmount and a mount. */
  private static final int REMOUNT_ROUNDS = 10;

  /** How much longer the load runs if the case in question has not come up. */
  private static final long OVERTIME_NS = TimeUnit.SECONDS.toNanos(60);

  private static final long LOOK_MS = 500;

  /** In place of a volume, for orders that concern all. */
  private static final String ALL = "*";

  /** The options of the reproduction. Immutable. */
  public record Options(StormVariant variant, int mounts, int threads, long durationNs) {}

  /**
   * The result of the reproduction. Immutable.
   *
   * @param races how often a background worker was the last user of a mount that was closed
   * @param violation the first one in words, or empty
   * @param slow a step that ended late, in words, or empty
   */
  public record Report(
      String variant,
      long mounts,
      long longestMountMs,
      long longestUnmountMs,
      long operations,
      long longestOperationMs,
      long races,
      String violation,
      String slow) {
    /** A result without a late step. */
    public Report(
        String variant,
        long mounts,
        long longestMountMs,
        long longestUnmountMs,
        long operations,
        long longestOperationMs,
        long races,
        String violation) {
      this(
          variant,
          mounts,
          longestMountMs,
          longestUnmountMs,
          operations,
          longestOperationMs,
          races,
          violation,
          "");
    }

    public boolean isGood() {
      return violation.isEmpty() && slow.isEmpty() && races > 0;
    }

    public String verdict() {
      if (!violation.isEmpty()) {
        return "VIOLATED: " + violation;
      }
      if (!slow.isEmpty()) {
        return Slowness.verdict(slow);
      }
      return isGood()
          ? "nothing violated: every call ended in time; no mount, thread or descriptor is left"
          : "INCONCLUSIVE: no background worker was inside a mount while it was unmounted";
    }
  }

  private final Options options;
  private final Path launcher;
  private final Consumer<String> progress;
  private final StormWatch watch = new StormWatch();
  private final AtomicInteger remounts = new AtomicInteger();
  private volatile boolean over;

  /**
   * @param launcher the script {@code lockstep}
   * @param progress receives each step, in words
   */
  public StormRepro(Options options, Path launcher, Consumer<String> progress) {
    this.options = options;
    this.launcher = launcher;
    this.progress = progress;
  }

  public Report run() throws IOException, UserError, Outcome, InterruptedException {
    return run(_ -> {});
  }

  /** The same; {@code onReport} gets the result before the clean-up. */
  public Report run(Consumer<Report> onReport)
      throws IOException, UserError, Outcome, InterruptedException {
    try (ScratchDirectory scratch = new ScratchDirectory(launcher)) {
      progress.accept("starting a master and a storage daemon in " + scratch.files().top());
      List<String> names = startCluster(scratch);
      ScratchMounts host = new ScratchMounts(scratch, options.variant(), launcher);
      List<StormVolume> volumes = new ArrayList<>();
      for (String name : names) {
        Path point = Files.createDirectories(StormHost.mountPoint(scratch.files(), name));
        scratch.files().records().mounting(point);
        volumes.add(new StormVolume(name, point, host, watch));
      }
      try {
        storm(host, volumes);
      } catch (IOException e) {
        watch.onFailed(e.getMessage());
      }
      Report report = report(host);
      onReport.accept(report);
      return report;
    }
  }

  /** Returns the names of the volumes. One replica each will do: the bug is in the mounts. */
  private List<String> startCluster(ScratchDirectory scratch)
      throws IOException, UserError, Outcome {
    ClusterDirectory directory = scratch.files();
    scratch.cluster().startMaster(directory.masterPort().choose(ClusterDirectory.HOST));
    String master = directory.masterAddress();
    scratch.cluster().startStorage(ClusterDirectory.STORAGES.getFirst(), master);
    scratch.cluster().awaitReady(ClusterDirectory.MASTER, ScratchDirectory.READY_NS);
    List<String> names = new ArrayList<>();
    try (AdminConnection connection =
        AdminConnection.open(new ClusterAddress(List.of(master), directory.secretFile()))) {
      for (int i = 1; i <= options.mounts(); i++) {
        names.add(ScratchDirectory.createVolume(connection, "volume-" + i, 1).getName());
      }
    }
    return names;
  }

  private void storm(ScratchMounts host, List<StormVolume> volumes)
      throws IOException, InterruptedException {
    // The first mount loads libraries and starts threads that the process keeps.
    volumes.getFirst().mount();
    volumes.getFirst().warmUp();
    volumes.getFirst().unmount(StormOrder.STOP);
    host.ask(ALL, StormOrder.BEGIN);
    for (StormVolume volume : volumes) {
      volume.mount();
    }
    progress.accept(options.threads() + " threads work in the volumes, unmount and mount them");
    load(host, volumes);
    if (!watch.hasFailed()) {
      progress.accept("unmounting all, and looking for what is left");
      for (StormVolume volume : volumes) {
        volume.unmount(StormOrder.PLAIN);
      }
      host.ask(ALL, StormOrder.END);
    }
  }

  /** Returns when the threads have ended, or at the first violation. */
  private void load(ScratchMounts host, List<StormVolume> volumes) throws InterruptedException {
    CountDownLatch ended = new CountDownLatch(options.threads());
    for (int i = 1; i <= options.threads(); i++) {
      int number = i;
      Thread thread = new Thread(() -> work(number, volumes, ended), "load-" + i);
      thread.setDaemon(true);
      thread.start();
    }
    List<Long> pids = List.of(ProcessHandle.current().pid(), host.pid());
    long endNs = System.nanoTime() + options.durationNs();
    while (!watch.hasFailed() && !ended.await(LOOK_MS, TimeUnit.MILLISECONDS)) {
      watch.look(pids);
      boolean shown = host.races() > 0 && remounts.get() >= 2 * StormOrder.UNMOUNTS.size();
      over = System.nanoTime() - endNs >= (shown ? 0 : OVERTIME_NS);
    }
  }

  private void work(int thread, List<StormVolume> volumes, CountDownLatch ended) {
    ThreadLocalRandom random = ThreadLocalRandom.current();
    List<StormOrder> ways = StormOrder.UNMOUNTS;
    try {
      while (!over && !watch.hasFailed()) {
        StormVolume volume = volumes.get(random.nextInt(volumes.size()));
        if (random.nextInt(REMOUNT_ROUNDS) == 0) {
          volume.maybeRemount(ways.get(remounts.getAndIncrement() % ways.size()));
        } else {
          volume.maybeWork(thread);
        }
      }
    } catch (IOException | InterruptedException e) {
      watch.onFailed(e.toString());
    } finally {
      ended.countDown();
    }
  }

  private Report report(ScratchMounts host) {
    return new Report(
        options.variant().toString(),
        watch.mounts().count(),
        watch.mounts().longestMs(),
        watch.unmounts().longestMs(),
        watch.files().count(),
        watch.files().longestMs(),
        host.races(),
        watch.violation().orElse(""),
        watch.slow());
  }
}
