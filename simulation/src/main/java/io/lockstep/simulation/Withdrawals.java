package io.lockstep.simulation;

import java.util.EnumMap;
import java.util.EnumSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;

/**
 * Sums up how often the checkers of many seeds have stopped judging something. A seed that passes
 * proves nothing about those things. Confined to its owner.
 */
final class Withdrawals {
  private static final class Sum {
    final Set<Workload> workloads = EnumSet.noneOf(Workload.class);
    int seeds;
    long times;
  }

  private final Map<String, Sum> byReason = new TreeMap<>();
  private final Map<Workload, Integer> seeds = new EnumMap<>(Workload.class);

  /** Adds one seed, with its count for each reason. */
  void add(Workload workload, Map<String, Integer> counts) {
    seeds.merge(workload, 1, Integer::sum);
    counts.forEach((reason, times) -> {
      Sum sum = byReason.computeIfAbsent(reason, _ -> new Sum());
      sum.workloads.add(workload);
      sum.seeds++;
      sum.times += times;
    });
  }

  /** For people. A reason that only one workload has met is compared with the seeds of that one. */
  @Override
  public String toString() {
    StringBuilder text = new StringBuilder("promises that checkers have withdrawn:");
    byReason.forEach((reason, sum) -> text.append("\n  ").append(line(reason, sum)));
    return text + (byReason.isEmpty() ? " none" : "");
  }

  private String line(String reason, Sum sum) {
    Workload first = List.copyOf(sum.workloads).getFirst();
    String among =
        sum.workloads.size() == 1
            ? seeds.get(first) + " seeds of " + first
            : seeds.values().stream().mapToInt(Integer::intValue).sum() + " seeds";
    return String.format(Locale.ROOT, "%d in %d of %s: %s", sum.times, sum.seeds, among, reason);
  }
}
