package io.lockstep.simulation.large;

import io.lockstep.core.Outcome;
import io.lockstep.core.Range;
import io.lockstep.fs.vfs.Files;
import io.lockstep.fs.vfs.OpenMode;
import io.lockstep.simulation.check.FileModel;
import io.lockstep.simulation.check.FileModel.Kind;
import io.lockstep.simulation.cluster.ModelPages;
import io.lockstep.simulation.cluster.MountNode;
import io.lockstep.simulation.work.Application;
import io.lockstep.simulation.work.ApplicationPool;
import io.lockstep.simulation.work.ModelledFile;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Random;

/**
 * Gives one file of several pieces a turn of a few calls, and then passes it on to another mount.
 * After the fault of its round, the file gets one short last turn, because more calls would hide
 * the damage. Confined to the fiber of its application.
 */
final class LayoutWork {
  static final int PIECE_BYTES = ModelPages.PAGE_BYTES;
  static final int CHANGES_MAX = 9;
  static final int SIZE_MAX = 5 * PIECE_BYTES;
  private static final int SHORT_BYTES_MAX = 600;

  /** Three times the age at which a mount sends its buffer. */
  private static final long PAUSE_NS_MAX = 150_000_000;

  private static final long READ_PAUSE_NS_MAX = 5_000_000;

  enum Call {
    SHORT_APPEND,
    LONG_APPEND,
    OVERWRITE,
    WRITE_ANYWHERE,
    SHRINK,
    EXTEND,
    ALLOCATE
  }

  /** What the next mount does first. */
  enum Opening {
    SYNC,
    READ,
    SYNCED_APPEND
  }

  /**
   * How all programs of a round behave. Each round leaves most calls out, so that a fault finds
   * many files at similar steps. Immutable.
   *
   * @param syncsInFour how many of four changes an fsync follows
   * @param hasReaders whether other programs read pages meanwhile
   */
  record Habits(
      List<Call> calls,
      Opening opening,
      int syncsInFour,
      int turnChangesMax,
      boolean pauses,
      boolean hasReaders) {
    static Habits any(Random random, LayoutTarget target) {
      List<Call> calls = new ArrayList<>(List.of(Call.values()));
      Collections.addAll(calls, Call.SHORT_APPEND, Call.OVERWRITE, Call.SHRINK);
      if (target.isAtRest()) {
        // The calls that change a layout leave nothing unsynced.
        return new Habits(
            List.of(Call.SHORT_APPEND, Call.OVERWRITE, Call.OVERWRITE),
            Opening.SYNC,
            0,
            1,
            false,
            false);
      }
      Collections.shuffle(calls, random);
      return new Habits(
          calls.subList(0, 1 + random.nextInt(4)),
          List.of(Opening.values()).get(random.nextInt(3)),
          Math.max(0, random.nextInt(-3, 5)),
          random.nextBoolean() ? 2 : CHANGES_MAX,
          random.nextBoolean(),
          target == LayoutTarget.NONE || random.nextInt(8) == 0);
    }
  }

  /** What the programs of one round share. */
  interface Round {
    Habits habits();

    boolean isAtRest();

    /**
     * Returns whether the program has waited, with its file open. The last one to come sets off the
     * strike.
     */
    boolean maybeAwaitPowerCut(Application app);

    boolean isStruck();

    /** Whether programs use O_DIRECT, and rely on the next mount's fsync to wait for settling. */
    boolean omitsClose();

    void passOn(FileModel file, MountNode from);

    void startOnAnyMount(ApplicationPool.Task task);

    /** Runs one call of a program. */
    void call(ModelledFile.Calls call) throws Outcome;

    void onFailed(String what, Outcome failure);

    void onChanged();

    void onSyncedByNextMount();
  }

  private final Application app;
  private final FileModel model;
  private final ModelledFile file;
  private final Round round;
  private final Habits habits;

  LayoutWork(Application app, FileModel model, Round round) {
    this.app = app;
    this.model = model;
    this.file = new ModelledFile(app, model, round.omitsClose());
    this.round = round;
    this.habits = round.habits();
  }

  void takeTurn() {
    boolean isLast = round.isStruck() || model.changes() >= CHANGES_MAX;
    try {
      file.whileOpen(() -> makeCalls(isLast));
    } catch (Outcome e) {
      round.onFailed("work on " + model.name(), e);
    } finally {
      // Also if the mount dies.
      if (!isLast) {
        round.passOn(model, app.mount);
      }
    }
  }

