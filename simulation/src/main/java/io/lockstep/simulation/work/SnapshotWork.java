package io.lockstep.simulation.work;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.fs.vfs.OpenMode;
import io.lockstep.simulation.cluster.Cluster;
import io.lockstep.simulation.run.Part;
import io.lockstep.simulation.run.Run;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.CreateSnapshot;
import io.lockstep.wire.message.DeleteSnapshot;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;

/**
 * Makes snapshots while applications on all mounts pass on numbers (P16). Each number goes into one
 * file, then into a second one, then into the name of a third. So in every snapshot no place may be
 * ahead of the one before it. A snapshot must also have what had returned before it, nothing that
 * began after it, and the same each time it is read. Confined to the fiber of its application.
 */
public final class SnapshotWork implements Application.Work {
  /** What all applications share. Confined to the thread of the simulation. */
  public static final class Board implements Part {
    private final Cluster cluster;
    private final ApplicationPool pool;
    private final SnapshotWatch watch;

    /** The newest number that has arrived in each place. */
    private final int[] arrived = {1, 1, 1};

    /** The number that is on its way, and the place where it goes next. */
    private int number = 2;

    private int place;
    private boolean busy;
    private int cuts;

    /** What each snapshot had when it was first read. */
    private final Map<String, int[]> seen = new TreeMap<>();

    public Board(Run run, ApplicationPool pool, SnapshotWatch watch) {
      this.cluster = run.cluster();
      this.pool = pool;
      this.watch = watch;
    }

    @Override
    public void prepare() {
      pool.setUp(app -> new SnapshotWork(app, this).prepare());
      pool.addOne(app -> app.run(new SnapshotWork(app, this)));
    }

    @Override
    public void inspect() {
      pool.readAll(app -> new SnapshotWork(app, this).readAll());
    }

    /** How many snapshots were made and read. */
    public int seen() {
      return seen.size();
    }
  }

  private static final long ASK_NS = 40_000_000_000L;
  private static final String[] FILES = {"chain-a", "chain-b"};
  private static final String TOKEN = "chain-";

  private final Application app;
  private final Board board;

  SnapshotWork(Application app, Board board) {
    this.app = app;
    this.board = board;
  }

  /** Creates the files, before the faults begin. */
  void prepare() throws Outcome {
    for (String file : new String[] {FILES[0], FILES[1], TOKEN + 1}) {
      long handle = app.open(file).handle();
      app.vfs().files().write(handle, 0, Records.fill(1, 1), true);
      app.vfs().files().release(handle);
    }
  }

  @Override
  public void step() {
    int dice = app.chance.nextInt(100);
    if (dice < 8) {
      cut();
    } else if (dice < 20) {
      lookAgain();
    } else if (dice < 23) {
      delete();
    } else if (!board.busy) {
      board.busy = true;
      try {
        passOn();
      } catch (Outcome e) {
        // Whether it has arrived is not known, so the same number goes there again.
        app.fail("number " + board.number + " into place " + board.place, e);
      } finally {
        board.busy = false;
      }
    }
  }

  @Override
  public void end() {}

  private void passOn() throws Outcome {
    if (board.place < FILES.length) {
      write(FILES[board.place], board.number);
    } else {
      rename(board.number);
    }
    app.note("number " + board.number + " is in place " + board.place);
    board.arrived[board.place] = board.number;
    board.place = (board.place + 1) % board.arrived.length;
    board.number += board.place == 0 ? 1 : 0;
  }

  /** Durable, because what dies with its mount must not be missed in the next place. */
  private void write(String file, int number) throws Outcome {
    long handle =
        app.vfs()
            .files()
            .create(
                Application.CALLER, app.root(), Application.bytes(file), 0644, OpenMode.READ_WRITE)
            .handle();
    try {
      app.vfs().files().write(handle, 0, Records.fill(number, 1), true);
    } finally {
      app.vfs().files().release(handle);
    }
  }

  private void rename(int number) throws Outcome {
    try {
      app.vfs()
          .rename(
              Application.CALLER,
              app.root(),
              Application.bytes(TOKEN + (number - 1)),
              app.root(),
              Application.bytes(TOKEN + number));
    } catch (Outcome e) {
      if (e.code() != ErrorCode.NOT_FOUND) {
        throw e;
      }
      // An earlier try was executed, though no answer came.
      app.vfs().lookup(app.root(), Application.bytes(TOKEN + number));
    }
  }

  // ---- snapshots

  private Reply ask(Request request) {
    if (!board.cluster.masters().isLeading()) {
      return Replies.failure(ErrorCode.NOT_LEADER, "nobody leads");
    }
    CompletableFuture<Reply> answer = new CompletableFuture<>();
    board.cluster.ask(board.cluster.masters().leaderAddress(), request, ASK_NS, answer::complete);
    return app.mount.fibers().await(answer, 2 * ASK_NS)
        ? answer.join()
        : Replies.failure(ErrorCode.TIMED_OUT, "no answer");
  }

