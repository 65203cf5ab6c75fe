package io.lockstep.system.yardstick;

import io.lockstep.core.Await;
import io.lockstep.system.rig.TestCluster;
import io.lockstep.system.rig.TestCluster.Said;
import io.lockstep.system.yardstick.Ledger.Run;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.atomic.AtomicInteger;

/**
 * Repeats some habits side by side, each in a directory of its own, and notes their results in a
 * {@link Ledger}. Confined to the test's thread, apart from the threads that it starts.
 */
final class Work implements AutoCloseable {
  /** The thread of one habit, and how many more runs it may begin. */
  private record Worker(FutureTask<Void> task, AtomicInteger runsLeft) {}

  private final Path top;
  private final Path local;
  private final List<Habit> habits;
  private final String sync;
  private final Ledger ledger;
  private final List<Worker> workers = new ArrayList<>();
  private final List<String> failures = new CopyOnWriteArrayList<>();

  /**
   * Makes the directories and the first version of their files, and makes each durable.
   *
   * @param local a directory on another filesystem
   * @param sync the command that follows each successful run, or an empty string
   */
  Work(Path top, Path local, List<Habit> habits, String sync, Ledger ledger) throws Exception {
    this.top = top;
    this.local = local;
    this.habits = habits;
    this.sync = sync;
    this.ledger = ledger;
    for (Habit habit : habits) {
      Run first = ledger.begin(habit);
      write(first, top.resolve(habit.name()));
      if (habit.way != Habit.Way.CREATES) {
        ledger.onSuccess(first);
      }
    }
    TestCluster.shell("find \"$1\" -exec sync {} +", top);
    ledger.onSync(ledger.succeeded());
  }

  /** Lets each habit run once, and waits for that. */
  void runOnce() throws ExecutionException, InterruptedException {
    start();
    finish(0);
  }

  /** Lets each habit run again and again, until {@link #finish}. */
  void start() {
    for (Habit habit : habits) {
      AtomicInteger runsLeft = new AtomicInteger(Integer.MAX_VALUE);
      FutureTask<Void> task =
          new FutureTask<>(() -> {
            do {
              run(habit);
            } while (runsLeft.getAndDecrement() > 0);
            return null;
          });
      workers.add(new Worker(task, runsLeft));
      Thread.ofPlatform().name(habit.name()).start(task);
    }
  }

  /** Waits for the run of each habit that is under way, and for so many more. */
  void finish(int runs) throws ExecutionException, InterruptedException {
    workers.forEach(worker -> worker.runsLeft().set(runs));
    for (Worker worker : workers) {
      Await.result(worker.task());
    }
    workers.clear();
  }

  boolean hasFailures() {
    return !failures.isEmpty();
  }

  /** Returns what the commands have said that have failed since the last call. */
  List<String> takeFailures() {
    List<String> taken = List.copyOf(failures);
    failures.subList(0, taken.size()).clear();
    return taken;
  }

  private void run(Habit habit) throws Exception {
    Run run = ledger.begin(habit);
    Path input = local.resolve(habit + "-" + run.version());
    write(run, input);
    if (!succeeds(run, habit.run(top.resolve(habit.name()), input, run.version()))) {
      return;
    }
    ledger.onSuccess(run);
    if (!sync.isEmpty()) {
      Set<Run> before = ledger.succeeded();
      List<String> command = List.of("sh", "-ec", "cd \"$0\"; " + sync, top.toString());
      if (succeeds(run, TestCluster.runProgram(Map.of(), command))) {
        ledger.onSync(before);
      }
    }
  }

  private boolean succeeds(Run run, Said said) {
    if (said.exitCode() != 0) {
      failures.add(run + ": " + said.err().strip());
    }
    return said.exitCode() == 0;
  }

  private void write(Run run, Path directory) throws Exception {
    Files.createDirectories(directory);
    for (String name : run.habit().names(run.version())) {
      Files.writeString(directory.resolve(name), ledger.contents(run, name));
    }
  }

  @Override
  public void close() {
    workers.forEach(worker -> worker.runsLeft().set(0));
  }
}
