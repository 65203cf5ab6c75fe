package io.lockstep.simulation;

import io.lockstep.simulation.check.History;
import io.lockstep.simulation.check.SnapshotImage;
import io.lockstep.simulation.check.Violation;
import io.lockstep.simulation.cluster.Cluster;
import io.lockstep.simulation.cluster.MountNode;
import io.lockstep.simulation.watched.WatchedFiles;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import org.jspecify.annotations.Nullable;

/**
 * Runs the applications, which share their files and names, and record what they did and saw.
 * Confined to the thread of the simulation and its fibers.
 */
final class Workload {
  private final Random random;
  private final History history;
  private final Progress progress;
  private final NameWork.Board names = new NameWork.Board();
  private final LockWork.Board locks = new LockWork.Board();

  /** Null = no snapshots are made. */
  private SnapshotWork.@Nullable Board snapshots;

  /** Null = the applications do their usual work. */
  private TreeWork.@Nullable Board trees;

  private ScanWork.@Nullable Board scans;
  private BurstWork.@Nullable Board bursts;
  private @Nullable WatchedFiles watched;
  private @Nullable SnapshotWatch snapshotWatch;
  private @Nullable Task readLarge;
  private boolean images;

  /** Null = no application keeps making new files. */
  private NewFileWork.@Nullable Board newFiles;

  private int crowd = 1;
  private int running;
  private int applications;

  Workload(Random random, History history, int operations) {
    this.random = random;
    this.history = history;
    this.progress = new Progress(operations);
  }

  /** Has the models of all works judge each snapshot. Call this first. */
  void modelSnapshots(Cluster cluster) {
    snapshotWatch = new SnapshotWatch(cluster, this::atCut);
    cluster.time().watch(snapshotWatch::afterEvent);
  }

  private List<SnapshotImage.Expectation> atCut() {
    List<SnapshotImage.Expectation> all = new ArrayList<>();
    all.add(history.atCut());
    all.add(image -> CellWork.judge(image, history));
    all.add(image -> LogWork.judge(image, history));
    all.add(image -> LockWork.judge(image, history.names()));
    all.add(image -> names.judge(image, history.names()));
    if (scans != null) {
      all.add(image -> scans.judge(image, history));
    }
    if (newFiles != null) {
      all.add(newFiles.atCut());
    }
    if (trees != null) {
      all.addAll(trees.atCut());
    }
    if (watched != null) {
      all.addAll(watched.atCut());
    }
    return all;
  }

  /** Reads all snapshots, if they have a model. */
  void checkSnapshots(Cluster cluster) {
    if (snapshotWatch != null) {
      runToEnd(cluster, "the snapshots to be read", app -> snapshotWatch.checkAll(app.vfs()));
    }
  }

  /** Runs a task on the first mount. If that is down, it runs just for the task. */
  void runToEnd(Cluster cluster, String what, Task task) {
    MountNode mount = cluster.mounts().get(0);
    boolean wasDown = !mount.host().isUp();
    if (wasDown) {
      mount.start();
      cluster.await("a mount", 60, mount::isMounted);
    }
    boolean[] done = new boolean[1];
    start(
        mount,
        app -> {
          task.run(app);
          if (wasDown) {
            mount.unmount();
          }
          done[0] = true;
        });
    cluster.await(what, 240, () -> done[0] && !(wasDown && mount.host().isUp()));
  }

  /** Lets one more application on each mount make snapshots. */
  void makeSnapshots(Cluster cluster) {
    snapshots = new SnapshotWork.Board(cluster, snapshotWatch);
  }

  /** Puts the shared files into different replica sets, and lets each mount keep making files. */
  void spreadFiles() {
    newFiles = new NewFileWork.Board();
  }

  void writeBursts(Cluster cluster, boolean namesBehind) {
    bursts = new BurstWork.Board(cluster, namesBehind, (mount, task) -> start(mount, task::accept));
  }

  void onAimedFault() {
    if (bursts != null) {
      bursts.onAimedFault();
    }
  }

  /**
   * Starts many short programs within {@code spreadNs}. None follows them after {@code lastsNs}.
   */
  void rush(long spreadNs, long lastsNs) {
    if (bursts != null) {
      bursts.rush(random, spreadNs, lastsNs);
    }
  }

  /** Each mount runs so many times the usual applications. */
  void crowd(int factor) {
    crowd = factor;
  }

