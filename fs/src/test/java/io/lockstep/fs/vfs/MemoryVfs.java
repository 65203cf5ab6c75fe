package io.lockstep.fs.vfs;

import io.lockstep.core.SystemClock;
import io.lockstep.fs.locks.FileLocks;

/** A vfs over a master and contents in memory. Immutable. */
public final class MemoryVfs implements AutoCloseable {
  public final MemoryMaster master = new MemoryMaster();
  private final MemoryLockd lockd = new MemoryLockd();
  private final Vfs vfs;

  public MemoryVfs() {
    this.vfs = mount(master.root());
  }

  /** Another vfs on the same master, which the caller closes. */
  public Vfs mount(long root) {
    return new Vfs(
        master,
        new MemoryContents(master),
        lockd.locks(),
        VfsOptions.of(MemoryMaster.VOLUME, root),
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
