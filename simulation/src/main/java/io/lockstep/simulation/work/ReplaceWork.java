package io.lockstep.simulation.work;

import io.lockstep.core.Outcome;
import io.lockstep.simulation.run.Part;
import java.nio.ByteBuffer;

/**
 * Replaces files as {@code sed -i} does: it writes a draft and renames it, without a sync. Like a
 * shell, it ignores the error of close(2). Each file must always be one whole version (P59).
 * Confined to the fiber of its application.
 */
public final class ReplaceWork implements Application.Work {
  private static final int FILES = 24;

  /** Some drafts are too large to be stored with their dirty mark (P35). */
  private static final int RECORDS_MAX = 24;

  /** What all applications share. Confined to the thread of the simulation. */
  public static final class Board implements Part {
    private final ApplicationPool pool;
    private int versions;

    public Board(ApplicationPool pool) {
      this.pool = pool;
    }

    @Override
    public void prepare() {
      pool.setUp(app -> {
        for (int file = 0; file < FILES; file++) {
          new ReplaceWork(app, this).replace(file);
        }
      });
      pool.addCrowd(app -> app.run(new ReplaceWork(app, this)));
    }

    @Override
    public void inspect() {
      pool.readAll(app -> new ReplaceWork(app, this).readAll());
    }
  }

  private final Application app;
  private final Board board;

  private ReplaceWork(Application app, Board board) {
    this.app = app;
    this.board = board;
  }

  @Override
  public void step() {
    int file = app.chance.nextInt(FILES);
    try {
      read(file);
      replace(file);
    } catch (Outcome e) {
      app.fail("work on " + name(file), e);
    }
  }

  @Override
  public void end() {}

  private static String name(int file) {
    return "replaced-" + file;
  }

  private static ByteBuffer contents(int version) {
    return Records.fill(version, 1 + version % RECORDS_MAX);
  }

  private void replace(int file) throws Outcome {
    int version = ++board.versions;
    String draft = "draft-" + version;
    if (Careless.tryWrite(app, draft, 0, contents(version))) {
      app.vfs()
          .rename(
              Application.CALLER,
              app.root(),
              Application.bytes(draft),
              app.root(),
              Application.bytes(name(file)));
      app.note(draft + " has replaced " + name(file));
    }
  }

  private void readAll() {
    for (int file = 0; file < FILES; file++) {
      try {
        read(file);
      } catch (Outcome e) {
        throw new AssertionError(
            name(file) + " cannot be read, though nothing is wrong any more", e);
      }
    }
  }

  private void read(int file) throws Outcome {
    byte[] found = Careless.read(app, name(file), (RECORDS_MAX + 1) * Records.BYTES);
    int version = found.length < Records.BYTES ? 0 : Records.value(found, 0);
    if (version <= 0 || !ByteBuffer.wrap(found).equals(contents(version))) {
      throw new AssertionError(
          "%s has neither its old nor its new contents, but %d bytes (P59)"
              .formatted(name(file), found.length));
    }
  }
}
