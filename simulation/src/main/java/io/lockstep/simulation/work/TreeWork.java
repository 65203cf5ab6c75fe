package io.lockstep.simulation.work;

import com.google.protobuf.ByteString;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.fs.vfs.AttributeChange;
import io.lockstep.fs.vfs.Files;
import io.lockstep.fs.vfs.OpenMode;
import io.lockstep.fs.vfs.Vfs;
import io.lockstep.simulation.check.SnapshotImage;
import io.lockstep.simulation.check.Violation;
import io.lockstep.simulation.run.Findings;
import io.lockstep.simulation.run.Part;
import io.lockstep.simulation.run.Run;
import io.lockstep.simulation.world.VirtualTime;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.Caller;
import io.lockstep.wire.message.FileType;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.BooleanSupplier;
import java.util.function.LongPredicate;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Makes many changes in a row, so that mounts answer them under delegations (P18): builds small
 * trees, looks at those of others while they grow, and fights for a few names. Confined to the
 * fiber of its application.
 */
public final class TreeWork implements Application.Work {
  /** The trees of all applications, and what was wrong in them. Confined to the simulation. */
  public static final class Board implements Part {
    /** Something that was seen, and is wrong unless the excuse holds at the end. */
    private record Doubt(Violation violation, BooleanSupplier excuse) {}

    private final long[] shared = new long[2];
    private final List<TreeBuild> builds = new ArrayList<>();
    private final List<Doubt> doubts = new ArrayList<>();
    private final Findings findings;
    private final ApplicationPool pool;
    private final VirtualTime time;
    private final LongPredicate madeBehind;
    private int named;

    /**
     * @param madeBehind whether a mount has created this inode without asking the master (P18)
     */
    public Board(Run run, ApplicationPool pool, LongPredicate madeBehind) {
      this.madeBehind = madeBehind;
      this.findings = run.findings();
      this.pool = pool;
      this.time = run.cluster().time();
    }

    @Override
    public void prepare() {
      pool.setUp(app -> new TreeWork(app, this).prepare());
      pool.addCrowd(app -> app.run(new TreeWork(app, this)));
    }

    @Override
    public void inspect() {
      pool.readAll(app -> new TreeWork(app, this).readAll());
    }

    @Override
    public List<SnapshotImage.Expectation> atCut() {
      return builds.stream().map(TreeBuild::atCut).toList();
    }

    @Override
    public void check() {
      for (Doubt doubt : doubts) {
        if (doubt.excuse.getAsBoolean()) {
          time.withdraw("a look at a tree, whose mount may have lost unsynced work");
        } else {
          findings.add(doubt.violation);
        }
      }
    }
  }

  private static final Caller CALLER = Application.CALLER;
  private static final OpenMode EXCLUSIVE = new OpenMode(true, true, true, false, false);
  private static final int RECENT = 4;
  private static final int FIGHT_STEPS = 24;

  private final Application app;
  private final Vfs vfs;
  private final Board board;

  TreeWork(Application app, Board board) {
    this.app = app;
    this.vfs = app.vfs();
    this.board = board;
  }

  /** Creates the shared directories, before the faults begin. */
  void prepare() throws Outcome {
    for (int i = 0; i < board.shared.length; i++) {
      board.shared[i] =
          vfs.makeDirectory(CALLER, app.root(), Application.bytes("s" + i), 0755).getInode();
    }
  }

  @Override
  public void step() {
    int dice = app.chance.nextInt(100);
    try {
      if (dice < 25 || board.builds.isEmpty()) {
        build();
      } else if (dice < 50) {
        fight();
      } else {
        int back = app.chance.nextInt(Math.min(RECENT, board.builds.size()));
        look(board.builds.get(board.builds.size() - 1 - back));
      }
    } catch (Outcome e) {
      app.fail("work in a tree", e);
    }
  }

  @Override
  public void end() {}

  /** Looks at each tree, after the faults have ended. */
  void readAll() {
    for (TreeBuild build : board.builds) {
      try {
        look(build);
      } catch (Outcome e) {
        doubt(
            build,
            "cannot be read after the faults: " + e.code() + " " + e.getMessage(),
            () ->
                e.code() == ErrorCode.NOT_FOUND
                    && board.madeBehind.test(build.directory)
                    && build.synced == 0
                    && build.mayHaveLostNames());
      }
    }
  }

