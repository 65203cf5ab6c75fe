package io.lockstep.simulation.work;

import io.lockstep.simulation.cluster.MountNode;
import io.lockstep.simulation.run.Part;
import io.lockstep.simulation.run.Run;
import io.lockstep.simulation.work.DescriptorCalls.Access;
import io.lockstep.simulation.work.DescriptorCalls.Open;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.function.Consumer;

/**
 * Uses descriptors as real programs do. The programs of a mount share them, start children, repeat
 * failed writes, and sync through another descriptor than they wrote through. They go on after any
 * error. New files push old ones out of use, so the mount forgets those before their fsync.
 *
 * <p>Confined to the fiber of its application.
 */
public final class DescriptorWork implements Application.Work {
  private static final int FILES_IN_USE = 4;
  private static final int DESCRIPTORS_MAX = 6;
  private static final int CALLS_MAX = 6;
  private static final int WRITE_TRIES = 3;
  private static final int RUSH_MAX = 8;

  /** More than a mount makes before it writes names behind (P18). */
  private static final int UNPACKED_FILES = 11;

  /** Beyond the delay of the buffer, and beyond that of the post-op. */
  private static final List<Long> PAUSES_NS_MAX = List.of(1_000_000L, 150_000_000L, 1_500_000_000L);

  private static final List<Access> WRITERS =
      List.of(
          Access.WRITE, Access.APPEND, Access.READ_WRITE, Access.READ_WRITE, Access.READ_APPEND);

  /** What all applications share. Confined to the thread of the simulation and its fibers. */
  public static final class Board implements Part, ApplicationPool.Reaction {
    private final Run run;
    private final ApplicationPool pool;
    private final Random random;
    private final Map<MountNode, Long> directories = new HashMap<>();
    private final List<DescriptorFile> files = new ArrayList<>();
    private final List<Open> shared = new ArrayList<>();
    private int names;

    public Board(Run run, ApplicationPool pool) {
      this.run = run;
      this.pool = pool;
      this.random = run.chance().stream("descriptors");
    }

    @Override
    public void prepare() {
      pool.setUp(app -> {
        for (MountNode mount : run.cluster().mounts()) {
          var name = Application.bytes("of-" + mount.host().name());
          directories.put(
              mount,
              app.vfs().makeDirectory(Application.CALLER, app.root(), name, 0755).getInode());
        }
      });
      pool.addCrowd(app -> app.run(new DescriptorWork(app, this)));
      pool.reactBy(this);
    }

    @Override
    public void rush(long spreadNs, long lastsNs) {
      List<MountNode> mounts = run.cluster().mounts();
      for (int left = 1 + random.nextInt(RUSH_MAX); left > 0; left--) {
        MountNode mount = mounts.get(random.nextInt(mounts.size()));
        if (mount.isMounted()) {
          pool.start(
              mount,
              app -> {
                app.sleep(app.chance.nextLong(spreadNs));
                new DescriptorWork(app, this).step();
              });
        }
      }
    }

    /** The mounts take turns, so that one sees what another has confirmed. */
    @Override
    public void inspect() {
      for (MountNode mount : run.cluster().mounts()) {
        runOn(mount, app -> new DescriptorWork(app, this).closeAll());
      }
      for (MountNode mount : run.cluster().mounts()) {
        runOn(mount, app -> new CalmDescriptors(app, run.findings()).check(files));
      }
    }

    private void runOn(MountNode mount, ApplicationPool.Task task) {
      boolean[] done = {false};
      pool.start(
          mount,
          app -> {
            task.run(app);
            done[0] = true;
          });
      run.cluster().await("the files to be synced and read", Run.RECOVERY_SECONDS, () -> done[0]);
    }
  }

  private final Application app;
  private final Board board;
  private final DescriptorCalls calls;
  private final long directory;

  private DescriptorWork(Application app, Board board) {
    this.app = app;
    this.board = board;
    this.calls = new DescriptorCalls(app, board.run.findings());
    this.directory = board.directories.get(app.mount);
  }

  @Override
  public void step() {
    List<DescriptorFile> inUse = filesInUse();
    int dice = app.chance.nextInt(60);
    if (inUse.isEmpty() || dice < 10) {
      create().ifPresent(this::writeAndGoOn);
    } else if (dice < 11) {
      unpack();
    } else if (dice < 12) {
      calls.unlink(pick(inUse));
    } else if (dice < 14) {
      calls.syncMount();
    } else if (dice < 22) {
      briefly(pick(inUse), Access.WRITE, this::write);
    } else if (dice < 27) {
      checkpoint(pick(inUse));
    } else {
      DescriptorFile file = pick(inUse);
      List<Open> writers = descriptors(file).stream().filter(open -> open.access().writes).toList();
      Optional<Open> writer =
          writers.isEmpty() || dice < 35
              ? calls.open(file, pick(WRITERS)).map(this::share)
              : Optional.of(pick(writers));
      writer.ifPresent(this::writeAndGoOn);
    }
  }

