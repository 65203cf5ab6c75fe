package io.lockstep.simulation;

import com.google.protobuf.ByteString;
import io.lockstep.core.Outcome;
import io.lockstep.fs.vfs.OpenMode;
import io.lockstep.fs.vfs.Vfs;
import io.lockstep.simulation.check.FileChange.Promise;
import io.lockstep.simulation.check.History;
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
 * and keep leases and pages (P20). Each file is one register, which has its value in its bytes.
 * Confined to the fiber of its application.
 */
final class ScanWork implements Application.Work {
  /** The tree, and what the kernels keep of it. Confined to the simulation. */
  static final class Board {
    private record Page(String client, long inode) {}

    private static final class Content {
      @Nullable Integer value;
    }

    /** Like a kernel's pages of a closed file, these stay until an open empties them. */
    private final Map<Page, Content> pages = new HashMap<>();

    private final List<Long> files = new ArrayList<>();
    private long top;
  }

  private static final Caller CALLER = Application.CALLER;
  private static final int DIRECTORIES = 6;
  private static final int FILES = 4;

  private final Application app;
  private final Vfs vfs;
  private final Board board;

  ScanWork(Application app, Board board) {
    this.app = app;
    this.vfs = app.vfs();
    this.board = board;
  }

  /** Creates the tree, before the faults begin. */
  void prepare() {
    try {
      board.top = vfs.makeDirectory(CALLER, app.root(), Application.bytes("top"), 0755).getInode();
      for (int d = 0; d < DIRECTORIES; d++) {
        long directory =
            vfs.makeDirectory(CALLER, board.top, Application.bytes("d" + d), 0755).getInode();
        for (int f = 0; f < FILES; f++) {
          long file =
              vfs.makeNode(CALLER, directory, Application.bytes("f" + f), FileType.REGULAR, 0644, 0)
                  .getInode();
          board.files.add(file);
          write(file);
        }
      }
    } catch (Outcome e) {
      throw new AssertionError("nothing is wrong yet", e);
    }
  }

  @Override
  public void step() {
    try {
      if (app.chance.nextInt(4) == 0) {
        scan(board.top);
      } else {
        write(board.files.get(app.chance.nextInt(board.files.size())));
      }
    } catch (Outcome e) {
      app.fail("work in the scanned tree", e);
    }
  }

  @Override
  public void end() {}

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
    List<ByteString> names = new ArrayList<>();
    long handle = vfs.directories().open(directory);
    try {
      vfs.directories().read(handle, 2, false, (name, inode, type, next, shown) -> names.add(name));
    } finally {
      vfs.directories().release(handle);
    }
    for (ByteString name : names) {
      Attributes found = vfs.lookup(directory, name);
      if (found.getType() == FileType.DIRECTORY) {
        scan(found.getInode());
      } else {
        read(found.getInode());
      }
    }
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
    Board.Content page = board.pages.computeIfAbsent(key, absent -> new Board.Content());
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
