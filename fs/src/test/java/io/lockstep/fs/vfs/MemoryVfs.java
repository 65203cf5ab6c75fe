package io.lockstep.fs.vfs;

import io.lockstep.core.SystemClock;
import io.lockstep.fs.locks.FileLocks;

/** A vfs over a master and contents in memory. Immutable. */
public final class MemoryVfs implements AutoCloseable {
  public final MemoryMaster master = new MemoryMaster();
  private final MemoryLockd lockd = new MemoryLockd();
  private final Vfs vfs;

  public MemoryVfs() {
    this.vfs =
        new Vfs(
            master,
            new MemoryContents(master),
            lockd.locks(),
            VfsOptions.of(MemoryMaster.VOLUME, master.root()),
            SystemClock.INSTANCE);
  }

  FileLocks locks() {
    return lockd.locks();
  }

  public Vfs vfs() {
    return vfs;
  }

  @Override
  public void close() {
    vfs.close();
    lockd.close();
  }
}
