package io.lockstep.repro;

import io.lockstep.core.Outcome;
import io.lockstep.tools.UserError;
import io.lockstep.tools.cluster.ClusterDirectory;
import java.io.IOException;
import java.nio.file.Path;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Consumer;

/**
 * Reproduces Longhorn's issue 9953 with real processes: a background check takes a replica for
 * garbage while it is being created. Threads create and delete volumes, and the check of the
 * storage daemon runs all the time. Confined to its caller.
 */
public final class CreateVerifyRepro {
  private static final String DAEMON = ClusterDirectory.STORAGES.getFirst();
  private static final long POLL_NS = TimeUnit.MILLISECONDS.toNanos(50);

  /** One lost replica shows the bug; some more show that it is no accident. */
  private static final long LOST_ENOUGH = 3;

  /** The options of the reproduction. Immutable. */
  public record Options(ReplicaVariant variant, int threads, long durationNs) {}

  /**
   * The result of the reproduction. Immutable.
   *
   * @param created replicas whose creation was acknowledged
   * @param checks runs of the check
   * @param overlapped runs that began while a replica was being created, which is the case in
   *     question
   * @param lost replicas that were gone before anybody deleted them
   * @param refused volumes that could not be created
   * @param first the first of those in words
   */
  public record Report(
      String variant,
      long created,
      long checks,
      long overlapped,
      long lost,
      long refused,
      String first) {
    private boolean isViolated() {
      return lost > 0 || refused > 0;
    }

    public boolean isGood() {
      return !isViolated() && created > 0 && overlapped > 0;
    }

    public String verdict() {
      if (isViolated()) {
        return String.format(
            "VIOLATED: the check took away %d of %d replicas that were in use%s",
            lost, created, refused == 0 ? "" : ", and " + refused + " could not be created");
      }
      return isGood()
          ? String.format(
              "nothing violated: the check looked %d times while replicas were being created, and"
                  + " all %d stayed",
              overlapped, created)
          : "INCONCLUSIVE: the check never ran while a replica was being created";
    }
  }

  private final Options options;
  private final Path launcher;
  private final Consumer<String> progress;

  /**
   * @param launcher the script {@code lockstep}
   * @param progress receives each step, in words
   */
  public CreateVerifyRepro(Options options, Path launcher, Consumer<String> progress) {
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
    try (ScratchStorage cluster = new ScratchStorage(options.variant(), true, launcher)) {
      progress.accept("starting a master and a storage daemon in " + cluster.top());
      cluster.start(1);
      progress.accept(
          options.threads() + " threads create and delete volumes, and the check never rests");
      VolumeChurn churn =
          new VolumeChurn(cluster.connection(), cluster.masterAddress(), cluster.data(DAEMON));
      churn.start(options.threads());
      long endNs = System.nanoTime() + options.durationNs();
      long polls = 0;
      while (System.nanoTime() - endNs < 0 && churn.seen().lost() < LOST_ENOUGH) {
        LockSupport.parkNanos(POLL_NS);
        polls++;
        if (polls % (TimeUnit.SECONDS.toNanos(1) / POLL_NS) == 0) {
          progress.accept(churn.seen().created() + " created, " + churn.seen().lost() + " lost");
        }
      }
      VolumeChurn.Seen seen = churn.stop();
      CheckReport check = cluster.report(DAEMON);
      Report report =
          new Report(
              options.variant().toString(),
              seen.created(),
              check.checks(),
              check.overlapped(),
              seen.lost(),
              seen.refused(),
              seen.first());
      onReport.accept(report);
      return report;
    }
  }
}
