package io.lockstep.fs.kernel;

import io.lockstep.fs.locks.LockSpec;
import io.lockstep.wire.message.LockAction;
import org.jetbrains.lincheck.datastructures.Operation;

/** The operations that Lincheck runs on the index of a database in {@link SqliteFiles}. */
public class SqliteFilesOperations {
  private static final LockSpec WRITER = new LockSpec(2, false, 1, 120, 121, 0);

  private final SqliteFiles files = new SqliteFiles(_ -> true);

  public SqliteFilesOperations() {
    files.onLock(new LockSpec(1, false, 1, 0x4000_0002, 0x4000_0200, 0), LockAction.LOCK_READ);
    files.onFoundBeside(1, 2, SqliteFiles.Role.INDEX, () -> true);
  }

  @Operation
  public boolean fill() {
    return files.tryShare(2, false);
  }

  @Operation
  public long lock() {
    return files.onLock(WRITER, LockAction.LOCK_WRITE);
  }

  @Operation
  public void refuse() {
    files.onWriteLockRefused(WRITER);
  }
}
