package io.lockstep.repro;

import io.lockstep.core.Outcome;
import io.lockstep.tools.UserError;
import io.lockstep.wire.message.ReadDirectoryReply;
import java.io.IOException;
import java.nio.file.Path;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;

/**
 * Reproduces CubeFS's issue 3152 with real processes: a master is read while it installs the state
 * of another one. One of three masters is away until the others have deleted the log entries that
 * it misses. When it returns, it needs an install, and readers ask it all the time. Confined to its
 * caller.
 */
public final class SnapshotRepro {
  private static final long FRESH_ENOUGH = 100;

  /** A reader gets an answer by then, even on a busy machine. */
  private static final long WAIT_MAX_MS = 5_000;

  /** The options of the reproduction. Immutable. */
  public record Options(SnapshotVariant variant, int threads) {}

  /**
   * The result of the reproduction. Immutable.
   *
   * @param crashes how often the master died while it was read
   * @param lastWords what it said then
   * @param oldReads whole answers from the old state
   * @param newReads whole answers from the new state
   * @param partialReads answers that are neither
   * @param firstPartial the first of those in words
   * @param worstWaitMs the longest wait for an answer
   */
  public record Report(
      String variant,
      int crashes,
      String lastWords,
      long oldReads,
      long newReads,
      long partialReads,
      String firstPartial,
      long worstWaitMs) {
    private boolean isViolated() {
      return crashes > 0 || partialReads > 0 || worstWaitMs > Slowness.HANG_MS;
    }

    private boolean isShown() {
      return oldReads > 0 && newReads > 0;
    }

    public boolean isGood() {
      return !isViolated() && isShown() && worstWaitMs <= WAIT_MAX_MS;
    }

    public String verdict() {
      if (isViolated()) {
        return String.format(
            "VIOLATED: %d crashes, %d partial reads, the longest wait was %d ms",
            crashes, partialReads, worstWaitMs);
      }
      String slow = Slowness.of("a read", worstWaitMs, WAIT_MAX_MS);
      if (!slow.isEmpty()) {
        return Slowness.verdict(slow);
      }
      return isShown()
          ? "nothing violated: each read got the old state or the new one, whole"
          : "INCONCLUSIVE: nobody read the master both before and after its install";
    }
  }

  private final Options options;
  private final Path launcher;
  private final Consumer<String> progress;

  /**
   * @param launcher the script {@code lockstep}
   * @param progress receives each step, in words
   */
  public SnapshotRepro(Options options, Path launcher, Consumer<String> progress) {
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
    try (ScratchMasters masters = new ScratchMasters(launcher)) {
      progress.accept("starting three masters in " + masters.top());
      masters.start();
      progress.accept("creating " + ScratchNames.COUNT + " names");
      ScratchNames names = new ScratchNames(masters.connection().master());
      names.create();
      ReadDirectoryReply before = names.list(masters.connection().master());
      ScratchMasters.await(
          "all masters have all names", () -> names.list(masters.away()).equals(before));
      masters.takeAway();
      progress.accept(ScratchMasters.AWAY + " is away, and all names change");
      names.rename();
      ReadDirectoryReply after = names.list(masters.connection().master());
      progress.accept("the log grows until its beginning is deleted");
      purge(masters, names);
      progress.accept(
          ScratchMasters.AWAY + " returns, and is read while it installs the new state");
      StateReaders readers = new StateReaders(masters.away(), names.listing(), before, after);
      readers.start(options.threads());
      masters.startMaster(ScratchMasters.AWAY, options.variant());
      ScratchMasters.await(
          ScratchMasters.AWAY + " has the new state",
          () -> readers.seen().fresh() >= FRESH_ENOUGH || !masters.isAwayAlive());
      Report report = report(masters, readers.stop());
      onReport.accept(report);
      return report;
    }
  }

  /** Has the log grow until its entries about names are deleted. */
  private static void purge(ScratchMasters masters, ScratchNames names)
      throws Outcome, IOException, UserError {
    long renamed = masters.applied();
    ScratchMasters.await(
        "the other masters have deleted the log that the third one needs",
        () -> {
          for (int i = 0; i < 20; i++) {
            names.lengthenLog();
          }
          return masters.isPurged(renamed);
        });
  }

  private Report report(ScratchMasters masters, StateReaders.Seen seen) throws IOException {
    boolean alive = masters.isAwayAlive();
    return new Report(
        options.variant().toString(),
        alive ? 0 : 1,
        alive ? "" : masters.lastWords(),
        seen.old(),
        seen.fresh(),
        seen.partial(),
        seen.first(),
        TimeUnit.NANOSECONDS.toMillis(seen.worstWaitNs()));
  }
}