  private static ByteString name(int file) {
    return Application.bytes(Integer.toString(file));
  }

  /** Null if there is no such name. The kernel asks that before each change. */
  private @Nullable Attributes find(long directory, ByteString name) throws Outcome {
    try {
      return vfs.lookup(directory, name);
    } catch (Outcome e) {
      if (e.code() == ErrorCode.NOT_FOUND) {
        return null;
      }
      throw e;
    }
  }

  private void maybePause() {
    if (app.chance.nextInt(4) == 0) {
      app.sleep(1 + app.chance.nextInt(20_000_000));
    }
  }

  // ---- building

  private void build() throws Outcome {
    String name = "tree" + ++board.named;
    long session = app.mount.session();
    long parent = board.shared[app.chance.nextInt(board.shared.length)];
    long directory = vfs.makeDirectory(CALLER, parent, Application.bytes(name), 0755).getInode();
    TreeBuild build = new TreeBuild(name, directory, app.mount, session, app.chance);
    board.builds.add(build);
    app.note(name + (board.madeBehind.test(directory) ? ": made behind" : ": made by the master"));
    Files.Created open = null;
    try {
      for (TreeBuild.Step step : build.steps) {
        build.begun++;
        open = take(step, directory, open);
        build.answered++;
        app.note(name + ": " + step);
        if (app.chance.nextInt(40) == 0) {
          vfs.fsyncDirectory(directory);
          build.synced = build.answered;
        }
        maybePause();
      }
    } finally {
      if (open != null && app.mount.isMounted()) {
        vfs.files().release(open.handle());
      }
    }
  }

  /** Returns the file that is open after the step. */
  private Files.@Nullable Created take(
      TreeBuild.Step step, long directory, Files.@Nullable Created open) throws Outcome {
    ByteString name = name(step.file());
    Attributes found = find(directory, name);
    switch (step.kind()) {
      case CREATE -> {
        return vfs.files().create(CALLER, directory, name, TreeBuild.MODE_AT_FIRST, EXCLUSIVE);
      }
      case WRITE -> {
        vfs.files().write(open.handle(), 0, Records.fill(step.file(), 1), false);
        vfs.files().flush(open.handle());
        return open;
      }
      case CHMOD -> {
        vfs.setAttributes(
            CALLER,
            open.attributes().getInode(),
            new AttributeChange().mode(TreeBuild.MODE_AT_LAST));
        vfs.files().release(open.handle());
      }
      case UNLINK -> {
        if (found == null) {
          throw new Outcome(ErrorCode.NOT_FOUND, "file " + step.file() + " is gone");
        }
        vfs.unlink(CALLER, directory, name);
      }
    }
    return null;
  }

  // ---- looking

  /** How far a build was when a look at it began. */
  private record Start(TreeBuild build, int answered, int synced) {
    Start(TreeBuild build) {
      this(build, build.answered, build.synced);
    }
  }

  private void look(TreeBuild build) throws Outcome {
    Start start = new Start(build);
    Set<Integer> listed = list(build.directory);
    judge(start, "has the files " + listed, files -> files.keySet().equals(listed));
    for (int file : listed) {
      if (app.chance.nextInt(3) == 0 || file == listed.size()) {
        lookAtFile(build, file);
      }
    }
  }

  private Set<Integer> list(long directory) throws Outcome {
    Set<Integer> files = new TreeSet<>();
    long handle = vfs.directories().open(directory);
    try {
      vfs.directories()
          .read(
              handle,
              2,
              false,
              (name, _, _, _, _) -> files.add(Integer.parseInt(name.toStringUtf8())));
    } finally {
      vfs.directories().release(handle);
    }
    return files;
  }

