package io.lockstep.console;

import io.lockstep.console.view.Figures;
import io.lockstep.console.view.LoadHistory;
import io.lockstep.console.view.LocksView;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.tools.UserError;
import io.lockstep.tools.cli.doctor.Examination;
import io.lockstep.tools.cli.options.ClusterLink;
import io.lockstep.tools.cli.options.ClusterOptions;
import io.lockstep.tools.cli.output.Finding;
import io.lockstep.tools.cli.views.FilesView;
import io.lockstep.tools.cli.views.TopView;
import io.lockstep.tools.cluster.AdminConnection;
import io.lockstep.tools.cluster.FileNames;
import io.lockstep.tools.events.EventSource;
import io.lockstep.tools.mounts.MountProbe;
import io.lockstep.wire.message.ClusterStatusReply;
import io.lockstep.wire.message.ListActivity;
import io.lockstep.wire.message.ListSnapshots;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.SnapshotRow;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;

/**
 * Examines the cluster again and again. All tabs share its latest sample, so the masters do not
 * notice how many there are. Confined to its own thread, but for the methods that say otherwise.
 */
final class Watcher implements Runnable {
  private static final long PAUSE_NS = TimeUnit.SECONDS.toNanos(2);

  /** The step of the plots, and the pause while nobody looks. */
  private static final long STEP_NS = TimeUnit.SECONDS.toNanos(8);

  private static final Request ACTIVITY =
      Request.newBuilder().setListActivity(ListActivity.getDefaultInstance()).build();

  /**
   * @param failed whether the latest examination has brought no figures; the findings say why
   * @param figures the latest that there are, from {@code atNs}; null before the first
   */
  record Latest(
      boolean failed,
      List<Finding> findings,
      Figures figures,
      ClusterStatusReply status,
      SlowClusterFacts outlook,
      long atNs,
      LoadHistory load) {}

  record SnapshotLine(String name, String state, long createdMs, long everySeconds) {}

  private final ClusterOptions cluster;
  private final ClusterLink link;
  private final Semaphore wakes = new Semaphore(0);

  /** When the page of each volume was last read. Only their snapshots are listed. */
  private final Map<String, Long> shownNs = new ConcurrentHashMap<>();

  private final Map<String, List<SnapshotLine>> snapshots = new ConcurrentHashMap<>();
  private final RecentEvents events = new RecentEvents();
  private final SpacePages spaces = new SpacePages(this::wake);
  private volatile Latest latest =
      new Latest(false, List.of(), null, null, null, 0, LoadHistory.EMPTY);
  private volatile long lookedNs = System.nanoTime();
  private volatile long filesShownNs = System.nanoTime() - STEP_NS;
  private volatile FilesView files = FilesView.STARTING;
  private TopView.Reading reading;
  private long readingNs;

  Watcher(ClusterOptions cluster, ClusterLink link) {
    this.cluster = cluster;
    this.link = link;
  }

  /** Any thread. */
  Latest latest() {
    if (isPast(lookedNs)) {
      wake();
    }
    lookedNs = System.nanoTime();
    return latest;
  }

  /** Null until they have been listed. Any thread. */
  List<SnapshotLine> snapshots(String volume) {
    if (shownNs.put(volume, System.nanoTime()) == null) {
      wake();
    }
    return snapshots.get(volume);
  }

  /** Any thread. */
  RecentEvents.EventsPage events() {
    return events.page();
  }

  /** By the thread of the port. */
  SpacePages.SpacePage space(String path, boolean again) {
    return spaces.page(path, again);
  }

  /** The cluster counts by file only while a tab asks for this. Any thread. */
  FilesView files() {
    boolean resumes = isPast(filesShownNs);
    filesShownNs = System.nanoTime();
    if (resumes) {
      files = FilesView.STARTING;
      wake();
    }
    return files;
  }

  /** Ends the pause. Any thread. */
  void wake() {
    wakes.release();
  }

  private static boolean isPast(long atNs) {
    return System.nanoTime() - atNs >= STEP_NS;
  }

  @Override
  public void run() {
    try {
      while (true) {
        latest = examine();
        if (wakes.tryAcquire(isPast(lookedNs) ? STEP_NS : PAUSE_NS, TimeUnit.NANOSECONDS)) {
          wakes.drainPermits();
        }
      }
    } catch (InterruptedException _) {
      Thread.currentThread().interrupt();
    }
  }

  private Latest examine() throws InterruptedException {
    long nowNs = System.nanoTime();
    List<Finding> findings;
    try {
      AdminConnection connection = link.connection();
      Examination examination =
          Examination.of(cluster, link.address(), connection, MountProbe.TABLE);
      findings = examination.findings().stream().map(Finding::plain).toList();
      if (examination.answers().isPresent()) {
        Examination.Answers answers = examination.answers().get();
        LocksView locks =
            LocksView.of(
                answers.lockd(), FileNames.of(connection, LocksView.inodes(answers.lockd())));
        listSnapshots(connection);
        spaces.read(connection);
        if (!isPast(filesShownNs)) {
          files = FilesView.read(connection, answers.status());
        }
        events.read(EventSource.of(connection));
        return new Latest(
            false,
            findings,
            Figures.of(answers.status(), answers.view(), answers.moves(), locks, findings.size()),
            answers.status(),
            latest.outlook() == null || latest.outlook().isOld()
                ? SlowClusterFacts.of(connection, answers, cluster.words())
                : latest.outlook(),
            nowNs,
            load(connection, answers.status()));
      }
    } catch (UserError | Outcome | IOException | UncheckedIOException e) {
      findings =
          List.of(
              new Finding(
                  "the cluster",
                  "could not be examined",
                  String.valueOf(e.getMessage()),
                  "wait: the console tries again"));
    }
    reading = null;
    return new Latest(
        true,
        findings,
        latest.figures(),
        latest.status(),
        latest.outlook(),
        latest.atNs(),
        latest.load());
  }

  private LoadHistory load(AdminConnection connection, ClusterStatusReply status) throws Outcome {
    TopView.Reading before = reading;
    if (before != null && !isPast(readingNs)) {
      return latest.load();
    }
    reading =
        new TopView.Reading(
            status,
            connection.ask(ACTIVITY, ClusterOptions.ASK_NS).getListActivity().getRowsMap(),
            Map.of());
    readingNs = System.nanoTime();
    return before == null
        ? latest.load()
        : latest
            .load()
            .plus(System.currentTimeMillis(), TopView.between(before, reading).volumes());
  }

  private void listSnapshots(AdminConnection connection) throws Outcome {
    shownNs.values().removeIf(Watcher::isPast);
    snapshots.keySet().retainAll(shownNs.keySet());
    for (String volume : shownNs.keySet()) {
      Request list =
          Request.newBuilder()
              .setListSnapshots(ListSnapshots.newBuilder().setVolume(volume))
              .build();
      try {
        List<SnapshotRow> rows =
            connection.ask(list, ClusterOptions.ASK_NS).getListSnapshots().getSnapshotsList();
        snapshots.put(volume, rows.stream().map(Watcher::line).toList());
      } catch (Outcome e) {
        if (e.code() != ErrorCode.NOT_FOUND) {
          throw e;
        }
        snapshots.put(volume, List.of());
      }
    }
  }

  private static SnapshotLine line(SnapshotRow row) {
    return new SnapshotLine(
        row.getName(), row.getState(), row.getCreatedMs(), row.getEverySeconds());
  }
}
