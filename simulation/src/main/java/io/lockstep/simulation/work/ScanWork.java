package io.lockstep.simulation.work;

import com.google.protobuf.ByteString;
import io.lockstep.core.Outcome;
import io.lockstep.fs.vfs.AttributeChange;
import io.lockstep.fs.vfs.Files;
import io.lockstep.fs.vfs.OpenMode;
import io.lockstep.fs.vfs.RenameMode;
import io.lockstep.fs.vfs.Vfs;
import io.lockstep.simulation.check.FileChange.Promise;
import io.lockstep.simulation.check.History;
import io.lockstep.simulation.check.RegisterHistory;
import io.lockstep.simulation.check.SnapshotImage;
import io.lockstep.simulation.cluster.ModelKernel;
import io.lockstep.simulation.run.Part;
import io.lockstep.simulation.run.Run;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.Caller;
import io.lockstep.wire.message.FileType;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Walks a tree and reads all its files, while others overwrite some of them. So mounts fetch ahead,
 * and keep leases and pages (P20). They also lend attributes to a {@link ModelKernel} (P14). The
 * bytes of a file are one register, and its owner is another. So is one name in each directory,
 * which gets replaced by a pipe of another owner. Confined to the fiber of its application.
 */
public final class ScanWork implements Application.Work {
  /** The tree, and what the kernels keep of it. Confined to the simulation. */
  public static final class Board implements Part {
    private record Page(String client, long inode) {}

    private static final class Content {
      @Nullable Integer value;
    }

    /** Like a kernel's pages of a closed file, these stay until an open empties them. */
    private final Map<Page, Content> pages = new HashMap<>();

    private final List<Long> files = new ArrayList<>();
    private final List<Long> directories = new ArrayList<>();
    private final History history;
    private final ApplicationPool pool;
    private long top;
    private int lastOwner;

    public Board(Run run, ApplicationPool pool) {
      this.history = run.history();
      this.pool = pool;
    }

    @Override
    public void prepare() {
      pool.setUp(app -> new ScanWork(app, this).prepare());
      pool.addCrowd(app -> app.run(new ScanWork(app, this)));
    }

    @Override
    public List<SnapshotImage.Expectation> atCut() {
      return List.of(this::judge);
    }

    private void judge(SnapshotImage image) {
      for (int i = 0; i < files.size(); i++) {
        CellWork.judge(
            image, "top/d" + i / FILES + "/f" + i % FILES, 1, history, name(files.get(i)));
      }
    }
  }

  private static final Caller CALLER = Application.CALLER;
  private static final int DIRECTORIES = 6;
  private static final int FILES = 4;
  private static final ByteString PIPE = Application.bytes("pipe");
  private static final long DELAY_NS_MAX = 100_000_000;

  private final Application app;
  private final Vfs vfs;
  private final Board board;
  private final ModelKernel kernel;

  ScanWork(Application app, Board board) {
    this.app = app;
    this.vfs = app.vfs();
    this.board = board;
    this.kernel = app.mount.kernel(this::maybeDelay);
  }

  private void maybeDelay() {
    if (app.chance.nextInt(8) == 0) {
      app.sleep(1 + app.chance.nextLong(DELAY_NS_MAX));
    }
  }

  /** Creates the tree, before the faults begin. */
  void prepare() throws Outcome {
    board.top = vfs.makeDirectory(CALLER, app.root(), Application.bytes("top"), 0755).getInode();
    for (int d = 0; d < DIRECTORIES; d++) {
      long directory =
          vfs.makeDirectory(CALLER, board.top, Application.bytes("d" + d), 0755).getInode();
      board.directories.add(directory);
      replacePipe(directory);
      for (int f = 0; f < FILES; f++) {
        long file =
            vfs.makeNode(CALLER, directory, Application.bytes("f" + f), FileType.REGULAR, 0644, 0)
                .getInode();
        board.files.add(file);
        write(file);
      }
    }
  }

  @Override
  public void step() {
    try {
      switch (app.chance.nextInt(12)) {
        case 0, 1 -> scan(board.top);
        case 2, 3 -> lookWithoutListing();
        case 4, 5 -> replacePipe(oneOf(board.directories));
        case 6, 7 -> changeOwner(oneOf(board.files));
        case 8 -> kernel.evict();
        default -> write(oneOf(board.files));
      }
    } catch (Outcome e) {
      app.fail("work in the scanned tree", e);
    }
  }

  @Override
  public void end() {}

