package io.lockstep.repro;

import io.lockstep.core.Outcome;
import io.lockstep.replication.eagerlock.EagerLockVariant;
import io.lockstep.tools.UserError;
import io.lockstep.tools.stress.Stress;
import io.lockstep.tools.stress.StressOptions;
import io.lockstep.tools.stress.StressReport;
import io.lockstep.wire.message.LeaseRow;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Consumer;

/**
 * Reproduces the race of GlusterFS's issue 4425 with real processes. Threads write one file of the
 * first mount through several descriptors and close them at random, while the second mount writes
 * it now and then. Afterwards the third mount writes it once. Confined to its caller.
 */
public final class EagerLockRepro {
  private static final int DESCRIPTORS = 6;
  private static final int CLOSE_PERCENT = 35;
  private static final long RACES_ENOUGH = 3;
  private static final long CONTEND_NS = TimeUnit.SECONDS.toNanos(1);
  private static final long POLL_NS = TimeUnit.MILLISECONDS.toNanos(100);

  /** Idle leases are gone after a second; two more for a busy machine, and one for the answer. */
  private static final long SETTLE_NS = TimeUnit.SECONDS.toNanos(4);

  /** A write is done within a second; the rest is for a busy machine. */
  private static final long THIRD_MOUNT_NS = TimeUnit.SECONDS.toNanos(6);

  /** The options of the reproduction. Immutable. */
  public record Options(EagerLockVariant variant, int threads, long durationNs, Delays delays) {}

  /**
   * The result of the reproduction. Immutable.
   *
   * @param load the result of the load on the first mount
   * @param races flushes that met a parked lock while others wrote, which is the case in question
   * @param violations the number of violations that the mounts counted
   * @param first the first violation in words
   * @param stale the leases that lockd still lists though no mount uses them, in words
   * @param thirdMountMs the time of the third mount's write; -1 = it did not return
   * @param slow a step that ended late, in words, or empty
   */
  public record Report(
      String variant,
      StressReport load,
      long races,
      long violations,
      String first,
      List<String> stale,
      long thirdMountMs,
      String slow) {
    public Report {
      stale = List.copyOf(stale);
    }

    /** A result without a late step. */
    public Report(
        String variant,
        StressReport load,
        long races,
        long violations,
        String first,
        List<String> stale,
        long thirdMountMs) {
      this(variant, load, races, violations, first, stale, thirdMountMs, "");
    }

    private boolean isViolated() {
      return violations > 0 || !stale.isEmpty() || thirdMountMs < 0 || !load.isGood();
    }

    public boolean isGood() {
      return !isViolated() && slow.isEmpty() && races > 0;
    }

    /** Details that do not fit into the table. */
    public List<String> details() {
      List<String> details = new ArrayList<>();
      if (violations > 0) {
        details.add("first violation: " + first);
      }
      stale.forEach(lock -> details.add("stale lock: " + lock));
      if (!load.isGood()) {
        details.add("load: " + load.verdict());
      }
      return details;
    }

    public String verdict() {
      if (isViolated()) {
        return "VIOLATED: "
            + violations
            + " violations, "
            + stale.size()
            + " stale locks, the third mount's write "
            + (thirdMountMs < 0 ? "is blocked" : "took " + thirdMountMs + " ms")
            + (load.isGood() ? "" : ", and the load saw errors");
      }
      if (!slow.isEmpty()) {
        return Slowness.verdict(slow);
      }
      return races > 0
          ? "nothing violated: " + races + " flushes met a parked lock while others wrote"
          : "INCONCLUSIVE: no flush met a parked lock while others wrote";
    }
  }

  private final Options options;
  private final Path launcher;
  private final Consumer<String> progress;
  private volatile boolean contending = true;
  private String slow = "";

  /**
   * @param launcher the script {@code lockstep}
   * @param progress receives each step, in words
   */
  public EagerLockRepro(Options options, Path launcher, Consumer<String> progress) {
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
    try (ScratchCluster cluster =
        new ScratchCluster(options.variant(), options.delays(), launcher)) {
      progress.accept("starting a cluster in " + cluster.directory().top());
      // As in AFR, a write reaches the replicas before it returns.
      cluster.start(List.of(List.of("writeback=off"), List.of(), List.of()));
      Stress stress = new Stress(stressOptions(cluster.mountPoint(1)), this::onLoad);
      stress.prepare();
      Path name = stress.file().getFileName();
      long inode = (Long) Files.getAttribute(stress.file(), "unix:ino");
      progress.accept(options.threads() + " threads write and close one file");
      Thread contender = background(() -> contend(cluster.mountPoint(2).resolve(name)));
      stress.run(() -> isShown(cluster));
      contending = false;
      contender.join(TimeUnit.NANOSECONDS.toMillis(CONTEND_NS) + 1);
      progress.accept("waiting until idle leases are gone");
      // After a violation, no longer wait can change the verdict.
      boolean violated = cluster.report(1).violations() > 0;
      long idleNs = System.nanoTime();
      List<String> stale = stale(cluster, inode, violated ? SETTLE_NS : Slowness.HANG_NS);
      onLasted("the end of idle leases", System.nanoTime() - idleNs, SETTLE_NS);
      progress.accept("the third mount writes");
      long thirdMountMs =
          writeOnce(
              cluster.mountPoint(3).resolve(name), violated ? THIRD_MOUNT_NS : Slowness.HANG_NS);
      onLasted(
          "the third mount's write", TimeUnit.MILLISECONDS.toNanos(thirdMountMs), THIRD_MOUNT_NS);
      progress.accept("reading everything");
      Report report = report(cluster, stress.compare(), stale, thirdMountMs);
      onReport.accept(report);
      return report;
    }
  }

