package io.lockstep.simulation.work;

import io.lockstep.core.Limits;
import io.lockstep.core.Outcome;
import io.lockstep.fs.vfs.AttributeChange;
import io.lockstep.fs.vfs.Files;
import io.lockstep.fs.vfs.OpenMode;
import io.lockstep.simulation.check.SnapshotImage;
import io.lockstep.simulation.check.Violation;
import io.lockstep.simulation.run.Part;
import io.lockstep.simulation.run.Run;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * A file whose even blocks never change, as most blocks of a disk image. Applications write the odd
 * ones, append, truncate what was appended, and read the old blocks. So these lie under a dirty
 * mark most of the time. Confined to the thread of the simulation and its fibers.
 */
public final class AgedFile implements Part {
  public static final int OLD_BLOCKS = 4;

  private static final String NAME = "aged";
  private static final int BLOCK = Limits.BLOCK_BYTES;
  private static final int BYTES = 2 * OLD_BLOCKS * BLOCK;
  private static final OpenMode DIRECT = new OpenMode(true, true, false, false, true);

  private final Run run;
  private final ApplicationPool pool;
  private boolean promised = true;
  private long inode;

  public AgedFile(Run run, ApplicationPool pool) {
    this.run = run;
    this.pool = pool;
  }

  public static byte[] oldBlock(int index) {
    byte[] bytes = new byte[BLOCK];
    new Random(index).nextBytes(bytes);
    return bytes;
  }

  /** More has failed than three replicas can make up for, so the old blocks may be wrong. */
  public void withdrawPromise() {
    promised = false;
  }

  public long inode() {
    return inode;
  }

  public boolean isPromised() {
    return promised;
  }

  @Override
  public void prepare() {
    ByteBuffer all = ByteBuffer.allocate(BYTES);
    IntStream.range(0, OLD_BLOCKS).forEach(index -> all.put(2 * index * BLOCK, oldBlock(index)));
    pool.setUp(
        app -> {
          new User(app).surely(user -> user.write(0, all, /* sync= */ true));
          // The post-op stores the checksums, and the next mark makes them durable.
          app.sleep(TimeUnit.SECONDS.toNanos(12));
          new User(app).surely(user -> user.write(BLOCK, ByteBuffer.allocate(1), /* sync= */ true));
        });
    pool.addOne(app -> app.run(new User(app)));
  }

  @Override
  public void inspect() {
    if (promised) {
      pool.readAll(app -> new User(app).surely(User::read));
    }
  }

  @Override
  public List<SnapshotImage.Expectation> atCut() {
    return List.of(image -> judge(image.bytes(NAME), image.name()));
  }

  private void judge(byte[] found, String reader) {
    for (int index = 0; promised && index < OLD_BLOCKS; index++) {
      int offset = 2 * index * BLOCK;
      if (!Arrays.equals(
          Arrays.copyOf(found, BYTES), offset, offset + BLOCK, oldBlock(index), 0, BLOCK)) {
        run.findings()
            .add(new Violation(NAME, "P37 " + reader + " has wrong bytes in old block " + index));
        run.cluster().time().note(reader, NAME + " is wrong");
        withdrawPromise();
      }
    }
  }

  private interface Use {
    void by(User user) throws Outcome;
  }

  /** Confined to the fiber of its application. */
  private final class User implements Application.Work {
    private final Application app;
    private Files.@Nullable Created file;

    User(Application app) {
      this.app = app;
    }

    @Override
    public void step() {
      byte[] bytes = new byte[1 + app.chance.nextInt(BLOCK)];
      app.chance.nextBytes(bytes);
      boolean sync = app.chance.nextBoolean();
      try {
        switch (app.chance.nextInt(8)) {
          case 0, 1, 2 -> read();
          case 3 -> write(Files.APPEND, ByteBuffer.wrap(bytes), sync);
          case 4 ->
              app.vfs()
                  .setAttributes(
                      Application.CALLER,
                      file().attributes().getInode(),
                      new AttributeChange().size((long) BYTES + bytes.length));
          default ->
              write(
                  (2L * app.chance.nextInt(OLD_BLOCKS) + 1) * BLOCK, ByteBuffer.wrap(bytes), sync);
        }
      } catch (Outcome e) {
        app.fail("a call on " + NAME, e);
        end();
      }
    }

    void surely(Use use) {
      try {
        use.by(this);
      } catch (Outcome e) {
        throw new AssertionError(NAME + " cannot be used, though all members are in step", e);
      }
      end();
    }

    private Files.Created file() throws Outcome {
      if (file == null) {
        file =
            app.vfs()
                .files()
                .create(Application.CALLER, app.root(), Application.bytes(NAME), 0644, DIRECT);
        inode = file.attributes().getInode();
      }
      return file;
    }

    void write(long offset, ByteBuffer bytes, boolean sync) throws Outcome {
      app.vfs().files().write(file().handle(), offset, bytes, sync);
    }

    void read() throws Outcome {
      ByteBuffer found = ByteBuffer.allocate(BYTES);
      app.vfs().files().read(file().handle(), 0, found);
      judge(found.array(), app.name());
    }

    @Override
    public void end() {
      try {
        if (file != null) {
          app.vfs().files().release(file.handle());
        }
      } catch (Outcome e) {
        app.fail("close of " + NAME, e);
      }
      file = null;
    }
  }
}
