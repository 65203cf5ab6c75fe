package io.lockstep.tools.repro;

import java.io.File;
import java.lang.management.ManagementFactory;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.TreeMap;
import java.util.regex.Pattern;

/**
 * Finds the threads and descriptors that this process has more than at an earlier time. Immutable.
 */
record Leftovers(Set<Thread> threads, int descriptors) {
  /** Threads of pools, which end by themselves when they have been idle for a while. */
  private static final Pattern POOLED =
      Pattern.compile("process reaper.*|globalEventExecutor.*|" + StormHost.THREAD);

  /** Takes the present state as the one without leftovers. */
  static Leftovers fromNow() {
    return new Leftovers(Thread.getAllStackTraces().keySet(), openDescriptors());
  }

  private static int openDescriptors() {
    return new File("/proc/self/fd").list().length;
  }

  /** Each kind of leftover in words, and deadlocks. Empty if there is none. */
  List<String> find() {
    List<String> found = new ArrayList<>();
    TreeMap<String, Integer> more = new TreeMap<>();
    Thread.getAllStackTraces().keySet().stream()
        .filter(thread -> !threads.contains(thread) && !POOLED.matcher(thread.getName()).matches())
        .forEach(thread -> more.merge(thread.getName().replaceAll("[0-9]+", "N"), 1, Integer::sum));
    if (!more.isEmpty()) {
      found.add("threads are left: " + more);
    }
    int open = openDescriptors();
    if (open > descriptors) {
      found.add(open + " descriptors are open, " + descriptors + " were at the start");
    }
    long[] deadlocked = ManagementFactory.getThreadMXBean().findDeadlockedThreads();
    if (deadlocked != null) {
      found.add(deadlocked.length + " threads wait for each other");
    }
    return found;
  }
}
