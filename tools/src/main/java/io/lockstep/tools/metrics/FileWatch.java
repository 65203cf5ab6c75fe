package io.lockstep.tools.metrics;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import com.google.protobuf.UnknownFieldSet;
import io.lockstep.wire.master.FileCounts;
import io.lockstep.wire.message.BusyFiles;
import io.lockstep.wire.message.FileReport;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;

/**
 * Keeps the last seconds of the mounts' reports on files, and of lockd's grants. A question turns
 * it on. Without further questions, it turns off and forgets everything. Guarded by its own lock.
 */
final class FileWatch {
  static final long LIFE_NS = TimeUnit.SECONDS.toNanos(20);
  static final int GRANTS_MAX = 16_384;

  private static final long WINDOW_NS = TimeUnit.SECONDS.toNanos(5);

  /** A mount hears of the watch with one renewal, and reports with the next. */
  private static final long START_NS = TimeUnit.MILLISECONDS.toNanos(2_500);

  /** Of one mount, which sends one a second. */
  private static final int REPORTS_MAX = 5;

  private record Heard(FileReport report, long atNs) {}

  private final Object lock = new Object();

  @GuardedBy("lock")
  private final Map<Long, Deque<Heard>> reports = new HashMap<>();

  @GuardedBy("lock")
  private final Deque<FileRanking.Grant> grants = new ArrayDeque<>();

  /** No grant after this time is missing. */
  @GuardedBy("lock")
  private long completeNs;

  @GuardedBy("lock")
  private long startedNs;

  @GuardedBy("lock")
  private long askedNs;

  private volatile boolean on;

  boolean isOn() {
    return on;
  }

  /**
   * Returns whether the mount should count by file.
   *
   * @param report empty if the mount has sent none
   */
  boolean onRenewal(long session, FileReport report, long nowNs) {
    synchronized (lock) {
      maybeEnd(nowNs);
      if (on && report.getSpanNs() > 0) {
        Deque<Heard> heard = reports.computeIfAbsent(session, _ -> new ArrayDeque<>());
        heard.add(new Heard(bounded(report), nowNs));
        if (heard.size() > REPORTS_MAX) {
          heard.remove();
        }
      }
      return on;
    }
  }

  /** The copy has a bounded size, whatever the mount has sent. */
  private static FileReport bounded(FileReport sent) {
    FileReport.Builder copy = FileReport.newBuilder().setSpanNs(sent.getSpanNs());
    sent.getFilesList().stream()
        .limit(FileCounts.REPORTED_MAX)
        .forEach(file ->
            copy.addFiles(file.toBuilder().setUnknownFields(UnknownFieldSet.getDefaultInstance())));
    return copy.build();
  }

  void onGranted(FileRanking.Grant grant) {
    synchronized (lock) {
      if (on) {
        grants.add(grant);
        if (grants.size() > GRANTS_MAX) {
          completeNs = grants.remove().atNs();
        }
      }
    }
  }

  /** Returns the busiest files, and starts or extends the watch. */
  BusyFiles ask(long nowNs) {
    Map<Long, List<FileReport>> recent = new HashMap<>();
    List<FileRanking.Grant> granted;
    long spanNs;
    boolean starting;
    synchronized (lock) {
      maybeEnd(nowNs);
      if (!on) {
        on = true;
        startedNs = nowNs;
        completeNs = nowNs;
      }
      askedNs = nowNs;
      reports.values().forEach(all -> all.removeIf(heard -> nowNs - heard.atNs() > WINDOW_NS));
      reports.values().removeIf(Deque::isEmpty);
      reports.forEach(
          (session, all) -> recent.put(session, all.stream().map(Heard::report).toList()));
      granted = List.copyOf(grants);
      spanNs = Math.min(WINDOW_NS, nowNs - completeNs);
      starting = nowNs - startedNs < START_NS;
    }
    // Outside the lock, so that lockd does not wait for the sorting.
    FileRanking ranking = new FileRanking();
    if (!starting) {
      recent.forEach(ranking::addReports);
      ranking.addGrants(granted, Math.max(1, spanNs), nowNs);
    }
    return ranking.message().addAllReporting(recent.keySet()).setStarting(starting).build();
  }

  @GuardedBy("lock")
  private void maybeEnd(long nowNs) {
    if (on && nowNs - askedNs > LIFE_NS) {
      on = false;
      reports.clear();
      grants.clear();
    }
  }
}
