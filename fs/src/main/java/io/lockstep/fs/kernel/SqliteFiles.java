package io.lockstep.fs.kernel;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.lockstep.fs.locks.LockSpec;
import io.lockstep.wire.message.LockAction;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.function.BooleanSupplier;
import java.util.function.LongPredicate;

/**
 * Knows when SQLite stores into no mapping of a file (P60). It opens all its files to read and
 * write, even if it only reads, so its readers on several mounts would otherwise take turns.
 *
 * <p>A database is recognized by the read lock that its file format prescribes, and its other files
 * by their names beside it. Any file that is not recognized is merely slower.
 *
 * <p>Guarded by its own lock.
 */
final class SqliteFiles {
  /** The bytes that each reader of a database locks. */
  private static final long SHARED_START = 0x4000_0002;

  private static final long SHARED_END = SHARED_START + 510;
  private static final int FILES_MAX = 4096;
  private static final int LOCKS_MAX = 1024;

  enum Role {
    /** SQLite changes it by write(2). */
    DATABASE,
    /** NAME-wal. The same. */
    LOG,
    /** NAME-shm. SQLite stores into it, but only while it has a write lock on it. */
    INDEX
  }

  private static final class File {
    private final Role role;

    /** Those that are held, or asked for. */
    private final Set<LockSpec> writeLocks = new HashSet<>();

    /** How many reads have filled pages under any lease, and how many of those are dropped. */
    private long sharedFills;

    private long droppedFills;

    File(Role role) {
      this.role = role;
    }
  }

  private final LongPredicate isOpen;
  private final Object lock = new Object();

  @GuardedBy("lock")
  private final Map<Long, File> files = new HashMap<>();

  /** Rises if few files could be forgotten, so that not each new file searches all. */
  @GuardedBy("lock")
  private int forgetAt = FILES_MAX;

  /**
   * @param isOpen must take no lock
   */
  SqliteFiles(LongPredicate isOpen) {
    this.isOpen = isOpen;
  }

  boolean isEmpty() {
    synchronized (lock) {
      return files.isEmpty();
    }
  }

  /**
   * This file has the name of that role beside another file, which may be a database.
   *
   * @param unused whether no program can have locked the file yet; must take no lock
   */
  void onFoundBeside(long other, long inode, Role role, BooleanSupplier unused) {
    synchronized (lock) {
      File beside = files.get(other);
      if (beside != null && beside.role == Role.DATABASE && unused.getAsBoolean()) {
        add(inode, role);
      }
    }
  }

  @GuardedBy("lock")
  private void add(long inode, Role role) {
    if (files.size() >= forgetAt) {
      files.keySet().removeIf(each -> !isOpen.test(each));
      forgetAt = Math.max(FILES_MAX, 2 * files.size());
    }
    files.put(inode, new File(role));
  }

  /**
   * Whether a read may fill pages of this file under a shared lease.
   *
   * @param exclusive whether the mount has the exclusive lease anyway
   */
  boolean tryShare(long inode, boolean exclusive) {
    synchronized (lock) {
      File file = files.get(inode);
      if (file == null || file.role != Role.INDEX) {
        return file != null;
      }
      boolean shares = !exclusive && file.writeLocks.isEmpty();
      file.sharedFills += shares ? 1 : 0;
      return shares;
    }
  }

  /**
   * A program asks for a lock, or unlocks.
   *
   * @return 0, or else the file's pages must be dropped first, and {@link #onDropped} gets this
   */
  long onLock(LockSpec spec, LockAction action) {
    synchronized (lock) {
      File file = files.get(spec.inode());
      if (file == null && spec.start() == SHARED_START && spec.end() == SHARED_END) {
        add(spec.inode(), Role.DATABASE);
      }
      if (file == null || file.role != Role.INDEX || spec.flock()) {
        return 0;
      }
      if (action != LockAction.LOCK_WRITE) {
        file.writeLocks.removeIf(held ->
            held.owner() == spec.owner()
                && spec.start() <= held.start()
                && held.end() <= spec.end());
        return 0;
      }
      file.writeLocks.add(spec);
      if (file.writeLocks.size() > LOCKS_MAX) {
        // That is no SQLite.
        files.remove(spec.inode());
      }
      return file.sharedFills > file.droppedFills ? file.sharedFills : 0;
    }
  }

  void onDropped(long inode, long sharedFills) {
    synchronized (lock) {
      File file = files.get(inode);
      if (file != null) {
        file.droppedFills = Math.max(file.droppedFills, sharedFills);
      }
    }
  }

  void onWriteLockRefused(LockSpec spec) {
    synchronized (lock) {
      File file = files.get(spec.inode());
      if (file != null) {
        file.writeLocks.remove(spec);
      }
    }
  }
}