  private void lookAtFile(TreeBuild build, int file) throws Outcome {
    Start start = new Start(build);
    Attributes found = find(build.directory, name(file));
    int mode = found == null ? 0 : found.getMode();
    judge(
        start,
        "has file " + file + " with mode " + mode,
        files -> mode == (files.containsKey(file) ? files.get(file).mode() : 0));
    if (found == null || holdsItsNumber(build, found, file)) {
      return;
    }
    if (!build.mayShow(
        start.answered, files -> !files.containsKey(file) || !files.get(file).written())) {
      doubt(build, "has file " + file + " without its bytes", build::mayHaveLostBytes);
    }
  }

  private boolean holdsItsNumber(TreeBuild build, Attributes found, int file) throws Outcome {
    long handle = open(build, found.getInode());
    try {
      ByteBuffer bytes = ByteBuffer.allocate(Records.BYTES);
      int count = vfs.files().read(handle, 0, bytes);
      return count == Records.BYTES
          && found.getSize() == count
          && Records.value(bytes.array(), 0) == file;
    } finally {
      vfs.files().release(handle);
    }
  }

  /** The mount that has lost the bytes or the mode of a file fails its next open, once (P18). */
  private long open(TreeBuild build, long inode) throws Outcome {
    try {
      return vfs.files().open(CALLER, inode, OpenMode.READ);
    } catch (Outcome e) {
      boolean reportsLoss =
          e.code() == ErrorCode.IO_ERROR
              && e.getMessage().equals("the last changes of inode " + inode + " are lost");
      if (!reportsLoss || !build.isOn(app.mount) || !build.mayHaveLostBytes()) {
        throw e;
      }
      app.note(build.name + ": " + e.getMessage());
      return vfs.files().open(CALLER, inode, OpenMode.READ);
    }
  }

  private void judge(Start start, String what, Predicate<Map<Integer, TreeBuild.State>> seen) {
    TreeBuild build = start.build;
    if (!build.mayShow(start.synced, seen)) {
      doubt(build, what + ", as after none of its steps since the last fsync", () -> false);
    } else if (!build.mayShow(start.answered, seen)) {
      doubt(build, what + ", as before step " + start.answered, build::mayHaveLostNames);
    }
  }

  private void doubt(TreeBuild build, String what, BooleanSupplier excuse) {
    app.note(build.name + " " + what);
    board.doubts.add(
        new Board.Doubt(new Violation(build.name, app.client + " sees that it " + what), excuse));
  }

  // ---- fighting

  /**
   * Changes three names of a shared directory at random. Any answer may be right, but the master
   * must execute each change that a mount has answered ({@code DelegationWatch}).
   */
  private void fight() throws Outcome {
    long directory = board.shared[app.chance.nextInt(board.shared.length)];
    for (int i = 0; i < FIGHT_STEPS; i++) {
      try {
        change(directory, name(app.chance.nextInt(3)));
      } catch (Outcome e) {
        if (e.code().advice() != ErrorCode.Advice.FIX && e.code() != ErrorCode.STALE_HANDLE) {
          throw e;
        }
      }
      maybePause();
    }
  }

  private void change(long directory, ByteString name) throws Outcome {
    Attributes found = find(directory, name);
    long other = board.shared[app.chance.nextInt(board.shared.length)];
    int dice = app.chance.nextInt(20);
    if (found == null && dice < 8) {
      vfs.makeDirectory(CALLER, directory, name, 0755);
    } else if (found == null) {
      vfs.files().release(vfs.files().create(CALLER, directory, name, 0644, EXCLUSIVE).handle());
    } else if (dice == 0) {
      vfs.rename(CALLER, directory, name, other, name(app.chance.nextInt(3)));
    } else if (dice == 1) {
      vfs.link(CALLER, found.getInode(), other, name(app.chance.nextInt(3)));
    } else if (dice < 5) {
      vfs.setAttributes(CALLER, found.getInode(), new AttributeChange().mode(0750 + dice));
    } else if (found.getType() != FileType.DIRECTORY) {
      vfs.unlink(CALLER, directory, name);
    } else if (dice < 10) {
      vfs.symlink(CALLER, found.getInode(), name(0), name);
    } else if (find(found.getInode(), name(0)) != null) {
      vfs.unlink(CALLER, found.getInode(), name(0));
    } else {
      vfs.removeDirectory(CALLER, directory, name);
    }
  }
}
