package io.lockstep.repro;

import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;
import java.util.stream.Collectors;

/**
 * Judges a storm, the same way for both variants: no call fails or hangs, and no thread stays in
 * uninterruptible sleep (state D). Any thread may call it, but only one {@link #look}.
 */
final class StormWatch {
  /** One call of the load. */
  interface Call {
    void run() throws IOException;
  }

  /** Counts and times the calls of one kind. Any thread may use it. */
  static final class Calls {
    private final AtomicLong count = new AtomicLong();
    private final AtomicLong longestMs = new AtomicLong();
    private final long allowedMs;

    private Calls(long allowedMs) {
      this.allowedMs = allowedMs;
    }

    long count() {
      return count.get();
    }

    long longestMs() {
      return longestMs.get();
    }
  }

  private record Running(String what, long startNs) {}

  private final Calls files = new Calls(StormRepro.FILE_MAX_MS);
  private final Calls mounts = new Calls(StormRepro.MOUNT_MAX_MS);
  private final Calls unmounts = new Calls(StormRepro.MOUNT_MAX_MS);
  private final Map<Thread, Running> fileCalls = new ConcurrentHashMap<>();
  private final AtomicReference<String> violation = new AtomicReference<>();

  private final AtomicReference<String> slow = new AtomicReference<>("");

  private volatile boolean starved;

  /** Since when each sleep in state D has been seen. */
  private Map<String, Long> sleeps = Map.of();

  Calls files() {
    return files;
  }

  Calls mounts() {
    return mounts;
  }

  Calls unmounts() {
    return unmounts;
  }

  /** The first violation in words. Later ones may only be its consequences. */
  Optional<String> violation() {
    return Optional.ofNullable(violation.get());
  }

  /** The first call or sleep that has taken too long, in words; empty if none has. */
  String slow() {
    return slow.get();
  }

  void onViolation(String what) {
    violation.compareAndSet(null, what);
  }

  /** Whether the storm must stop: after a failure, a volume may not be mounted. */
  boolean hasFailed() {
    return starved || violation.get() != null;
  }

  /** A call has failed. That is a violation, unless it may follow from an earlier time-out. */
  void onFailed(String what) {
    if (!starved) {
      onViolation(what);
    }
  }

  /** On an overloaded machine, a mount may give a slow call up. That is no hang. */
  void onFileCallFailed(String what, long ms, boolean overloaded) {
    if (overloaded && ms > files.allowedMs) {
      slow.set(Slowness.of("a call that failed (" + what + ")", ms, files.allowedMs));
      starved = true;
    }
    onFailed(what);
  }

  /** Runs a call on a file. {@link #look} notices if it does not return. */
  void timeFile(String what, Call call) throws IOException {
    fileCalls.put(Thread.currentThread(), new Running(what, System.nanoTime()));
    try {
      time(files, what, call);
    } finally {
      fileCalls.remove(Thread.currentThread());
    }
  }

  /** Runs a call that has a deadline of its own. */
  void time(Calls kind, String what, Call call) throws IOException {
    long startNs = System.nanoTime();
    try {
      call.run();
      kind.count.incrementAndGet();
    } catch (IOException e) {
      String failure = what + ": " + e.getMessage();
      if (kind == files) {
        onFileCallFailed(failure, msSince(startNs), Slowness.isOverloaded());
      } else {
        onFailed(failure);
      }
      throw e;
    } finally {
      judge(kind, what, startNs);
    }
  }

  private void judge(Calls kind, String what, long startNs) {
    long ms = msSince(startNs);
    kind.longestMs.accumulateAndGet(ms, Math::max);
    onLasted(what, ms, kind.allowedMs);
  }

  private void onLasted(String what, long ms, long allowedMs) {
    slow.updateAndGet(first -> first.isEmpty() ? Slowness.of(what, ms, allowedMs) : first);
  }

  /** A call on a file, or a sleep in state D, has not ended after this time. */
  void onWaiting(String what, long ms) {
    onLasted(what, ms, StormRepro.FILE_MAX_MS);
    if (ms > Slowness.HANG_MS) {
      onViolation(what + " has not ended after " + ms + " ms");
    }
  }

  private static long msSince(long startNs) {
    return TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - startNs);
  }

  /** Checks the calls under way, and the threads of these processes. */
  void look(List<Long> pids) {
    for (Running call : fileCalls.values()) {
      judge(files, call.what(), call.startNs());
      onWaiting(call.what(), msSince(call.startNs()));
    }
    Map<String, Long> seen = new HashMap<>();
    for (long pid : pids) {
      File[] tasks = new File("/proc/" + pid + "/task").listFiles();
      for (File task : tasks == null ? new File[0] : tasks) {
        sleep(task.toPath())
            .ifPresent(sleep -> seen.put(sleep, sleeps.getOrDefault(sleep, System.nanoTime())));
      }
    }
    sleeps = seen;
    seen.forEach(
        (sleep, sinceNs) -> onWaiting("a sleep in state D (" + sleep + ")", msSince(sinceNs)));
  }

  /** Names the present sleep of a thread in state D. Its next sleep has another count. */
  private static Optional<String> sleep(Path task) {
    try {
      if (!Files.readString(task.resolve("stat")).contains(") D ")) {
        return Optional.empty();
      }
      return Optional.of(
          Files.readAllLines(task.resolve("status")).stream()
              .filter(line -> line.matches("(Name|Pid|voluntary_ctxt_switches):.*"))
              .map(line -> line.replace('\t', ' '))
              .collect(Collectors.joining(", ")));
    } catch (IOException _) {
      // The thread has ended.
      return Optional.empty();
    }
  }
}
