package io.lockstep.simulation.work;

import io.lockstep.core.Check;
import io.lockstep.core.Outcome;
import io.lockstep.fs.vfs.Files;
import io.lockstep.fs.vfs.OpenMode;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.Map;
import java.util.TreeMap;

/**
 * Writes files slowly, and syncs each one only at its end: by its descriptor, or by the mount's
 * root after its close. If no call has failed, no fault excuses a missing byte. Confined to the
 * thread of the simulation and its fibers.
 */
public final class ConfirmedFiles {
  private static final int RECORD_BYTES = 900;
  private static final int RECORDS_MAX = 12;
  private static final long PAUSE_NS_MAX = 800_000_000L;

  private final Map<Long, byte[]> confirmed = new TreeMap<>();
  private int names;

  /** For one application on each mount: a second one might be told of its losses. */
  public void write(Application app) {
    while (!app.progress.isDone()) {
      String name = "confirmed" + names++;
      Files.Created file = app.open(name);
      try {
        if (file != null) {
          write(app, file);
        }
      } catch (Outcome e) {
        app.fail("work on " + name, e);
      }
    }
  }

  private void write(Application app, Files.Created file) throws Outcome {
    Files files = app.vfs().files();
    byte[] bytes = new byte[RECORD_BYTES * (1 + app.chance.nextInt(RECORDS_MAX))];
    app.chance.nextBytes(bytes);
    boolean byRoot = app.chance.nextBoolean();
    try {
      for (int at = 0; at < bytes.length; at += RECORD_BYTES) {
        app.write(file.handle(), at, ByteBuffer.wrap(bytes).slice(at, RECORD_BYTES), false);
        app.sleep(1 + app.chance.nextLong(PAUSE_NS_MAX));
      }
      if (byRoot) {
        files.flush(file.handle());
      } else {
        files.fsync(file.handle(), false);
      }
    } finally {
      if (app.mount.isMounted()) {
        files.release(file.handle());
      }
    }
    if (byRoot) {
      app.sleep(1 + app.chance.nextLong(PAUSE_NS_MAX));
      app.vfs().fsyncDirectory(app.root());
    }
    app.note(
        "inode " + file.attributes().getInode() + " is confirmed" + (byRoot ? " by the root" : ""));
    confirmed.put(file.attributes().getInode(), bytes);
  }

  public void check(Application app) {
    Files files = app.vfs().files();
    confirmed.forEach((inode, bytes) -> {
      try {
        long handle = files.open(Application.CALLER, inode, OpenMode.READ);
        byte[] found = new byte[bytes.length + 1];
        int count = files.read(handle, 0, ByteBuffer.wrap(found));
        files.release(handle);
        int wrong = Arrays.mismatch(bytes, Arrays.copyOf(found, count));
        Check.that(wrong < 0, "the confirmed inode %d is wrong at offset %d", inode, wrong);
      } catch (Outcome e) {
        throw new AssertionError("the confirmed inode " + inode + " cannot be read", e);
      }
    });
  }
}