  /** The descriptors stay open until the cluster has recovered. */
  @Override
  public void end() {}

  /** The newest files of this mount, or sometimes of all. */
  private List<DescriptorFile> filesInUse() {
    boolean ofAll = app.chance.nextInt(8) == 0;
    List<DescriptorFile> all =
        board.files.stream()
            .filter(file -> ofAll || file.directory() == directory)
            .filter(file -> !file.history().mayBeDeleted())
            .toList();
    return all.subList(Math.max(0, all.size() - FILES_IN_USE), all.size());
  }

  private List<Open> descriptors() {
    return board.shared.stream().filter(calls::isOpen).toList();
  }

  private List<Open> descriptors(DescriptorFile file) {
    return descriptors().stream().filter(open -> open.file().equals(file)).toList();
  }

  private Open share(Open open) {
    board.shared.add(open);
    return open;
  }

  private Optional<Open> create() {
    String name = String.format(Locale.ROOT, "shared%03d", board.names++);
    Optional<Open> made = calls.create(directory, name, pick(WRITERS)).map(this::share);
    made.ifPresent(open -> board.files.add(open.file()));
    return made;
  }

  private void unpack() {
    for (int i = 0; i < UNPACKED_FILES; i++) {
      create()
          .ifPresent(open -> {
            write(open);
            calls.close(open);
          });
    }
  }

  /** A fault may fall into any pause between the write and the calls that follow. */
  private void writeAndGoOn(Open writer) {
    write(writer);
    for (int left = app.chance.nextInt(CALLS_MAX); left > 0; left--) {
      app.sleep(1 + app.chance.nextLong(pick(PAUSES_NS_MAX)));
      List<Open> all = descriptors(writer.file());
      if (all.isEmpty()) {
        checkpoint(writer.file());
      } else {
        use(pick(all));
      }
    }
    if (descriptors().size() > DESCRIPTORS_MAX) {
      calls.close(descriptors().getFirst());
    }
  }

  private void use(Open open) {
    switch (app.chance.nextInt(20)) {
      case 0, 1 -> calls.closeCopy(open);
      case 2, 3 -> startChild();
      case 4, 5 -> calls.close(open);
      case 6, 7, 8 -> calls.sync(open);
      case 9 -> checkpoint(open.file());
      case 10 -> calls.open(open.file(), pick(List.of(Access.values()))).ifPresent(this::share);
      case 11 -> briefly(open.file(), Access.READ, calls::readAll);
      case 12 -> truncate(open);
      case 13, 14, 15, 16 -> rewrite(open);
      default -> write(open);
    }
  }

  /** A child inherits all descriptors. Its exec or exit closes them, and drops each error. */
  private void startChild() {
    descriptors().forEach(calls::closeCopy);
  }

  /** Syncs through a descriptor of its own, as the checkpointer of PostgreSQL does. */
  private void checkpoint(DescriptorFile file) {
    briefly(file, pick(List.of(Access.values())), calls::sync);
  }

  private void briefly(DescriptorFile file, Access access, Consumer<Open> work) {
    if (!file.history().mayBeDeleted()) {
      calls
          .open(file, access)
          .map(this::share)
          .ifPresent(open -> {
            work.accept(open);
            calls.close(open);
          });
    }
  }

  private void write(Open open) {
    write(open, app.chance.nextInt(DescriptorFile.BLOCKS));
  }

  private void write(Open open, int block) {
    int tries = open.access().writes ? WRITE_TRIES : 0;
    while (tries > 0 && !calls.write(open, block)) {
      tries--;
    }
  }

  /** Reads a block, and writes it back. */
  private void rewrite(Open open) {
    int block = app.chance.nextInt(DescriptorFile.BLOCKS);
    if (open.access().reads && calls.readBlock(open, block)) {
      write(open, block);
    }
  }

  /** Only a truncation to 0 ends the record of a loss. */
  private void truncate(Open open) {
    if (open.access().writes) {
      int blocks = app.chance.nextBoolean() ? 0 : app.chance.nextInt(DescriptorFile.BLOCKS + 1);
      calls.truncate(open, blocks * DescriptorFile.BLOCK_BYTES);
    }
  }

  /** Uses the descriptors that have stayed open through the faults once more. */
  private void closeAll() {
    for (Open open : descriptors()) {
      if (app.chance.nextBoolean()) {
        calls.closeCopy(open);
      }
      if (app.chance.nextInt(3) == 0) {
        write(open);
      }
      if (open.access().reads && app.chance.nextBoolean()) {
        calls.readAll(open);
      }
      if (app.chance.nextInt(4) > 0) {
        calls.sync(open);
      }
      calls.close(open);
    }
  }

  private <T> T pick(List<T> all) {
    return all.get(app.chance.nextInt(all.size()));
  }
}
