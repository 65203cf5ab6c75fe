package io.lockstep.simulation.work;

import io.lockstep.core.Outcome;
import io.lockstep.fs.vfs.AttributeChange;
import io.lockstep.fs.vfs.Files;
import io.lockstep.fs.vfs.OpenMode;
import io.lockstep.simulation.check.FileChange.Promise;
import io.lockstep.simulation.check.FileModel;
import io.lockstep.simulation.check.FileModel.Kind;
import java.nio.ByteBuffer;
import java.util.Arrays;

/**
 * Makes calls on one file, and tells its model about each. Confined to the fiber of its
 * application.
 */
public final class ModelledFile {
  /** More than all changes of a file can write. */
  private static final int READ_BYTES = 128 << 10;

  public interface Calls {
    void run() throws Outcome;
  }

  private static final int MODE = 0644;

  private final Application app;
  private final Files files;
  private final FileModel model;
  private final boolean direct;
  private long inode;
  private long handle;
  private int size;

  /** The close of a new file may return before the members have its bytes (P18). */
  private boolean mayCloseEarly;

  public ModelledFile(Application app, FileModel model) {
    this(app, model, false);
  }

  public ModelledFile(Application app, FileModel model, boolean direct) {
    this.direct = direct;
    this.app = app;
    this.files = app.vfs().files();
    this.model = model;
  }

  public long inode() {
    return inode;
  }

  /** Only a guess, to choose offsets. */
  public int size() {
    return size;
  }

  /** Reads the file. Sometimes syncs it, too: then it must never change again. */
  void inspect() throws Outcome {
    whileOpen(() -> {
      EarlierLoss.read(files, handle, this::read);
      if (app.chance.nextInt(4) == 0) {
        reportEarlierLoss();
        sync();
        read();
      }
      stat();
    });
  }

  public void whileOpen(Calls calls) throws Outcome {
    Files.Created opened =
        files.create(
            Application.CALLER,
            app.root(),
            Application.bytes(model.name()),
            MODE,
            new OpenMode(true, true, false, false, direct));
    inode = opened.attributes().getInode();
    handle = opened.handle();
    size = (int) opened.attributes().getSize();
    mayCloseEarly = app.namesBehind && size == 0;
    runAndRelease(calls);
  }

  /** Reads the file that has this number, whatever its name is now. */
  public void readInode(long number) throws Outcome {
    inode = number;
    handle = files.open(Application.CALLER, inode, OpenMode.READ);
    runAndRelease(this::read);
  }

  private void runAndRelease(Calls calls) throws Outcome {
    model.onOpened(app.client);
    try {
      calls.run();
    } finally {
      model.onUncovered();
      if (app.mount.isMounted()) {
        files.release(handle);
      }
    }
  }

  /** What close(2) waits for. */
  public void flush() throws Outcome {
    files.flush(handle);
    if (!mayCloseEarly) {
      model.onFlushed();
    }
    note("closed");
  }

  private byte begin(Kind kind, int offset, int length) {
    byte value = model.begin(kind, offset, length);
    note("change " + value + " begins: " + kind + " " + offset + "+" + length);
    return value;
  }

  public void write(Kind kind, int offset, int length) throws Outcome {
    byte[] bytes = new byte[length];
    Arrays.fill(bytes, begin(kind, offset, length));
    boolean sync = app.chance.nextInt(8) == 0;
    long where = kind == Kind.APPEND ? Files.APPEND : offset;
    int start = (int) app.write(handle, where, ByteBuffer.wrap(bytes), sync);
    model.onDone(start, sync ? Promise.DURABLE : direct ? Promise.RECEIVED : Promise.ACCEPTED);
    size = Math.max(size, start + length);
    note("wrote at " + start + (sync ? ", synced" : ""));
  }

  public void truncate(int to) throws Outcome {
    begin(Kind.TRUNCATE, to, 0);
    AttributeChange change = new AttributeChange().size(to);
    app.vfs()
        .setAttributes(
            Application.CALLER, inode, handle, app.logsTruncations ? change.mode(MODE) : change);
    model.onDone(to, Promise.ACCEPTED);
    size = to;
    note("truncated");
  }

  public void allocate(Kind kind, int offset, int length) throws Outcome {
    begin(kind, offset, length);
    boolean punch = kind == Kind.PUNCH;
    files.allocate(handle, offset, length, /* keepSize= */ punch, punch, kind == Kind.ZERO);
    model.onDone(offset, Promise.ACCEPTED);
    size = punch ? size : Math.max(size, offset + length);
    note("allocated");
  }

  public void stat() throws Outcome {
    model.onSize((int) app.vfs().attributes(inode).getSize());
  }

  /** See {@link EarlierLoss#report}. Only for a descriptor that has changed nothing. */
  public void reportEarlierLoss() throws Outcome {
    EarlierLoss.report(files, handle);
  }

  public void sync() throws Outcome {
    files.fsync(handle, app.chance.nextBoolean());
    model.onSynced();
    note("synced");
  }

  public void read() throws Outcome {
    ByteBuffer bytes = ByteBuffer.allocate(READ_BYTES);
    size = files.read(handle, 0, bytes);
    byte[] found = Arrays.copyOf(bytes.array(), size);
    model.onRead(found);
    note("read " + FileModel.describe(found));
  }

  void note(String what) {
    app.note(model.name() + " (inode " + inode + "): " + what);
  }
}
