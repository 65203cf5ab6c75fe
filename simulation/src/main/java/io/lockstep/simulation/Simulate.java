package io.lockstep.simulation;

import io.lockstep.metadata.sets.PlacementRules;
import io.lockstep.simulation.cluster.Variants;
import io.lockstep.simulation.faults.Fault;
import io.lockstep.simulation.work.BurstWork;
import java.io.PrintStream;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * The command {@code lockstep simulate}: runs seeds and prints their results. The exit code is 0
 * without a violation, 1 with one, and 2 for wrong usage. Confined to the main thread.
 */
public final class Simulate {
  private static final String INDENT = "                 ";
  private static final int LINE_MAX = 92;

  private static final String USAGE =
      String.join(
          "\n",
          "usage: lockstep simulate --hunt TIME [--seed S] [--keep-going]",
          "       lockstep simulate --replay S [--trace]",
          "       lockstep simulate [--seeds N] [--seed S] [--operations N] [--faults A,B,...]",
          "                         [--all] [--minutes M] [--keep-going] [--trace]",
          "",
          "Tests simulated clusters under random faults. Each runs the real code of masters, storage",
          "daemons and mounts in one thread, on virtual time. When the faults end, the cluster must",
          "recover. The simulator then checks what applications saw, and what is on the disks.",
          "With the same build of Lockstep, a seed repeats its run exactly.",
          "",
          "  --hunt TIME     run new, short seeds on all cores, for example for 90s, 20min or 2h;",
          "                  each seed chooses its own cluster, features, work and faults;",
          "                  even seeds keep all the settings with which Lockstep is shipped",
          "  --replay S      run one seed of a hunt again",
          "  --seeds N       run N seeds (default 20)",
          "  --seed S        the first seed (default 1; a hunt takes one from the clock)",
          "  --minutes M     run seeds for M minutes, instead of --seeds",
          "  --operations N  file operations in each seed (default 1000, with --bursts 250)",
          "  --faults LIST   the kinds of faults from which each seed chooses, or \"\" for none:",
          kinds(EnumSet.allOf(Fault.class)),
          "                  default:",
          kinds(Fault.usual()),
          "  --all           use every kind in --faults, instead of a random choice",
          "  --snapshots     some applications make snapshots",
          "  --trees         the applications build directory trees",
          "  --images        the applications scatter small writes over large files",
          "  --scans         the applications read a whole tree, and change its files and names",
          "  --bursts        files get a few changes and are then left alone, on 1 to 3 replicas;",
          "                  unless --all is given, AIMED is among the faults",
          "  --sets          use tiny replica sets on 3 to 6 daemons, so that sets keep being added",
          "  --moves         like --sets on 5 daemons, while replicas move and a disk is lost",
          "  --keep-going    do not stop at the first violation",
          "  --trace         print every event",
          "",
          "examples:",
          "  lockstep simulate --hunt 20min",
          "  lockstep simulate --seeds 100             a hundred clusters, a few minutes",
          "  lockstep simulate --seed 7 --seeds 1 --trace | less",
          "  lockstep simulate --faults STORAGE_POWER,CUT --all --operations 300",
          "",
          "Exit code: 0 nothing was violated, 1 something was, 2 wrong usage. On a violation the",
          "seed is printed. Without --hunt, so is the story of its last events.");

  private static final Pattern DURATION =
      Pattern.compile("([0-9]{1,5}) *(s|sec|seconds?|m|min|minutes?|h|hours?)");
  private static final int PROBLEMS_MAX = 12;
  private static final long SHRINK_NS = 45_000_000_000L;

  private final PrintStream out;
  private int seeds = 20;
  private long first = 1;
  private int operations = 1000;
  private boolean trace;
  private boolean keepGoing;
  private boolean all;
  private boolean snapshots;
  private boolean trees;
  private boolean images;
  private boolean sets;
  private boolean scans;
  private boolean bursts;
  private boolean moves;
  private long minutes;
  private @Nullable Duration hunt;
  private boolean replay;
  private final List<Long> violated = new ArrayList<>();
  private final Withdrawals withdrawals = new Withdrawals();
  private Set<Fault> possible = Fault.usual();

  private Simulate(PrintStream out) {
    this.out = out;
  }

  public static void main(String[] args) {
    System.exit(new Simulate(System.out).run(List.of(args)));
  }

