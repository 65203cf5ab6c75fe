package io.lockstep.simulation.work;

import io.lockstep.core.Outcome;
import io.lockstep.fs.vfs.Files;
import io.lockstep.simulation.run.Part;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/**
 * Writes single records as {@code echo} does: into new files, to the end of shared logs, and into
 * the holes of a sparse file. While nothing crashes, a record whose write has succeeded must be in
 * its file, however full the disks are (P45). Confined to the fiber of its application.
 */
public final class EchoWork implements Application.Work {
  private static final int LOGS = 3;
  private static final int HOLES = 256;

  /** What all applications share. Confined to the thread of the simulation. */
  public static final class Board implements Part {
    private final ApplicationPool pool;

    /** By file: the records whose write has succeeded. */
    private final Map<String, List<Integer>> written = new TreeMap<>();

    private int records;

    public Board(ApplicationPool pool) {
      this.pool = pool;
    }

    @Override
    public void prepare() {
      pool.addCrowd(app -> app.run(new EchoWork(app, this)));
    }

    @Override
    public void inspect() {
      pool.readAll(app -> written.forEach(new EchoWork(app, this)::check));
    }
  }

  private final Application app;
  private final Board board;

  private EchoWork(Application app, Board board) {
    this.app = app;
    this.board = board;
  }

  @Override
  public void step() {
    int record = ++board.records;
    switch (app.chance.nextInt(3)) {
      case 0 -> write("echo-" + record, 0, record);
      case 1 -> write("echo-log-" + app.chance.nextInt(LOGS), Files.APPEND, record);
      default ->
          write(
              "echo-holes-" + record / HOLES,
              (long) (HOLES - 1 - record % HOLES) * Records.BYTES,
              record);
    }
  }

  @Override
  public void end() {}

  private void write(String file, long offset, int record) {
    try {
      if (Careless.tryWrite(app, file, offset, Records.fill(record, 1))) {
        board.written.computeIfAbsent(file, _ -> new ArrayList<>()).add(record);
      }
    } catch (Outcome e) {
      app.fail("work on " + file, e);
    }
  }

  private void check(String file, List<Integer> records) {
    byte[] found;
    try {
      found = Careless.read(app, file, Math.max(HOLES, board.records) * Records.BYTES);
    } catch (Outcome e) {
      throw new AssertionError(file + " cannot be read, though nothing is wrong any more", e);
    }
    List<Integer> missing = new ArrayList<>(records);
    missing.removeAll(Records.scan(found, found.length, /* toEnd= */ true).values());
    if (!missing.isEmpty()) {
      throw new AssertionError(
          "%s lacks the records %s, whose writes have succeeded (P45)".formatted(file, missing));
    }
  }
}
