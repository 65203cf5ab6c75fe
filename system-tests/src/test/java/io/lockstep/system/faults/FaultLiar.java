package io.lockstep.system.faults;

import static io.lockstep.fs.fuse.Posix.C;
import static io.lockstep.fs.fuse.Posix.check;

import io.lockstep.fs.fuse.Posix;
import io.lockstep.simulation.check.FileChange.Promise;
import io.lockstep.simulation.check.History;
import io.lockstep.simulation.work.Cells;
import java.nio.ByteBuffer;

/**
 * Writes one file whose disks say "synced" and forget the bytes. After a power cut, what was
 * promised for this file is gone, and the checkers must say so: this shows that they would notice
 * it in other files, too. The file is removed in the end. Confined to its thread.
 */
final class FaultLiar {
  private static final String NAME = "liar";

  private final FaultLoad load;
  private final FaultHistory history = new FaultHistory();

  FaultLiar(FaultLoad load) {
    this.load = load;
  }

  private String path(int mount) {
    return load.mount(mount) + "/" + NAME;
  }

  /** Writes and syncs the file while its disks still work, and returns its inode. */
  long prepare(int mount) throws Posix.Failed {
    write(mount);
    return Posix.stat(path(mount)).ino();
  }

  /** Writes the whole file and syncs it. */
  void write(int mount) throws Posix.Failed {
    String client = load.client(mount);
    long openedNs = System.nanoTime();
    int fd = Posix.open(path(mount), Posix.O_RDWR | Posix.O_CREAT);
    try {
      History.Write write = history.begin(client, NAME, 0, Cells.COUNT);
      ByteBuffer bytes = Cells.fill(write.value(), 0, Cells.COUNT);
      byte[] all = new byte[bytes.remaining()];
      bytes.get(all);
      Posix.pwrite(fd, all, 0);
      history.end(write, Promise.ACCEPTED, System.nanoTime());
      long beganNs = System.nanoTime();
      check("fsync", C.fsync(fd));
      history.kept(client, NAME, Promise.DURABLE, openedNs, beganNs);
    } finally {
      C.close(fd);
    }
  }

  /** Returns whether the checkers notice after the power cut that promised bytes are gone. */
  boolean isCaught(int mount) throws Posix.Failed {
    history.blackout();
    boolean caught;
    int fd = Posix.open(path(mount), Posix.O_RDWR);
    try {
      long startNs = System.nanoTime();
      byte[] bytes = Posix.pread(fd, Cells.COUNT * Cells.BYTES, 0);
      long endNs = System.nanoTime();
      int[] values = new int[Cells.COUNT];
      for (int i = 0; i < bytes.length / Cells.BYTES; i++) {
        values[i] = Cells.value(bytes, i, i);
      }
      history.read(load.client(mount), NAME, 0, values, startNs, endNs);
      caught = !history.violations().isEmpty();
    } catch (Posix.Failed e) {
      // No replica has bytes that match its checksums.
      caught = e.errno() == Posix.EIO;
    } finally {
      C.close(fd);
    }
    check("unlink", C.unlink(Posix.path(path(mount))));
    return caught;
  }
}