  private int run(List<String> args) {
    try {
      if (!parse(args)) {
        out.println(USAGE);
        return 0;
      }
    } catch (IllegalArgumentException e) {
      System.err.println("lockstep simulate: " + e.getMessage());
      System.err.println(USAGE);
      return 2;
    }
    if (hunt != null) {
      return new Hunt(out, Variants::production, first, keepGoing).run(hunt).isEmpty() ? 0 : 1;
    }
    return replay ? replay(Swarm.recipe(first)) : runSeeds();
  }

  private int replay(Recipe recipe) {
    Simulation.Result result =
        new Simulation(recipe, Variants.production()).run(trace ? out::println : _ -> {});
    if (!result.isOk()) {
      result.story().forEach(out::println);
    }
    withdrawals.add(recipe.workload(), result.withdrawals());
    out.println(withdrawals);
    out.println(Hunt.verdict(recipe, result));
    return result.isOk() ? 0 : 1;
  }

  private int runSeeds() {
    long startNs = System.nanoTime();
    long events = 0;
    int done = 0;
    while (minutes > 0 ? seconds(startNs) < 60.0 * minutes : done < seeds) {
      long seed = first + done++;
      Simulation simulation = simulation(seed);
      Simulation.Result result = simulation.run(trace ? out::println : _ -> {});
      withdrawals.add(simulation.workload(), result.withdrawals());
      events += result.events();
      if (result.isOk()) {
        tellOk(result, 60 * done / seconds(startNs));
      } else if (keepGoing) {
        violated.add(seed);
        tellProblems(result);
      } else {
        tell(result);
        return 1;
      }
    }
    out.println(withdrawals);
    String verdict = violated.isEmpty() ? "nothing violated" : "violated: " + violated;
    out.printf(
        Locale.ROOT,
        "%d seeds from %d, %s; %.1f s, %.0f events/s%n",
        done,
        first,
        verdict,
        seconds(startNs),
        events / seconds(startNs));
    return violated.isEmpty() ? 0 : 1;
  }

  private static double seconds(long sinceNs) {
    return (System.nanoTime() - sinceNs) / 1e9;
  }

  private Variants variants() {
    if (moves) {
      return Variants.production().withMoves(PlacementRules.PRODUCTION);
    }
    return sets ? Variants.production().withTinySets() : Variants.production();
  }

  private Simulation simulation(long seed) {
    return all
        ? exactly(seed, operations, possible)
        : withWork(
            new Simulation(
                seed,
                operations,
                variants(),
                possible,
                bursts && !possible.isEmpty() ? Set.of(Fault.AIMED) : Set.of()));
  }

  private Simulation exactly(long seed, int count, Set<Fault> faults) {
    return withWork(new Simulation(seed, count, variants(), Set.of(), faults));
  }

  private Simulation withWork(Simulation simulation) {
    if (trees) {
      simulation.withTrees();
    }
    if (images) {
      simulation.withImages();
    }
    if (scans) {
      simulation.withScans();
    }
    if (bursts) {
      simulation.withBursts();
    }

    return snapshots ? simulation.withSnapshots() : simulation;
  }

  private void tellOk(Simulation.Result result, double seedsPerMinute) {
    out.printf(
        Locale.ROOT,
        "seed %d: ok, %d operations (%d failed), %d faults of %s, %.0f s of its time, %d events,"
            + " trace %016x; %.1f seeds/min%n",
        result.seed(),
        result.operations(),
        result.failed(),
        result.faultsHappened(),
        result.faults(),
        result.virtualNs() / 1e9,
        result.events(),
        result.traceHash(),
        seedsPerMinute);
  }

  private void tellProblems(Simulation.Result result) {
    out.printf("seed %d: VIOLATED (faults %s)%n", result.seed(), result.faults());
    result.problems().stream().limit(PROBLEMS_MAX).forEach(problem -> out.println("  " + problem));
    int more = result.problems().size() - PROBLEMS_MAX;
    if (more > 0) {
      out.println("  and " + more + " more");
    }
  }

  private void tell(Simulation.Result result) {
    tellProblems(result);
    out.println("looking for less that still fails ...");
    Shrink shrink =
        new Shrink(
            (count, faults) -> exactly(result.seed(), count, faults),
            result,
            operations,
            System.nanoTime() + SHRINK_NS);
    Simulation.Result smallest = shrink.run();
    out.println();
    smallest.story().forEach(out::println);
    out.println();
    tellProblems(smallest);
    out.printf(
        "replay:      lockstep simulate --seed %d --seeds 1 --operations %d%s --trace%n",
        result.seed(), operations, options(all ? result.faults() : possible, all));
    out.printf(
        "a smaller one, of %d tries: lockstep simulate --seed %d --seeds 1 --operations %d%s%n",
        shrink.tries(), result.seed(), shrink.operations(), options(smallest.faults(), true));
  }

