package io.lockstep.simulation;

import io.lockstep.core.coverage.RareBranch;
import io.lockstep.simulation.cluster.Variants;
import java.io.PrintStream;
import java.time.Duration;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Runs short seeds on all cores, each by its own {@link Recipe}, and prints those that fail. At the
 * end, it lists the coverage marks that no seed has reached, and the {@link Withdrawals}. Guarded
 * by itself.
 */
final class Hunt {
  private static final int PROBLEMS_MAX = 4;
  private static final int PROGRESS_SEEDS = 50;

  private final PrintStream out;
  private final Supplier<Variants> variants;
  private final long first;
  private final boolean keepGoing;
  private final AtomicLong next;
  private final long startNs = System.nanoTime();
  private final SortedSet<Long> violated = new TreeSet<>();
  private final Map<RareBranch, Long> countsBefore =
      Stream.of(RareBranch.values()).collect(Collectors.toMap(mark -> mark, RareBranch::count));
  private final Withdrawals withdrawals = new Withdrawals();
  private int seeds;
  private int shipped;
  private long faults;
  private long virtualNs;

  Hunt(PrintStream out, Supplier<Variants> variants, long first, boolean keepGoing) {
    this.out = out;
    this.variants = variants;
    this.first = first;
    this.keepGoing = keepGoing;
    this.next = new AtomicLong(first);
  }

  /** Begins seeds for so long. Returns those that have failed. */
  List<Long> run(Duration duration) {
    Stream.generate(() -> CompletableFuture.runAsync(() -> runSeeds(duration), Hunt::startThread))
        .limit(Runtime.getRuntime().availableProcessors())
        .toList()
        .forEach(CompletableFuture::join);
    printCoverage();
    out.println(withdrawals);
    out.println(shipped + " of " + seeds + " seeds had all shipped settings");
    out.println(summary());
    return violated();
  }

  private void printCoverage() {
    List<RareBranch> missed =
        Stream.of(RareBranch.values())
            .filter(mark -> mark.count() == countsBefore.get(mark))
            .toList();
    out.println(
        "reached "
            + (countsBefore.size() - missed.size())
            + " of "
            + countsBefore.size()
            + " coverage marks");
    missed.forEach(mark -> out.println("  never reached: " + mark));
  }

  private static void startThread(Runnable task) {
    new Thread(task, "hunt").start();
  }

  private void runSeeds(Duration duration) {
    do {
      Recipe recipe = Swarm.recipe(next.getAndIncrement());
      Simulation.Result result = new Simulation(recipe, variants.get()).run(_ -> {});
      if (!result.isOk()) {
        out.println(verdict(recipe, result));
      }
      if (count(recipe, result) % PROGRESS_SEEDS == 0) {
        out.println(summary());
      }
    } while (System.nanoTime() - startNs < duration.toNanos()
        && (keepGoing || violated().isEmpty()));
  }

  /** For people. A failure ends with the command that replays it. */
  static String verdict(Recipe recipe, Simulation.Result result) {
    if (result.isOk()) {
      return "seed " + recipe.seed() + ": ok: " + recipe;
    }
    List<String> problems = result.problems().stream().limit(PROBLEMS_MAX).toList();
    return String.join(
        "\n  ",
        "seed " + recipe.seed() + ": VIOLATED: " + recipe,
        String.join("\n  ", problems),
        "replay: lockstep simulate --replay " + recipe.seed() + " --trace");
  }

  private synchronized int count(Recipe recipe, Simulation.Result result) {
    shipped += recipe.hasShippedSettings() ? 1 : 0;
    if (!result.isOk()) {
      violated.add(result.seed());
    }
    withdrawals.add(recipe.workload(), result.withdrawals());
    faults += result.faultsHappened();
    virtualNs += result.virtualNs();
    return ++seeds;
  }

  private synchronized List<Long> violated() {
    return List.copyOf(violated);
  }

  private synchronized String summary() {
    return String.format(
        Locale.ROOT,
        "%d seeds from %d, %d faults in %.1f simulated hours, %.0f seeds/min: %s",
        seeds,
        first,
        faults,
        virtualNs / 3600e9,
        seeds * 60e9 / (System.nanoTime() - startNs),
        violated.isEmpty() ? "nothing violated" : "violated: " + violated);
  }
}
