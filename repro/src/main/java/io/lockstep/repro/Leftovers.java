package io.lockstep.repro;

import static java.util.stream.Collectors.counting;
import static java.util.stream.Collectors.groupingBy;

import java.io.File;
import java.lang.management.ManagementFactory;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * Finds the threads and descriptors that this process has more than at an earlier time. Immutable.
 */
record Leftovers(Set<Thread> threads, int descriptors) {
  /** Threads of pools, which end by themselves when they have been idle for a while. */
  private static final Pattern POOLED =
      Pattern.compile("process reaper.*|globalEventExecutor.*|" + StormHost.THREAD);

  /**
   * Threads that serve the whole process. Each starts on first use, which may be long after the
   * first mount: for a log line, for a small piece of native memory, or for a future's timeout.
   * Only a second thread of such a kind is a leak.
   */
  private static final Set<String> ONE_PER_PROCESS =
      Set.of(
          "log-N-N",
          "jnr.ffi.util.ref.internal.Finalizer",
          "ForkJoinPool.commonPool-delayScheduler");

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
    Map<String, Long> more = leakedOf(Thread.getAllStackTraces().keySet());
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

  /** Counts the leaked threads among all that run now, by kind. */
  Map<String, Long> leakedOf(Set<Thread> running) {
    Map<String, Long> all = countKinds(running.stream());
    Map<String, Long> more =
        countKinds(running.stream().filter(thread -> !threads.contains(thread)));
    more.keySet().removeIf(kind -> POOLED.matcher(kind).matches());
    more.keySet().removeIf(kind -> ONE_PER_PROCESS.contains(kind) && all.get(kind) == 1);
    return more;
  }

  private static Map<String, Long> countKinds(Stream<Thread> threads) {
    return threads.collect(
        groupingBy(thread -> thread.getName().replaceAll("[0-9]+", "N"), TreeMap::new, counting()));
  }
}
