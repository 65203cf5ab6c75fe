package io.lockstep.simulation.work;

import io.lockstep.core.Outcome;
import io.lockstep.fs.vfs.Vfs;
import io.lockstep.simulation.check.FileModel;
import io.lockstep.simulation.check.FileModel.Kind;
import io.lockstep.simulation.cluster.MountNode;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;

/**
 * Opens a file, makes a few calls, and closes it.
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

  /** Twice the time after which a post-op begins. */
  private static final long PAUSE_NS_MAX = 2_000_000_000L;

  /** A step that takes longer has waited for a recovery. */
  private static final long SLOW_NS = 300_000_000;

  /** A mount sends the bytes of a new file within this time. */
  private static final long SEND_NS = 120_000_000;

  /** What a burst knows about the rest of the cluster. */
  interface Surroundings {
    /** Is completed when the next aimed fault begins. */
    CompletableFuture<Void> nextFault();

    /** Whether files should soon grow beyond one block. */
    boolean hasSegments();

    /** One of the other mounts, unless all are down. */
    Optional<MountNode> otherMount(Application app);
  }

  private final Application app;
  private final ModelledFile file;
  private final FileModel model;
  private final Surroundings around;
  private final CompletableFuture<Void> fault;
  private final int changesBefore;
  private boolean endsInFault;

  Burst(Application app, FileModel model, Surroundings around) {
    this.app = app;
    this.file = new ModelledFile(app, model);
    this.model = model;
    this.changesBefore = model.changes();
    this.around = around;
    this.fault = around.nextFault();
  }

  /** Changes and syncs the file a few times, with pauses. Sometimes goes on after an error. */
  void change() throws Outcome {
    file.whileOpen(() -> {
      int left = 1 + app.chance.nextInt(CHANGES_MAX);
      while (step() && --left > 0) {
        if (app.chance.nextBoolean()) {
          app.mount.fibers().await(fault, app.chance.nextLong(PAUSE_NS_MAX));
        }
      }
      file.flush();
    });
  }

  /** Whether an aimed fault began during the last change, and no sync has followed. */
  boolean endsInFault() {
    return endsInFault;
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
      if (model.changes() == 1 && app.chance.nextInt(3) == 0) {
        // The first write arrives unsynced, so the object is a file. Most others are rows (P35).
        app.sleep(SEND_NS);
      }
      if (app.chance.nextInt(4) > 0) {
        file.sync();
      }
      if (app.chance.nextInt(10) == 0) {
        file.read();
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
                file.note(
                    other.host().name()
                        + " sees the size "
                        + vfs.attributes(file.inode()).getSize());
              } catch (Outcome e) {
                file.note(other.host().name() + " gets no size: " + e.code());
              }
            });
  }

  private void changeOnce() throws Outcome {
    int size = file.size();
    int offset = app.chance.nextInt(size + SHORT_BYTES_MAX);
    int length =
        1
            + app.chance.nextInt(
                app.chance.nextInt(4) <= (around.hasSegments() ? 2 : 0)
                    ? LONG_BYTES_MAX
                    : SHORT_BYTES_MAX);
    // A burst mostly begins with an append, which relies on the size that the mount was given.
    switch (app.chance.nextInt(size == 0 || model.changes() == changesBefore ? 60 : 18)) {
      case 0, 1, 2 -> file.write(Kind.WRITE, offset, length);
      case 3, 4, 5, 11 -> file.truncate(app.chance.nextInt(size + 1));
      case 6 -> file.truncate(0);
      case 7 -> file.truncate(size);
      case 8 -> file.truncate(size + length);
      case 9 -> file.allocate(Kind.ALLOCATE, offset, length);
      case 10 -> file.allocate(app.chance.nextBoolean() ? Kind.ZERO : Kind.PUNCH, offset, length);
      default -> file.write(Kind.APPEND, size, length);
    }
  }
}
