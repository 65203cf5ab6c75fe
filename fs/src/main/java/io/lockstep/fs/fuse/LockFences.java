package io.lockstep.fs.fuse;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.fs.kernel.ProcessTree;
import io.lockstep.fs.locks.LockSpec;
import io.lockstep.fs.vfs.OperationLog.Kind;
import io.lockstep.fs.vfs.Vfs;
import io.lockstep.wire.message.LockAction;
import io.lockstep.wire.message.LockHolder;
import java.util.EnumSet;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.BooleanSupplier;
import java.util.function.UnaryOperator;

/**
 * Keeps a process that has lost an exclusive lock from changing any file, also through its
 * descendants, until it has unlocked, locked anew or closed that descriptor (P32). Programs clean
 * up under a lock even after an error: SQLite would remove the journal of the next holder. Guarded
 * by its concurrent maps.
 */
final class LockFences {
  private static final LockHolder NOBODY = LockHolder.getDefaultInstance();
  private static final Set<Kind> CHANGES =
      EnumSet.of(
          Kind.WRITE,
          Kind.SETATTR,
          Kind.MKNOD,
          Kind.MKDIR,
          Kind.UNLINK,
          Kind.RMDIR,
          Kind.SYMLINK,
          Kind.RENAME,
          Kind.LINK,
          Kind.CREATE,
          Kind.SETXATTR,
          Kind.REMOVEXATTR,
          Kind.FALLOCATE);

  private final Journal journal;

  /** By handle: the thread that has opened it. */
  private final Map<Long, Integer> openers = new ConcurrentHashMap<>();

  /** By handle: who has last asked for an exclusive lock through it. */
  private final Map<Long, LockHolder> holders = new ConcurrentHashMap<>();

  /** Those of them that have lost it. */
  private final Map<Long, LockHolder> fenced = new ConcurrentHashMap<>();

  LockFences(Journal journal) {
    this.journal = journal;
  }

  /** Hears of the locks that this mount loses, or has lost in a handover. */
  void watch(Vfs vfs) {
    vfs.locks().onExclusiveLost(this::onLost);
    vfs.locks()
        .inherited()
        .forEach(
            (handle, holder) -> {
              change(handle, none -> holder);
              if (vfs.locks().owesLoss(handle)) {
                onLost(handle);
              }
            });
  }

  void onOpened(long handle, int thread) {
    openers.put(handle, thread);
  }

  void onReleased(long handle) {
    openers.remove(handle);
    holders.remove(handle);
    fenced.remove(handle);
  }

  void onLost(long handle) {
    change(handle, holder -> holder.toBuilder().setLost(true).build());
  }

  /**
   * @param reported whether an earlier request has reported the loss, so that this one is served
   */
  void beforeLock(long handle, LockSpec spec, LockAction action, BooleanSupplier reported) {
    if (fenced.containsKey(handle) && (action == LockAction.UNLOCK || reported.getAsBoolean())) {
      change(handle, holder -> NOBODY);
    }
    if (action == LockAction.LOCK_WRITE) {
      change(handle, holder -> holder.getLost() ? holder : holderOf(handle, spec));
    }
  }

  /**
   * A {@code flock} belongs to the open file: a shell opens it, and lets a child ask for the lock.
   */
  private LockHolder holderOf(long handle, LockSpec spec) {
    LockHolder.Builder holder =
        LockHolder.newBuilder()
            .setInode(spec.inode())
            .setFlock(spec.flock())
            .addThreads(spec.pid());
    if (spec.flock()) {
      holder.addThreads(openers.getOrDefault(handle, spec.pid()));
    }
    return holder.build();
  }

  /** Throws if the request is a change by a fenced process. The locked file has its own rule. */
  void beforeRequest(Kind kind, long inode, KernelRequest request) throws Outcome {
    if (kind == Kind.RELEASE) {
      onReleased(request.handle());
    } else if (kind == Kind.FLUSH) {
      onClosed(request.handle(), request.pid());
    } else if (!fenced.isEmpty() && isChange(kind, request)) {
      // The kernel writes mapped pages back in its own name.
      int thread =
          request.isMappedWrite() ? openers.getOrDefault(request.handle(), 0) : request.pid();
      for (LockHolder holder : fenced.values()) {
        if (holder.getInode() != inode
            && holder.getThreadsList().stream()
                .anyMatch(root -> ProcessTree.isWithin(thread, root))) {
          throw new Outcome(ErrorCode.IO_ERROR, "this process has lost a lock");
        }
      }
    }
  }

  private static boolean isChange(Kind kind, KernelRequest request) {
    return kind == Kind.OPEN ? request.truncates() : CHANGES.contains(kind);
  }

  /**
   * The children of a holder close its descriptors, too. A flock lasts while a duplicate is open.
   */
  private void onClosed(long handle, int thread) {
    LockHolder holder = holders.getOrDefault(handle, NOBODY);
    if (holder.getLost()) {
      if (holder.getThreadsList().stream().anyMatch(own -> ProcessTree.isSameProcess(thread, own))
          && !(holder.getFlock() && ProcessTree.hasOpen(thread, holder.getInode()))) {
        change(handle, lost -> NOBODY);
      }
    } else if (!holder.getFlock() && holder.getThreadsList().contains(thread)) {
      change(handle, released -> NOBODY);
    }
  }

  private void change(long handle, UnaryOperator<LockHolder> how) {
    holders.compute(
        handle,
        (same, before) -> {
          LockHolder after = how.apply(before == null ? NOBODY : before);
          boolean exists = after.getThreadsCount() > 0;
          fenced.compute(handle, (key, former) -> exists && after.getLost() ? after : null);
          journal.onLockHolder(handle, exists ? after : NOBODY);
          return exists ? after : null;
        });
  }
}
