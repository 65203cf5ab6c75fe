package io.lockstep.fs.kernel;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.lockstep.core.Outcome;
import io.lockstep.fs.vfs.Files;
import io.lockstep.fs.vfs.Locks;
import io.lockstep.fs.vfs.OpenFile;
import io.lockstep.replication.client.FileContent;
import java.util.HashMap;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Spares a file the lock-out when the last program that had it open for reading and writing has
 * crashed, whether its writes are lost already or only later (P45). Its recovery needs the old
 * bytes: InnoDB skips a table that it cannot read, and then drops its log. An exit is different,
 * because a backend of PostgreSQL exits while the others still believe in its writes.
 *
 * <p>A program has crashed if a signal has killed it. Outside the mount's PID namespace that cannot
 * be seen, so there it is one that ends while it holds a file lock, as InnoDB does and no backend
 * of PostgreSQL. The kernel flushes all descriptors of an ending process before it releases one.
 * Only the last flush of a descriptor counts, not that of a child.
 *
 * <p>Guarded by its monitor, under which it only stores into memory.
 */
final class CrashedWriters {
  /** What the kernel names as the thread of a program in another PID namespace. */
  private static final int HIDDEN = 0;

  /** A process that has flushed descriptors which are not released yet. */
  private static final class Closer {
    final long owner;
    int descriptors;

    /** The descriptor whose flush has shown the crash. */
    @Nullable OpenFile witness;

    Closer(long owner) {
      this.owner = owner;
    }
  }

  private final Files files;
  private final Locks locks;

  /** Only for descriptors whose last flush came from a killed or a hidden thread. */
  @GuardedBy("this")
  private final IdentityHashMap<OpenFile, Closer> lastClosers = new IdentityHashMap<>();

  /**
   * The kernel soon gives an owner to another process. So one leaves with its last descriptor, or
   * with its witness, which is released after all its flushes.
   */
  @GuardedBy("this")
  private final Map<Long, Closer> hiddenByOwner = new HashMap<>();

  CrashedWriters(Files files, Locks locks) {
    this.files = files;
    this.locks = locks;
  }

  /** Before the flush, because a killed thread does not wait for its end. */
  void beforeFlush(int thread, long owner, long handle) throws Outcome {
    OpenFile file = files.get(handle);
    boolean hidden = thread == HIDDEN;
    boolean crashed =
        hidden
            ? locks.mayHold(file.inode(), owner)
            : isAtRisk(file) && ThreadExitState.of(thread) == ThreadExitState.KILLED;
    synchronized (this) {
      forget(file);
      if (hidden || crashed) {
        Closer closer =
            hidden ? hiddenByOwner.computeIfAbsent(owner, Closer::new) : new Closer(owner);
        closer.descriptors++;
        if (crashed) {
          closer.witness = file;
        }
        lastClosers.put(file, closer);
      }
    }
  }

  void release(long handle) throws Outcome {
    OpenFile file = files.get(handle);
    try {
      if (haveCrashed(List.of(file))
          && isAtRisk(file)
          && haveCrashed(files.openToReadAndWrite(file.inode()))) {
        file.content().setSparesLaterOpens(true);
        files.lostWrites().endLockOut(file.inode());
      }
      files.release(handle);
    } finally {
      forget(file);
    }
  }

  /** In the order in which writes pass these states. */
  private static boolean isAtRisk(OpenFile file) {
    FileContent content = file.content();
    return file.mode().read()
        && file.mode().write()
        && (content.hasUnsentWrites()
            || content.unsyncedEpoch() != 0
            || file.descriptor().wasOpenAtLoss(content.losses()));
  }

  private synchronized boolean haveCrashed(List<OpenFile> descriptors) {
    for (OpenFile file : descriptors) {
      Closer closer = lastClosers.get(file);
      if (closer == null || closer.witness == null) {
        return false;
      }
    }
    return true;
  }

  @SuppressWarnings("ReferenceEquality") // Two descriptors may be equal.
  private synchronized void forget(OpenFile file) {
    Closer closer = lastClosers.remove(file);
    if (closer != null && (--closer.descriptors == 0 || closer.witness == file)) {
      hiddenByOwner.remove(closer.owner, closer);
    }
  }
}
