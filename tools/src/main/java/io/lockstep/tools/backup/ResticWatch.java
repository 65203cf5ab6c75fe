package io.lockstep.tools.backup;

import io.lockstep.tools.records.ProcessIdentity;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * Watches one restic that locks a repository, and its children, since the command may be a wrapper.
 * Keeps their records in {@link OwnRestics}, and aborts a run that makes no progress. Confined to
 * the thread that waits for restic, but for {@link #onLine}.
 */
final class ResticWatch {
  /** More than status lines and renewals of the lock amount to. */
  private static final long PROGRESS_BYTES = 1 << 20;

  private static final Pattern FILES_DONE = Pattern.compile("\"files_done\":(\\d{1,12})");

  private final OwnRestics own;
  private final long stallNs;
  private final long startMs = System.currentTimeMillis();
  private final Set<ProcessIdentity> recorded = new HashSet<>();

  /** Unchanged files are progress without any bytes. */
  private volatile long filesDone;

  /** Make this before the process starts. */
  ResticWatch(OwnRestics own, long stallNs) {
    this.own = own;
    this.stallNs = stallNs;
  }

  /** A line of restic's stdout. */
  void onLine(String line) {
    Matcher status = FILES_DONE.matcher(line);
    if (status.find()) {
      filesDone = Long.parseLong(status.group(1));
    }
  }

  /** Returns when the process has ended. */
  void watch(Process process, CompletableFuture<String> abort) {
    long progressNs = System.nanoTime();
    long before = 0;
    List<ProcessHandle> all = List.of();
    for (long tick = 0; process.isAlive(); tick++) {
      // Finding children reads all of /proc, and a wrapper starts restic early.
      if (tick < 100 || tick % 100 == 0) {
        all = Stream.concat(Stream.of(process.toHandle()), process.descendants()).toList();
      }
      long work = filesDone * PROGRESS_BYTES;
      for (ProcessHandle each : all) {
        Optional<ProcessIdentity> running =
            ProcessIdentity.of(each.pid()).filter(_ -> each.isAlive());
        if (running.isPresent()) {
          running.filter(found -> own.tryTouch(found, startMs)).ifPresent(recorded::add);
          work += bytesMoved(each).orElse(tick * PROGRESS_BYTES);
        }
      }
      if (Math.abs(work - before) >= PROGRESS_BYTES) {
        before = work;
        progressNs = System.nanoTime();
      } else if (System.nanoTime() - progressNs > stallNs) {
        abort.complete("no progress in " + TimeUnit.NANOSECONDS.toMinutes(stallNs) + " minutes");
      }
      try {
        process.waitFor(OwnRestics.TOUCH_MS, TimeUnit.MILLISECONDS);
      } catch (InterruptedException _) {
        abort.complete("interrupted");
      }
    }
  }

  /** Empty if the kernel does not tell: the process then counts as busy. */
  private static Optional<Long> bytesMoved(ProcessHandle process) {
    try {
      return Files.readAllLines(Path.of("/proc/" + process.pid() + "/io")).stream()
          .filter(line -> line.matches("[rw]char: \\d+"))
          .map(line -> Long.parseLong(line.replaceAll("\\D", "")))
          .reduce(Long::sum);
    } catch (IOException _) {
      return Optional.empty();
    }
  }

  /** restic has removed its lock, or never had one. */
  void onUnlocked() throws IOException {
    for (ProcessIdentity each : recorded) {
      own.forget(each);
    }
  }
}
