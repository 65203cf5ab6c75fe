package io.lockstep.simulation.work;

import io.lockstep.core.Limits;
import io.lockstep.core.Outcome;
import io.lockstep.fs.vfs.AttributeChange;
import io.lockstep.fs.vfs.Files;
import io.lockstep.fs.vfs.OpenMode;
import io.lockstep.simulation.check.FileChange;
import io.lockstep.simulation.check.FileChange.Promise;
import io.lockstep.simulation.run.Part;
import java.nio.ByteBuffer;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * Scatters small writes over files of many regions. Few blocks are written twice, so a difference
 * between replicas that healing or settling overlooks stays until {@code Convergence} finds it.
 * Confined to the fiber of its application.
 */
public final class ImageWork implements Application.Work {
  /** The applications share only the names of the files. Immutable. */
  public record Board(ApplicationPool pool) implements Part {
    @Override
    public void prepare() {
      pool.setUp(app -> IntStream.range(0, FILES).forEach(file -> app.secureName(name(file))));
      pool.addCrowd(app -> app.run(new ImageWork(app)));
    }
  }

  private static final int FILES = 3;
  private static final int BYTES = 3 << 20;
  private static final int WRITE_BYTES_MAX = 6000;
  private static final int CUT_BYTES_MAX = BYTES / 16;
  private static final OpenMode DIRECT = new OpenMode(true, true, false, false, true);

  private final Application app;
  private final String name;
  private Files.@Nullable Created file;

  ImageWork(Application app) {
    this.app = app;
    this.name = name(app.chance.nextInt(FILES));
  }

  private static String name(int file) {
    return "image" + file;
  }

  @Override
  public void step() {
    try {
      if (file == null) {
        file =
            app.vfs()
                .files()
                .create(Application.CALLER, app.root(), Application.bytes(name), 0644, DIRECT);
      } else if (app.chance.nextInt(30) == 0) {
        truncate(BYTES - app.chance.nextInt(CUT_BYTES_MAX));
      } else {
        write(app.chance.nextInt(BYTES));
      }
    } catch (Outcome e) {
      app.fail("a change of " + name, e);
      end();
    }
  }

  private void truncate(int size) throws Outcome {
    app.note(name + ": cuts to " + size);
    FileChange change = app.history.image(name).beginTruncation(app.client, size, app.time.nowNs());
    app.vfs()
        .setAttributes(
            Application.CALLER, file.attributes().getInode(), new AttributeChange().size(size));
    app.history.end(change, Promise.RECEIVED, app.time.nowNs());
  }

  private void write(int offset) throws Outcome {
    byte[] bytes = new byte[1 + app.chance.nextInt(WRITE_BYTES_MAX)];
    app.chance.nextBytes(bytes);
    app.note(
        name
            + ": writes "
            + bytes.length
            + " bytes from block "
            + offset / Limits.BLOCK_BYTES
            + " on");
    boolean sync = app.chance.nextInt(8) == 0;
    FileChange change =
        app.history.image(name).beginWrite(app.client, offset, bytes, app.time.nowNs());
    app.vfs().files().write(file.handle(), offset, ByteBuffer.wrap(bytes), sync);
    app.history.end(change, sync ? Promise.DURABLE : Promise.RECEIVED, app.time.nowNs());
  }

  @Override
  public void end() {
    try {
      if (file != null) {
        app.vfs().files().release(file.handle());
      }
    } catch (Outcome e) {
      app.fail("close of " + name, e);
    }
    file = null;
  }
}
