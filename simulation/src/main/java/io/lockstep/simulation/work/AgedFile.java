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
import java.util.HashMap;
import java.util.List;
import java.util.Map;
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

  /** By old block: the damaged bytes that it may have. */
  private final Map<Integer, List<byte[]>> allowed = new HashMap<>();

  private boolean violated;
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

  public static long offsetOf(int index) {
    return 2L * index * BLOCK;
  }

  /**
   * A disk has these bytes in place of an old block, or cannot read it, and no other copy can vote
   * (P37). So the block may keep this damage, and reads may fail.
   */
  public void allowDamage(int index, List<byte[]> versions) {
    run.cluster().time().withdraw("the damage in one old block, whose rotting disk votes alone");
    allowed.put(index, versions);
  }

  public boolean allowsDamage(int index) {
    return allowed.containsKey(index);
  }

  public long inode() {
    return inode;
  }

  @Override
  public void prepare() {
    ByteBuffer all = ByteBuffer.allocate(BYTES);
    IntStream.range(0, OLD_BLOCKS).forEach(index -> all.put(2 * index * BLOCK, oldBlock(index)));
    pool.setUp(app -> {
      new User(app).surely(user -> user.write(0, all, /* sync= */ true));
      // The post-op stores the checksums, and the next mark makes them durable.
      app.sleep(TimeUnit.SECONDS.toNanos(12));
      new User(app).surely(user -> user.write(BLOCK, ByteBuffer.allocate(1), /* sync= */ true));
    });
    pool.addOne(app -> app.run(new User(app)));
  }

  @Override
  public void inspect() {
    pool.readAll(app -> new User(app).surely(this::readAtRest));
  }

  @Override
  public List<SnapshotImage.Expectation> atCut() {
    return List.of(image -> judge(image.bytes(NAME), image.name()));
  }

  private void readAtRest(User user) throws Outcome {
    try {
      user.read();
    } catch (Outcome e) {
      if (allowed.isEmpty()) {
        throw e;
      }
      run.cluster().time().withdraw("the whole rotting file, which its damage makes unreadable");
    }
  }

  private void judge(byte[] found, String reader) {
    for (int index = 0; !violated && index < OLD_BLOCKS; index++) {
      int offset = (int) offsetOf(index);
      if (!mayBe(index, Arrays.copyOfRange(Arrays.copyOf(found, BYTES), offset, offset + BLOCK))) {
        run.findings()
            .add(new Violation(NAME, "P37 " + reader + " has wrong bytes in old block " + index));
        run.cluster().time().note(reader, NAME + " is wrong");
        violated = true;
      }
    }
  }

  /** A power cut may tear the repair of a damaged block, so each byte counts by itself. */
  private boolean mayBe(int index, byte[] found) {
    byte[] right = oldBlock(index);
    List<byte[]> damaged = allowed.getOrDefault(index, List.of());
    return Arrays.equals(found, right)
        || IntStream.range(0, BLOCK)
            .filter(at -> found[at] != right[at])
            .allMatch(at -> damaged.stream().anyMatch(bytes -> bytes[at] == found[at]));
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
      Files files = app.vfs().files();
      long handle = file().handle();
      EarlierLoss.read(files, handle, () -> files.read(handle, 0, found.clear()));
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
