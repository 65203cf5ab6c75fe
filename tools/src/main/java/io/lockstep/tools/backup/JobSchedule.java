package io.lockstep.tools.backup;

import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.IntConsumer;
import java.util.stream.IntStream;

/**
 * Decides when each job of {@code backup run} starts. Jobs run one after another, but a slow one
 * holds up only those of its volume: after 30 s the next starts beside it. The timer does not fire
 * while the command runs, so jobs that have ended get further turns while a first turn lasts.
 * Confined to the main thread.
 */
public final class JobSchedule {
  static final long PATIENCE_NS = TimeUnit.SECONDS.toNanos(30);
  static final long AGAIN_NS = TimeUnit.MINUTES.toNanos(10);

  /** Each job has a mount and a restic. A target that hangs must not take all places. */
  private static final int RUNNING_MAX = 6;

  private static final int RUNNING_PER_TARGET_MAX = 2;

  private final List<BackupJob> jobs;

  /** By the index of the job: when it started, and when it last ended. */
  private final Map<Integer, Long> running = new HashMap<>();

  private final Map<Integer, Long> ended = new HashMap<>();

  JobSchedule(List<BackupJob> jobs) {
    this.jobs = jobs;
  }

  /** Calls {@code turn} with the index of each job, on a thread of its own. Waits for all. */
  public static void run(List<BackupJob> jobs, IntConsumer turn) {
    JobSchedule turns = new JobSchedule(jobs);
    Map<Integer, CompletableFuture<Void>> underWay = new HashMap<>();
    while (!turns.isOver()) {
      turns
          .tryStart(System.nanoTime())
          .ifPresent(job ->
              underWay.put(
                  job,
                  CompletableFuture.runAsync(
                      () -> turn.accept(job), task -> new Thread(task, "backup").start())));
      CompletableFuture.anyOf(underWay.values().toArray(CompletableFuture<?>[]::new))
          .completeOnTimeout(null, 1, TimeUnit.SECONDS)
          .join();
      for (int job : List.copyOf(underWay.keySet())) {
        if (underWay.get(job).isDone()) {
          underWay.remove(job).join();
          turns.onEnded(job, System.nanoTime());
        }
      }
    }
  }

  boolean isOver() {
    return running.isEmpty() && ended.size() == jobs.size();
  }

  Optional<Integer> tryStart(long nowNs) {
    if (ended.size() == jobs.size()
        || running.size() >= RUNNING_MAX
        || running.values().stream().anyMatch(startNs -> nowNs - startNs < PATIENCE_NS)) {
      return Optional.empty();
    }
    Optional<Integer> next =
        IntStream.range(0, jobs.size())
            .boxed()
            .filter(job -> idleNs(job, nowNs) >= AGAIN_NS && hasPlace(jobs.get(job)))
            .min(Comparator.comparingLong(job -> -idleNs(job, nowNs)));
    next.ifPresent(job -> running.put(job, nowNs));
    return next;
  }

  private long idleNs(int job, long nowNs) {
    return ended.containsKey(job) ? nowNs - ended.get(job) : Long.MAX_VALUE;
  }

  private boolean hasPlace(BackupJob job) {
    List<BackupJob> others = running.keySet().stream().map(jobs::get).toList();
    String target = job.target().location();
    return others.stream().noneMatch(other -> other.volume().equals(job.volume()))
        && others.stream().filter(other -> other.target().location().equals(target)).count()
            < RUNNING_PER_TARGET_MAX;
  }

  void onEnded(int job, long nowNs) {
    running.remove(job);
    ended.put(job, nowNs);
  }
}
