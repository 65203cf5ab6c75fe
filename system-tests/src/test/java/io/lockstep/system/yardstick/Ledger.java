package io.lockstep.system.yardstick;

import io.lockstep.system.yardstick.Habit.Way;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.stream.IntStream;

/**
 * The checker. It knows which runs of the habits have begun, succeeded and been synced, but not on
 * which filesystem. Thread-safe.
 */
final class Ledger {
  /** One run of a habit's script. Version 0 stands for the files that were there before. */
  record Run(Habit habit, int version) {}

  /** How many files were compared, and what was wrong with them. */
  record Verdict(int judged, List<String> wrong) {}

  private final long seed;
  private final Map<Habit, Integer> lastBegun = new ConcurrentSkipListMap<>();
  private final Set<Run> succeeded = ConcurrentHashMap.newKeySet();
  private final Set<Run> synced = ConcurrentHashMap.newKeySet();

  Ledger(long seed) {
    this.seed = seed;
  }

  Run begin(Habit habit) {
    return new Run(habit, lastBegun.merge(habit, 0, (last, _) -> last + 1));
  }

  String contents(Run run, String name) {
    return run.habit().contents(seed, name, run.version());
  }

  void onSuccess(Run run) {
    succeeded.add(run);
  }

  /** Notes a successful sync, before whose start these runs had succeeded. */
  void onSync(Set<Run> runs) {
    synced.addAll(runs);
  }

  Set<Run> succeeded() {
    return Set.copyOf(succeeded);
  }

  Set<Run> synced() {
    return Set.copyOf(synced);
  }

  /**
   * Demands that each file has the contents of its last promised run, or of a later one. A file is
   * exempt only if a later run has begun to rewrite it in place. No habit may be running.
   */
  Verdict judge(Path top, Set<Run> promised) throws Exception {
    int judged = 0;
    List<String> wrong = new ArrayList<>();
    for (Habit habit : lastBegun.keySet()) {
      for (List<Run> allowed : choices(habit, promised)) {
        for (String name : habit.names(allowed.getFirst().version())) {
          judged++;
          List<String> found = habit.find(top.resolve(habit.name()), name);
          if (allowed.stream().noneMatch(run -> found.contains(contents(run, name)))) {
            wrong.add(
                "%s/%s has %s, and should have %s%s"
                    .formatted(
                        habit,
                        name,
                        describe(found.getFirst()),
                        describe(contents(allowed.getFirst(), name)),
                        allowed.size() > 1 ? " or a later version" : ""));
          }
        }
      }
    }
    return new Verdict(judged, wrong);
  }

  /** For each set of files that must be there, returns the runs whose contents they may have. */
  private List<List<Run>> choices(Habit habit, Set<Run> promised) {
    List<Run> runs =
        IntStream.rangeClosed(0, lastBegun.get(habit)).mapToObj(i -> new Run(habit, i)).toList();
    List<Run> kept = runs.stream().filter(promised::contains).toList();
    if (habit.way == Way.CREATES) {
      return kept.stream().map(List::of).toList();
    }
    List<Run> since = runs.subList(kept.getLast().version(), runs.size());
    return habit.way == Way.REWRITES && since.size() > 1 ? List.of() : List.of(since);
  }

  private static String describe(String contents) {
    String line = contents.lines().findFirst().orElse("").replace("\0", "\\0");
    return "\"%.80s\" (%d bytes)".formatted(line, contents.length());
  }
}