  private void makeCalls(boolean isLast) throws Outcome {
    if (model.changes() == 0) {
      file.write(
          Kind.APPEND, 0, app.chance.nextInt(round.isAtRest() ? 3 * PIECE_BYTES : 1, SIZE_MAX));
      file.sync();
      if (round.isAtRest()) {
        return;
      }
    } else {
      round.call(this::open);
    }
    int left = isLast ? 0 : 1 + app.chance.nextInt(habits.turnChangesMax);
    for (; left > 0 && !round.isStruck() && model.changes() < CHANGES_MAX; left--) {
      if (habits.hasReaders) {
        round.startOnAnyMount(this::readPages);
      }
      round.call(this::change);
      round.onChanged();
      maybeSync(habits.syncsInFour);
      app.sleep(habits.pauses ? app.chance.nextLong(PAUSE_NS_MAX) : 1);
    }
    maybeSync(round.isStruck() && !isLast ? 2 : 0);
    if (!round.omitsClose()) {
      round.call(() -> file.flush());
    }
    if (!isLast && round.maybeAwaitPowerCut(app)) {
      round.call(file::sync);
    }
  }

  private void open() throws Outcome {
    switch (habits.opening) {
      case SYNC -> sync();
      case READ -> file.read();
      case SYNCED_APPEND -> {
        file.write(Kind.APPEND, file.size(), 1 + app.chance.nextInt(PIECE_BYTES));
        sync();
      }
    }
  }

  private void maybeSync(int inFour) throws Outcome {
    if (app.chance.nextInt(4) < inFour) {
      round.call(file::sync);
    }
  }

  private void sync() throws Outcome {
    file.sync();
    round.onSyncedByNextMount();
    file.stat();
  }

  private void change() throws Outcome {
    int size = file.size();
    int inside = app.chance.nextInt(size + 1);
    int little = 1 + app.chance.nextInt(SHORT_BYTES_MAX);
    int much = 1 + app.chance.nextInt(2 * PIECE_BYTES);
    switch (nextCall(size)) {
      case SHORT_APPEND -> file.write(Kind.APPEND, size, little);
      case LONG_APPEND -> file.write(Kind.APPEND, size, much);
      case OVERWRITE ->
          file.write(Kind.WRITE, inside, Math.min(much, PIECE_BYTES - inside % PIECE_BYTES));
      case WRITE_ANYWHERE -> file.write(Kind.WRITE, app.chance.nextInt(SIZE_MAX), much);
      case SHRINK ->
          file.truncate(app.chance.nextInt(4) == 0 ? inside - inside % PIECE_BYTES : inside);
      case EXTEND -> file.truncate(size + much);
      case ALLOCATE ->
          file.allocate(
              List.of(Kind.ALLOCATE, Kind.ZERO, Kind.PUNCH).get(app.chance.nextInt(3)),
              inside,
              much);
    }
  }

  /** Keeps the file at a few pieces. */
  private Call nextCall(int size) {
    if (size <= PIECE_BYTES) {
      return app.chance.nextBoolean() ? Call.LONG_APPEND : Call.EXTEND;
    }
    return size > SIZE_MAX
        ? Call.SHRINK
        : habits.calls.get(app.chance.nextInt(habits.calls.size()));
  }

  /**
   * On another fiber. The model cannot judge these reads, but they lock pages and recall leases.
   */
  private void readPages(Application reader) {
    Files files = reader.vfs().files();
    try {
      long handle = files.open(Application.CALLER, file.inode(), OpenMode.READ);
      try {
        for (int offset = 0; offset < SIZE_MAX && !round.isStruck(); offset += PIECE_BYTES) {
          Range page = new Range(offset, (long) offset + PIECE_BYTES);
          Runnable unlock = reader.mount.pages().lock(file.inode(), page);
          try {
            round.call(() -> files.read(handle, page.offset(), ByteBuffer.allocate(PIECE_BYTES)));
          } finally {
            unlock.run();
          }
          reader.sleep(reader.chance.nextLong(READ_PAUSE_NS_MAX));
        }
      } finally {
        files.release(handle);
      }
    } catch (Outcome e) {
      round.onFailed("a read of " + model.name(), e);
    }
  }
}