  private long oneOf(List<Long> inodes) {
    return inodes.get(app.chance.nextInt(inodes.size()));
  }

  private interface Change {
    void make(AttributeChange chown) throws Outcome;
  }

  /** Records a change to a new owner. All mounts must see it once it has returned (P14). */
  private void record(String register, Change change) throws Outcome {
    int owner = ++board.lastOwner;
    long startNs = app.time.nowNs();
    long endNs = RegisterHistory.NEVER;
    try {
      change.make(new AttributeChange().uid(owner));
      long returnedNs = app.time.nowNs();
      if (app.namesBehind) {
        // Until then, the change may be lost with its mount.
        vfs.fsyncDirectory(board.top);
      }
      endNs = returnedNs;
    } finally {
      app.history.loose().written(app.client, register, owner, startNs, endNs);
    }
  }

  private void changeOwner(long inode) throws Outcome {
    record("owner" + inode, chown -> vfs.setAttributes(CALLER, inode, Files.NO_HANDLE, chown));
  }

  private void replacePipe(long directory) throws Outcome {
    record(
        "pipe" + directory,
        chown -> {
          ByteString draft = Application.bytes("draft" + board.lastOwner);
          long pipe = vfs.makeNode(CALLER, app.root(), draft, FileType.FIFO, 0644, 0).getInode();
          vfs.setAttributes(CALLER, pipe, Files.NO_HANDLE, chown);
          vfs.rename(CALLER, app.root(), draft, directory, PIPE, RenameMode.PLAIN);
          kernel.onReplaced(directory, PIPE);
        });
  }

  private void write(long inode) throws Outcome {
    long handle = vfs.files().open(CALLER, inode, OpenMode.READ_WRITE);
    History.Write write = app.history.begin(app.client, name(inode), 0, 1, app.time.nowNs());
    try {
      vfs.files().write(handle, 0, Cells.fill(write.value(), 0, 1), true);
      app.history.end(write, Promise.DURABLE, app.time.nowNs());
    } catch (Outcome e) {
      app.history.lost(app.client, name(inode), app.time.nowNs());
      app.fail("write of " + name(inode), e);
    }
    vfs.files().release(handle);
  }

  private void scan(long directory) throws Outcome {
    for (ByteString name : kernel.list(directory)) {
      long startNs = app.time.nowNs();
      Attributes found = kernel.lookup(directory, name);
      switch (found.getType()) {
        case DIRECTORY -> scan(found.getInode());
        case FIFO -> sawOwner("pipe" + directory, found, startNs);
        default -> {
          read(found.getInode());
          stat(found.getInode());
        }
      }
    }
  }

  private void lookWithoutListing() throws Outcome {
    for (long directory : board.directories) {
      long startNs = app.time.nowNs();
      sawOwner("pipe" + directory, kernel.lookup(directory, PIPE), startNs);
    }
    for (long file : board.files) {
      stat(file);
    }
  }

  private void stat(long file) throws Outcome {
    long startNs = app.time.nowNs();
    sawOwner("owner" + file, kernel.stat(file), startNs);
  }

  private void sawOwner(String register, Attributes seen, long startNs) {
    app.history
        .loose()
        .read(app.client, register, app.name(), seen.getUid(), startNs, app.time.nowNs());
  }

  private void read(long inode) throws Outcome {
    long startNs = app.time.nowNs();
    long handle = vfs.files().open(CALLER, inode, OpenMode.READ);
    try {
      int value = readThroughPages(new Board.Page(app.client, inode), handle);
      if (value < 0) {
        app.history.torn(app.name(), name(inode), 0, app.time.nowNs());
      } else {
        app.history.read(app.client, name(inode), 0, value, startNs, app.time.nowNs());
      }
    } catch (Outcome e) {
      app.fail("read of " + name(inode), e);
    }
    vfs.files().release(handle);
  }

  private int readThroughPages(Board.Page key, long handle) throws Outcome {
    if (!vfs.files().tryKeepPages(handle)) {
      board.pages.remove(key);
    }
    // A read that ends late fills the page that it began with, not the one of a later open.
    Board.Content page = board.pages.computeIfAbsent(key, _ -> new Board.Content());
    if (page.value == null) {
      ByteBuffer bytes = ByteBuffer.allocate(Cells.BYTES);
      vfs.files().read(handle, 0, bytes);
      page.value = Cells.value(bytes.array(), 0, 0);
    }
    return page.value;
  }

  private static String name(long inode) {
    return "scanned" + inode;
  }
}
