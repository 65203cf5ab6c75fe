package io.lockstep.lockd.server;

import java.util.Map;
import java.util.TreeMap;

/** Counts grants, recalls and other events of this process. Confined to the lockd agent. */
final class LockdCounters {
  private final Map<String, Long> counts = new TreeMap<>();

  void add(String name) {
    counts.merge(name, 1L, Long::sum);
  }

  Map<String, Long> all() {
    return counts;
  }
}
