package io.lockstep.repro;

import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The result of {@link CrashLoopRepro}. Immutable.
 *
 * @param wanted the number of rounds asked for
 * @param rounds those that ended well, in their order
 * @param synced writes that an fsync had confirmed
 * @param fatal the moment in which the daemon was killed and did not come back, or null
 * @param problem why it did not come back, or empty
 * @param wrong data that is not what an fsync had confirmed, and copies that differ
 * @param slow a step that ended late, in words, or empty
 */
public record CrashLoopReport(
    String variant,
    int wanted,
    List<Round> rounds,
    long synced,
    @Nullable CrashMoment fatal,
    String problem,
    List<String> wrong,
    String slow) {
  /** Limit from the daemon's registration until all are in step; 5 s are for a busy machine. */
  static final long HEALTHY_MS = TimeUnit.SECONDS.toMillis(10 + 5);

  private static final long SLOWER_MS = 2_000;

  /** With fewer rounds, a busy machine is all that differs between the first and the last. */
  private static final int TREND_ROUNDS_MIN = 20;

  /**
   * One round. Immutable.
   *
   * @param healthyMs from the last start of the daemon until all replicas were in step
   */
  public record Round(CrashMoment moment, long healthyMs) {}

  public CrashLoopReport {
    rounds = List.copyOf(rounds);
    wrong = List.copyOf(wrong);
  }

  /** A result without a late step. */
  public CrashLoopReport(
      String variant,
      int wanted,
      List<Round> rounds,
      long synced,
      @Nullable CrashMoment fatal,
      String problem,
      List<String> wrong) {
    this(variant, wanted, rounds, synced, fatal, problem, wrong, "");
  }

  private List<Round> of(CrashMoment moment) {
    return rounds.stream().filter(round -> round.moment() == moment).toList();
  }

  /** The number of rounds in which the daemon was killed in this moment. */
  public long count(CrashMoment moment) {
    return of(moment).size();
  }

  public long medianMs(CrashMoment moment) {
    return median(of(moment));
  }

  public long longestMs(CrashMoment moment) {
    return longestMs(of(moment));
  }

  private static long longestMs(List<Round> of) {
    return of.stream().mapToLong(Round::healthyMs).max().orElse(0);
  }

  /** What does not fit into the table. */
  public List<String> details() {
    return problem.isEmpty() ? wrong : List.of(problem);
  }

  /** Whether recovery takes longer and longer: leftovers pile up. */
  private boolean isSlower() {
    int some = rounds.size() / 4;
    return rounds.size() >= TREND_ROUNDS_MIN
        && median(rounds.subList(rounds.size() - some, rounds.size()))
            > 2 * median(rounds.subList(0, some)) + SLOWER_MS;
  }

  private static long median(List<Round> of) {
    List<Long> sorted = of.stream().map(Round::healthyMs).sorted().toList();
    return sorted.isEmpty() ? 0 : sorted.get(sorted.size() / 2);
  }

  private boolean isViolated() {
    return !problem.isEmpty() || !wrong.isEmpty();
  }

  private List<CrashMoment> missed() {
    return Stream.of(CrashMoment.values()).filter(moment -> count(moment) == 0).toList();
  }

  public boolean isGood() {
    return !isViolated() && !isSlower() && slow.isEmpty() && missed().isEmpty() && synced > 0;
  }

  public String verdict() {
    if (!wrong.isEmpty()) {
      return "VIOLATED: " + wrong.size() + " blocks are wrong after " + rounds.size() + " rounds";
    }
    if (!problem.isEmpty()) {
      return String.format(
          "VIOLATED: in round %d the volume did not come back within %d s",
          rounds.size() + 1, Slowness.HANG_MS / 1000);
    }
    if (isSlower()) {
      return Slowness.verdict("the last rounds took more than twice as long as the first ones");
    }
    if (!slow.isEmpty()) {
      return Slowness.verdict(slow);
    }
    return isGood()
        ? String.format(
            "nothing violated: %d crashes, healthy again after %.1f s at most, and all %d fsynced"
                + " writes are there",
            rounds.size(), longestMs(rounds) / 1000.0, synced)
        : "INCONCLUSIVE: the daemon was never killed " + missed();
  }
}
