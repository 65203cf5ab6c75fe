package io.lockstep.simulation;

import io.lockstep.core.Outcome;
import io.lockstep.fs.vfs.AttributeChange;
import io.lockstep.fs.vfs.Files;
import io.lockstep.fs.vfs.OpenMode;
import io.lockstep.fs.vfs.Vfs;
import io.lockstep.simulation.check.FileChange.Promise;
import io.lockstep.simulation.check.FileModel;
import io.lockstep.simulation.check.FileModel.Kind;
import io.lockstep.simulation.cluster.MountNode;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;

/**
 * Opens a file, makes a few calls, and closes it. Tells the file's model about each call.
 *
 * <p>An aimed fault ends a pause, so that calls meet the fault. The burst then tends to end soon,
 * because more calls would hide the damage.
 *
 * <p>Confined to the fiber of its application.
 */
final class Burst {
  private static final int CHANGES_MAX = 6;
  private static final int SHORT_BYTES_MAX = 300;
  private static final int LONG_BYTES_MAX = 5_000;

  /** More than all bursts of a file can write. */
  private static final int READ_BYTES = 128 << 10;

  /** Twice the time after which a post-op begins. */
  private static final long PAUSE_NS_MAX = 2_000_000_000L;

  /** A step that takes longer has waited for a recovery. */
  private static final long SLOW_NS = 300_000_000;

  /** What a burst knows about the rest of the cluster. */
  interface Surroundings {
    /** Is completed when the next aimed fault begins. */
    CompletableFuture<Void> nextFault();

    boolean hasNamesBehind();

    /** Whether files should soon grow beyond one block. */
    boolean hasSegments();

    /** One of the other mounts, unless all are down. */
    Optional<MountNode> otherMount(Application app);
  }

  private interface Calls {
    void run() throws Outcome;
  }

  private final Application app;
  private final Files files;
  private final FileModel model;
  private final Surroundings around;
  private final CompletableFuture<Void> fault;
  private final int changesBefore;
  private long inode;
  private long handle;
  private boolean endsInFault;

  /** Only a guess, to choose offsets. */
  private int size;

  Burst(Application app, FileModel model, Surroundings around) {
    this.app = app;
    this.files = app.vfs().files();
    this.model = model;
    this.changesBefore = model.changes();
    this.around = around;
    this.fault = around.nextFault();
  }

  /** Changes and syncs the file a few times, with pauses. Sometimes goes on after an error. */
  void change() throws Outcome {
    whileOpen(
        () -> {
          // The close of a new file may return before the members have its bytes (P18).
          boolean mayCloseEarly = around.hasNamesBehind() && size == 0;
          int left = 1 + app.chance.nextInt(CHANGES_MAX);
          while (step() && --left > 0) {
            if (app.chance.nextBoolean()) {
              app.mount.fibers().await(fault, app.chance.nextLong(PAUSE_NS_MAX));
            }
          }
          files.flush(handle);
          if (!mayCloseEarly) {
            model.onFlushed();
          }
          note("closed");
        });
  }

  /** Whether an aimed fault began during the last change, and no sync has followed. */
  boolean endsInFault() {
    return endsInFault;
  }

  /** Reads the file. Sometimes syncs it, too: then it must never change again. */
  void inspect() throws Outcome {
    whileOpen(
        () -> {
          read();
          if (app.chance.nextInt(4) == 0) {
            sync();
            read();
          }
          model.onSize((int) app.vfs().attributes(inode).getSize());
        });
  }

  private void whileOpen(Calls calls) throws Outcome {
    Files.Created opened =
        files.create(
            Application.CALLER,
            app.root(),
            Application.bytes(model.name()),
            0644,
            OpenMode.READ_WRITE);
    inode = opened.attributes().getInode();
    handle = opened.handle();
    size = (int) opened.attributes().getSize();
    try {
      calls.run();
    } finally {
      model.onUncovered();
      if (app.mount.isMounted()) {
        files.release(handle);
      }
    }
  }

