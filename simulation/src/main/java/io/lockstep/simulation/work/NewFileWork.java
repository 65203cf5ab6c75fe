package io.lockstep.simulation.work;

import io.lockstep.core.Outcome;
import io.lockstep.fs.vfs.Files;
import io.lockstep.fs.vfs.OpenMode;
import io.lockstep.simulation.check.SnapshotImage;
import io.lockstep.simulation.run.Part;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;

/**
 * Makes, reads and removes small files, so that tiny replica sets fill and new ones appear (P22). A
 * file that was synced must keep its bytes. Confined to the fiber of its application.
 */
public final class NewFileWork implements Application.Work {
  /** What all applications share. Confined to the thread of the simulation. */
  public static final class Board implements Part {
    private final List<Integer> synced = new ArrayList<>();
    private final ApplicationPool pool;
    private int last;

    public Board(ApplicationPool pool) {
      this.pool = pool;
    }

    @Override
    public void prepare() {
      pool.setUp(app -> new NewFileWork(app, this).prepare());
      pool.addOne(app -> app.run(new NewFileWork(app, this)));
    }

    @Override
    public void inspect() {
      pool.readAll(app -> new NewFileWork(app, this).readAll());
    }

    @Override
    public List<SnapshotImage.Expectation> atCut() {
      List<Integer> kept = List.copyOf(synced);
      return List.of(image -> {
        for (int number : kept) {
          ByteBuffer found = ByteBuffer.wrap(image.bytes(name(number)));
          image.require(
              found.equals(Records.fill(number, 1)), name(number), "lacks its synced bytes");
        }
      });
    }
  }

  /** The master learns of a full set, and adds one, in less than this. */
  private static final long GROW_NS = 5_000_000_000L;

  private final Application app;
  private final Board board;

  NewFileWork(Application app, Board board) {
    this.app = app;
    this.board = board;
  }

  /** Makes each file of {@link CellWork} in a set of its own, before the faults begin. */
  void prepare() throws Outcome {
    for (int i = 0; i < CellWork.files(); i++) {
      app.vfs().files().release(app.open(CellWork.name(i)).handle());
      make();
      make();
      app.sleep(GROW_NS);
    }
  }

  @Override
  public void step() {
    int dice = app.chance.nextInt(100);
    try {
      if (dice < 25 || board.synced.isEmpty()) {
        make();
      } else if (dice < 35) {
        int number = board.synced.remove(app.chance.nextInt(board.synced.size()));
        app.vfs().unlink(Application.CALLER, app.root(), Application.bytes(name(number)));
      } else {
        read(board.synced.get(app.chance.nextInt(board.synced.size())));
      }
    } catch (Outcome e) {
      app.fail("work on a new file", e);
    }
  }

  @Override
  public void end() {}

  /** Reads all files once more, after the faults have ended. */
  void readAll() {
    for (int number : board.synced) {
      try {
        read(number);
      } catch (Outcome e) {
        throw new AssertionError(
            name(number) + " cannot be read, though nothing is wrong any more", e);
      }
    }
  }

  private static String name(int number) {
    return "new-" + number;
  }

  private void make() throws Outcome {
    int number = ++board.last;
    Files.Created made = app.open(name(number));
    if (made == null) {
      return;
    }
    try {
      app.vfs().files().write(made.handle(), 0, Records.fill(number, 1), false);
      app.vfs().files().fsync(made.handle(), false);
      board.synced.add(number);
      app.note(name(number) + " is synced in set " + made.attributes().getSet());
    } finally {
      app.vfs().files().release(made.handle());
    }
  }

  private void read(int number) throws Outcome {
    long inode = app.vfs().lookup(app.root(), Application.bytes(name(number))).getInode();
    long handle = app.vfs().files().open(Application.CALLER, inode, OpenMode.READ);
    try {
      ByteBuffer bytes = ByteBuffer.allocate(Records.BYTES);
      app.vfs().files().read(handle, 0, bytes);
      if (Records.value(bytes.array(), 0) != number && board.synced.contains(number)) {
        throw new AssertionError(name(number) + " has lost its synced bytes (P22)");
      }
    } finally {
      app.vfs().files().release(handle);
    }
  }
}