  private void onLasted(String what, long ns, long allowedNs) {
    if (slow.isEmpty()) {
      slow =
          Slowness.of(
              what, TimeUnit.NANOSECONDS.toMillis(ns), TimeUnit.NANOSECONDS.toMillis(allowedNs));
    }
  }

  private StressOptions stressOptions(Path mount) {
    // AFR's readers take no lock, so reads would only make writes rarer.
    return new StressOptions(
        List.of(mount),
        options.threads(),
        DESCRIPTORS,
        options.durationNs(),
        StressOptions.BLOCKS,
        0,
        CLOSE_PERCENT);
  }

  /** Whether the race has occurred often enough, or once together with a violation. */
  private static boolean isShown(ScratchCluster cluster) throws IOException {
    MountReport report = cluster.reportIfAny(1).orElse(MountReport.NONE);
    return report.overlapped() >= RACES_ENOUGH
        || (report.overlapped() > 0 && report.violations() > 0);
  }

  private void onLoad(StressReport report) {
    progress.accept(
        report.operations() + " operations, the longest took " + report.longestMs() + " ms");
  }

  private Report report(
      ScratchCluster cluster, StressReport load, List<String> stale, long thirdMountMs)
      throws IOException, UserError {
    List<MountReport> mounts = List.of(cluster.report(1), cluster.report(2), cluster.report(3));
    return new Report(
        options.variant().toString(),
        load,
        mounts.stream().mapToLong(MountReport::overlapped).sum(),
        mounts.stream().mapToLong(MountReport::violations).sum(),
        mounts.stream().map(MountReport::first).filter(f -> !f.isEmpty()).findFirst().orElse(""),
        stale,
        thirdMountMs,
        slow);
  }

  /** The leases that still exist after all mounts have been idle for long enough. */
  private static List<String> stale(ScratchCluster cluster, long inode, long timeoutNs)
      throws IOException, UserError, Outcome {
    long deadlineNs = System.nanoTime() + timeoutNs;
    while (true) {
      List<LeaseRow> rows =
          cluster.leases(inode).stream().filter(row -> !row.getState().equals("WAITING")).toList();
      if (rows.isEmpty() || System.nanoTime() - deadlineNs >= 0) {
        String own = cluster.report(1).states().get(Long.toUnsignedString(inode));
        return rows.stream().map(row -> words(row, own)).toList();
      }
      LockSupport.parkNanos(POLL_NS);
    }
  }

  private static String words(LeaseRow row, String own) {
    return String.format(
        "lockd lists lease %d (%s, %s) of %s for %d ms; the first mount says that its lock is %s",
        row.getLease(), row.getMode(), row.getState(), row.getHolder(), row.getAgeMs(), own);
  }

  private void contend(Path file) {
    while (contending) {
      try {
        write(file);
      } catch (IOException e) {
        // A stale lock blocks this write until its deadline. The third mount reports that.
        progress.accept("the second mount's write failed: " + e.getMessage());
      }
      LockSupport.parkNanos(CONTEND_NS);
    }
  }

  /** Writes behind the blocks that are compared. */
  private static void write(Path file) throws IOException {
    try (FileChannel channel = FileChannel.open(file, StandardOpenOption.WRITE)) {
      channel.write(ByteBuffer.allocate(512), 4096L * (StressOptions.BLOCKS + 1));
    }
  }

  /** The time of the write in ms; -1 = it failed or took too long. */
  private static long writeOnce(Path file, long timeoutNs) throws InterruptedException {
    long startNs = System.nanoTime();
    IOException[] failure = new IOException[1];
    Thread writer =
        background(() -> {
          try {
            write(file);
          } catch (IOException e) {
            failure[0] = e;
          }
        });
    writer.join(TimeUnit.NANOSECONDS.toMillis(timeoutNs));
    boolean done = !writer.isAlive() && failure[0] == null;
    return done ? TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - startNs) : -1;
  }

  private static Thread background(Runnable task) {
    Thread thread = new Thread(task, "repro");
    thread.setDaemon(true);
    thread.start();
    return thread;
  }
}