  private void cut() {
    String name = "cut-" + ++board.cuts;
    int[] least = board.arrived.clone();
    CreateSnapshot create =
        CreateSnapshot.newBuilder()
            .setVolume("volume")
            .setName(name)
            .setRequestId(board.cuts)
            .build();
    Reply reply = ask(Request.newBuilder().setCreateSnapshot(create).build());
    int most = board.number;
    app.note(name + ": " + Replies.code(reply) + " " + reply.getMessage());
    if (!Replies.isOk(reply)) {
      return;
    }
    int[] found = tryRead(name);
    if (found == null) {
      return;
    }
    String all = name + " has " + Arrays.toString(found);
    for (int i = 0; i < found.length; i++) {
      require(found[i] >= least[i], all + ", but before it there was " + Arrays.toString(least));
      require(found[i] <= most, all + ", but number " + most + " was the last one");
      require(i == 0 || found[i] <= found[i - 1], all + ": a later change without an earlier one");
    }
    board.seen.put(name, found);
  }

  private static void require(boolean holds, String problem) {
    if (!holds) {
      throw new AssertionError(problem + " (P16)");
    }
  }

  private void lookAgain() {
    List<String> names = new ArrayList<>(board.seen.keySet());
    if (!names.isEmpty()) {
      lookAgain(names.get(app.chance.nextInt(names.size())));
    }
  }

  private boolean lookAgain(String name) {
    int[] before = board.seen.get(name);
    int[] now = tryRead(name);
    boolean kept = board.seen.containsKey(name);
    require(
        now == null || !kept || Arrays.equals(before, now),
        name + " had " + Arrays.toString(before) + ", now " + Arrays.toString(now));
    return now != null;
  }

  /** What the snapshot has in each place, or null if that cannot be read now. */
  private int[] tryRead(String name) {
    try {
      Attributes all = app.vfs().lookup(app.root(), Application.bytes(".snapshots"));
      Attributes top = app.vfs().lookup(all.getInode(), Application.bytes(name));
      int[] found = {
        read(top.getInode(), FILES[0]), read(top.getInode(), FILES[1]), token(top.getInode())
      };
      app.note(name + " has " + Arrays.toString(found));
      return found;
    } catch (Outcome e) {
      app.fail("read of " + name, e);
      return null;
    }
  }

  private int read(long directory, String file) throws Outcome {
    Attributes found = app.vfs().lookup(directory, Application.bytes(file));
    long handle = app.vfs().files().open(Application.CALLER, found.getInode(), OpenMode.READ);
    try {
      ByteBuffer bytes = ByteBuffer.allocate(Records.BYTES);
      int count = app.vfs().files().read(handle, 0, bytes);
      require(count == Records.BYTES, file + " has " + count + " bytes in a snapshot");
      return Records.value(bytes.array(), 0);
    } finally {
      app.vfs().files().release(handle);
    }
  }

  private int token(long directory) throws Outcome {
    List<Integer> numbers = new ArrayList<>();
    long handle = app.vfs().directories().open(directory);
    try {
      app.vfs()
          .directories()
          .read(
              handle,
              0,
              false,
              (name, _, _, _, _) -> {
                String text = name.toStringUtf8();
                if (text.matches(TOKEN + "[0-9]+")) {
                  numbers.add(Integer.parseInt(text.substring(TOKEN.length())));
                }
                return true;
              });
    } finally {
      app.vfs().directories().release(handle);
    }
    require(numbers.size() == 1, "the third file has the names " + numbers + " in a snapshot");
    return numbers.getFirst();
  }

  private void delete() {
    if (!board.seen.isEmpty()) {
      String name = board.seen.keySet().iterator().next();
      board.seen.remove(name);
      if (!tryCheck(name)) {
        return;
      }
      DeleteSnapshot delete = DeleteSnapshot.newBuilder().setVolume("volume").setName(name).build();
      Reply reply = ask(Request.newBuilder().setDeleteSnapshot(delete).build());
      app.note("deletion of " + name + ": " + Replies.code(reply) + " " + reply.getMessage());
    }
  }

  private boolean tryCheck(String name) {
    try {
      board.watch.checkNamed(app.vfs(), name);
      return true;
    } catch (Outcome e) {
      app.fail("check of " + name, e);
      return false;
    }
  }

  /** Reads all snapshots once more, after the faults have ended. */
  void readAll() {
    for (String name : board.seen.keySet()) {
      require(lookAgain(name), name + " cannot be read, though nothing is wrong any more");
    }
  }
}