  void editFiles(WatchedFiles files) {
    watched = files;
  }

  void reshape(Task readNewFiles) {
    readLarge = readNewFiles;
  }

  void writeImages() {
    images = true;
  }

  void scanTree() {
    scans = new ScanWork.Board();
  }

  void buildTrees() {
    trees = new TreeWork.Board();
  }

  /** What the applications have seen that the history does not judge. */
  List<Violation> violations() {
    return trees == null ? List.of() : trees.violations();
  }

  /** The number of snapshots that were made and read, and are still there. */
  int snapshots() {
    return snapshots == null ? 0 : snapshots.seen();
  }

  /** The number of running applications. */
  int running() {
    return running;
  }

  Progress progress() {
    return progress;
  }

  /** Creates the shared names, before the faults begin. */
  void prepare(Cluster cluster) {
    boolean[] done = new boolean[1];
    start(
        cluster.mounts().get(0),
        app -> {
          if (newFiles != null) {
            new NewFileWork(app, newFiles).prepare();
          }
          new NameWork(app, names).prepare();
          new LockWork(app, locks, nextOwner()).prepare();
          if (snapshots != null) {
            new SnapshotWork(app, snapshots).prepare();
          }
          if (trees != null) {
            new TreeWork(app, trees).prepare();
          }
          if (scans != null) {
            new ScanWork(app, scans).prepare();
          }
          done[0] = true;
        });
    cluster.await("the names to be made", 30, () -> done[0]);
  }

  /** Reads everything once more, after the faults have ended, so that it can be checked. */
  void readAll(Cluster cluster, MountNode mount) {
    boolean[] done = new boolean[1];
    start(
        mount,
        app -> {
          new CellWork(app).readAll();
          new LogWork(app).readAll();
          new NameWork(app, names).readAll();
          if (readLarge != null) {
            readLarge.run(app);
          }
          if (bursts != null) {
            new BurstWork(app, bursts).readAll();
          }
          if (newFiles != null) {
            new NewFileWork(app, newFiles).readAll();
          }
          if (snapshots != null) {
            new SnapshotWork(app, snapshots).readAll();
          }
          if (trees != null) {
            new TreeWork(app, trees).readAll();
          }
          done[0] = true;
        });
    cluster.await("everything to be read", 120, () -> done[0]);
  }

  /** Starts applications on a mount that has just come up. They end with the mount. */
  void begin(MountNode mount) {
    int count = crowd * (2 + random.nextInt(2));
    for (int i = 0; i < count; i++) {
      start(mount, app -> app.run(works(app)));
    }
    if (newFiles != null) {
      start(mount, app -> app.run(new Application.Work[] {new NewFileWork(app, newFiles)}));
    }
    if (snapshots != null) {
      start(mount, app -> app.run(new Application.Work[] {new SnapshotWork(app, snapshots)}));
    }
  }

  private Application.Work[] works(Application app) {
    if (watched != null) {
      return new Application.Work[] {new WatchedWork(app, watched)};
    }
    if (bursts != null) {
      return new Application.Work[] {new BurstWork(app, bursts)};
    }
    if (scans != null) {
      return new Application.Work[] {new ScanWork(app, scans)};
    }
    if (images) {
      return new Application.Work[] {new ImageWork(app)};
    }
    if (trees != null) {
      return new Application.Work[] {new TreeWork(app, trees)};
    }
    List<Application.Work> works = new ArrayList<>();
    // Cells twice: there most can go wrong.
    CellWork cells = new CellWork(app);
    works.add(cells);
    works.add(cells);
    works.add(new LogWork(app));
    works.add(new NameWork(app, names));
    works.add(new LockWork(app, locks, nextOwner()));
    // Applications differ: not all do everything.
    while (works.size() > 2 && random.nextInt(3) == 0) {
      works.remove(random.nextInt(works.size()));
    }
    return works.toArray(Application.Work[]::new);
  }

  private long nextOwner() {
    return ++applications;
  }

  interface Task {
    void run(Application application);
  }

  void start(MountNode mount, Task task) {
    String name = mount.host().name() + "#" + mount.run() + "." + ++applications;
    Random chance = new Random(random.nextLong());
    Application application = new Application(progress, history, mount, name, chance);
    mount
        .fibers()
        .start(
            mount.host(),
            name,
            () -> {
              running++;
              try {
                application.live(() -> task.run(application));
              } finally {
                running--;
              }
            });
  }
}