  private String options(Set<Fault> faults, boolean all) {
    String work =
        (moves ? " --moves" : sets ? " --sets" : "")
            + (trees ? " --trees" : "")
            + (scans ? " --scans" : "")
            + (bursts ? " --bursts" : "")
            + (images ? " --images" : "")
            + (snapshots ? " --snapshots" : "");
    if (!all && faults.equals(Fault.usual())) {
      return work;
    }
    String names = faults.stream().map(Fault::name).collect(Collectors.joining(","));
    return work + " --faults " + (names.isEmpty() ? "\"\"" : names) + (all ? " --all" : "");
  }

  private static String kinds(Set<Fault> faults) {
    StringBuilder text = new StringBuilder();
    String line = INDENT;
    for (Fault fault : faults) {
      if (line.length() + fault.name().length() > LINE_MAX) {
        text.append(line).append('\n');
        line = INDENT;
      }
      line += " " + fault.name();
    }
    return text.append(line).toString();
  }

  /** False if only help was wanted. */
  private boolean parse(List<String> args) {
    for (int i = 0; i < args.size(); i++) {
      switch (args.get(i)) {
        case "simulate" -> {
          // The launcher hands the whole command line over.
        }
        case "--help", "-h" -> {
          return false;
        }
        case "--hunt" -> hunt = duration(value(args, ++i));
        case "--replay" -> {
          replay = true;
          first = number(args, ++i);
        }
        case "--trace" -> trace = true;
        case "--all" -> all = true;
        case "--snapshots" -> snapshots = true;
        case "--trees" -> trees = true;
        case "--scans" -> scans = true;
        case "--images" -> images = true;
        case "--bursts" -> bursts = true;
        case "--moves" -> moves = true;
        case "--sets" -> sets = true;
        case "--minutes" -> minutes = number(args, ++i);
        case "--keep-going" -> keepGoing = true;
        case "--seeds" -> seeds = (int) number(args, ++i);
        case "--seed" -> first = number(args, ++i);
        case "--operations" -> operations = (int) number(args, ++i);
        case "--faults" -> possible = faults(args, ++i);
        default -> throw new IllegalArgumentException("unknown option " + args.get(i));
      }
    }
    if (bursts && !args.contains("--operations")) {
      operations = BurstWork.OPERATIONS;
    }
    if (hunt != null) {
      allowOnly(args, List.of("--hunt", "--seed", "--keep-going"));
      first = args.contains("--seed") ? first : Instant.now().toEpochMilli();
    } else if (replay) {
      allowOnly(args, List.of("--replay", "--trace"));
    }
    return true;
  }

  private static void allowOnly(List<String> args, List<String> options) {
    for (String word : args) {
      if (word.startsWith("--") && !options.contains(word)) {
        throw new IllegalArgumentException(word + " does not go with " + options.getFirst());
      }
    }
  }

  private static Duration duration(String text) {
    Matcher parts = DURATION.matcher(text.strip().toLowerCase(Locale.ROOT));
    if (!parts.matches()) {
      throw new IllegalArgumentException(
          "--hunt is \"" + text + "\", expected a time such as 90s, 20min or 2h");
    }
    return Duration.parse("PT" + parts.group(1) + parts.group(2).charAt(0));
  }

  private static long number(List<String> args, int index) {
    try {
      return Long.parseLong(value(args, index));
    } catch (NumberFormatException e) {
      throw new IllegalArgumentException(args.get(index - 1) + " needs a number", e);
    }
  }

  private static String value(List<String> args, int index) {
    if (index >= args.size()) {
      throw new IllegalArgumentException(args.get(index - 1) + " needs a value");
    }
    return args.get(index);
  }

  private static EnumSet<Fault> faults(List<String> args, int index) {
    EnumSet<Fault> chosen = EnumSet.noneOf(Fault.class);
    for (String name : value(args, index).split(",", -1)) {
      if (!name.isEmpty()) {
        chosen.add(Fault.valueOf(name.toUpperCase(Locale.ROOT)));
      }
    }
    return chosen;
  }
}
