package io.lockstep.fs.kernel;

import static io.lockstep.wire.message.LockAction.LOCK_READ;
import static io.lockstep.wire.message.LockAction.LOCK_WRITE;
import static io.lockstep.wire.message.LockAction.UNLOCK;
import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.fs.kernel.SqliteFiles.Role;
import io.lockstep.fs.locks.LockSpec;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

class SqliteFilesTest {
  private static final long DATABASE = 10;
  private static final long INDEX = 11;
  private static final long OTHER = 12;

  private final SqliteFiles files = new SqliteFiles(_ -> true);

  private static LockSpec lock(long inode, long owner, long start, long length) {
    return new LockSpec(inode, false, owner, start, start + length, 0);
  }

  @BeforeEach
  void connect() {
    files.onLock(lock(DATABASE, 1, 0x4000_0002, 510), LOCK_READ);
    files.onFoundBeside(DATABASE, INDEX, Role.INDEX, () -> true);
  }

  @Test
  void onlyTheFilesOfADatabaseAreShared() {
    files.onLock(lock(OTHER, 1, 0, 510), LOCK_READ);
    files.onFoundBeside(/* other= */ INDEX, /* inode= */ OTHER, Role.LOG, () -> true);
    files.onFoundBeside(DATABASE, OTHER, Role.INDEX, () -> false);

    assertThat(files.tryShare(OTHER, false)).isFalse();
    assertThat(files.tryShare(DATABASE, false)).isTrue();
    assertThat(files.tryShare(INDEX, false)).isTrue();
  }

  @Test
  void indexIsNotSharedUntilItsLastWriteLockHasEnded() {
    files.onLock(lock(INDEX, 1, 120, 1), LOCK_WRITE);
    files.onLock(lock(INDEX, 1, 124, 1), LOCK_WRITE);
    files.onLock(lock(INDEX, 2, 120, 1), LOCK_WRITE);
    files.onWriteLockRefused(lock(INDEX, 2, 120, 1));
    files.onLock(lock(INDEX, 1, 124, 1), UNLOCK);
    files.onLock(lock(INDEX, 2, 120, 1), UNLOCK);
    assertThat(files.tryShare(INDEX, false)).isFalse();

    files.onLock(lock(INDEX, 1, 120, 1), UNLOCK);
    assertThat(files.tryShare(INDEX, false)).isTrue();
  }

  @Test
  void eachWriteLockWaitsUntilTheSharedPagesAreDropped() {
    assertThat(files.tryShare(INDEX, true)).isFalse();
    assertThat(files.onLock(lock(INDEX, 1, 120, 1), LOCK_WRITE)).isZero();
    files.onLock(lock(INDEX, 1, 120, 1), UNLOCK);
    files.tryShare(INDEX, false);

    long fills = files.onLock(lock(INDEX, 1, 120, 1), LOCK_WRITE);
    assertThat(files.onLock(lock(INDEX, 2, 124, 1), LOCK_WRITE)).isPositive();
    files.onDropped(INDEX, fills);
    assertThat(files.onLock(lock(INDEX, 3, 125, 1), LOCK_WRITE)).isZero();
  }
}
