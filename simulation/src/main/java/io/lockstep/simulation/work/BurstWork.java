package io.lockstep.simulation.work;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.core.SetConfig;
import io.lockstep.simulation.check.FileModel;
import io.lockstep.simulation.cluster.Cluster;
import io.lockstep.simulation.cluster.MountNode;
import io.lockstep.simulation.run.Part;
import io.lockstep.simulation.run.Run;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;

/**
 * Gives each file a {@link Burst} of changes, or a few from mounts in turn, and then leaves it
 * alone, so that no later write can mend a wrong size. Reads the quiet files after recoveries.
 * Confined to the fiber of its application.
 */
public final class BurstWork implements Application.Work {
  /** The default for a seed: many short seeds try more kinds of clusters than a few long ones. */
  public static final int OPERATIONS = 250;

  private static final int CHANGES_MAX = 14;
  private static final int READS_MAX = 2;
  private static final int RUSH_MAX = 16;

  /** A read recalls the lease. So it waits until the writer's own timers have run. */
  private static final long QUIET_NS = 3_000_000_000L;

  /** A file that nobody uses. {@code readAt} is {@link Board#upsets} at its last read. */
  private record Quiet(FileModel file, long sinceNs, long readAt) {}

  /** What all applications share. Confined to the thread of the simulation. */
  public static final class Board implements Part, ApplicationPool.Reaction, Burst.Surroundings {
    private final Cluster cluster;
    private final Random random;
    private final List<FileModel> all = new ArrayList<>();
    private final List<Quiet> quiet = new ArrayList<>();
    private final ApplicationPool pool;
    private CompletableFuture<Void> nextFault = new CompletableFuture<>();

    public Board(Run run, ApplicationPool pool) {
      this.cluster = run.cluster();
      this.random = run.chance().stream("rushes");
      this.pool = pool;
    }

    @Override
    public void prepare() {
      pool.addCrowd(app -> app.run(new BurstWork(app, this)));
      pool.reactBy(this);
    }

    @Override
    public void inspect() {
      pool.readAll(app -> new BurstWork(app, this).readAll());
    }

    @Override
    public void onAimedFault() {
      nextFault.complete(null);
      nextFault = new CompletableFuture<>();
    }

    @Override
    public void rush(long spreadNs, long lastsNs) {
      long endNs = cluster.time().nowNs() + lastsNs;
      for (int left = 1 + random.nextInt(RUSH_MAX); left > 0; left--) {
        MountNode mount = cluster.mounts().get(random.nextInt(cluster.mounts().size()));
        if (mount.isMounted()) {
          pool.start(mount, app -> new BurstWork(app, this).rush(spreadNs, endNs));
        }
      }
    }

    @Override
    public CompletableFuture<Void> nextFault() {
      return nextFault;
    }

    @Override
    public boolean hasSegments() {
      return cluster.segmentBytes() > 0;
    }

    @Override
    public Optional<MountNode> otherMount(Application app) {
      List<MountNode> others =
          cluster.mounts().stream().filter(each -> each != app.mount && each.isMounted()).toList();
      return others.isEmpty()
          ? Optional.empty()
          : Optional.of(others.get(app.chance.nextInt(others.size())));
    }

    /** Changes with each new leader, epoch and session. */
    private long upsets() {
      return cluster.masters().reign()
          + cluster.masters().configs().stream().mapToLong(SetConfig::epoch).sum()
          + cluster.mounts().stream().mapToLong(MountNode::session).sum();
    }
  }

  private final Application app;
  private final Board board;

  BurstWork(Application app, Board board) {
    this.app = app;
    this.board = board;
  }

  @Override
  public void step() {
    change(newFile(), app.progress::isDone);
    readQuietFiles();
  }

  @Override
  public void end() {}

  /** Reads all files once more, after the faults have ended. */
  void readAll() {
    for (FileModel file : board.all) {
      try {
        inspectWithRoom(file);
      } catch (Outcome e) {
        throw new AssertionError(
            file.name() + " cannot be read, though nothing is wrong any more", e);
      }
    }
  }

  /**
   * This may create the file, and the master hears only by a heartbeat that disks have room again.
   */
  private void inspectWithRoom(FileModel file) throws Outcome {
    try {
      new ModelledFile(app, file).inspect();
    } catch (Outcome e) {
      if (e.code() != ErrorCode.NO_SPACE) {
        throw e;
      }
      app.sleep(TimeUnit.SECONDS.toNanos(3));
      new ModelledFile(app, file).inspect();
    }
  }

  private FileModel newFile() {
    FileModel file = app.history.newFile(String.format(Locale.ROOT, "burst%03d", board.all.size()));
    board.all.add(file);
    return file;
  }

  /** Prefers the files that were changed last, with which a recovery may be busy. */
  private void rush(long spreadNs, long endNs) {
    app.sleep(app.chance.nextLong(spreadNs));
    Optional<Quiet> last =
        board.quiet.stream()
            .filter(each -> each.file().changes() < CHANGES_MAX)
            .reduce((_, newer) -> newer);
    last.ifPresent(board.quiet::remove);
    change(last.map(Quiet::file).orElseGet(this::newFile), () -> app.time.nowNs() >= endNs);
  }

  private void change(FileModel file, BooleanSupplier isOver) {
    if (isOver.getAsBoolean()) {
      return;
    }
    Burst burst = new Burst(app, file, board);
    try {
      burst.change();
    } catch (Outcome e) {
      app.fail("work on " + file.name(), e);
    } finally {
      // Also if the mount dies.
      boolean goesOn =
          file.changes() < CHANGES_MAX && app.chance.nextInt(4) < (burst.endsInFault() ? 3 : 1);
      Optional<MountNode> other = board.otherMount(app);
      if (goesOn && other.isPresent()) {
        board.pool.start(other.get(), next -> new BurstWork(next, board).change(file, isOver));
      } else {
        board.quiet.add(new Quiet(file, app.time.nowNs(), 0));
      }
    }
  }

  private void readQuietFiles() {
    for (int i = 0; i < READS_MAX && board.cluster.masters().isLeading(); i++) {
      long upsets = board.upsets();
      List<Quiet> due =
          board.quiet.stream()
              .filter(each -> each.readAt() != upsets)
              .filter(each -> app.time.nowNs() - each.sinceNs() > QUIET_NS)
              .toList();
      if (due.isEmpty()) {
        return;
      }
      // Files that were not read since their burst come first.
      Quiet next = Collections.min(due, Comparator.comparingLong(Quiet::readAt));
      board.quiet.remove(next);
      try {
        new ModelledFile(app, next.file()).inspect();
      } catch (Outcome e) {
        app.fail("read of " + next.file().name(), e);
      } finally {
        board.quiet.add(new Quiet(next.file(), app.time.nowNs(), upsets));
      }
    }
  }
}