  /** Returns whether the burst may go on. */
  private boolean step() {
    long startNs = app.time.nowNs();
    boolean wasCalm = !fault.isDone();
    app.progress.onBegin();
    try {
      if (app.chance.nextInt(5) == 0) {
        around.otherMount(app).ifPresent(this::startOnlooker);
      }
      changeOnce();
      endsInFault = wasCalm && fault.isDone() && app.chance.nextInt(3) > 0;
      if (endsInFault) {
        return false;
      }
      if (app.chance.nextInt(4) > 0) {
        sync();
      }
      if (app.chance.nextInt(10) == 0) {
        read();
      }
      return app.time.nowNs() - startNs < SLOW_NS && (!fault.isDone() || app.chance.nextBoolean());
    } catch (Outcome e) {
      model.onUncovered();
      app.fail("a call on " + model.name(), e);
      return app.chance.nextInt(3) == 0;
    } finally {
      app.progress.onEnd();
    }
  }

  /** Another mount asks for the size, so this one reports it in the middle of its calls. */
  private void startOnlooker(MountNode other) {
    Vfs vfs = other.vfs();
    other
        .fibers()
        .start(
            other.host(),
            "onlooker",
            () -> {
              try {
                note(other.host().name() + " sees the size " + vfs.attributes(inode).getSize());
              } catch (Outcome e) {
                note(other.host().name() + " gets no size: " + e.code());
              }
            });
  }

  private void changeOnce() throws Outcome {
    int offset = app.chance.nextInt(size + SHORT_BYTES_MAX);
    int length =
        1
            + app.chance.nextInt(
                app.chance.nextInt(4) <= (around.hasSegments() ? 2 : 0)
                    ? LONG_BYTES_MAX
                    : SHORT_BYTES_MAX);
    // A burst mostly begins with an append, which relies on the size that the mount was given.
    switch (app.chance.nextInt(size == 0 || model.changes() == changesBefore ? 60 : 18)) {
      case 0, 1, 2 -> write(Kind.WRITE, offset, length);
      case 3, 4, 5, 11 -> truncate(app.chance.nextInt(size + 1));
      case 6 -> truncate(0);
      case 7 -> truncate(size);
      case 8 -> truncate(size + length);
      case 9 -> allocate(Kind.ALLOCATE, offset, length);
      case 10 -> allocate(app.chance.nextBoolean() ? Kind.ZERO : Kind.PUNCH, offset, length);
      default -> write(Kind.APPEND, size, length);
    }
  }

  private byte begin(Kind kind, int offset, int length) {
    byte value = model.begin(kind, offset, length);
    note("change " + value + " begins: " + kind + " " + offset + "+" + length);
    return value;
  }

  private void write(Kind kind, int offset, int length) throws Outcome {
    byte[] bytes = new byte[length];
    Arrays.fill(bytes, begin(kind, offset, length));
    boolean sync = app.chance.nextInt(8) == 0;
    long where = kind == Kind.APPEND ? Files.APPEND : offset;
    int start = (int) app.write(handle, where, ByteBuffer.wrap(bytes), sync);
    model.onDone(start, sync ? Promise.DURABLE : Promise.ACCEPTED);
    size = Math.max(size, start + length);
    note("wrote at " + start + (sync ? " with O_SYNC" : ""));
  }

  private void truncate(int to) throws Outcome {
    begin(Kind.TRUNCATE, to, 0);
    app.vfs().setAttributes(Application.CALLER, inode, handle, new AttributeChange().size(to));
    size = to;
    note("truncated");
  }

  private void allocate(Kind kind, int offset, int length) throws Outcome {
    begin(kind, offset, length);
    boolean punch = kind == Kind.PUNCH;
    files.allocate(handle, offset, length, /* keepSize= */ punch, punch, kind == Kind.ZERO);
    size = punch ? size : Math.max(size, offset + length);
    note("allocated");
  }

  private void sync() throws Outcome {
    files.fsync(handle, app.chance.nextBoolean());
    model.onSynced();
    note("synced");
  }

  private void read() throws Outcome {
    ByteBuffer bytes = ByteBuffer.allocate(READ_BYTES);
    size = files.read(handle, 0, bytes);
    byte[] found = Arrays.copyOf(bytes.array(), size);
    model.onRead(found);
    note("read " + FileModel.describe(found));
  }

  private void note(String what) {
    app.note(model.name() + " (inode " + inode + "): " + what);
  }
}
