package io.lockstep.simulation.work;

import io.lockstep.core.Outcome;
import io.lockstep.fs.vfs.Files;
import io.lockstep.fs.vfs.OpenMode;
import java.nio.ByteBuffer;
import java.util.Arrays;

/** The calls of a shell, which never syncs, and ignores the error of close(2). Immutable. */
final class Careless {
  private Careless() {}

  /**
   * Opens or creates a file in the root, writes once, and closes it. Returns whether a shell would
   * report success.
   *
   * @param offset in the file, or {@link Files#APPEND}
   */
  static boolean tryWrite(Application app, String name, long offset, ByteBuffer bytes)
      throws Outcome {
    Files.Created file = app.open(name);
    if (file == null) {
      return false;
    }
    boolean written = false;
    try {
      app.write(file.handle(), offset, bytes, /* sync= */ false);
      written = true;
      app.vfs().files().flush(file.handle());
    } catch (Outcome e) {
      app.fail((written ? "close of " : "write to ") + name, e);
    } finally {
      app.vfs().files().release(file.handle());
    }
    return written && !app.isKilled();
  }

  /** Returns the first bytes of a file in the root. */
  static byte[] read(Application app, String name, int bytesMax) throws Outcome {
    Files files = app.vfs().files();
    long inode = app.vfs().lookup(app.root(), Application.bytes(name)).getInode();
    long handle = files.open(Application.CALLER, inode, OpenMode.READ);
    try {
      ByteBuffer bytes = ByteBuffer.allocate(bytesMax);
      int count = 0;
      for (int more = 1; more > 0 && count < bytesMax; count += more) {
        more = files.read(handle, count, bytes.slice(count, bytesMax - count));
      }
      return Arrays.copyOf(bytes.array(), count);
    } finally {
      files.release(handle);
    }
  }
}
